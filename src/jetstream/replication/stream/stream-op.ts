/**
 * Hot: the entries of a stream's group, as nats-server writes them. The first byte says what it is. Budget: nothing
 * to write a message, one view to decode it. Guarded by the bench rows `js-r3`.
 *
 *     message: u64 sequence before it, i64 time, u16 + subject, u16 + reply, u16 + header, u32 + payload, uvarint flags
 *     in a batch: u16 + id, uvarint place, then a message with its first byte
 *     purge, removal, gap: JSON and a line feed
 */

import { isObject, isText, type Json, parseObject, textOf } from '../../../base/foreign-json.ts';
import { utf8FromLatin1 } from '../../../base/go-json.ts';
import { putUint16, putUint32, uint16At, uint32At } from '../../../base/little-endian.ts';
import { copyToMemory, giveBackMemory, takeMemory } from '../../../base/reused-memory.ts';
import { decodeS2Block, encodeS2Block } from '../../../codec/s2-block.ts';
import { readCount, writeCount } from '../../../raft/words.ts';
import { isValidStub } from '../../../store/file/stub.ts';
import { ByteReader } from '../../../store/format/byte-reader.ts';
import { ByteWriter } from '../../../store/format/byte-writer.ts';
import type { StoredMsg } from '../../../store/stored-msg.ts';
import type { BatchPlace, NewMsg, PurgeRequest } from '../../../store/stream-store.ts';
import { wireSubject } from '../../../subject/tokens.ts';
import { emptyPayload } from '../../stream/candidate.ts';

export const streamOps = {
  message: 4,
  purge: 5,
  remove: 6,
  compressed: 14,
  gap: 15,
  inBatch: 16,
  batchEnd: 17,
  /** A message whose payload is that of its stub. It is never in a log, and is sent only to a member that asks for stubs. */
  stub: 253,
} as const;

/** Above what a server takes as a message. */
const decodedBytesMax = 80 << 20;
/** After one that did not shrink enough, so many are not tried. */
const compression = { bytesMin: 8192, shareMax: 0.75, skipped: 32 } as const;
const subjectAt = 19;
/** All of a message that is no text or payload. */
const frameBytes = 28;
const textBytesMax = 0xffff;

type Content = Pick<NewMsg, 'header' | 'payload' | 'timeHi' | 'timeLo' | 'sourced'>;

/** What the op of a message says beside its content. */
export interface MessageHead {
  /** See `MessageOp.number`. */
  readonly number: number;
  readonly subject: string;
  readonly reply: string;
}

/** Throws RangeError for a message that no op can hold. */
export function messageOpBytes(
  { subject, reply }: MessageHead,
  { header, payload }: Content,
): number {
  return opBytes(subject.length, header?.length ?? 0, reply.length + payload.length);
}

function opBytes(subject: number, header: number, rest: number): number {
  if (subject > textBytesMax || header > textBytesMax) {
    throw new RangeError(
      `subject and header of a replicated message have at most ${textBytesMax} bytes each`,
    );
  }
  return frameBytes + subject + header + rest;
}

export function encodeMessage(head: MessageHead, msg: Content): Buffer {
  const to = takeMemory(messageOpBytes(head, msg));
  writeMessage(to, 0, head, msg);
  return to;
}

export function writeMessage(to: Buffer, start: number, head: MessageHead, msg: Content): void {
  const { header, payload } = msg;
  const headerSize = header === undefined ? 0 : header.length;
  to[start] = streamOps.message;
  writeCount(to, start + 1, head.number);
  putUint32(to, start + 9, msg.timeLo);
  putUint32(to, start + 13, msg.timeHi);
  let at = writeText(to, writeText(to, start + subjectAt - 2, head.subject), head.reply);
  at = putUint16(to, at, headerSize);
  if (header !== undefined) to.set(header, at);
  at = putUint32(to, at + headerSize, payload.length);
  to.set(payload, at);
  to[at + payload.length] = msg.sourced === true ? 1 : 0;
}

export function storedOpBytes(msg: StoredMsg): number {
  return opBytes(msg.subjectEnd - msg.subjectStart, msg.headerSize, msg.payloadSize);
}

