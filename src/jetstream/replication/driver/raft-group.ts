/**
 * One Raft group on this server: does what the core says, in the order that raft/effects.ts asks for. The proposals of
 * a turn become one append entry.
 *
 * A member whose disk fails is silent: what it would confirm waits until it is stored, and it takes no more. One whose disk
 * refuses a part of applying an entry does not lead, and tries again (disk-retries.ts). One whose state machine fails
 * does not know any more what the others know. It steps down, and only stores and votes until the server is started
 * again. One that breaks an assertion cannot be trusted with that either, and is silent from then on.
 */

import { errorText } from '../../../base/error-text.ts';
import { InvariantError, invariant } from '../../../base/invariant.ts';
import type { Clock, Random, Scheduler, Timers } from '../../../platform/clock.ts';
import type { Logger } from '../../../platform/logger.ts';
import { type AppendEntry, encodeAppendEntry } from '../../../raft/append-entry.ts';
import { type Incoming, type Outgoing, targets } from '../../../raft/effects.ts';
import { EntryList, entryTypes } from '../../../raft/entry-list.ts';
import type { PeerState } from '../../../raft/peer-state.ts';
import { RaftCore } from '../../../raft/raft-core.ts';
import type { Rest } from '../../../raft/rest.ts';
import type { PeerId } from '../../../raft/words.ts';
import { lostEra } from '../../../store/raft/early-format.ts';
import type { FoundGroup, GroupFiles } from '../../../store/raft/group-files.ts';
import type { PromiseLedger } from '../../../store/raft/promise-ledger.ts';
import type { StagedWrites } from '../../../store/raft/staged-writes.ts';
import { Condition } from '../../context/condition.ts';
import { ApplyPace } from './apply-pace.ts';
import { ApplyQueue } from './apply-queue.ts';
import { CatchUps } from './catch-ups.ts';
import { CommitPace } from './commit-pace.ts';
import type { CopySources } from './copy-sources.ts';
import { DiskRetries } from './disk-retries.ts';
import type { EarlyDurability } from './early-durability.ts';
import { EarlyMember } from './early-member.ts';
import { campaignIfPreferred } from './first-campaign.ts';
import { FormerLog } from './former-log.ts';
import type { GroupBudgets } from './group-budgets.ts';
import type { RaftGroupRules } from './group-rules.ts';
import { GroupSnapshots } from './group-snapshots.ts';
import { ProposedEntries } from './proposed-entries.ts';
import type { RaftAlarms, Sleeper } from './raft-alarms.ts';
import type { GroupLink, RaftTransport } from './raft-transport.ts';
import { lastOpIndex, restoredGroup } from './restored-group.ts';
import type { SharedHeartbeats } from './shared-heartbeats.ts';
import type { SnapshotTurns } from './snapshot-turns.ts';
import type { StallLog } from './stall-log.ts';
import type { StateMachine } from './state-machine.ts';

export interface RaftGroupHost {
  readonly self: PeerId;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly logger: Logger;
  readonly transport: RaftTransport;
  readonly alarms: RaftAlarms;
  readonly writes: StagedWrites;
  readonly ledger: PromiseLedger;
  readonly budgets: GroupBudgets;
  readonly stalls: StallLog;
  readonly snapshotTurns: SnapshotTurns;
  readonly heartbeats: SharedHeartbeats | undefined;
  readonly early?: EarlyDurability | undefined;
  onClosed(group: RaftGroup): void;
}

interface OpenedGroup {
  readonly files: GroupFiles;
  readonly found: FoundGroup;
  readonly machine: StateMachine;
  readonly sources: CopySources;
}

/** The reason for which a stream stands aside while it fetches messages from other members. */
const fetchingReason = 'lacks messages';
/** A follower is current if its last contact with the leader was within this time. */
const currentMs = 2500;
/** A real heartbeat follows this many shared ones, for listeners that the leader does not know. */
const sharedInRowMax = 60;

