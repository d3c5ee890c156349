/** Hot: the tables and segments that readers of one stream have in the cache, and the requests that bring them there. */
import { downloadSegments, downloadTable } from './download.ts';
import type { CachedItem } from './object-cache.ts';
import type { ObjectTable } from './object-format.ts';
import type { StreamObject } from './object-list.ts';
import type { OffloadContext } from './offload-context.ts';
import type { RecordRun } from './record-run.ts';

/** It is always newer in the cache than its segments, so it leaves after them. */
export interface OpenObject extends CachedItem {
  readonly object: StreamObject;
  readonly table: ObjectTable;
  readonly segments: Map<number, CachedSegment>;
  readonly loads: Map<number, Promise<void>>;
}

export interface CachedSegment extends CachedItem {
  readonly run: RecordRun;
  /** Whether a message of it was read. */
  isRead: boolean;
  /** `ObjectCache.changes` after it was last touched. Most reads find it still the newest. */
  touchedAt: number;
}

/** Further reads of a stream fail at once. Consumers try again. */
export const waitingReadsMax = 2048;

export class OpenObjects {
  private readonly context: OffloadContext;
  private readonly opened = new Map<StreamObject, OpenObject>();
  private readonly opening = new Map<StreamObject, Promise<OpenObject>>();
  private waiting = 0;

  constructor(context: OffloadContext) {
    this.context = context;
  }

  get(object: StreamObject): OpenObject | undefined {
    return this.opened.get(object);
  }

  touch(open: OpenObject, segment: CachedSegment): void {
    const { cache } = this.context.shared;
    if (segment.touchedAt === cache.changes) return;
    cache.touch(segment);
    cache.touch(open);
    segment.touchedAt = cache.changes;
  }

  async open(object: StreamObject): Promise<OpenObject> {
    const known = this.opened.get(object) ?? this.opening.get(object);
    if (known !== undefined) return known;
    const opening = this.request(() => downloadTable(this.context, object))
      .then((table) => this.keep(object, table))
      .finally(() => this.opening.delete(object));
    this.opening.set(object, opening);
    return opening;
  }

  /** The table may have left the cache during a request, so each arrival puts it back. */
  private keep(object: StreamObject, table: ObjectTable): OpenObject {
    const { cache } = this.context.shared;
    const open: OpenObject = this.opened.get(object) ?? {
      object,
      table,
      segments: new Map(),
      loads: new Map(),
      memoryBytes: 1000 + 16 * table.count,
      onEvicted: () => this.opened.delete(object),
    };
    this.opened.set(object, open);
    cache.touch(open);
    cache.trim();
    return open;
  }

  /** Brings the segments from `first` to before `end` into the cache. */
  load(open: OpenObject, first: number, end: number): Promise<void> {
    const loaded = this.request(() =>
      downloadSegments(this.context, open, [first, end], (run, index) =>
        this.keepSegment(open, run, index),
      ),
    ).finally(() => {
      for (let index = first; index < end; index++) open.loads.delete(index);
    });
    for (let index = first; index < end; index++) open.loads.set(index, loaded);
    return loaded;
  }

  private keepSegment({ object, table }: OpenObject, run: RecordRun, index: number): void {
    const open = this.keep(object, table);
    const { segments } = open;
    const segment = segments.get(index) ?? {
      run,
      isRead: false,
      touchedAt: -1,
      memoryBytes: run.memoryBytes,
      onEvicted: () => segments.delete(index),
    };
    segments.set(index, segment);
    this.touch(open, segment);
    this.context.shared.cache.trim();
  }

  private async request<T>(work: () => Promise<T>): Promise<T> {
    if (this.waiting >= waitingReadsMax) throw new Error('too many reads wait for the bucket');
    this.waiting++;
    return this.context.shared.reads.run(work).finally(() => this.waiting--);
  }
}
