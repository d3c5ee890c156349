/**
 * Hot: buffers of 4 to 384 KiB that are used again. V8 collects its whole heap for every 8 MiB of new buffers, which
 * costs ten times as much as to fill them. Guarded by the bench row `js-r3-async-1k`.
 *
 * Nobody has to give anything back: that is then garbage like any other buffer. Who does must know that no view of it is
 * read any more.
 */

import { budgeted } from './memory-budget.ts';

/** Smaller ones come from Node's own pool. */
const bytesMin = 4 << 10;
const sizes = [6, 8, 12, 16, 24, 32, 48, 64, 96, 136, 192, 272, 384].map((kib) => kib << 10);
/** Of all that is free, or waits to be. */
const keptBytesMax = 64 << 20;

/** Until it is over, memory that was given back is still read. */
export interface Lease {
  isOver: boolean;
}

interface Kept {
  readonly memory: ArrayBufferLike;
  readonly lease: Readonly<Lease>;
}

/** By size, the oldest first. */
const shelves = new Map(sizes.map((size): [number, Kept[]] => [size, []]));
const lent = new WeakSet<ArrayBufferLike>();
const state = { keptBytes: 0, isUsed: false };
const over = { isOver: true } as const;

/** So many bytes, with anything in them. */
export function takeMemory(bytes: number): Buffer {
  const size = bytes < bytesMin ? undefined : sizes.find((one) => one >= bytes);
  if (size === undefined) return Buffer.allocUnsafe(bytes);
  const shelf = shelves.get(size)!;
  const memory =
    shelf[0]?.lease.isOver === true ? takeOldest(shelf) : Buffer.allocUnsafeSlow(size).buffer;
  state.isUsed = true;
  lent.add(memory);
  return Buffer.from(memory, 0, bytes);
}

function takeOldest(shelf: Kept[]): ArrayBufferLike {
  const { memory } = shelf.shift()!;
  state.keptBytes -= memory.byteLength;
  return memory;
}

/** All the memory that `view` is a part of may be used again, once the lease is over. Other buffers are passed over. */
export function giveBackMemory(view: Buffer, lease: Readonly<Lease> = over): void {
  const memory = view.buffer;
  if (!lent.delete(memory)) return;
  const shelf = shelves.get(memory.byteLength)!;
  if (lease.isOver) shelf.unshift({ memory, lease });
  else shelf.push({ memory, lease });
  state.keptBytes += memory.byteLength;
  while (state.keptBytes > budgeted(keptBytesMax)) takeOldest(fullestShelf());
}

function fullestShelf(): Kept[] {
  const bytesOf = ([size, { length }]: [number, Kept[]]): number => size * length;
  return [...shelves].reduce((most, one) => (bytesOf(one) > bytesOf(most) ? one : most))[1];
}

/** Lets go of everything if nothing was taken since the last call. Returns how many bytes that were. */
export function sweepReusedMemory(): number {
  const { keptBytes, isUsed } = state;
  state.isUsed = false;
  if (isUsed) return 0;
  for (const shelf of shelves.values()) shelf.length = 0;
  state.keptBytes = 0;
  return keptBytes;
}