export class RaftGroup implements Sleeper {
  readonly name: string;
  /** For reading only. All changes go through `act`. */
  readonly core: RaftCore;
  readonly snapshots: GroupSnapshots;
  readonly queue: ApplyQueue;
  readonly retries: DiskRetries;
  readonly sources: CopySources;
  /** Notified after each step of the core, and when more is applied. */
  readonly changes: Condition;
  /** A time on the monotonic clock. */
  readonly openedMs: number;
  /** It may propose, and answers clients. */
  leads = false;
  hadLeader = false;
  /** When the leader was heard last, by the monotonic clock. */
  lastContactMs = Number.NEGATIVE_INFINITY;
  /** Since when this follower has been current without a break; Infinity while it is not. */
  currentSinceMs = Number.POSITIVE_INFINITY;
  /** Why it has stopped applying entries. */
  error: string | undefined;
  isClosed = false;
  /** Runs before leadership is transferred, so that requests under way get their responses. It never rejects, and ends soon. */
  drain: (() => Promise<void>) | undefined;
  private readonly host: RaftGroupHost;
  private readonly rules: RaftGroupRules;
  private readonly files: GroupFiles;
  private readonly machine: StateMachine;
  private link: GroupLink | undefined;
  private readonly catchUps: CatchUps;
  /** An assertion has failed in this group. */
  private isHalted = false;
  private readonly proposed = new ProposedEntries();
  private sharedInRow: number;
  private isFlushAsked = false;
  /** Calls of `whenStored` that were not answered yet. */
  private unstored = 0;
  /** The commit index found in the files; -1 once that is applied. */
  private recoverThrough: number;
  private knownMembers: PeerState | undefined;
  private knownLeader = '';
  /** The leader that was found to contradict this member. */
  private contradicted: PeerId | undefined;
  private readonly pace: CommitPace;
  private readonly applyPace: ApplyPace;
  private readonly early: EarlyMember | undefined;
  /** The start found that it had confirmed entries before a sync, and could not get them back. */
  private lacksEarlyEntries: boolean;
  /** The reasons not to lead, and whether each allows it to be a caretaker. */
  private readonly abstains = new Map<string, boolean>();
  /** The last entry with ops that an earlier run of this server may have applied. */
  private readonly formerIndex: number;

  constructor(
    host: RaftGroupHost,
    rules: RaftGroupRules,
    { files, found, machine, sources }: OpenedGroup,
  ) {
    const { self, random, scheduler, timers } = host;
    this.name = rules.name;
    this.host = host;
    this.rules = rules;
    this.files = files;
    this.sources = sources;
    this.changes = new Condition(host);
    this.machine = machine;
    this.openedMs = host.clock.monotonicMs();
    const parts = { rules, random, nowMs: this.openedMs };
    this.core = new RaftCore(self, restoredGroup(found, rules, self), parts);
    this.pace = new CommitPace(host, {
      proposed: this.proposed,
      notify: () => this.act((core, nowMs) => core.tick(nowMs)),
      flush: () => this.flush(),
    });
    this.early = this.makeEarlyMember();
    this.lacksEarlyEntries = found.early !== undefined;
    this.recoverThrough = this.core.commitIndex;
    this.formerIndex = lastOpIndex(found);
    // Starts at a random count, so that the groups do not all send real heartbeats at once.
    this.sharedInRow = random.below(sharedInRowMax);
    this.retries = new DiskRetries(timers, (error) => this.onDiskError(error));
    this.queue = new ApplyQueue(
      {
        scheduler,
        budget: host.budgets.unapplied,
        read: (from, through, bytes) =>
          this.retries.run(() => files.log.read(from, through, bytes)),
        onApplied: (index) => this.onApplied(index),
        onFailed: (error) => this.fail(error),
      },
      machine,
    );
    this.applyPace = new ApplyPace(host, this.queue);
    this.snapshots = new GroupSnapshots({
      core: this.core,
      files,
      queue: this.queue,
      machine,
      timers,
      turns: host.snapshotTurns,
    });
    this.catchUps = new CatchUps({
      name: rules.name,
      core: this.core,
      files,
      budgets: host.budgets,
      stalls: host.stalls,
      send: (outgoing) => this.link?.send(outgoing),
      // A new snapshot replaces the data that cannot be read.
      onUnreadable: () => void this.stepDown().then(() => this.snapshots.take()),
    });
    this.snapshots.index = found.snapshot?.index ?? 0;
    if (found.snapshot !== undefined) this.queue.install(found.snapshot);
    for (const entry of found.log) this.queue.hold(entry);
  }