/** The same as `encodeMessage` makes of a stored message under its own sequence, without a buffer of its own. */
export function writeStoredOp(to: Buffer, start: number, msg: StoredMsg): void {
  const { buffer: from, subjectStart, subjectEnd } = msg;
  to[start] = msg.isStub ? streamOps.stub : streamOps.message;
  writeCount(to, start + 1, msg.sequence);
  putUint32(to, start + 9, msg.timeLo);
  putUint32(to, start + 13, msg.timeHi);
  let at = putUint16(to, start + subjectAt - 2, subjectEnd - subjectStart);
  for (let i = subjectStart; i < subjectEnd; i++) to[at++] = from[i]!;
  at = putUint16(to, putUint16(to, at, 0), msg.headerSize);
  if (msg.headerSize > 0) at += from.copy(to, at, msg.headerStart, msg.headerEnd);
  at = putUint32(to, at, msg.payloadSize);
  to[at + from.copy(to, at, msg.payloadStart, msg.payloadEnd)] = 0;
}

function writeText(to: Buffer, start: number, text: string): number {
  const at = putUint16(to, start, text.length);
  for (let i = 0; i < text.length; i++) to[at + i] = text.charCodeAt(i);
  return at + text.length;
}

const nothing: Content = { header: undefined, payload: emptyPayload, timeHi: 0, timeLo: 0 };

/** One sequence without a message. */
export function encodeSkip(number: number): Buffer {
  return encodeMessage({ number, subject: '', reply: '' }, nothing);
}

/** A message as it was decoded last. */
export class MessageOp {
  /** In the log the sequence before it, plus the ops that failed; in a catch-up its own. */
  number = 0;
  timeHi = 0;
  timeLo = 0;
  subject = '';
  header: Buffer | undefined = undefined;
  payload: Buffer = emptyPayload;
  isStub = false;
  private bytes: Buffer = emptyPayload;
  /** The memory of the last message, if that was compressed. */
  private decoded: Buffer | undefined = undefined;
  private replyAt = 0;
  private replyEnd = 0;

  /** Plain or compressed, with its first byte. Throws when it is cut off. */
  decode(bytes: Buffer, start = 0, end = bytes.length): this {
    this.isStub = false;
    if (this.decoded !== undefined) giveBackMemory(this.decoded);
    this.decoded = undefined;
    if (bytes[start] !== streamOps.compressed) return this.read(bytes, start + 1, end);
    // What was compressed lacks the first byte.
    const plain = decodeS2Block(bytes.subarray(start + 1, end), decodedBytesMax);
    this.decoded = plain;
    return this.read(plain, 0, plain.length);
  }

  /** The same for the response to a fetch. Throws for a stub that is invalid or was not asked for. */
  decodeFetched(bytes: Buffer, takesStubs: boolean): this {
    this.decode(bytes).isStub = bytes[0] === streamOps.stub;
    if (this.isStub && !(takesStubs && isValidStub(this))) throw new RangeError('an invalid stub');
    return this;
  }

  private read(from: Buffer, at: number, opEnd: number): this {
    const start = at + subjectAt - 1;
    const subjectEnd = start + uint16At(from, start - 2);
    this.bytes = from;
    this.replyAt = subjectEnd + 2;
    this.replyEnd = this.replyAt + uint16At(from, subjectEnd);
    const headerAt = this.replyEnd + 2;
    const headerEnd = headerAt + uint16At(from, this.replyEnd);
    const end = headerEnd + 4 + uint32At(from, headerEnd);
    if (end > opEnd) throw new RangeError('a replicated message is cut off');
    this.number = readCount(from, at, 'the sequence of a message');
    this.timeLo = uint32At(from, at + 8);
    this.timeHi = uint32At(from, at + 12);
    if (!isSubject(from, start, subjectEnd, this.subject)) {
      this.subject = from.latin1Slice(start, subjectEnd);
    }
    this.header = headerEnd > headerAt ? from.subarray(headerAt, headerEnd) : undefined;
    this.payload = from.subarray(headerEnd + 4, end);
    return this;
  }

  get reply(): string {
    return this.bytes.latin1Slice(this.replyAt, this.replyEnd);
  }
}

function isSubject(from: Buffer, start: number, end: number, subject: string): boolean {
  if (end - start !== subject.length) return false;
  for (let i = subject.length - 1; i >= 0; i--) {
    if (from[start + i] !== subject.charCodeAt(i)) return false;
  }
  return true;
}

/** Large messages are compressed, as by nats-server, while that pays. */
export class MessageCompressor {
  private skips = 0;

  /** Whether the next op, which has so many bytes, is to be given to `compress`. */
  wants(bytes: number): boolean {
    return bytes > compression.bytesMin && this.skips-- <= 0;
  }

