/**
 * What thw.db, sched.db and sources.db have in common: a byte 1, the number of entries, and a
 * stamp, the stream's last sequence + 1 when it was written. What comes behind the stamp is in the messages'
 * headers. All three are optional: one that cannot be read is as good as none, and everything is read
 * from the headers then.
 */

import { ByteReader } from './byte-reader.ts';
import { ByteWriter } from './byte-writer.ts';
import { withoutTrailer } from './checksum-trailer.ts';
import { StoreFormatError } from './format-error.ts';

const magic = 1;

export function beginSideFile(entries: number, stamp: number, chunkBytes = 4096): ByteWriter {
  const to = new ByteWriter(chunkBytes);
  to.u8(magic);
  to.u64(entries);
  to.u64(stamp);
  return to;
}

export function readSideFileHead(from: ByteReader): { count: number; stamp: number } {
  if (from.u8() !== magic) from.fail('unknown version');
  return { count: from.u64(), stamp: from.u64() };
}

/** Calls `entry` for each entry. Returns the stamp; undefined when the file is damaged or unknown. */
export function readSideFile(
  bytes: Buffer,
  what: string,
  entry: (from: ByteReader) => void,
): number | undefined {
  const content = withoutTrailer(bytes);
  if (content === undefined) return undefined;
  const from = new ByteReader(content, what);
  try {
    const { count, stamp } = readSideFileHead(from);
    for (let n = 0; n < count; n++) entry(from);
    return from.left === 0 ? stamp : undefined;
  } catch (error) {
    if (error instanceof StoreFormatError) return undefined;
    throw error;
  }
}