  private makeEarlyMember(): EarlyMember | undefined {
    const { early: shared, writes, clock, timers, scheduler } = this.host;
    const { allowsEarly: isAllowed, inMemory } = this.rules;
    if (shared === undefined || isAllowed === undefined || inMemory === true) return undefined;
    return new EarlyMember({
      shared,
      writes,
      clock,
      timers,
      scheduler,
      isAllowed,
      core: this.core,
      act: (run) => this.act(run),
      send: (outgoing) => this.send(outgoing),
      whenStored: (outgoing) => this.whenStored(outgoing),
    });
  }

  /** Starts receiving from its peers and calling its state machine. */
  start(): void {
    const { rules, host, machine } = this;
    if (this.isClosed) return;
    this.link = (rules.transport ?? host.transport).join(rules.name, {
      receive: (incoming) => this.receive(incoming),
      onForwarded: (op) => machine.onForwarded?.(op),
    });
    // The first step carries out what the core was restored with.
    this.act(() => {});
    campaignIfPreferred(this, rules, this.link, host.scheduler);
    this.onApplied(this.applied);
  }

  get applied(): number {
    return this.queue.applied;
  }

  /** Whether it leads, or is a follower that has had recent contact with its leader, has the whole log, and has applied what it missed. */
  get isCurrent(): boolean {
    const { core } = this;
    if (this.isClosed || this.error !== undefined || this.applied === 0) return false;
    if (this.retries.error !== undefined) return false;
    if (this.leads) return true;
    const hasInterest =
      core.leader !== '' && this.host.clock.monotonicMs() - this.lastContactMs <= currentMs;
    return hasInterest && core.isLevel && this.applied >= this.snapshots.index;
  }

  /** Whether the state that this server started with may hold the effects of entries behind `index`. */
  mayHaveAppliedAfter(index: number): boolean {
    return index < this.formerIndex;
  }

  // ---- what happens to it ----

  get dueMs(): number {
    return this.isClosed || this.isHalted ? Number.POSITIVE_INFINITY : this.core.dueMs;
  }

  tick(): void {
    const nowMs = this.host.clock.monotonicMs();
    if (this.sharesHeartbeat(nowMs)) {
      this.core.skipHeartbeat();
      if (this.core.dueMs > nowMs) return;
    }
    this.act((core) => core.tick(nowMs));
  }

  private sharesHeartbeat(nowMs: number): boolean {
    const { core, rules, host } = this;
    if (!this.leads || !core.isDueAtRest(nowMs) || ++this.sharedInRow % sharedInRowMax === 0)
      return false;
    return (
      rules.areAll?.(core.members.peers) === true && host.heartbeats?.take(this, nowMs) === true
    );
  }

  heartbeat(): void {
    this.act((core, nowMs) => core.heartbeat(nowMs));
  }

  followAtRest(rest: Rest, nowMs: number): boolean {
    const isCurrent = this.currentSinceMs <= nowMs && nowMs - this.lastContactMs <= currentMs;
    if (!isCurrent || this.error !== undefined || !this.core.followAtRest(rest, nowMs))
      return false;
    this.lastContactMs = nowMs;
    this.host.alarms.set(this);
    return true;
  }

  private receive(heard: Incoming): void {
    const incoming = this.host.writes.isOverrun ? withoutEntries(heard) : heard;
    if (incoming === undefined) return;
    const isEntry = incoming.message.kind === 'appendEntry';
    if (incoming.message.kind === 'appendEntryResponse') this.host.writes.committer.ignoreRead?.();
    this.act((core, nowMs) => {
      if (isEntry && nowMs - this.lastContactMs > currentMs)
        this.currentSinceMs = Number.POSITIVE_INFINITY;
      if (isEntry) this.lastContactMs = nowMs;
      core.receive(incoming, nowMs);
    });
    if (!isEntry || this.isClosed || this.isHalted) return;
    if (this.core.conflict !== undefined) this.onConflict();
    this.noteCurrent();
    for (const one of this.catchUps.onAppendEntry(incoming, this.applied)) this.receive(one);
  }

  private noteCurrent(): void {
    if (!this.core.isLevel) this.currentSinceMs = Number.POSITIVE_INFINITY;
    else if (this.currentSinceMs === Number.POSITIVE_INFINITY && this.isCurrent) {
      this.currentSinceMs = this.host.clock.monotonicMs();
      this.machine.onCurrent?.();
    }
  }

