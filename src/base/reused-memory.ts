/**
 * Hot: the pool of all large buffers on the way of a payload. V8 collects its whole heap for every few MiB of new buffers,
 * which costs ten times as much as to fill them. Guarded by the wide bench's rows with large messages and objects.
 *
 * A buffer has one owner. The owner may give it back once no view of it is read any more. A buffer that is not given back
 * is garbage like any other.
 */

import { budgeted } from './memory-budget.ts';

/** Smaller ones come from Node's own pool. */
const bytesMin = 4 << 10;
/** Payloads are often a power of two, and need a little more for their subject and headers. The largest size is 12 MiB. */
const sizes = Array.from({ length: 24 }, (_, i) => ((2 + (i % 2)) << (11 + (i >> 1))) + 1024);
/** The limit for all memory that is free, or will be free when its lease is over. */
const keptBytesMax = 64 << 20;
const poison = 0xdb;
/** What was not used for so long leaves the pool, and the caches. */
export const sweepEveryMs = 20_000;

/** Until it is over, memory that was given back is still read. */
export interface Lease {
  isOver: boolean;
}

interface Kept {
  readonly memory: ArrayBufferLike;
  readonly lease: Readonly<Lease>;
}

/** One shelf for each size. Free memory comes first, and then the oldest lease. */
const shelves = sizes.map((): Kept[] => []);
const lent = new WeakSet<ArrayBufferLike>();
const state = { keptBytes: 0, isUsed: false };
const over = { isOver: true } as const;
/** In tests, memory is overwritten when it is given back, so that a late use fails. */
const poisons = process.env.TNATSD_EXIT_ON_FAULT === '1';

function shelfFor(bytes: number): number {
  return sizes.findIndex((size) => size >= bytes);
}

/** Returns uninitialised memory for a short time. */
export function takeMemory(bytes: number): Buffer {
  return bytes < bytesMin ? Buffer.allocUnsafe(bytes) : takeUnsharedMemory(bytes);
}

/** The same for a buffer that is kept for long, and so must not share its memory with others. */
export function takeUnsharedMemory(bytes: number): Buffer {
  const index = shelfFor(bytes);
  const shelf = shelves[index];
  if (shelf === undefined) return Buffer.allocUnsafeSlow(bytes);
  const isFree = shelf[0]?.lease.isOver === true;
  const memory = isFree ? takeFirst(shelf) : Buffer.allocUnsafeSlow(sizes[index]!).buffer;
  state.isUsed = true;
  lent.add(memory);
  return Buffer.from(memory, 0, bytes);
}

/** The parts, one behind the other, in memory of `takeMemory`. */
export function copyToMemory(parts: readonly Uint8Array[]): Buffer {
  let bytes = 0;
  for (const part of parts) bytes += part.length;
  const copy = takeMemory(bytes);
  let at = 0;
  for (const part of parts) {
    copy.set(part, at);
    at += part.length;
  }
  return copy;
}

function takeFirst(shelf: Kept[]): ArrayBufferLike {
  const { memory } = shelf.shift()!;
  state.keptBytes -= memory.byteLength;
  return memory;
}

/** Whether `giveBackMemory` would take it. */
export function isReusedMemory(view: Buffer): boolean {
  return lent.has(view.buffer);
}

/** All the memory that `view` is a part of may be used again, once the lease is over. Other buffers are ignored. */
export function giveBackMemory(view: Uint8Array, lease: Readonly<Lease> = over): void {
  const memory = view.buffer;
  if (!lent.delete(memory)) return;
  const shelf = shelves[shelfFor(memory.byteLength)]!;
  if (lease.isOver) shelf.unshift({ memory, lease });
  else shelf.push({ memory, lease });
  if (poisons && lease.isOver) new Uint8Array(memory).fill(poison);
  state.keptBytes += memory.byteLength;
  while (state.keptBytes > budgeted(keptBytesMax)) takeFirst(fullestShelf());
}

function fullestShelf(): Kept[] {
  const bytes = shelves.map(({ length }, i) => length * sizes[i]!);
  return shelves[bytes.indexOf(Math.max(...bytes))]!;
}

/** Lets go of everything if nothing was taken since the last call. Returns how many bytes that were. */
export function sweepReusedMemory(): number {
  const { keptBytes, isUsed } = state;
  state.isUsed = false;
  if (isUsed) return 0;
  for (const shelf of shelves) shelf.length = 0;
  state.keptBytes = 0;
  return keptBytes;
}
