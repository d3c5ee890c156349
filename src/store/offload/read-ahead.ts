/**
 * Fetches segments before a reader needs them. A sequential reader is recognized by its trail: it begins a segment after it has begun
 * the one before. It gets about what it reads in `horizonMs`. A reader with a filter says which messages come next, and gets more of
 * them each time that it has to wait. All readers of a stream together get at most half of what it may have in the cache.
 */
import { storeSizes } from '../sizes.ts';
import type { Upcoming } from '../stream-store.ts';
import type { StreamObject } from './object-list.ts';
import type { OffloadContext } from './offload-context.ts';
import type { OpenObject, OpenObjects } from './open-objects.ts';
import type { RecordRun } from './record-run.ts';
import { horizonMs, Trails } from './trails.ts';

/** The messages whose segments were requested for a reader with a filter. */
interface Window {
  sequences: number[];
  isGrowing: boolean;
}

const placeOf = (object: StreamObject | undefined, index: number): string =>
  `${object?.key} ${index}`;

export class ReadAhead {
  private readonly context: OffloadContext;
  private readonly opened: OpenObjects;
  private readonly trails = new Trails();
  private readonly windows = new WeakMap<object, Window>();

  constructor(context: OffloadContext, opened: OpenObjects) {
    this.context = context;
    this.opened = opened;
  }

  /** How many segments of this size one reader may have ahead. */
  private shareOf(segmentBytes: number): number {
    return this.opened.cache.capacity / 2 / Math.max(1, this.trails.readers) / segmentBytes;
  }

  // ---- sequential readers ----

  /** A reader has begun this segment. That causes at most one request. */
  onBegun(open: OpenObject, index: number, { memoryBytes }: RecordRun): void {
    const { host, objects } = this.context;
    const { object, table } = open;
    const next =
      index + 1 < table.count ? placeOf(object, index + 1) : placeOf(objects.after(object), 0);
    const { length, stepMs } = this.trails.advance(
      placeOf(object, index),
      next,
      host.clock.monotonicMs(),
    );
    const wanted = Math.min(
      8 * (length - 2),
      horizonMs / stepMs,
      this.shareOf(memoryBytes),
      storeSizes.segmentsAhead,
    );
    // A reader that needs what could not be fetched asks for it again, and gets the error.
    if (wanted >= 1) this.extend(open, index + 1, Math.floor(wanted))?.catch(() => {});
  }

  /** Requests the first segments that are missing among the next `count`. */
  private extend(from: OpenObject, index: number, count: number): Promise<unknown> | undefined {
    const perRequest = Math.min(storeSizes.segmentsPerRequest, Math.ceil(count / 2));
    let open = from;
    const lacks = (one: number): boolean =>
      one < open.table.count && !open.segments.has(one) && !open.loads.has(one);
    for (let first = index, left = count; left >= perRequest; first++, left--) {
      if (first === open.table.count) {
        const object = this.context.objects.after(open.object);
        const next = object && this.opened.get(object);
        if (next === undefined) return object && this.opened.open(object);
        [open, first] = [next, 0];
      }
      let end = first;
      while (end < first + perRequest && lacks(end)) end++;
      if (end > first) return this.opened.load(open, first, end);
    }
    return undefined;
  }

  // ---- readers with a filter ----

  /** The reader waits for this message, of this size. A single get causes no further request. */
  onWaiting({ sequence, size }: { sequence: number; size: number }, upcoming: Upcoming): void {
    const { reader } = upcoming;
    const { length } = this.trails.advance(reader, reader, this.context.host.clock.monotonicMs());
    if (length < 2) return;
    const window = this.windows.get(reader) ?? { sequences: [], isGrowing: false };
    this.windows.set(reader, window);
    if (window.isGrowing) return;
    window.sequences = length === 2 ? [] : window.sequences.filter((one) => one > sequence);
    const share = this.shareOf(size + storeSizes.objectSegmentBytes);
    const wanted = Math.min(2 ** length, share, storeSizes.matchesAhead);
    window.isGrowing = true;
    void this.grow(window, sequence, Math.floor(wanted), upcoming)
      .catch(() => {})
      .finally(() => (window.isGrowing = false));
  }

  private async grow(
    { sequences }: Window,
    from: number,
    wanted: number,
    upcoming: Upcoming,
  ): Promise<void> {
    const { objects, signal } = this.context;
    while (sequences.length < wanted && !signal.aborted) {
      const next = await upcoming.after(this.endOfSegment(sequences.at(-1) ?? from));
      const [object] = objects.covering(next);
      if (object === undefined || this.context.store.blockOf(next)?.isOffloaded === false) return;
      sequences.push(next);
      this.opened.loadWith(object, next).catch(() => {});
    }
  }

  /** The last message that the request for this one brings, as far as that is known. */
  private endOfSegment(sequence: number): number {
    const [object] = this.context.objects.covering(sequence);
    const table = object && this.opened.get(object)?.table;
    return Math.max(sequence, table?.lastOf(table.segmentOf(sequence)) ?? 0);
  }
}