  private onConflict(): void {
    const { conflict, leader } = this.core;
    const isIdle = !this.queue.isWaiting && this.applied === this.core.commitIndex;
    if (isIdle && this.machine.beginAgain?.() === true) this.forgetLog();
    if (this.core.conflict === undefined || this.contradicted === leader) return;
    this.contradicted = leader;
    this.host.logger.error(
      `Raft group ${this.name} cannot follow its leader ${leader}, because the leader's log conflicts with entry ${conflict}, which is committed on this server. ` +
        'Either servers that did not know each other elected separate leaders, or the group was rescued without this server. ' +
        'Stop the servers that have the wrong data, and start them with an empty store',
    );
  }

  private forgetLog(): void {
    this.host.logger.warn(
      `Raft group ${this.name} had a different leader before ${this.core.leader}, and has no data from that leader: the log on this server is reset`,
    );
    this.files.clear();
    this.queue.restart();
    this.snapshots.restart();
    this.act((core) => core.forgetLog());
  }

  /** Calls the core, and then carries out its effects. Must not be called in the middle of a delivery. */
  act<T>(run: (core: RaftCore, nowMs: number) => T): T | undefined {
    if (this.isClosed || this.isHalted) return undefined;
    const nowMs = this.host.clock.monotonicMs();
    try {
      const result = run(this.core, nowMs);
      if (this.link !== undefined) this.carryOut(this.link, nowMs);
      return result;
    } catch (error) {
      if (!(error instanceof InvariantError)) throw error;
      this.halt(error);
      return undefined;
    }
  }

  /** The op leaves at the end of the turn, or soon after. False: it does not lead. Ops of a term are applied in this order. */
  propose(data: Buffer, type: number = entryTypes.normal): boolean {
    if (this.leads) this.pace.onAwaited();
    return this.proposeUnawaited(data, type);
  }

  /** The same for an op that nobody waits for: it may linger for a few milliseconds, unless `hurry` is called. */
  proposeUnawaited(data: Buffer, type: number = entryTypes.normal): boolean {
    if (!this.leads) return false;
    const at = this.proposed.add(data.length, type);
    this.proposed.buffer.set(data, at);
    this.askFlush();
    return true;
  }

  /** Called when a client waits for the proposed ops. */
  hurry(): void {
    if (this.proposed.bytes === 0) return;
    this.pace.onAwaited();
    this.askFlush();
  }

  /** For callers that encode an op directly into the buffer. Undefined if this member does not lead. */
  proposing(): Pick<ProposedEntries, 'add' | 'buffer'> | undefined {
    if (!this.leads) return undefined;
    this.pace.onAwaited();
    this.askFlush();
    return this.proposed;
  }

  /** Asks the leader to propose the op. There is no response. */
  forward(op: Buffer): void {
    this.link?.forward(op);
  }

  private askFlush(): void {
    if (this.isFlushAsked) return;
    this.isFlushAsked = true;
    this.host.scheduler.endOfTurn(() => {
      this.isFlushAsked = false;
      this.pace.onTurnEnd(this.core.commitIndex === this.core.lastIndex);
    });
  }

  private flush(): void {
    if (this.proposed.bytes > 0) this.pace.onSending();
    this.proposed.drain((entries) => this.act((core, nowMs) => core.propose(entries, nowMs)));
    if (this.leads && this.rules.isManaged && this.host.writes.isOverrun) {
      this.act((core, nowMs) => core.stepDown('', nowMs));
    }
    if (this.dueMs <= this.host.clock.monotonicMs()) this.pace.onCommit();
  }

  /** Transfers leadership, to `preferred` if that peer is reachable. */
  async stepDown(preferred: PeerId = ''): Promise<void> {
    if (this.leads && this.drain !== undefined) await this.drain();
    this.flush();
    this.act((core, nowMs) => core.stepDown(preferred, nowMs, this.rules.mayLead));
  }

  /** While there is any reason it neither leads nor campaigns. It stores and votes. */
  abstain(reason: string, holds = true): Promise<void> {
    return this.setReason(reason, holds, false);
  }

  /** The same for a member that cannot serve, though its log is sound. It may be a caretaker (raft/elect.ts). */
  standAside(reason: string, holds = true): Promise<void> {
    return this.setReason(reason, holds, true);
  }

  private async setReason(reason: string, holds: boolean, allowsCaretaker: boolean): Promise<void> {
    const { abstains } = this;
    if (holds) abstains.set(reason, allowsCaretaker);
    else abstains.delete(reason);
    const mayBeCaretaker = [...abstains.values()].every(Boolean);
    this.act((core, nowMs) => core.observe(abstains.size > 0, nowMs, mayBeCaretaker));
    if (holds) await this.stepDown();
  }

