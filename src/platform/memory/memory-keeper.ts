/**
 * Keeps the process below its memory limit, as far as caches and garbage decide that.
 *
 * The limit sets the budget of the caches. V8 does not count buffers against any limit, so the keeper also collects garbage when the heap
 * and the buffers together reach a target. If too much is still in use after that, it halves the budget, and raises it again when there
 * is space. It does not steer by the resident size, which hardly falls, because the C library keeps freed memory for the next allocation.
 */
import type { Clock } from '../clock.ts';

const mib = 2 ** 20;
/** What the process needs beside its heap and its buffers: the code of Node, threads and the compiler. */
const runtimeBytes = 96 * mib;
/** Of the rest of the limit. What remains is for the gaps between allocations, and for what arrives between two checks. */
const targetShare = 0.6;
/** The budget grows evenly between these limits. */
const limitRange = { from: 192 * mib, to: 704 * mib };
const fractionMin = 1 / 16;
/** A collection stops the main thread, so it waits for this much new memory, and takes at most this share of the time. */
const collection = { growthMinBytes: 8 * mib, growthMinShare: 1 / 16, timeShareMax: 0.25 };
/** A larger heap is left to V8, which collects in small steps. All at once, that would stall the server. */
export const collectedHeapBytesMax = 128 * mib;
const raiseEveryMs = 5000;
/** The next check comes before a load that allocates this fast could reach the target. */
const pace = { bytesPerMs: mib / 2, msMin: 25, msMax: 1000 };

export interface KeptRuntime {
  /** The heap and all buffers, with their garbage. */
  allocatedBytes(): number;
  heapBytes(): number;
  collectGarbage(): void;
  /** Keeps the space for new objects from growing beyond about this size. */
  limitYoungSpace(bytes: number): void;
  /** Lets the heap grow only in small steps, at the latest from this size on. */
  limitHeapGrowth?(bytes?: number): void;
}

export interface KeeperParts {
  readonly limitBytes: number;
  readonly budget: { fraction: number };
  readonly runtime: KeptRuntime;
  readonly clock: Pick<Clock, 'monotonicMs'>;
}

export class MemoryKeeper {
  private readonly parts: KeeperParts;
  private readonly targetBytes: number;
  private readonly fractionMax: number;
  /** The least that was allocated since the last collection. */
  private liveBytes = 0;
  private collectFromMs = 0;
  private raiseFromMs = 0;

  constructor(parts: KeeperParts) {
    const { limitBytes, budget } = parts;
    const fraction = (limitBytes - limitRange.from) / (limitRange.to - limitRange.from);
    this.parts = parts;
    this.targetBytes = (limitBytes - runtimeBytes) * targetShare;
    this.fractionMax = Math.min(1, Math.max(fractionMin, fraction));
    budget.fraction = this.fractionMax;
  }

  /** Returns the milliseconds until the next check. */
  check(): number {
    const { runtime, clock, limitBytes } = this.parts;
    const nowMs = clock.monotonicMs();
    runtime.limitYoungSpace(limitBytes / 16);
    runtime.limitHeapGrowth?.(limitBytes / 4);
    const allocated = runtime.allocatedBytes();
    this.liveBytes = Math.min(this.liveBytes, allocated);
    const growth = Math.max(collection.growthMinBytes, this.liveBytes * collection.growthMinShare);
    const spareBytes = Math.max(this.targetBytes, this.liveBytes + growth) - allocated;
    if (spareBytes <= 0 && nowMs >= this.collectFromMs) this.collect(nowMs);
    else if (allocated < this.targetBytes * 0.75 && nowMs >= this.raiseFromMs)
      this.scaleBudget(1.25, nowMs);
    return Math.min(pace.msMax, Math.max(pace.msMin, spareBytes / pace.bytesPerMs));
  }

  private collect(beganMs: number): void {
    const { runtime, clock } = this.parts;
    if (runtime.heapBytes() <= collectedHeapBytesMax) runtime.collectGarbage();
    this.collectFromMs = beganMs + (clock.monotonicMs() - beganMs) / collection.timeShareMax;
    this.liveBytes = runtime.allocatedBytes();
    if (this.liveBytes > this.targetBytes * 0.9) this.scaleBudget(0.5, beganMs);
  }

  private scaleBudget(factor: number, nowMs: number): void {
    const { budget } = this.parts;
    budget.fraction = Math.min(this.fractionMax, Math.max(fractionMin, budget.fraction * factor));
    this.raiseFromMs = nowMs + raiseEveryMs;
  }
}
