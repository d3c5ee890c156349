/**
 * A member's side of `$JSC.SYNC`: gets the messages that a snapshot speaks of from the leader. They must come without a
 * hole, so that one which the network lost is not taken for a deleted one. After anything else it asks again from where
 * it is, for as long as it takes. Only messages in memory can be gone from all servers, and are then given up.
 *
 * Two things go beyond nats-server, which ignores them. Without a leader the other members answer: this one may have
 * the best log, and then nobody else can be elected. And the sender adds its state of that moment
 * (correction.ts), for which the last message waits.
 */
import { fewPerOwner } from '../../../base/few-at-a-time.ts';
import { Waits } from '../../../platform/waits.ts';
import { stalledMs } from '../driver/stall-log.ts';
import { isCorrection } from './correction.ts';
import type { ReplicatedStore } from './replicated-store.ts';
import type { StreamApplier } from './stream-applier.ts';
import { decodeGap, MessageOp, streamOps } from './stream-op.ts';
import { type SyncHost, SyncRounds } from './sync-round.ts';

export interface FetchHost extends SyncHost {
  readonly store: ReplicatedStore;
  readonly applier: StreamApplier;
  readonly parts: SyncHost['parts'] & { readonly hasLongestCopy: () => Promise<boolean> };
}

interface Range {
  readonly first: number;
  readonly last: number;
  readonly isMessage: boolean;
}

const retryMs = 250;
/** The number of streams of a server that may fetch at the same time. */
const fetchingMax = 8;
const fetching = fewPerOwner(fetchingMax);

export class MessageFetch {
  readonly through: number;
  private readonly host: FetchHost;
  private readonly index: number;
  private readonly wakeup: Waits;
  private readonly rounds: SyncRounds;
  private readonly op = new MessageOp();
  /** The final op of the fetch, if it has arrived in this round. It is staged when the round ends. */
  private last: Buffer | undefined;
  private progress = { lag: 0, atMs: 0 };
  private onCancel = (): void => {};

  constructor(host: FetchHost, through: number, index: number) {
    this.host = host;
    this.through = through;
    this.index = index;
    this.rounds = new SyncRounds(host);
    this.wakeup = new Waits(host.stream.host.timers);
  }

  get lag(): number {
    return Math.max(0, this.through - this.host.store.local.tailSequence);
  }

  cancel(): void {
    this.rounds.cancel();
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
      if (this.lag > 0 && !this.rounds.isCancelled) await this.wakeup.untilWoken(retryMs);
      if (this.rounds.isCancelled) throw new Error('the stream was closed');
    }
    await store.local.settled();
  }

  /** True once for each period without progress. */
  private isStalledInMemory(): boolean {
    const { config, host } = this.host.stream;
    const { lag, progress } = this;
    if (config.storage !== 'memory' || lag === 0 || this.rounds.isCancelled) return false;
    const nowMs = host.clock.monotonicMs();
    if (lag === progress.lag && nowMs - progress.atMs < stalledMs) return false;
    this.progress = { lag, atMs: nowMs };
    return lag === progress.lag;
  }

  /** The sequences stay unused, so that none is given twice. The other members then fetch from this one. */
  private async skipIfForgotten(): Promise<void> {
    const { parts, stream, store } = this.host;
    if (!(await parts.hasLongestCopy()) || this.rounds.isCancelled) return;
    const first = store.local.tailSequence + 1;
    stream.host.logger.warn(
      `JetStream stream ${stream.label} has lost sequences ${first} to ${this.through}, because no server has them in memory any more`,
    );
    this.stage({ first, last: this.through, isMessage: false });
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
    const { through: last, index } = this;
    const first = this.host.store.local.tailSequence + 1;
    this.last = undefined;
    return this.rounds.ask({ first, last, index }, (bytes) => this.take(bytes));
  }

  /** False: this round is over. */
  private take(bytes: Buffer): boolean {
    const { store, applier } = this.host;
    const { tailSequence } = store.local;
    const range = this.decode(bytes);
    if (range === undefined) {
      if (this.last === undefined) return false;
      if (isCorrection(bytes) && !applier.correction.keep(bytes, this.through)) return false;
      this.stage(this.decode(this.last)!);
      return false;
    }
    if (range.last <= tailSequence || this.lag === 0 || this.last !== undefined) return true;
    if (range.first > tailSequence + 1) return false;
    if (range.last >= this.through) this.last = bytes;
    else this.stage(range);
    return true;
  }

  /** Stages the op that was decoded last. */
  private stage({ last, isMessage }: Range): void {
    const { applier } = this.host;
    if (isMessage) applier.stageFetched(this.op);
    else applier.stageFetchedGap(Math.min(last, this.through));
  }

  /** Returns undefined at the end, and for bytes that cannot be decoded. */
  private decode(bytes: Buffer): Range | undefined {
    if (isCorrection(bytes)) return undefined;
    try {
      if (bytes[0] === streamOps.gap) return { ...decodeGap(bytes), isMessage: false };
      const { number, subject } = this.op.decodeFetched(bytes, this.rounds.takesStubs);
      return { first: number, last: number, isMessage: subject !== '' };
    } catch {
      return undefined;
    }
  }
}
