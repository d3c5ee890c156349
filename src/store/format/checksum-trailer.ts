/**
 * A checksum for those files of nats-server that have none: o.dat, thw.db, sched.db, sources.db and peers.idx.
 *
 *     content · "\0tnatsd1" · u32 CRC-32C of the content
 *
 * Their content says where it ends, and neither nats-server nor an older tnatsd reads further. Both replace these files as a
 * whole, so they never leave an outdated checksum behind. A file without the marker is therefore one of theirs, provided that it
 * ends with its content. A damaged or shortened trailer leaves bytes over, which the decoder of the content must refuse.
 */
import { crc32c } from '../../codec/crc32c.ts';

const marker = Buffer.from('\0tnatsd1');
const trailerBytes = marker.length + 4;

export function withTrailer(content: Buffer): Buffer {
  const file = Buffer.concat([content, marker], content.length + trailerBytes);
  file.writeUInt32LE(crc32c(content), file.length - 4);
  return file;
}

export function hasTrailer(file: Buffer): boolean {
  return file.subarray(-trailerBytes, -4).equals(marker);
}

/** Returns the content, or undefined if the checksum is wrong. A file without a trailer is returned as it is. */
export function withoutTrailer(file: Buffer): Buffer | undefined {
  if (!hasTrailer(file)) return file;
  const content = file.subarray(0, -trailerBytes);
  return crc32c(content) === file.readUInt32LE(file.length - 4) ? content : undefined;
}
