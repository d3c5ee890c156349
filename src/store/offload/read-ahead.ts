/**
 * Fetches segments before a sequential reader needs them. A reader is recognized by its trail: it begins a segment after it has
 * begun the one before. It gets about what it reads in `horizonMs`, and all readers together get at most half of the cache.
 */
import { storeSizes } from '../sizes.ts';
import type { StreamObject } from './object-list.ts';
import type { OffloadContext } from './offload-context.ts';
import type { OpenObject, OpenObjects } from './open-objects.ts';
import type { RecordRun } from './record-run.ts';
import { horizonMs } from './trails.ts';

const placeOf = (object: StreamObject | undefined, index: number): string =>
  `${object?.key} ${index}`;

export class ReadAhead {
  private readonly context: OffloadContext;
  private readonly opened: OpenObjects;

  constructor(context: OffloadContext, opened: OpenObjects) {
    this.context = context;
    this.opened = opened;
  }

  /** A reader has begun this segment. That causes at most one request. */
  onBegun(open: OpenObject, index: number, { memoryBytes }: RecordRun): void {
    const { host, shared, objects } = this.context;
    const { object, table } = open;
    const next =
      index + 1 < table.count ? placeOf(object, index + 1) : placeOf(objects.after(object), 0);
    const { length, stepMs } = shared.trails.advance(
      placeOf(object, index),
      next,
      host.clock.monotonicMs(),
    );
    const share = storeSizes.objectCacheBytes / 2 / shared.trails.count / memoryBytes;
    const wanted = Math.min(8 * (length - 2), horizonMs / stepMs, share, storeSizes.segmentsAhead);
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
}
