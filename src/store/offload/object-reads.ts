/**
 * Hot: finds the messages of stubs in the objects of their stream. Any copy will do that matches the stub. If none does, the read
 * fails and can be repeated: nothing here ever says that a message is gone.
 */
import { errorText } from '../../base/error-text.ts';
import { type Backoff, nextBackoffMs } from '../../platform/backoff.ts';
import { within } from '../../platform/waits.ts';
import { BucketError } from '../../s3/bucket-error.ts';
import { fillMsg } from '../file/record.ts';
import type { Stub } from '../file/stub.ts';
import type { StubSource } from '../file/whole-reads.ts';
import type { StoredMsg } from '../stored-msg.ts';
import { OffloadedReadError, StoreClosedError, type Upcoming } from '../stream-store.ts';
import { BadObjectError, describeFault } from './bad-object.ts';
import type { StreamObject } from './object-list.ts';
import type { OffloadContext } from './offload-context.ts';
import { type CachedSegment, type OpenObject, OpenObjects } from './open-objects.ts';
import { ReadAhead } from './read-ahead.ts';

/** Clients wait five seconds by default, and should get an error instead of a timeout. The request goes on. */
const waitMsMax = 3000;
/** A failed read is reported for this long, unless a later one succeeds. */
const errorKeptMs = 60_000;
/** The pauses between the listings that misses cause. */
const relisting: Backoff = { first: 500, most: 10_000 };

/** A stub that no object matches. */
export interface MissingMessage {
  readonly sequence: number;
  readonly reason: string;
}

/** The segment that the last read has found its message in. */
interface Place {
  readonly open: OpenObject;
  readonly index: number;
  readonly segment: CachedSegment;
}

export class ObjectReads implements StubSource {
  private lastMissing: MissingMessage | undefined;
  private lastError: { readonly text: string; readonly atMs: number } | undefined;
  private last: Place | undefined;
  private listed = { atMs: 0, pauseMs: 0 };
  private readonly context: OffloadContext;
  private readonly opened: OpenObjects;
  private readonly ahead: ReadAhead;

  constructor(context: OffloadContext) {
    this.context = context;
    this.opened = new OpenObjects(context);
    this.ahead = new ReadAhead(context, this.opened);
  }

  /** It ends when that message is read or removed. */
  get missing(): MissingMessage | undefined {
    const { lastMissing } = this;
    return lastMissing && this.context.store.blockOf(lastMissing.sequence)?.isOffloaded
      ? lastMissing
      : undefined;
  }

  get error(): string | undefined {
    const { lastError } = this;
    return lastError && this.nowMs - lastError.atMs < errorKeptMs ? lastError.text : undefined;
  }

  onReload(): void {
    this.lastError = undefined;
  }

  private get nowMs(): number {
    return this.context.host.clock.monotonicMs();
  }

  read(stub: Stub, into: StoredMsg): boolean {
    const { last } = this;
    if (last?.segment.run.isFreed === false && this.readAt(last, stub, into)) return true;
    for (const object of this.context.objects.covering(stub.sequence)) {
      const open = this.opened.get(object);
      if (open === undefined) continue;
      const index = open.table.segmentOf(stub.sequence);
      const segment = open.segments.get(index);
      this.last = segment && { open, index, segment };
      if (this.last !== undefined && this.readAt(this.last, stub, into)) return true;
    }
    return false;
  }

  private readAt({ open, index, segment }: Place, stub: Stub, into: StoredMsg): boolean {
    const at = segment.run.findMessageOf(stub);
    if (at < 0) return false;
    fillMsg(segment.run, at, into);
    this.onFound(stub);
    if (!segment.isRead) this.ahead.onBegun(open, index, segment.run);
    segment.isRead = true;
    this.opened.touch(open, segment);
    return true;
  }

  private onFound({ sequence }: Stub): void {
    if (this.lastMissing?.sequence !== sequence) return;
    this.lastMissing = undefined;
    this.listed.pauseMs = 0;
  }

  async fetch(stub: Stub, upcoming?: Upcoming): Promise<void> {
    const { host, owner, signal } = this.context;
    const beganMs = this.nowMs;
    try {
      const search = this.search(stub);
      if (upcoming !== undefined && this.error === undefined) this.ahead.onWaiting(stub, upcoming);
      const isFound = await within(host.timers, waitMsMax, search);
      if (isFound === undefined) throw new Error('the bucket does not respond in time');
      this.lastError = undefined;
    } catch (error) {
      if (signal.aborted) throw new StoreClosedError();
      if (error instanceof OffloadedReadError) throw error;
      this.lastError = { text: `reading fails: ${errorText(error)}`, atMs: this.nowMs };
      owner.warn(this.lastError.text);
      const mayPass = !(error instanceof BucketError) || error.isTransient;
      throw new OffloadedReadError(stub.sequence, errorText(error), mayPass);
    } finally {
      host.onRead(this.nowMs - beganMs);
    }
  }

  /** Rejects with an OffloadedReadError if the bucket works, and has no such message. */
  private async search(stub: Stub): Promise<true> {
    const { objects, owner } = this.context;
    if (!objects.isKnown) await objects.refresh();
    let reason = await this.tryObjects(stub);
    if (reason !== undefined && this.nowMs - this.listed.atMs >= this.listed.pauseMs) {
      this.listed = { atMs: this.nowMs, pauseMs: nextBackoffMs(relisting, this.listed.pauseMs) };
      await objects.refresh();
      reason = await this.tryObjects(stub);
    }
    if (reason === undefined) return true;
    this.lastMissing = this.missing ?? { sequence: stub.sequence, reason };
    owner.warn(`an offloaded message cannot be read: ${reason}`);
    throw new OffloadedReadError(stub.sequence, reason);
  }

  /** Resolves with why no object has the message, or with undefined when it was fetched. */
  private async tryObjects(stub: Stub): Promise<string | undefined> {
    let reason = `no object below ${this.context.owner.lineage.history}/ has it`;
    let failure: unknown;
    for (const object of this.context.objects.covering(stub.sequence)) {
      try {
        await this.loadFrom(object, stub);
        return undefined;
      } catch (error) {
        const fault = describeFault(object.key, error);
        if (fault === undefined) failure = error;
        else reason = fault;
      }
    }
    if (failure !== undefined) throw failure;
    return reason;
  }

  private async loadFrom(object: StreamObject, stub: Stub): Promise<void> {
    const run = await this.opened.loadWith(object, stub.sequence);
    // If it has left the cache already, the reader comes back.
    if (run === undefined || run.isFreed) return;
    if (run.findMessageOf(stub) < 0) throw new BadObjectError('has other messages');
    this.onFound(stub);
  }
}
