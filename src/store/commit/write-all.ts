import type { FileHandle } from '../../platform/disk.ts';

/** Writes all of it: short writes are normal. */
export async function writeAll(handle: FileHandle, bytes: Buffer, position: number): Promise<void> {
  let done = 0;
  while (done < bytes.length) {
    const count = await handle.write(bytes, done, bytes.length - done, position + done);
    if (count === 0) throw new NoProgressError('no bytes could be written to the disk');
    done += count;
  }
}

/**
 * Larger writes are divided. Linux 6.16 takes memory of 2 MiB at a time for them, and that costs: 8 MiB written to a new file
 * and synced are 250 MB a second in one piece, for 2.2 ms of CPU time per MiB, and 460 in pieces of 1 MiB, for 0.7.
 */
const writeBytesMax = 1 << 20;
/** System calls take up to 1,024 at once. */
const partsMax = 512;
/** So much is cheaper copied together than handed over in parts. */
const joinedBytesMax = 16 << 10;

/** Writes what lies in several buffers, one behind the other. When it rejects nothing is being written any more. */
export function writeParts(
  handle: FileHandle,
  parts: readonly Buffer[],
  position: number,
): Promise<void> {
  if (parts.length === 1) return writeAll(handle, parts[0]!, position);
  let length = 0;
  for (const part of parts) length += part.length;
  if (length > joinedBytesMax) return writePieces(handle, parts, position);
  return writeAll(handle, Buffer.concat(parts, length), position);
}

async function writePieces(
  handle: FileHandle,
  parts: readonly Buffer[],
  position: number,
): Promise<void> {
  const pieces: Promise<void>[] = [];
  for (let at = position, left = parts; left.length > 0;) {
    const piece = firstOf(left);
    pieces.push(writeAlone(handle, piece, at));
    for (const { length: bytes } of piece) at += bytes;
    left = left.slice(piece.length);
  }
  for (const end of await Promise.allSettled(pieces)) {
    if (end.status === 'rejected') throw end.reason;
  }
}

/** Unlike a small `write`, this never waits in a line with the work on other files. */
export async function writeAlone(
  handle: FileHandle,
  parts: readonly Buffer[],
  position: number,
): Promise<void> {
  let at = position;
  for (let left = parts; left.length > 0;) {
    const count = await handle.writev(left, at);
    if (count === 0) throw new NoProgressError('no bytes could be written to the disk');
    at += count;
    left = behind(left, count);
  }
}

/** As many parts as one write may take, at least one. */
function firstOf(parts: readonly Buffer[]): readonly Buffer[] {
  let bytes = 0;
  let count = 0;
  while (count < parts.length && count < partsMax) {
    bytes += (parts[count] as Buffer).length;
    if (count > 0 && bytes > writeBytesMax) break;
    count++;
  }
  return count === parts.length ? parts : parts.slice(0, count);
}

/** The parts without their first `count` bytes. */
function behind(parts: readonly Buffer[], count: number): readonly Buffer[] {
  let skip = count;
  let first = 0;
  while (first < parts.length && (parts[first] as Buffer).length <= skip) {
    skip -= (parts[first++] as Buffer).length;
  }
  const rest = parts.slice(first);
  if (skip > 0) rest[0] = (rest[0] as Buffer).subarray(skip);
  return rest;
}

export class NoProgressError extends Error {
  readonly code = 'EIO';
}

/** No room, by disk or quota: passes when there is some; no reason to distrust a descriptor. */
export function isOutOfSpace(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException;
  return code === 'ENOSPC' || code === 'EDQUOT';
}
