/**
 * Decodes a compressed block in steps (format/block-compression.ts does it at once), and keeps the readable part of a
 * damaged one.
 */

import { S2StreamDecoder } from '../../codec/s2-stream.ts';
import type { Turns } from '../../platform/work-turns.ts';

/** Plain bytes of a block are never more. */
const plainBytesMax = 256 << 20;
const trailerBytes = 8;
const stepBytes = 64 << 10;

/** The plain bytes; `complete`: all of them. */
export async function decodeBlockFile(
  file: Buffer,
  turns: Turns,
): Promise<{ plain: Buffer; complete: boolean }> {
  const { length, at } = lengthOf(file);
  const end = file.length - trailerBytes;
  const parts: Buffer[] = [];
  const decoder = new S2StreamDecoder((part) => void parts.push(Buffer.from(part)), plainBytesMax);
  let complete = end >= at;
  try {
    for (let from = at; from < end; from += stepBytes) {
      decoder.push(file.subarray(from, Math.min(end, from + stepBytes)));
      await turns.next();
    }
    decoder.finish();
  } catch {
    complete = false;
  }
  if (complete) parts.push(file.subarray(end));
  const plain = Buffer.concat(parts);
  return { plain, complete: complete && plain.length === length };
}

/** What stands behind `cmp` and the algorithm. */
function lengthOf(file: Buffer): { length: number; at: number } {
  let at = 4;
  let length = 0;
  for (let unit = 1; at < file.length; unit *= 128) {
    const byte = file[at++] as number;
    length += (byte & 0x7f) * unit;
    if (byte < 0x80) break;
  }
  return { length, at };
}
