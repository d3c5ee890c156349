/**
 * Fetches the messages that follow the end of the store, for a snapshot or a repair. It asks again from where it is, for as long
 * as it takes. Only messages in memory can be gone from all servers, and are then given up.
 */
import { fewPerOwner } from '../../../base/few-at-a-time.ts';
import { Waits } from '../../../platform/waits.ts';
import { stalledMs } from '../driver/stall-log.ts';
import { Fetcher, type Receiver, type SyncHost } from './fetcher.ts';
import type { ReplicatedStore } from './replicated-store.ts';
import type { StreamApplier } from './stream-applier.ts';
import type { MessageOp } from './stream-op.ts';

export interface FetchHost extends SyncHost {
  readonly store: ReplicatedStore;
  readonly applier: StreamApplier;
  readonly parts: SyncHost['parts'] & { readonly hasLongestCopy: () => Promise<boolean> };
}

const retryMs = 250;
/** The number of streams of a server that may fetch at the same time. */
const fetchingMax = 8;
const fetching = fewPerOwner(fetchingMax);

export class TailFetch implements Receiver {
  readonly keepsMessages = false;
  private readonly through: number;
  private readonly host: FetchHost;
  private readonly index: number;
  private readonly wakeup: Waits;
  private readonly fetcher: Fetcher;
  /** The last message or gap waits for the correction, because a store that reaches `through` counts as complete. */
  private final: { readonly msg: MessageOp | undefined } | undefined;
  private progress = { lag: 0, atMs: 0 };
  private onCancel = (): void => {};

  constructor(host: FetchHost, through: number, index: number) {
    this.host = host;
    this.through = through;
    this.index = index;
    this.fetcher = new Fetcher(host);
    this.wakeup = new Waits(host.stream.host.timers);
  }

  get lag(): number {
    return Math.max(0, this.through - this.host.store.local.tailSequence);
  }

  cancel(): void {
    this.fetcher.cancel();
    this.wakeup.wake();
    this.onCancel();
  }

  /** Rejects when it is cancelled. */
  async run(): Promise<void> {
    const { parts, store, committer } = this.host;
    const turns = fetching(parts.groups);
    const notePosition = parts.groups.stalls.watch(() => this.describe());
    const ask = (): Promise<void> => {
      notePosition(store.local.tailSequence);
      return this.ask();
    };
    while (this.lag > 0) {
      await new Promise<void>((resolve, reject) => {
        this.onCancel = resolve;
        if (committer.hasBackPressure) resolve();
        else turns.run(ask).then(resolve, reject);
      });
      if (this.isStalledInMemory()) await this.skipIfForgotten();
      if (this.lag > 0 && !this.fetcher.isCancelled) await this.wakeup.untilWoken(retryMs);
      if (this.fetcher.isCancelled) throw new Error('the stream was closed');
    }
    await store.local.settled();
  }

  /** True once for each period without progress. */
  private isStalledInMemory(): boolean {
    const { config, host } = this.host.stream;
    const { lag, progress } = this;
    if (config.storage !== 'memory' || lag === 0 || this.fetcher.isCancelled) return false;
    const nowMs = host.clock.monotonicMs();
    if (lag === progress.lag && nowMs - progress.atMs < stalledMs) return false;
    this.progress = { lag, atMs: nowMs };
    return lag === progress.lag;
  }

  /** The sequences stay unused, so that none is given twice. The other members then fetch from this one. */
  private async skipIfForgotten(): Promise<void> {
    const { parts, stream, store } = this.host;
    if (!(await parts.hasLongestCopy()) || this.fetcher.isCancelled) return;
    const first = store.local.tailSequence + 1;
    stream.host.logger.warn(
      `JetStream stream ${stream.label} has lost sequences ${first} to ${this.through}, because no server has them in memory any more`,
    );
    this.stage(this.through, undefined);
  }

  private describe(): string {
    const { stream, group } = this.host;
    const { leader } = group.core;
    return (
      `JetStream stream ${stream.label} is missing ${this.lag} sequences on this server, and has received none for ${stalledMs / 1000} s: ` +
      (leader === '' ? 'its group has no leader' : `check the log of its leader ${leader}`)
    );
  }

  private ask(): Promise<void> {
    this.final = undefined;
    return this.fetcher.fetch({ first: this.next(), last: this.through, index: this.index }, this);
  }

  next(): number {
    return (this.final === undefined ? this.host.store.local.tailSequence : this.through) + 1;
  }

  take(last: number, msg: MessageOp | undefined): boolean {
    if (last < this.through) this.stage(last, msg);
    else this.final = { msg };
    return true;
  }

  onEnd(correction: Buffer | undefined): void {
    const { final, through, host } = this;
    if (final === undefined) return;
    if (correction === undefined || host.applier.correction.keep(correction, through))
      this.stage(through, final.msg);
  }

  private stage(last: number, msg: MessageOp | undefined): void {
    if (msg === undefined) this.host.applier.stageFetchedGap(last);
    else this.host.applier.stageFetched(msg);
  }
}
