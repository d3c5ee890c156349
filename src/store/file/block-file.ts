/** Encodes and decodes the whole file of a block (format/block-compression.ts) in steps. The readable pieces of a damaged one are kept. */

import { S2Error } from '../../codec/s2-block.ts';
import { decodeS2Chunk, splitS2Stream } from '../../codec/s2-stream.ts';
import { inTurns, type Turns } from '../../platform/work-turns.ts';
import {
  checksumBytes,
  compressBlockInSteps,
  isCompressedBlock,
  readCompressedHead,
} from '../format/block-compression.ts';
import { findPieces, type Pieces } from '../format/compressed-pieces.ts';
import type { Block } from './block.ts';
import type { BlockCipher } from './block-cipher.ts';

/** The largest uncompressed size of a block. */
const plainBytesMax = 256 << 20;
const encryptStep = 256 << 10;
/** Enough for the head of a compressed block. */
const frontBytes = 16;

export interface EncodedBlock {
  readonly file: Buffer;
  readonly compressed: boolean;
  readonly pieces: Pieces | undefined;
}

/** With `s2`, the block is compressed only if that makes it smaller. An offloaded block always is. */
export async function encodeBlockFile(
  chunks: readonly Buffer[],
  form: 'none' | 's2' | 'offloaded',
  cipher: BlockCipher | undefined,
  turns: Turns,
): Promise<EncodedBlock> {
  const plain = Buffer.concat(chunks);
  let file: Buffer = plain;
  if (form !== 'none') {
    const packed = await inTurns(turns, compressBlockInSteps(plain, form === 'offloaded'));
    if (packed.length < plain.length || form === 'offloaded') file = packed;
  }
  const compressed = file !== plain;
  const pieces = compressed ? findPieces(file) : undefined;
  for (let at = 0; cipher !== undefined && at < file.length; at += encryptStep) {
    cipher.apply(file.subarray(at, at + encryptStep), at);
    await turns.next();
  }
  return { file, compressed, pieces };
}

/**
 * Returns the plain bytes, and in `complete` whether none is missing. A damaged piece is replaced by zeros, which
 * contain no record.
 */
export async function decodeBlockFile(
  file: Buffer,
  turns: Turns,
): Promise<{ plain: Buffer; complete: boolean }> {
  const { size: length, start, end } = readCompressedHead(file);
  const parts: Buffer[] = [];
  let size = 0;
  let firstGap = -1;
  let isCut = end < start;
  try {
    for (const { chunk } of splitS2Stream(file.subarray(start, Math.max(start, end)))) {
      const part = decodeIfIntact(chunk);
      if (part !== undefined) parts.push(part);
      else if (firstGap < 0) firstGap = parts.length;
      size += part?.length ?? 0;
      if (size > plainBytesMax) throw new S2Error('s2: decoded stream is too large');
      await turns.next();
    }
  } catch (error) {
    if (!(error instanceof S2Error)) throw error;
    isCut = true;
  }
  if (isCut) return { plain: Buffer.concat(parts), complete: false };
  const missing = length - size - checksumBytes;
  if (firstGap >= 0 && missing > 0 && length <= plainBytesMax)
    parts.splice(firstGap, 0, Buffer.alloc(missing));
  parts.push(file.subarray(end));
  return { plain: Buffer.concat(parts), complete: firstGap < 0 && missing === 0 };
}

/** Reads decrypted bytes of the file. Those beyond its end mean nothing. */
export async function peekBlock(block: Block, position: number, length: number): Promise<Buffer> {
  const bytes = Buffer.alloc(length);
  await block.file.read(bytes, 0, length, position);
  block.cipher?.apply(bytes, position);
  return bytes;
}

/**
 * The uncompressed length that the file names, or -1 if it is not compressed. Neither the length of a file nor its last record
 * says that: a block that comes back from a bucket can be as long as its stubs were, and end with the same tombstone.
 */
export async function readUncompressedSize(block: Block): Promise<number> {
  const front = await peekBlock(block, 0, frontBytes);
  return isCompressedBlock(front) ? readCompressedHead(front).size : -1;
}

/**
 * Whether a block that was closed when it had these sizes still has those records, which can only have become fewer. If its
 * file was plain then and is compressed now, the loader finds that out.
 */
export async function hasSizes(
  block: Block,
  { size, fileSize }: Pick<Block, 'size' | 'fileSize'>,
): Promise<boolean> {
  if (fileSize < 0) return size === block.fileBytes;
  return fileSize === block.fileBytes && size === (await readUncompressedSize(block));
}

function decodeIfIntact(chunk: Buffer): Buffer | undefined {
  try {
    return decodeS2Chunk(chunk) ?? Buffer.alloc(0);
  } catch (error) {
    if (error instanceof S2Error) return undefined;
    throw error;
  }
}
