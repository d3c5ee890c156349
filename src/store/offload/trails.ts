/** How far a sequential reader is served ahead (read-ahead.ts). One that pauses for four times as long is forgotten. */
export const horizonMs = 500;

interface Trail {
  /** How many segments in a row it has begun, and when it began the last. */
  readonly length: number;
  readonly atMs: number;
  /** The recent average of the time between two segments. */
  readonly stepMs: number;
}

/** The readers of all streams of a server, by the segment that each is expected to begin next. */
export class Trails {
  private readonly trails = new Map<string, Trail>();

  get count(): number {
    return this.trails.size;
  }

  advance(from: string, to: string, atMs: number): Trail {
    const { trails } = this;
    const before = trails.get(from);
    trails.delete(from);
    trails.delete(to);
    for (const [place, trail] of trails) {
      if (atMs - trail.atMs < 4 * horizonMs) break;
      trails.delete(place);
    }
    const length = (before?.length ?? 0) + 1;
    const tookMs = Math.min(horizonMs, atMs - (before?.atMs ?? atMs));
    const { stepMs = 0 } = before ?? {};
    const trail = { length, atMs, stepMs: stepMs + (tookMs - stepMs) / Math.min(length, 16) };
    trails.set(to, trail);
    return trail;
  }
}
