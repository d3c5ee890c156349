/** Compresses and decompresses a block in one call. The server does both in steps. */
import { S2Error } from '../../codec/s2-block.ts';
import { decodeS2Stream } from '../../codec/s2-stream.ts';
import {
  checksumBytes,
  compressBlockInSteps,
  isCompressedBlock,
  readCompressedHead,
} from '../format/block-compression.ts';
import { ByteReader } from '../format/byte-reader.ts';
import { StoreFormatError } from '../format/format-error.ts';

export function compressBlock(plain: Buffer): Buffer {
  const steps = compressBlockInSteps(plain);
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}

/** The plain block. Throws StoreFormatError when it is damaged or would be longer than `bytesMax`. */
export function decompressBlock(bytes: Buffer, bytesMax: number): Buffer {
  const from = new ByteReader(bytes, 'compressed block');
  const { size, start, end } = readCompressedHead(bytes);
  if (!isCompressedBlock(bytes)) from.fail('unknown algorithm');
  if (end < start) from.fail('cut off');
  if (size < checksumBytes || size > bytesMax) from.fail('bad length');
  const body = decompress(bytes.subarray(start, end), size - checksumBytes);
  if (body.length !== size - checksumBytes) from.fail('wrong length');
  return Buffer.concat([body, bytes.subarray(end)]);
}

function decompress(stream: Buffer, bytesMax: number): Buffer {
  try {
    return decodeS2Stream(stream, bytesMax);
  } catch (error) {
    if (error instanceof S2Error) throw new StoreFormatError(`compressed block: ${error.message}`);
    throw error;
  }
}