  compress(op: Buffer): Buffer {
    const block = encodeS2Block(op.subarray(1));
    const pays = block.length < op.length * compression.shareMax;
    this.skips = pays ? 0 : compression.skipped;
    const result = pays ? copyToMemory([Buffer.of(streamOps.compressed), block]) : op;
    giveBackMemory(block);
    return result;
  }
}

export function encodeInBatch({ id, place, isLast }: BatchPlace, message: Buffer): Buffer {
  const head = new ByteWriter(128);
  head.u8(isLast ? streamOps.batchEnd : streamOps.inBatch);
  head.u16(id.length);
  head.latin1(id);
  head.uvarint(place);
  return Buffer.concat([head.finish(), message]);
}

export function decodeInBatch(op: Buffer): BatchPlace & { readonly message: Buffer } {
  const from = new ByteReader(op, 'a message of a batch');
  const isLast = from.u8() === streamOps.batchEnd;
  const id = from.latin1(from.u16());
  const place = from.uvarint();
  return { id, place, isLast, message: op.subarray(op.length - from.left) };
}

function encodeJson(op: number, body: object): Buffer {
  return Buffer.from(`${String.fromCharCode(op)}${JSON.stringify(body)}\n`);
}

function decodeJson(op: Buffer): Json {
  const json = parseObject(op.toString('utf8', 1));
  if (json === undefined) throw new TypeError(`the op ${op[0]} is not a JSON object`);
  return json;
}

/** Go's uint64, which a purge may give as "all"; 0 when it is left out. */
function unsignedOf(json: Json, key: string): number {
  const value = json[key] ?? 0;
  if (Number.isInteger(value) && (value as number) >= 0) return value as number;
  throw new TypeError(`"${key}" of an op is not a sequence number`);
}

/** The leader answers from its memory. */
const unanswered = { subject: '', reply: '' } as const;

export interface PurgeOp extends PurgeRequest {
  /** The last sequence when it was asked for. */
  readonly last: number;
}

export function encodePurge(stream: string, { filter, below, keep, last }: PurgeOp): Buffer {
  const request = {
    seq: Math.min(below, Number.MAX_SAFE_INTEGER) || undefined,
    filter: utf8FromLatin1(filter) || undefined,
    keep: Math.min(keep, Number.MAX_SAFE_INTEGER) || undefined,
  };
  return encodeJson(streamOps.purge, {
    client: {},
    stream,
    last_seq: last,
    ...unanswered,
    request,
  });
}

export function decodePurge(op: Buffer): PurgeOp {
  const json = decodeJson(op);
  const request = json.request ?? {};
  // What is not understood must not become a purge of everything.
  if (!isObject(request) || !isText(request.filter ?? '')) {
    throw new TypeError('the request of a purge cannot be read');
  }
  return {
    filter: wireSubject(textOf(request.filter)),
    below: unsignedOf(request, 'seq'),
    keep: unsignedOf(request, 'keep'),
    last: unsignedOf(json, 'last_seq'),
  };
}

export interface RemoveOp {
  readonly sequence: number;
  readonly erase: boolean;
  /** By a client. */
  readonly isAsked: boolean;
}

export function encodeRemove(stream: string, { sequence, erase, isAsked }: RemoveOp): Buffer {
  const client = isAsked ? {} : undefined;
  const no_erase = erase ? undefined : true;
  const body = { client, stream, seq: sequence, no_erase, subject: '', reply: '' };
  return encodeJson(streamOps.remove, body);
}

export function decodeRemove(op: Buffer): RemoveOp {
  const json = decodeJson(op);
  const { client, seq, no_erase } = json;
  if (typeof seq !== 'number') throw new TypeError('a removal names no sequence');
  return {
    sequence: unsignedOf(json, 'seq'),
    erase: no_erase !== true,
    isAsked: client !== undefined,
  };
}

/** Sequences without messages. */
export function encodeGap(first: number, last: number): Buffer {
  return encodeJson(streamOps.gap, { First: first, Num: last - first + 1 });
}

export function decodeGap(op: Buffer): { readonly first: number; readonly last: number } {
  const json = decodeJson(op);
  const first = unsignedOf(json, 'First');
  const last = first + unsignedOf(json, 'Num') - 1;
  if (!Number.isSafeInteger(last + 1)) throw new RangeError('a gap ends above 2^53');
  return { first, last };
}
