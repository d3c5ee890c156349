/**
 * A compressed block consists of `cmp`, the algorithm, the uncompressed length, an S2 stream of all but the last
 * 8 bytes, and those 8 bytes uncompressed. So the checksum of the last record stays at the end of the file.
 *
 * Compressing a whole block takes too long for one turn of the event loop, so the caller of
 * `compressBlockInSteps` must yield between its steps.
 */
import { encodeS2Chunk, s2StreamIdentifier } from '../../codec/s2-stream.ts';
import { ByteWriter } from './byte-writer.ts';

const magic = Buffer.from('cmp\x01', 'latin1');
/** A block with stubs names an algorithm that no other program knows, so that none takes its records for messages. */
const offloadedMagic = Buffer.from('cmpS', 'latin1');
/** The last bytes of a block, which stay uncompressed. */
export const checksumBytes = 8;
/** nats-server puts 1 MiB into a chunk and accepts any; less keeps the steps short. */
const stepBytes = 128 * 1024;

/** A plain block whose first record is 24,145,251 bytes long begins alike. */
export function isCompressedBlock(bytes: Uint8Array): boolean {
  return magic.every((byte, i) => bytes[i] === byte) || isOffloadedBlock(bytes);
}

export function isOffloadedBlock(bytes: Uint8Array): boolean {
  return offloadedMagic.every((byte, i) => bytes[i] === byte);
}

/** Yields after every 128 KiB; `plain` must not change meanwhile. */
export function* compressBlockInSteps(
  plain: Buffer,
  isOffloaded = false,
): Generator<undefined, Buffer> {
  const end = plain.length - checksumBytes;
  if (end < 0) throw new RangeError('a block without a record');
  const head = new ByteWriter(16);
  head.bytes(isOffloaded ? offloadedMagic : magic);
  head.uvarint(plain.length);
  const parts: Uint8Array[] = [head.finish()];
  if (end > 0) parts.push(s2StreamIdentifier);
  for (let at = 0; at < end; at += stepBytes) {
    parts.push(...encodeS2Chunk(plain.subarray(at, Math.min(end, at + stepBytes))));
    yield;
  }
  parts.push(plain.subarray(end));
  return Buffer.concat(parts);
}

/**
 * Returns the size of the plain block, and where the S2 stream is in the file. It checks nothing, so that the pieces behind a
 * damaged head can still be read. `end` is before `start` if the file is cut off.
 */
export function readCompressedHead(file: Buffer): { size: number; start: number; end: number } {
  let start = magic.length;
  let size = 0;
  for (let unit = 1; start < file.length; unit *= 128) {
    const byte = file[start++]!;
    size += (byte & 0x7f) * unit;
    if (byte < 0x80) break;
  }
  return { size, start, end: file.length - checksumBytes };
}
