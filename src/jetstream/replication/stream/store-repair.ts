/**
 * Ends the fault of a replica (context/replica-state.ts), in the ways that README.md lists. Nothing is changed before a replica that
 * may be copied has responded. A repair that the disk interrupts is repeated, and the log stays paused until it has succeeded.
 */

import { errorText } from '../../../base/error-text.ts';
import { nextBackoffMs } from '../../../platform/backoff.ts';
import { Chore, type ChoreRules, never } from '../../../platform/chore.ts';
import { Waits } from '../../../platform/waits.ts';
import type { PeerId } from '../../../raft/words.ts';
import { isOfMessages } from '../../stream/damage-mark.ts';
import { searchDamage } from './damage-search.ts';
import { Fetcher, type ReportedState } from './fetcher.ts';
import { lostRanges } from './lost-messages.ts';
import type { ReplicaFault } from './replica-fault.ts';
import { type MendingHost, StoreMending } from './store-mending.ts';

export interface RepairHost extends MendingHost {
  readonly fault: ReplicaFault;
  readonly parts: MendingHost['parts'] & { readonly isForeign: (peer: PeerId) => boolean };
}

const leaderWaitMs = 60_000;
const askAgainMs = 250;
const diskPausesMs = { first: 500, most: 30_000 } as const;
/** The delay before the second refill of a replica that keeps differing. It doubles for each further refill. */
const againAfterMs = { first: 60_000, most: 3_600_000 } as const;

export class StoreRepair {
  private readonly host: RepairHost;
  private readonly wakeup: Waits;
  private readonly fetcher: Fetcher;
  /** The last refill of a replica that differed, and how long the next one waits after it. */
  private refilled = { atMs: Number.NEGATIVE_INFINITY, restMs: 0 };
  private isRunning = false;
  /** It is set while the files are being changed. */
  private attempts: Chore | undefined;

  constructor(host: RepairHost) {
    this.host = host;
    this.wakeup = new Waits(host.stream.host.timers);
    this.fetcher = new Fetcher(host);
  }

  /** Why the last attempt of the repair has failed. */
  get error(): string | undefined {
    return this.attempts?.error;
  }

  /** Reads the store in the background, until a repair is about to replace it. */
  searchDamage(): void {
    const { stream, store, fault } = this.host;
    const { local } = store;
    if (store.storage !== 'file' || store.state().msgs === 0) return;
    const isKept = (): boolean => store.local === local && store.exchanging === undefined;
    const goesOn = (): boolean =>
      !this.fetcher.isCancelled && isKept() && (fault.current ?? 'unverified') === 'unverified';
    searchDamage(stream.account.js, local, this.wakeup, goesOn);
  }

  /** Its stubs would compare equal to the messages of the others, so the comparison of replicas cannot find this. */
  checkStubs(): void {
    const { stream, config, fault, group } = this.host;
    if (!config.hasOrphanedStubs || fault.current !== undefined) return;
    if (this.fetcher.isCancelled || group.core.members.size <= 1) return;
    stream.host.logger.warn(
      `JetStream stream ${stream.label} has stopped offloading while this server was away. It fetches all messages from another replica, so keep the other servers running`,
    );
    fault.raise('outvoted');
  }

  /** Ends the fault without a repair, because an operator has chosen this copy. */
  async acceptCopy(): Promise<void> {
    const { stream, store, fault } = this.host;
    const isMending = (): boolean => this.attempts !== undefined;
    if (isMending()) throw new Error('this replica is being repaired from another one');
    await stream.dropDamage(store.local);
    if (isMending() || this.fetcher.isCancelled || fault.current === undefined) return;
    fault.lower(undefined);
    stream.onCommitted();
  }

  /** Begins a repair if the replica has a fault, unless one is under way. */
  begin(): void {
    const { stream } = this.host;
    if (this.isRunning || this.isOver) return;
    this.isRunning = true;
    this.repair().catch((error: unknown) => {
      stream.host.logger.error(
        `JetStream stream ${stream.label} was not repaired: ${errorText(error)}`,
      );
    });
  }

  private get isOver(): boolean {
    const { group, fault } = this.host;
    if (fault.current === undefined || this.fetcher.isCancelled) return true;
    return group.isClosed || group.faults.error !== undefined;
  }

  /** How long the next refill still has to wait. */
  private get restMs(): number {
    const { fault, stream } = this.host;
    const { atMs, restMs } = this.refilled;
    return fault.current === 'outvoted' ? atMs + restMs - stream.host.clock.monotonicMs() : 0;
  }

  /** A store can be judged when the log has reached its end, or has no more entries. */
  private get isDue(): boolean {
    const { group, applier } = this.host;
    const isReached = !applier.isStoreAhead || group.applied >= group.core.lastIndex;
    return group.core.role === 'follower' && group.isCurrent && isReached && this.restMs <= 0;
  }

  private async repair(): Promise<void> {
    const { changes } = this.host.group;
    while (!this.isOver) {
      if (this.isDue) {
        await this.tryOnce();
        if (!this.isOver) await this.wakeup.untilWoken(askAgainMs);
      } else {
        const { restMs } = this;
        await changes.until(() => this.isOver || this.isDue, restMs > 0 ? restMs : leaderWaitMs);
      }
    }
    this.isRunning = false;
  }

