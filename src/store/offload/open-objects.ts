/** Hot: the tables and segments that readers of one stream have in the cache, and the requests that bring them there. */
import { BadObjectError } from './bad-object.ts';
import { downloadTable, secretsOf } from './download.ts';
import { type CachedItem, CacheShare } from './object-cache.ts';
import type { ObjectTable } from './object-format.ts';
import type { StreamObject } from './object-list.ts';
import type { OffloadContext } from './offload-context.ts';
import { RecordRun } from './record-run.ts';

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
  /** `CacheShare.changes` after it was last touched. Most reads find it still the newest. */
  touchedAt: number;
}

export class OpenObjects {
  readonly cache: CacheShare;
  private readonly context: OffloadContext;
  private readonly opened = new Map<StreamObject, OpenObject>();
  private readonly opening = new Map<StreamObject, Promise<OpenObject>>();

  constructor(context: OffloadContext) {
    this.context = context;
    this.cache = new CacheShare(context.shared.cache);
  }

  get(object: StreamObject): OpenObject | undefined {
    return this.opened.get(object);
  }

  touch(open: OpenObject, segment: CachedSegment): void {
    const { cache } = this;
    if (segment.touchedAt === cache.changes) return;
    cache.touch(segment);
    cache.touch(open);
    segment.touchedAt = cache.changes;
  }

  async open(object: StreamObject): Promise<OpenObject> {
    const known = this.opened.get(object) ?? this.opening.get(object);
    if (known !== undefined) return known;
    const { host, signal } = this.context;
    const opening = this.request(() =>
      downloadTable(host.bucket, object, secretsOf(host.rules), signal),
    )
      .then((table) => this.keep(object, table))
      .finally(() => this.opening.delete(object));
    this.opening.set(object, opening);
    return opening;
  }

  /** The table may have left the cache during a request, so each arrival puts it back. */
  private keep(object: StreamObject, table: ObjectTable): OpenObject {
    const { cache } = this;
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
    const loaded = this.download(open, first, end).finally(() => {
      for (let index = first; index < end; index++) open.loads.delete(index);
    });
    for (let index = first; index < end; index++) open.loads.set(index, loaded);
    return loaded;
  }

  /** Resolves with the segment that should have a message, or with undefined if that has left the cache again. */
  async loadWith(object: StreamObject, sequence: number): Promise<RecordRun | undefined> {
    const open = await this.open(object);
    const index = open.table.segmentOf(sequence);
    const cached = (): RecordRun | undefined => this.get(object)?.segments.get(index)?.run;
    // A request for several segments may fail because of another one.
    if (cached() === undefined) await open.loads.get(index)?.catch(() => {});
    if (cached() === undefined) await (open.loads.get(index) ?? this.load(open, index, index + 1));
    return cached();
  }

  private async download(open: OpenObject, first: number, end: number): Promise<void> {
    const { host, signal } = this.context;
    const runs = await this.request(() =>
      host.jobs.download(open.table.spanOf(first, end), signal),
    );
    for (const [i, run] of runs.entries()) {
      if (typeof run === 'string') throw new BadObjectError(run);
      this.keepSegment(open, RecordRun.from(run), first + i);
    }
  }

  private keepSegment({ object, table }: OpenObject, run: RecordRun, index: number): void {
    const open = this.keep(object, table);
    const { segments } = open;
    const segment = segments.get(index) ?? {
      run,
      isRead: false,
      touchedAt: -1,
      memoryBytes: run.memoryBytes,
      onEvicted() {
        segments.delete(index);
        run.free();
      },
    };
    segments.set(index, segment);
    this.touch(open, segment);
    this.cache.trim();
  }

  private request<T>(work: () => Promise<T>): Promise<T> {
    return this.context.shared.reads.run(this, work);
  }
}
