const minuteMs = 60_000;
const windows = [1, 5, 15];

/** mosquitto's `load/…`: by how much counters grow in a minute, as moving averages. Between two looks growth counts as even. */
export class LoadAverages {
  private readonly counts = new Map<string, number>();
  private readonly averages = new Map<string, number>();
  private lastMs: number;

  /** `startMs`: when the counters were 0. */
  constructor(startMs: number) {
    this.lastMs = startMs;
  }

  /** Returns the averages as `load.<name>.<window>min`. */
  update(nowMs: number, counts: Record<string, number>): Record<string, string> {
    const minutes = Math.max(nowMs - this.lastMs, 1) / minuteMs;
    const texts: Record<string, string> = {};
    this.lastMs = nowMs;
    for (const [name, count] of Object.entries(counts)) {
      const rate = (count - (this.counts.get(name) ?? 0)) / minutes;
      this.counts.set(name, count);
      for (const window of windows) {
        const key = `load.${name}.${window}min`;
        const average = rate + Math.exp(-minutes / window) * ((this.averages.get(key) ?? 0) - rate);
        this.averages.set(key, average);
        texts[key] = average.toFixed(2);
      }
    }
    return texts;
  }
}