  private async tryOnce(): Promise<void> {
    const { group, fault, parts, config } = this.host;
    const { term, leader } = group.core;
    const isLed = (): boolean => group.core.term === term && group.core.leader === leader;
    let isComparing = false;
    await group.queue.pause(async () => {
      const isForeign = parts.isForeign(leader);
      const reported = isForeign ? undefined : await this.fetcher.askState(0, group.applied);
      if (this.isOver || !isLed() || (reported === undefined && !isForeign)) return;
      if (reported === undefined || fault.current !== 'unverified' || config.hasOrphanedStubs)
        return this.mend(reported);
      isComparing = true;
      group.queue.pauseAt(reported.index, async () => {
        if (isLed() && group.applied === reported.index) await this.compare(reported);
        isComparing = false;
      });
    });
    const isDone = (): boolean => !isComparing || !isLed() || this.isOver;
    while (!isDone()) await group.changes.until(isDone, leaderWaitMs);
  }

  /** The log is applied exactly as far as the leader's was when it reported this state, so both stores must be equal. */
  private async compare(reported: ReportedState): Promise<void> {
    const { stream, store, applier, committer, config, fault } = this.host;
    const { state, index } = reported;
    await this.insistOn(async () => {
      await applier.correct(index);
      await store.local.settled();
    });
    if (fault.current !== 'unverified') return;
    if (store.local.tailSequence > state.last) return this.mend(reported);
    if (lostRanges(store.local, state).length > 0) return fault.raise('lacking');
    await this.insistOn(async () => {
      await applier.adopt(state, index);
      await config.onCompared(index);
      await committer.whenDurable();
    });
    // Removing messages may have come upon damage.
    if (fault.current !== 'unverified') return;
    fault.lower(undefined);
    stream.onCommitted();
    stream.host.logger.notice(
      `JetStream stream ${stream.label} was compared with another replica, and has the same messages now`,
    );
  }

  private async mend(reported: ReportedState | undefined): Promise<void> {
    const { stream, store, config, fault, applier } = this.host;
    const through = Math.min(store.local.tailSequence, reported?.state.last ?? applier.position);
    if (through < store.local.tailSequence) this.onSurplus(through);
    const isOutvoted = fault.current === 'outvoted';
    const isUseless = isOutvoted || config.hasOrphanedStubs || reported === undefined;
    const mending = new StoreMending(this.host, this.fetcher, { through, isUseless, isOutvoted });
    await this.insistOn(() => mending.attempt());
    if (isOutvoted) this.noteRefilled(stream.host.clock.monotonicMs());
    store.local.listener = stream;
    stream.damage.splice(0, Infinity, ...stream.damage.filter((one) => !isOfMessages(one)));
    await this.insistOn(() => stream.forgetLoss());
    // Damage may have destroyed tombstones too, and their messages are there until the correction is applied.
    fault.lower(mending.isPatched && applier.correction.isDue ? 'unverified' : undefined);
    stream.onCommitted();
    stream.host.logger.notice(
      `JetStream stream ${stream.label} was repaired from its peers: ${mending.outcome}`,
    );
  }

  /** Repeats work while the disk refuses it. Rejects with any other error, and when the replica stops. */
  private async insistOn(work: () => Promise<void>): Promise<void> {
    const { host, label } = this.host.stream;
    const rules: ChoreRules = {
      time: host,
      name: 'the repair',
      pauses: diskPausesMs,
      onError: (text, isNew) =>
        isNew && host.logger.error(`JetStream stream ${label}: ${text}. It will be tried again`),
    };
    let failure: Error | undefined;
    const onError = (error: NodeJS.ErrnoException): void => {
      if (/^E[A-Z]+$/.test(error.code ?? '')) throw error;
      failure = error;
    };
    this.attempts = new Chore(rules, () =>
      work()
        .catch(onError)
        .then(() => never),
    );
    const isDone = !this.fetcher.isCancelled && (await this.attempts.finish());
    this.attempts = undefined;
    if (failure !== undefined || !isDone) throw failure ?? new Error('the stream was closed');
  }

  /** The group has lost the end of its log, and will give these sequences to other messages. */
  private onSurplus(last: number): void {
    const { stream, store, fault } = this.host;
    stream.host.logger.error(
      `JetStream stream ${stream.label} has sequences ${last + 1} to ${store.local.tailSequence} on this server, which its leader does not have. This copy goes to the quarantine`,
    );
    fault.raise('outvoted');
  }

  private noteRefilled(nowMs: number): void {
    const { atMs, restMs } = this.refilled;
    const isAgain = nowMs - atMs < 2 * againAfterMs.most;
    this.refilled = {
      atMs: nowMs,
      restMs: nextBackoffMs(againAfterMs, isAgain ? restMs : 0),
    };
  }

  /** Prevents further repairs from starting. */
  stop(): void {
    this.fetcher.cancel();
    void this.attempts?.stop();
    this.wakeup.wake();
  }
}