  // ---- what the core says ----

  private carryOut(link: GroupLink, nowMs: number): void {
    const { core } = this;
    const { effects } = core;
    const { leads, applyThrough, append, atOnce, onceStored, catchUp } = effects;
    const isChanged = this.knownMembers !== core.members || this.knownLeader !== core.leader;
    const request = this.early?.beginStep(this.knownMembers !== core.members);
    const isWritten = this.write(request !== undefined);
    effects.clear();
    this.knownLeader = core.leader;
    this.hadLeader ||= core.leader !== '';
    for (const outgoing of atOnce) link.send(this.early?.withRequest(outgoing) ?? outgoing);
    if (request !== undefined) this.early!.confirm(onceStored, request);
    else if (isWritten || (onceStored.length > 0 && this.hasUnstored)) this.whenStored(onceStored);
    else for (const outgoing of onceStored) this.send(outgoing);
    this.catchUps.serve(catchUp);
    if (core.role === 'leader' && core.dueMs <= nowMs) this.askFlush();
    else this.host.alarms.set(this);
    if (leads !== undefined) this.setLeads(leads);
    if (applyThrough > 0) this.onCommitted(applyThrough, append[0]);
    if (this.lacksEarlyEntries && !core.isInDoubt) this.onDoubtEnded();
    if (isChanged) this.machine.onChange?.();
    this.early?.onStep();
    this.machine.onStep?.();
    this.changes.notify();
  }

  private onCommitted(index: number, arrived: AppendEntry | undefined): void {
    const isSteady = arrived !== undefined && this.core.role === 'follower' && this.core.isLevel;
    if (isSteady && this.machine.mayLag?.() === true) this.applyPace.soon(index, arrived);
    else this.applyPace.now(index);
  }

  private get hasUnstored(): boolean {
    return this.unstored > 0 || this.early?.hasUnsynced === true;
  }

  private onDoubtEnded(): void {
    this.lacksEarlyEntries = false;
    if (this.core.isElectedInDoubt)
      this.host.early?.reportPossibleLoss(this.name, this.host.clock.nowMs());
  }

  /** Stages the writes that the core asks for. Returns false if there is nothing to wait for. */
  private write(isEarly: boolean): boolean {
    const { core, files, queue } = this;
    const { truncateTo, hardState, install, append, applyThrough } = core.effects;
    invariant(applyThrough <= core.lastIndex, 'only what the log has is committed');
    // Without a leader, any member may send the messages.
    if (core.isInDoubt) this.sources.note('');
    else if (
      this.abstains.has(fetchingReason) ||
      (install && (this.machine.isChangedBy?.(install.data) ?? true))
    )
      this.sources.note(core.leader);
    if (truncateTo >= 0) {
      invariant(truncateTo >= queue.applied || !core.applies, 'what is applied stays in the log');
      files.log.truncate(truncateTo);
      queue.truncate(truncateTo);
    }
    if (hardState !== undefined) files.saveVote(hardState);
    if (install !== undefined) {
      files.install(install);
      queue.install(install);
      this.snapshots.index = install.index;
    }
    for (const entry of append) {
      const bytes = entry.encoded ?? encodeAppendEntry(entry);
      files.log.append(entry.previousIndex + 1, bytes, isEarly);
      if (isEarly) this.early!.add(files.seal(bytes));
      queue.hold(entry);
    }
    if (this.knownMembers !== core.members) files.savePeers(core.members);
    this.knownMembers = core.members;
    this.saveMarks();
    this.early?.endStep();
    // Save the commit index before any of its effects, so that a start knows of every stream that it finds.
    if (applyThrough > 0 && !this.rules.isManaged) files.saveCommit(applyThrough);
    if (this.rules.inMemory !== true) this.host.ledger.note(this.name, core);
    return truncateTo >= 0 || (hardState ?? install) !== undefined || append.length > 0;
  }

  private saveMarks(): void {
    const { isJoining, isInDoubt } = this.core;
    const early = this.lacksEarlyEntries && isInDoubt ? lostEra : this.early?.mark;
    this.files.saveMarks({ isJoining, isInDoubt, early });
  }

