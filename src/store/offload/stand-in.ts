/**
 * When a follower uploads. Usually its leader does, and the follower only looks for the new objects. But the leader may have wrong
 * credentials, another bucket or another key. So a follower that has waited in vain uploads what has to leave its own disk.
 */
import { type Backoff, nextBackoffMs } from '../../platform/backoff.ts';
import { storeSizes } from '../sizes.ts';
import { isAccepted } from './object-list.ts';
import type { OffloadContext } from './offload-context.ts';

/** A follower of a quiet stream may upload once or twice, because its blocks need not end where those of the leader do. */
const ordinaryUploadsMax = 2;
const listings: Backoff = { first: 250, most: 8000 };

export class StandIn {
  private readonly context: OffloadContext;
  /** The message that it waits for, and until when. The sequence is 0 after an upload of its own. */
  private waited: { readonly sequence: number; readonly untilMs: number } | undefined;
  /** How often it has uploaded since it last found an object of another server. */
  private uploads = 0;
  private uploadedMs = 0;
  private nextListing = { atMs: 0, pauseMs: 0 };

  constructor(context: OffloadContext) {
    this.context = context;
  }

  /** It expires, because the leader of a quiet stream has nothing to upload with which it could show that it works again. */
  get error(): string | undefined {
    const { clock, rules } = this.context.host;
    const lastsMs = 2 * (rules.sweepIntervalMs + storeSizes.standInMs);
    return this.uploads > ordinaryUploadsMax && clock.monotonicMs() - this.uploadedMs < lastsMs
      ? 'it finds no uploads of the leader, and uploads by itself: check that all servers have the same offload block'
      : undefined;
  }

  /**
   * Resolves with 0 if this follower should upload now, and otherwise with the time until it should ask again. `firstDue` returns the
   * first message that has to leave the disk and is in no object, or 0.
   */
  async waitMs(firstDue: () => number): Promise<number> {
    const { host, objects } = this.context;
    const restMs = this.nextListing.atMs - host.clock.monotonicMs();
    const { waited } = this;
    const wanted = firstDue();
    if (wanted > 0 && restMs > 0) return restMs;
    // The time of an outage does not count.
    this.waited = undefined;
    if (wanted > 0) await objects.refreshFrom(wanted);
    const sequence = firstDue();
    const nowMs = host.clock.monotonicMs();
    const isServed = waited === undefined || objects.covering(waited.sequence).some(isAccepted);
    const newest = objects.covering(objects.lastSequence).find(isAccepted);
    if (newest?.isChecked === false) this.uploads = 0;
    const pauseMs = nextBackoffMs(listings, isServed ? 0 : this.nextListing.pauseMs);
    if (wanted > 0) this.nextListing = { atMs: nowMs + pauseMs, pauseMs };
    if (sequence === 0) return Number.POSITIVE_INFINITY;
    // Two followers should not begin at the same time.
    const { standInMs } = storeSizes;
    const untilMs = isServed ? nowMs + standInMs + host.random.below(standInMs) : waited.untilMs;
    this.waited = { sequence, untilMs };
    if (untilMs <= nowMs) return 0;
    // The followers list at the same times, so waiting for the next listing would make them begin together.
    this.nextListing = { atMs: Math.min(nowMs + pauseMs, untilMs), pauseMs };
    return this.nextListing.atMs - nowMs;
  }

  /** An upload that replaces a missing or damaged object says nothing about the configuration, so it does not count. */
  onUploaded(first: number): void {
    const { host, objects } = this.context;
    if (!objects.covering(first).some((one) => one.rejection === 'content')) {
      this.uploads++;
      this.uploadedMs = host.clock.monotonicMs();
    }
    this.waited &&= { sequence: 0, untilMs: this.waited.untilMs };
    this.nextListing = { atMs: 0, pauseMs: 0 };
  }
}
