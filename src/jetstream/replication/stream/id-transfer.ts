/**
 * The request and the response with which a replica gets message ids from another one (missing-ids.ts). A request is JSON. A
 * response has these fields, with each number as a uvarint and each text behind its length:
 *
 *     version 1 · next · isComplete · the last sequence, its id, the halves of its time · for each id: text, sequence, milliseconds
 */
import { countOf, parseObject, textOf } from '../../../base/foreign-json.ts';
import type { PeerId } from '../../../raft/words.ts';
import { ByteReader } from '../../../store/format/byte-reader.ts';
import { ByteWriter } from '../../../store/format/byte-writer.ts';
import { StoreFormatError } from '../../../store/format/format-error.ts';
import type { MsgIdEntry } from '../../../store/format/msg-ids-db.ts';

const version = 1;

/** nats-server and older versions do not listen there, so nobody waits for them. */
export const idsSubject = (peer: PeerId): string => `$JSC.TNATSD.IDS.${peer}`;

export interface IdsRequest {
  readonly group: string;
  readonly peer: PeerId;
  /** The sequences whose ids are wanted. */
  readonly after: number;
  readonly through: number;
  /** `next` of the previous response, or 0. */
  readonly from: number;
}

/** The last message of a stream, which may be gone. */
export interface StreamEnd {
  readonly sequence: number;
  readonly id: string;
  readonly timeHi: number;
  readonly timeLo: number;
}

export interface IdsResponse {
  /** Where the sender goes on; 0: this is the last response. */
  readonly next: number;
  /** The sender lacks none of the wanted ids. */
  readonly isComplete: boolean;
  readonly end: StreamEnd;
  readonly ids: readonly MsgIdEntry[];
}

export function decodeIdsRequest(body: Buffer): IdsRequest {
  const { group, peer, after, through, from } = parseObject(body.toString()) ?? {};
  return {
    group: textOf(group),
    peer: textOf(peer),
    after: countOf(after),
    through: countOf(through),
    from: countOf(from),
  };
}

export function encodeIdsResponse({ next, isComplete, end, ids }: IdsResponse): Buffer {
  const to = new ByteWriter();
  for (const n of [version, next, Number(isComplete), end.sequence, end.id.length]) to.uvarint(n);
  to.latin1(end.id);
  to.uvarint(end.timeHi);
  to.uvarint(end.timeLo);
  for (const { id, sequence, timeMs } of ids) {
    to.uvarint(id.length);
    to.latin1(id);
    to.uvarint(sequence);
    to.uvarint(Math.round(timeMs));
  }
  return to.finish();
}

/** Undefined: it cannot be read, or it is empty because the sender has no such replica. */
export function decodeIdsResponse(body: Buffer): IdsResponse | undefined {
  const from = new ByteReader(body, 'message ids');
  const number = (): number => from.uvarint();
  const text = (): string => from.latin1(number());
  try {
    if (number() !== version) return undefined;
    const next = number();
    const isComplete = number() === 1;
    const end = { sequence: number(), id: text(), timeHi: number(), timeLo: number() };
    const ids: MsgIdEntry[] = [];
    while (from.left > 0) ids.push({ id: text(), sequence: number(), timeMs: number() });
    return { next, isComplete, end, ids };
  } catch (error) {
    if (error instanceof StoreFormatError) return undefined;
    throw error;
  }
}