  private whenStored(outgoing: readonly Outgoing[]): void {
    const { lastIndex } = this.core;
    this.unstored++;
    this.host.writes.whenStored(() => {
      this.unstored--;
      if (this.isClosed || this.isHalted) return;
      if (this.core.role === 'leader') this.act((core, nowMs) => core.onStored(lastIndex, nowMs));
      for (const one of outgoing) this.send(one);
    });
  }

  private send(outgoing: Outgoing): void {
    const { to, message } = outgoing;
    if (to === targets.oneself) this.receive({ message, reply: '', inbox: 0 });
    else this.link?.send(outgoing);
  }

  // ---- the state machine ----

  private setLeads(leads: boolean): void {
    // It was a candidate already when it got a reason not to lead.
    if (leads && this.abstains.size > 0) void this.stepDown();
    else if (leads !== this.leads) {
      this.leads = leads;
      this.proposed.clear();
      this.link?.lead(leads && this.machine.onForwarded !== undefined);
      this.machine.onLeader(leads);
    }
  }

  private onApplied(index: number): void {
    if (this.isClosed) return;
    if (this.recoverThrough >= 0 && index >= this.recoverThrough) {
      this.recoverThrough = -1;
      this.machine.onRecovered?.();
    }
    this.act((core, nowMs) => core.onApplied(index, nowMs));
    this.snapshots.onApplied();
    this.noteCurrent();
  }

  private onDiskError(error: string | undefined): void {
    const { logger } = this.host;
    if (this.isClosed || this.abstains.has('closing')) return;
    if (error === undefined) logger.notice(`Raft group ${this.name} no longer waits for the disk`);
    else
      logger.error(
        `Raft group ${this.name} waits for the disk, and does not lead on this server meanwhile: ${error}`,
      );
    void this.standAside('waits for the disk', error !== undefined);
  }

  /** An entry that waits for the disk stays unapplied, so that the next start applies it. */
  private stopRetries(): void {
    if (this.retries.error !== undefined) void this.queue.stop();
    this.retries.stop();
  }

  private fail(error: Error): void {
    this.error = errorText(error);
    this.host.logger.error(`Raft group ${this.name} has stopped applying entries: ${this.error}`);
    void this.standAside('failed');
  }

  /** To the others it is as if this server had crashed. Its files stay as they are for the next start. */
  private halt(error: InvariantError): void {
    this.isHalted = true;
    this.error = error.message;
    this.host.logger.error(
      `Raft group ${this.name} is stopped until this server restarts, because of a bug in tnatsd. Please report it: ${error.stack}`,
    );
    this.cease();
    void this.queue.stop();
  }

  // ---- the end ----

  /** Transfers leadership, and leaves the files as nats-server would. The committer makes them durable when it closes. */
  async close(): Promise<void> {
    if (this.isClosed) return;
    this.applyPace.flush();
    this.stopRetries();
    await this.abstain('closing');
    await this.snapshots.take();
    await this.end();
  }

  /** Only valid after the group has ended. */
  get formerLog(): FormerLog {
    const { name, files, core, applied } = this;
    invariant(this.isClosed, 'a former log does not change');
    this.host.ledger.forget(name);
    return new FormerLog(name, files, { lastIndex: core.lastIndex, applied });
  }

  /** Ends it without a successor, and removes its files. Rejects with the error of the disk. */
  async destroy(): Promise<void> {
    await this.end();
    this.host.ledger.forget(this.name);
    await this.files.destroy();
  }

  /** Ends it without a successor or a snapshot. */
  async end(): Promise<void> {
    this.isClosed = true;
    if (!this.isHalted) this.cease();
    this.host.onClosed(this);
    await this.queue.stop();
  }

  private cease(): void {
    const hadEra = this.early?.mark !== undefined;
    this.stopRetries();
    this.applyPace.cancel();
    this.early?.close();
    if (hadEra) this.saveMarks();
    this.setLeads(false);
    this.snapshots.close();
    this.catchUps.close();
    this.link?.close();
    this.host.alarms.forget(this);
    this.machine.onClosed?.();
    this.changes.close();
  }
}

/** For a member that cannot store: it still hears that there is a leader, and catches up later. */
function withoutEntries(incoming: Incoming): Incoming | undefined {
  const { message, inbox } = incoming;
  if (message.kind !== 'appendEntry') return incoming;
  return inbox === 0
    ? { ...incoming, message: { ...message, entries: EntryList.none } }
    : undefined;
}
