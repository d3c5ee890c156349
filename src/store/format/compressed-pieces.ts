/**
 * Reads a part of a compressed block (block-compression.ts). Its S2 stream consists of pieces that can be decoded alone and
 * have their own checksums. So it is enough to know where each begins, in the file and in the plain bytes.
 */
import { S2Error } from '../../codec/s2-block.ts';
import { listS2Chunks, S2StreamDecoder, s2StreamIdentifier } from '../../codec/s2-stream.ts';
import { checksumBytes, isCompressedBlock, readCompressedHead } from './block-compression.ts';

/** The last piece is the checksum at the end of the file, which is not compressed. Both lists end with a total size. */
export interface Pieces {
  readonly positions: readonly number[];
  readonly starts: readonly number[];
}

/** This memory is used again, because a new buffer for each read costs a third of the time in garbage collection. */
let kept: Buffer | undefined;
const keptBytes = 5 << 18;

/** Finds the pieces of a whole, unencrypted file. Returns undefined if it is damaged. */
export function findPieces(file: Buffer): Pieces | undefined {
  const head = readCompressedHead(file);
  const positions: number[] = [];
  const starts: number[] = [];
  let start = 0;
  try {
    for (const { position, size } of listS2Chunks(file.subarray(head.start, head.end))) {
      positions.push(head.start + position);
      starts.push(start);
      start += size;
    }
  } catch (error) {
    if (error instanceof S2Error) return undefined;
    throw error;
  }
  if (!isCompressedBlock(file) || head.end < head.start || start + checksumBytes !== head.size)
    return undefined;
  return {
    positions: [...positions, head.end, file.length],
    starts: [...starts, start, head.size],
  };
}

/** The pieces from `first` up to, but not including, `end`. */
export interface PieceRange {
  readonly first: number;
  readonly end: number;
}

/** Those that have the plain bytes from `from` up to `to`. */
export function piecesFor({ starts }: Pieces, from: number, to: number): PieceRange {
  return {
    first: starts.findLastIndex((start) => start <= from),
    end: starts.findIndex((start) => start >= to),
  };
}

/** `bytes` are those of the range in the file. The result is valid until the next call. Undefined: they are damaged. */
export function decodePieces(
  { starts }: Pieces,
  { first, end }: PieceRange,
  bytes: Buffer,
): Buffer | undefined {
  const size = starts[end]! - starts[first]!;
  const streamEnd = bytes.length - (end === starts.length - 1 ? checksumBytes : 0);
  const plain =
    size > keptBytes ? Buffer.allocUnsafeSlow(size) : (kept ??= Buffer.allocUnsafeSlow(keptBytes));
  let at = 0;
  const decoder = new S2StreamDecoder((part) => void (at += part.copy(plain, at)), size);
  try {
    decoder.push(s2StreamIdentifier);
    decoder.push(bytes.subarray(0, streamEnd));
    decoder.finish();
    at += bytes.copy(plain, at, streamEnd);
    return at === size ? plain.subarray(0, size) : undefined;
  } catch (error) {
    if (error instanceof S2Error) return undefined;
    throw error;
  }
}
