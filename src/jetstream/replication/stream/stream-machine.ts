/** The state machine of a stream's group. It passes entries, snapshots and events of the group on to the parts of the replica. */

import { sleep } from '../../../platform/waits.ts';
import type { AppendEntry } from '../../../raft/append-entry.ts';
import { hasLimits } from '../../../store/changes/limits.ts';
import { FileStreamStore } from '../../../store/file/file-store.ts';
import type { ReplicaState } from '../../context/replica-state.ts';
import type { StateMachine } from '../driver/state-machine.ts';
import type { CopyPoll } from './copy-poll.ts';
import { withErasedIndex } from './logged-erasure.ts';
import { isBeyond, isChangedBy, lacksMessagesOf } from './lost-messages.ts';
import type { MissingIds } from './missing-ids.ts';
import type { ReplicaFault } from './replica-fault.ts';
import type { StoreRepair } from './store-repair.ts';
import type { LeadershipHost, StreamLeadership } from './stream-leadership.ts';
import { decodeRemove, streamOps } from './stream-op.ts';

export interface MachineHost extends LeadershipHost {
  readonly leadership: StreamLeadership;
  readonly state: ReplicaState;
  readonly fault: ReplicaFault;
  readonly repair: StoreRepair;
  readonly poll: CopyPoll;
  readonly ids: MissingIds;
  readonly others: { close(): void };
  encodeSettledState(): Promise<Buffer | undefined>;
  watchUnwanted(): void;
}

const diskRetryMs = 250;

export class StreamMachine implements StateMachine {
  private readonly host: MachineHost;

  constructor(host: MachineHost) {
    this.host = host;
  }

  /** Without a journal and an index, only a snapshot can say what limits have removed from the blocks. */
  onOpened(snapshot: Buffer | undefined): void {
    const { stream, store, parts } = this.host;
    const { local, config } = store;
    const isGuessed = local instanceof FileStreamStore && local.isRebuiltWithoutJournal;
    const isFirst = stream.leads || parts.rules.isNew;
    if (isGuessed && !isFirst && hasLimits(config) && isBeyond(local, snapshot))
      void stream.replicaFile.raise('unverified');
  }

  apply(entry: AppendEntry): Promise<void> | undefined {
    const { committer, leadership, applier } = this.host;
    if (committer.hasBackPressure) return this.awaitDisk().then(() => this.apply(entry));
    leadership.notes.apply(entry);
    return applier.apply(entry);
  }

  /** The committer repeats its writes by itself. Unlike `DiskRetries`, this wait does not cost the member its leadership. */
  private async awaitDisk(): Promise<void> {
    const { stream, committer } = this.host;
    while (committer.hasBackPressure) {
      if (this.host.isEnding) throw new Error('the stream was closed');
      await committer.whenDurable().catch(() => sleep(stream.host.timers, diskRetryMs));
    }
  }

  lacksSpace(): boolean {
    return this.host.stream.account.js.isDiskExhausted && this.host.store.storage === 'file';
  }

  mayLag(): boolean {
    const { isEnding, reads, stream } = this.host;
    return !isEnding && !reads.isWaitingForLog && !stream.consumers.mayDeliverHere;
  }

  /** A snapshot is put off during a long change, because the log would wait for it. */
  async encodeState(): Promise<Buffer | undefined> {
    return this.host.store.isLagging ? undefined : this.host.encodeSettledState();
  }

  async encodeFirstState(): Promise<Buffer | undefined> {
    const { leadership, applier, store } = this.host;
    await leadership.stopServingAlone();
    applier.position = store.local.tailSequence;
    return applier.position > 0 ? applier.encodeState() : undefined;
  }

  whenDurable(): Promise<void> {
    return this.host.committer.whenDurable();
  }

  encodeAnnex(): Buffer | undefined {
    return withErasedIndex(this.host.config.encodeAnnex(), this.host.applier.erasedIndex);
  }

  isChangedBy(state: Buffer): boolean {
    return isChangedBy(this.host.store.local, state);
  }

  async restoreSnapshot(state: Buffer, index: number, annex: Buffer): Promise<void> {
    const { applier, group, store, leadership, fault, parts } = this.host;
    leadership.notes.take();
    // Such a store may lack messages because later entries have removed them.
    const mayBeAhead =
      this.host.state === 'unverified' || applier.correction.isDue || index < group.formerIndex;
    const isComparable = !mayBeAhead && annex.length > 0 && !parts.isMixed();
    if (isComparable && lacksMessagesOf(store.local, store.config, state)) fault.raise('lacking');
    await applier.restoreSnapshot(state, index, annex);
  }

  onCurrent(): void {
    const { repair, config, checks } = this.host;
    repair.checkStubs();
    void config.follow();
    checks.member.onCurrent();
  }

  onWake(): void {
    this.host.checks.wake();
  }

  onStep(): void {
    this.host.reads.onStep();
  }

  onLeader(leads: boolean): void {
    const { leadership, poll, fault } = this.host;
    if (!leads) leadership.end();
    else if (poll.isOvertaken) fault.raise('unverified');
    else leadership.begin();
  }

  onChange(): void {
    const { host } = this;
    host.leadership.updateStandIn();
    host.watchUnwanted();
    host.ids.onChange();
    if (host.group.isCurrent) host.repair.checkStubs();
    if (!host.isEnding) host.parts.onChange();
  }

  /** Followers ask for removals only. An op that nobody understands would stop all members. */
  onForwarded(op: Buffer): void {
    const { stream, store } = this.host;
    try {
      if (op[0] === streamOps.remove) store.stageRemove(decodeRemove(op).sequence, 'ack');
    } catch {
      stream.account.js.warnOfLimits(
        `JetStream stream ${stream.label} received a forwarded delete request that cannot be read`,
      );
    }
  }

  onClosed(): void {
    const { config, checks, features, poll, ids, others } = this.host;
    // A group may be closed before the replica has all its parts.
    config?.close();
    checks?.close();
    features.close();
    poll.close();
    ids.cancel();
    ids.server.close();
    others.close();
  }
}
