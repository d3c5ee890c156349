/** How far a sequential reader is served ahead (read-ahead.ts). One that pauses for four times as long is forgotten. */
export const horizonMs = 500;

interface Trail {
  /** How many steps in a row it has made, and when it made the last. */
  readonly length: number;
  readonly atMs: number;
  /** The recent average of the time between two steps. */
  readonly stepMs: number;
}

/** The readers of a stream, by where each is expected next. */
export class Trails {
  /** The number of those that have made more than one step. A single get leaves a trail too. */
  readers = 0;
  private readonly trails = new Map<unknown, Trail>();

  advance(from: unknown, to: unknown, atMs: number): Trail {
    for (const [place, trail] of this.trails) {
      if (atMs - trail.atMs < 4 * horizonMs) break;
      this.remove(place);
    }
    const before = this.remove(from);
    this.remove(to);
    const length = (before?.length ?? 0) + 1;
    const tookMs = Math.min(horizonMs, atMs - (before?.atMs ?? atMs));
    const { stepMs = 0 } = before ?? {};
    const trail = { length, atMs, stepMs: stepMs + (tookMs - stepMs) / Math.min(length, 16) };
    this.trails.set(to, trail);
    if (length > 1) this.readers++;
    return trail;
  }

  private remove(place: unknown): Trail | undefined {
    const trail = this.trails.get(place);
    this.trails.delete(place);
    if (trail !== undefined && trail.length > 1) this.readers--;
    return trail;
  }
}
