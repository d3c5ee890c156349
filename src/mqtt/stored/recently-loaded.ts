import type { Clock } from '../../platform/clock.ts';

/** Short, because a message that an administrator removes from the stream stays here so long. */
const keptMs = 2000;
const weightMax = 4 * 1024 * 1024;

/** Retained messages by their sequence: when many devices subscribe at once, they share the requests. */
export class RecentlyLoaded<T> {
  private readonly clock: Clock;
  private readonly entries = new Map<number, T>();
  private weight = 0;
  private sinceMs = 0;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  get(sequence: number): T | undefined {
    const nowMs = this.clock.monotonicMs();
    if (nowMs - this.sinceMs > keptMs) {
      this.entries.clear();
      this.weight = 0;
      this.sinceMs = nowMs;
    }
    return this.entries.get(sequence);
  }

  add(sequence: number, value: T, weight: number): void {
    if (this.entries.has(sequence) || this.weight + weight > weightMax) return;
    this.entries.set(sequence, value);
    this.weight += weight;
  }
}
