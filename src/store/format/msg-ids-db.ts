/**
 * msgids.db: the message ids of the duplicates window, written by a clean stop, so that a start need not read the
 * messages of the last minutes. nats-server ignores this file. It is a side file (side-file.ts), followed by its hash.
 */
import { HighwayKey, hashedContent, withHash } from '../../codec/highway-hash.ts';
import type { Pieces } from '../../platform/work-turns.ts';
import { ByteReader } from './byte-reader.ts';
import { ByteWriter } from './byte-writer.ts';
import { StoreFormatError } from './format-error.ts';
import { beginSideFile, readSideFileHead } from './side-file.ts';

export const msgIdsName = 'msgids.db';
const key = HighwayKey.from(msgIdsName);

export interface MsgIdEntry {
  /** latin1 of its bytes. */
  readonly id: string;
  readonly sequence: number;
  /** Milliseconds since 1970, rounded. */
  readonly timeMs: number;
}

/** Ids in one piece of work. */
const pieceIds = 4096;

/** `stamp`: the stream's last sequence + 1. Entries from there on are left out. */
export function* encodeMsgIds(stamp: number, entries: Iterable<MsgIdEntry>): Pieces<Buffer> {
  const to = new ByteWriter(64 * 1024);
  let count = 0;
  for (const { id, sequence, timeMs } of entries) {
    if (sequence >= stamp) continue;
    to.uvarint(id.length);
    to.latin1(id);
    to.uvarint(sequence);
    to.uvarint(Math.round(timeMs));
    if (++count % pieceIds === 0) yield;
  }
  return Buffer.concat(withHash(key, [beginSideFile(count, stamp, 32).finish(), ...to.chunks()]));
}

/** Hands over the entries and returns the stamp. It returns 0 when the file is cut, changed or unknown, or its stamp is above `stampMax`. */
export function* decodeMsgIds(
  file: Buffer,
  stampMax: number,
  take: (id: string, sequence: number, timeMs: number) => void,
): Pieces<number> {
  const content = hashedContent(key, file);
  if (content === undefined) return 0;
  const from = new ByteReader(content, msgIdsName);
  try {
    const { count, stamp } = readSideFileHead(from);
    if (stamp > stampMax) return 0;
    for (let n = 1; n <= count; n++) {
      take(from.latin1(from.uvarint()), from.uvarint(), from.uvarint());
      if (n % pieceIds === 0) yield;
    }
    return stamp;
  } catch (error) {
    if (error instanceof StoreFormatError) return 0;
    throw error;
  }
}
