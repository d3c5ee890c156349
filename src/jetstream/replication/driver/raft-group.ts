/**
 * One Raft group on this server: gives the core messages, times and proposals, and carries out its effects in the order that
 * raft/effects.ts asks for. The proposals of a turn become one append entry.
 */

import { InvariantError, invariant } from '../../../base/invariant.ts';
import type { AppendEntry } from '../../../raft/append-entry.ts';
import { type Incoming, type Outgoing, targets } from '../../../raft/effects.ts';
import { entryTypes } from '../../../raft/entry-list.ts';
import type { SnapshotRequest } from '../../../raft/messages.ts';
import { RaftCore } from '../../../raft/raft-core.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { FoundGroup, GroupFiles } from '../../../store/raft/group-files.ts';
import { Condition } from '../../context/condition.ts';
import { Freshness, staleAfterMs } from '../../context/freshness.ts';
import { type Reason, Standing } from '../../context/standing.ts';
import { ApplyPace } from './apply-pace.ts';
import { ApplyQueue } from './apply-queue.ts';
import { CatchUps } from './catch-ups.ts';
import { CommitPace } from './commit-pace.ts';
import type { CopySources } from './copy-sources.ts';
import type { DiskRetries } from './disk-retries.ts';
import { EffectWriter, opensTerm, withoutEntries } from './effect-writer.ts';
import { campaignIfPreferred, campaignIfPreferredLeaves } from './first-campaign.ts';
import { FormerLog } from './former-log.ts';
import { GroupFaults } from './group-faults.ts';
import { manyGroups, type RaftGroupRules } from './group-rules.ts';
import { GroupSnapshots } from './group-snapshots.ts';
import { ProposedEntries } from './proposed-entries.ts';
import type { Sleeper } from './raft-alarms.ts';
import type { RaftGroupHost } from './raft-groups.ts';
import type { GroupLink } from './raft-transport.ts';
import { ReceiptPace } from './receipt-pace.ts';
import { lastOpIndex, restoredGroup } from './restored-group.ts';
import { MemberSleep } from './sleep/member-sleep.ts';
import { MemberTurn } from './sleep/member-turn.ts';
import type { StateMachine } from './state-machine.ts';

export interface OpenedGroup {
  readonly rules: RaftGroupRules;
  readonly files: GroupFiles;
  readonly found: FoundGroup;
  readonly machine: StateMachine;
  readonly sources: CopySources;
}

/** A follower is current if its last contact with the leader was within this time. */
const currentMs = 2500;
const successorMsMax = 500;
const probeMs = 100;

export class RaftGroup implements Sleeper {
  readonly name: string;
  /** For reading only. All changes go through `act`. */
  readonly core: RaftCore;
  readonly standing = new Standing();
  readonly faults: GroupFaults;
  readonly snapshots: GroupSnapshots;
  readonly queue: ApplyQueue;
  readonly retries: DiskRetries;
  readonly sources: CopySources;
  /** Notified after each step of the core, and when more is applied. */
  readonly changes: Condition;
  /** A time on the monotonic clock. */
  readonly openedMs: number;
  /** The last entry with ops that an earlier run of this server may have applied. */
  readonly formerIndex: number;
  /** It may propose, and answers clients. */
  leads = false;
  /** When it last stopped leading, by the monotonic clock. */
  ledUntilMs = Number.NEGATIVE_INFINITY;
  hadLeader = false;
  /** Its server stops, and has no time to hand it over. */
  isLeftAsleep = false;
  /** Undefined for the meta group, which never sleeps. */
  readonly sleep: MemberSleep | undefined;
  private turn: MemberTurn | undefined;
  private heardMs = Number.NEGATIVE_INFINITY;
  private readonly freshness: Freshness;
  /** It is kept here because the core discards it before this group learns that it no longer leads. */
  private leadership: RaftCore['leadership'];
  /** Since when this follower has been current without a break; Infinity while it is not. */
  currentSinceMs = Number.POSITIVE_INFINITY;
  /** Runs before leadership is transferred, so that requests under way get their responses. It never rejects, and ends soon. */
  drain: (() => Promise<void>) | undefined;
  /** The transfer of this term's leadership, once it has begun. */
  private transfer: Promise<void> | undefined;
  private readonly host: RaftGroupHost;
  readonly rules: RaftGroupRules;
  private readonly files: GroupFiles;
  readonly machine: StateMachine;
  private link: GroupLink | undefined;
  /** Most groups never have a catch-up. */
  private knownCatchUps: CatchUps | undefined;
  private readonly writer: EffectWriter;
  private readonly proposed = new ProposedEntries();
  private isFlushAsked = false;
  /** The commit index found in the files; -1 once that is applied. */
  private recoverThrough: number;
  private knownLeader = '';
  private readonly pace: CommitPace;
  /** Created by the first op of a term that waits only for receipts. */
  private receipts: ReceiptPace | undefined;
  private readonly applyPace: ApplyPace;

  constructor(host: RaftGroupHost, opened: OpenedGroup) {
    const { rules, files, found, machine, sources } = opened;
    const { self, random, scheduler, timers } = host;
    this.name = rules.name;
    this.host = host;
    this.rules = rules;
    this.files = files;
    this.sources = sources;
    this.changes = new Condition(host);
    this.machine = machine;
    this.openedMs = host.clock.monotonicMs();
    this.freshness = new Freshness(this.openedMs);
    const parts = { rules, random, patience: host.pulses, nowMs: this.openedMs };
    this.core = new RaftCore(self, restoredGroup(found, rules, self), parts);
    this.pace = new CommitPace(host, {
      proposed: this.proposed,
      notify: () => this.announceCommit(),
      flush: () => this.flush(),
    });
    this.writer = new EffectWriter(host, opened, this);
    this.faults = new GroupFaults(host, opened, this);
    this.recoverThrough = this.core.commitIndex;
    this.formerIndex = lastOpIndex(found);
    this.sleep = host.pulses && rules.areAll && new MemberSleep(this, host.pulses);
    this.retries = this.faults.retries;
    this.queue = new ApplyQueue(
      {
        scheduler,
        budget: host.budgets.unapplied,
        read: (from, through, bytes) =>
          this.retries.run(() => files.log.read(from, through, bytes)),
        onApplied: (index) => this.onApplied(index),
        onFailed: (error) => this.faults.onFailed(error),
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
      groups: host.groups,
      changes: this.changes,
    });
    this.snapshots.index = found.snapshot?.index ?? 0;
    if (found.snapshot !== undefined) this.queue.install(found.snapshot);
    for (const entry of found.log) this.queue.keepIfPossible(entry);
  }

  /** Starts receiving from its peers and calling its state machine. */
  start(): void {
    const { rules, host } = this;
    if (this.isClosed) return;
    this.link = (rules.transport ?? host.transport).join(rules.name, this);
    // The first step carries out what the core was restored with.
    this.act(() => {});
    campaignIfPreferred(this, rules, this.link, host.scheduler);
    void campaignIfPreferredLeaves(this, rules);
    this.onApplied(this.applied);
    this.sleep?.ask(rules.isNew ? 'later' : 'now');
  }

  private get catchUps(): CatchUps {
    return (this.knownCatchUps ??= new CatchUps({
      name: this.name,
      core: this.core,
      files: this.files,
      budgets: this.host.budgets,
      stalls: this.host.stalls,
      send: (outgoing) => this.link?.send(outgoing),
      // A new snapshot replaces the data that cannot be read.
      onUnreadable: () => void this.stepDown().then(() => this.snapshots.take()),
    }));
  }

  get applied(): number {
    return this.queue.applied;
  }

  get isClosed(): boolean {
    return this.standing.has('closed');
  }

  /** Whether it has had recent contact with a leader. */
  get hearsLeader(): boolean {
    const silentMs = this.host.clock.monotonicMs() - this.lastContactMs;
    return this.core.leader !== '' && silentMs <= currentMs;
  }

  /** Whether it leads, or is a follower that hears its leader, has the whole log, and has applied what it missed. */
  get isCurrent(): boolean {
    const { core, applied } = this;
    if (!this.standing.mayServe || applied === 0) return false;
    return this.leads || (this.hearsLeader && core.isLevel && applied >= this.snapshots.index);
  }

  /**
   * Hot. Whether it may lack what was committed more than `staleAfterMs` ago: a leader has not heard a majority since then, or a
   * follower has not heard its leader, or lags that far behind.
   */
  get isStale(): boolean {
    const { freshness, host } = this;
    const nowMs = host.clock.monotonicMs();
    if (nowMs - freshness.currentAtMs <= staleAfterMs) return false;
    this.noteContacts();
    return nowMs - freshness.currentAtMs > staleAfterMs + (host.pulses?.allowanceMs ?? 0);
  }

  /** A leader, and a follower that sleeps, have all that is committed. So only their contacts matter. */
  private noteContacts(): void {
    const { core, freshness, host, leadership, sleep } = this;
    if (sleep?.contact !== undefined) freshness.onCurrent(sleep.contact.lastContactMs);
    if (leadership === undefined) return;
    const others = core.members.peers.filter((peer) => peer !== host.self);
    const contactMs = leadership.majorityContactMs(others, core.quorum);
    freshness.onCurrent(Math.min(contactMs, host.clock.monotonicMs()));
  }

  // ---- what happens to it ----

  get dueMs(): number {
    const isTimed = this.standing.mayVote && this.turn?.awaitsElection !== true;
    return isTimed ? this.core.dueMs : Number.POSITIVE_INFINITY;
  }

  tick(): void {
    const { core, sleep } = this;
    const nowMs = this.host.clock.monotonicMs();
    if (sleep?.offer(nowMs) === true) return;
    const elects = core.role !== 'leader' && !core.awaitsSlowLeader(nowMs);
    const isPaced = sleep && elects && !core.isSuccessor && core.term > 0;
    if (isPaced && !this.beginTurn().mayElect()) return;
    if (isPaced) sleep.ask('later');
    this.act(() => core.tick(nowMs));
  }

  heartbeat(): void {
    this.act((core, nowMs) => core.heartbeat(nowMs));
  }

  // ---- sleep ----

  get maySleep(): boolean {
    const { core, writer } = this;
    const isDone = this.applied === core.commitIndex && this.proposed.bytes === 0;
    if (
      this.link === undefined ||
      !isDone ||
      writer.isWaiting ||
      this.isHandingOver ||
      !this.standing.mayServe
    )
      return false;
    return this.rules.areAll?.(core.members.peers) === true;
  }

  onAsleep(): void {
    if (!this.leads) this.noteCurrent();
    this.files.rest();
    this.queue.rest();
  }

  /** Makes a sleeping leader send heartbeats again. */
  wake(): void {
    if (this.core.hasOfferedSleep) this.heartbeat();
  }

  /** Hot. If it returns false, the leader has to wait until its machine gets `onTurn`. */
  mayWake(): boolean {
    return !this.core.isAsleep || this.beginTurn().mayPropose();
  }

  wakeInTurn(peer: PeerId = ''): void {
    this.beginTurn().wakeFor(peer);
  }

  /** Hot. A client waits for this group, so its election does not wait for those of others. */
  onNeeded(): void {
    const { core, sleep } = this;
    const hasWoken = sleep?.wakeIfSilent() === true;
    if (!hasWoken && this.turn === undefined && core.leader !== '' && !core.hurries) return;
    if (core.role === 'leader' || sleep === undefined) return;
    this.beginTurn().onNeeded();
  }

  /** It has had to wait for its turn, so its lack of a leader says nothing about its majority. */
  get isElectingLate(): boolean {
    return this.turn?.isLate === true;
  }

  private beginTurn(): MemberTurn {
    return (this.turn ??= new MemberTurn(this.host, this));
  }

  private endTurn(): void {
    if (this.turn !== undefined) this.host.wakeTurns.leave(this.turn);
    this.turn = undefined;
  }

  // ---- messages and proposals ----

  /** When the leader was heard last, by the monotonic clock. */
  get lastContactMs(): number {
    return this.sleep?.contact?.lastContactMs ?? this.heardMs;
  }

  onLeaderContact(atMs: number): void {
    if (atMs - this.lastContactMs > currentMs) this.currentSinceMs = Number.POSITIVE_INFINITY;
    this.heardMs = Math.max(this.heardMs, atMs);
    if (this.sleep?.contact !== undefined) this.noteContacts();
  }

  onSnapshotRequest(request: SnapshotRequest, reply: string): void {
    void this.catchUps.sendSnapshot(request, reply);
  }

  onForwarded(op: Buffer): void {
    this.machine.onForwarded?.(op);
  }

  receive(heard: Incoming): void {
    const { message, inbox } = heard;
    // An entry of a catch-up names the leader that wrote it, and not the one that sends it.
    if (message.kind === 'appendEntry' && inbox === 0) this.host.pulses?.onHeard(message.leader);
    else if (message.kind === 'appendEntryResponse') this.host.pulses?.onHeard(message.peer);
    else if (this.host.votes.defers(this, heard)) return;
    this.process(heard);
  }

  private process(heard: Incoming): void {
    const lacksSpace = this.machine.lacksSpace?.() === true && !opensTerm(heard);
    const cannotStore = this.host.writes.isOverrun || lacksSpace;
    const incoming = cannotStore ? withoutEntries(heard) : heard;
    if (incoming === undefined) return;
    const isEntry = incoming.message.kind === 'appendEntry';
    this.act((core, nowMs) => {
      if (isEntry) this.onLeaderContact(nowMs);
      core.receive(incoming, nowMs);
    });
    // That member has not heard the offer.
    if (incoming.message.kind === 'voteRequest' || this.core.isServingCatchUp) this.wake();
    if (!isEntry || !this.standing.mayVote) return;
    if (this.core.conflict !== undefined) this.faults.onConflict();
    this.noteCurrent();
    if (this.core.isLevel && this.knownCatchUps === undefined) return;
    for (const one of this.catchUps.onAppendEntry(incoming, this.applied)) this.process(one);
  }

  private noteCurrent(): void {
    if (this.core.isLevel)
      this.freshness.onProgress(this.applied, this.core.commitIndex, this.heardMs);
    if (!this.core.isLevel) this.currentSinceMs = Number.POSITIVE_INFINITY;
    else if (this.currentSinceMs === Number.POSITIVE_INFINITY && this.isCurrent) {
      this.currentSinceMs = this.host.clock.monotonicMs();
      this.machine.onCurrent?.();
    }
  }

  /** Calls the core, and then carries out its effects. Must not be called in the middle of a delivery. */
  act<T>(run: (core: RaftCore, nowMs: number) => T): T | undefined {
    if (!this.standing.mayVote) return undefined;
    const nowMs = this.host.clock.monotonicMs();
    try {
      const result = run(this.core, nowMs);
      if (this.link !== undefined) this.carryOut(this.link, nowMs);
      return result;
    } catch (error) {
      if (!(error instanceof InvariantError)) throw error;
      this.faults.onBug(error);
      this.cease();
      void this.queue.stop();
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

  /** The same for an op whose caller waits only until `core.receivedIndex` has reached it. It is committed a little later. */
  proposeForReceipts(data: Buffer): boolean {
    if (!this.leads || !this.core.countsReceipts || !this.writer.givesReceipts)
      return this.propose(data);
    (this.receipts ??= new ReceiptPace(this.host, this.core, () => this.flush())).isWanted = true;
    return this.proposeUnawaited(data);
  }

  /** Nobody waits for what has gathered, but it is to be committed soon even if it leaves with such an op. */
  commitSoon(): void {
    if (this.receipts !== undefined) this.receipts.hasAcks = true;
  }

  /** Called when a client waits for the commit of the proposed ops. */
  hurry(): void {
    if (this.proposed.bytes > 0) this.pace.onAwaited();
    else if (this.receipts?.hurry() !== true) return;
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
      const { core, receipts } = this;
      this.pace.onTurnEnd(
        core.commitIndex >= (receipts?.syncIndex ?? core.lastIndex),
        receipts?.due,
      );
    });
  }

  flush(): void {
    if (this.proposed.bytes > 0 && !this.mayWake()) return;
    if (this.proposed.bytes > 0) this.sendProposed();
    else if (this.receipts?.takeDueSync() === true) this.askForSync();
    if (this.leads && this.rules.isManaged && this.host.writes.isOverrun) {
      this.act((core, nowMs) => core.stepDown('', nowMs));
    }
    if (this.dueMs <= this.host.clock.monotonicMs())
      this.pace.onCommit(this.core.isNoticeDue && this.machine.mayNoticeLate?.() === true);
  }

  private sendProposed(): void {
    const { pace, receipts, writer } = this;
    const { lastIndex } = this.core;
    const request = receipts?.requestFor(pace.isAwaited);
    pace.onSending();
    this.proposed.drain((entries) =>
      this.act((core, nowMs) => {
        if (core.propose(entries, nowMs) > 0) writer.asks = request;
      }),
    );
    if (!this.leads) return;
    receipts?.onSent(lastIndex, request);
    this.machine.onSent?.(this.core.lastIndex);
  }

  /** An ordinary heartbeat makes each member sync and confirm its whole log. */
  private askForSync(): void {
    this.heartbeat();
    this.writer.sync();
  }

  private announceCommit(): void {
    this.act((core, nowMs) => {
      const { isNoticeDue } = core;
      core.tick(nowMs);
      if (isNoticeDue && !core.isServingCatchUp) this.writer.asks = 'nothing';
    });
  }

  /** Transfers leadership, to `preferred` if that peer is reachable. It does so even if nobody can succeed it. */
  async stepDown(preferred: PeerId = ''): Promise<void> {
    this.wake();
    if (!this.leads || this.drain === undefined) return this.transferNow(preferred);
    const { term } = this.core;
    await (this.transfer ??= this.drain().then(async () => {
      if (preferred !== '') await this.awaitResponse(preferred);
      const successor = await this.awaitSuccessor(preferred);
      if (this.core.term === term) this.transferNow(successor);
    }));
  }

  /** A member that has just restarted may not hear the group yet, and would miss the transfer. */
  private async awaitResponse(peer: PeerId): Promise<void> {
    const sinceMs = this.host.clock.monotonicMs() - probeMs;
    const hasResponded = (): boolean =>
      !this.leads || (this.core.progressOf(peer)?.lastContactMs ?? 0) >= sinceMs;
    for (let ms = 0; ms < successorMsMax && !hasResponded(); ms += probeMs) {
      this.act((core, nowMs) => core.hurryHeartbeat(nowMs));
      await this.changes.until(hasResponded, probeMs);
    }
  }

  /** A member that is being caught up misses the transfer, and the group would wait for an ordinary election. */
  private async awaitSuccessor(preferred: PeerId): Promise<PeerId> {
    const isReady = (): boolean => !this.leads || !this.core.isBeingCaughtUp(preferred);
    return (await this.changes.until(isReady, successorMsMax)) ? preferred : '';
  }

  get isHandingOver(): boolean {
    return this.transfer !== undefined;
  }

  private transferNow(preferred: PeerId): void {
    this.flush();
    this.act((core, nowMs) => core.stepDown(preferred, nowMs, this.rules.mayLead));
    if (this.core.members.size === 1) this.act((core, nowMs) => core.campaignSoon(nowMs));
  }

  /** Adds or removes a reason not to lead. Resolves when it has transferred leadership. */
  async abstain(reason: Reason, holds = true, successor: PeerId = ''): Promise<void> {
    const { standing } = this;
    standing.set(reason, holds);
    this.act((core, nowMs) => core.observe(!standing.mayLead, nowMs, standing.mayBeCaretaker));
    if (holds) await this.stepDown(successor);
  }

  // ---- what the core says ----

  private carryOut(link: GroupLink, nowMs: number): void {
    const { core } = this;
    const { leads, applyThrough, append, catchUp } = core.effects;
    const isChanged = this.writer.hasNewMembers || this.knownLeader !== core.leader;
    this.knownLeader = core.leader;
    this.hadLeader ||= core.leader !== '';
    this.writer.writeAndSend(link);
    if (catchUp.length > 0 || this.knownCatchUps) this.catchUps.serve(catchUp);
    const isQuietCommit = applyThrough > 0 && this.leads && this.mayNoticeLate;
    if (isQuietCommit) core.putOffCommitNotice();
    if (this.turn?.hasSettled(nowMs) === true) this.endTurn();
    if (core.role === 'leader' && core.dueMs <= nowMs) this.askFlush();
    else this.host.alarms.set(this);
    if (this.receipts?.onStep() === true || isQuietCommit) this.askFlush();
    if (leads !== undefined) this.setLeads(leads);
    if (applyThrough > 0) this.onCommitted(applyThrough, append[0]);
    if (isChanged) this.machine.onChange?.();
    this.sleep?.onStep(nowMs);
    this.writer.onStep();
    this.machine.onStep?.();
    this.changes.notify();
  }

  /** With many quiet groups, the heartbeats that announce commits would be half of all messages. */
  private get mayNoticeLate(): boolean {
    const { host, machine, rules, core } = this;
    if (host.groups.size < manyGroups.from || machine.mayNoticeLate?.() !== true) return false;
    return rules.areAll?.(core.members.peers) === true;
  }

  private onCommitted(index: number, arrived: AppendEntry | undefined): void {
    const isSteady = arrived !== undefined && this.core.role === 'follower' && this.core.isLevel;
    if (isSteady && this.machine.mayLag?.() === true) this.applyPace.soon(index, arrived);
    else this.applyPace.now(index);
  }

  send(outgoing: Outgoing): void {
    const { to, message } = outgoing;
    if (to === targets.oneself) this.receive({ message, reply: '', inbox: 0 });
    else this.link?.send(outgoing);
  }

  // ---- the state machine ----

  private setLeads(leads: boolean): void {
    // It was a candidate already when it got a reason not to lead.
    if (leads && !this.standing.mayLead) void this.stepDown();
    else if (leads !== this.leads) {
      this.noteContacts();
      this.leadership = leads ? this.core.leadership : undefined;
      this.leads = leads;
      if (!leads) this.ledUntilMs = this.host.clock.monotonicMs();
      this.transfer = undefined;
      this.proposed.clear();
      this.receipts?.close();
      this.receipts = undefined;
      this.link?.lead(leads && this.machine.onForwarded !== undefined);
      this.machine.onLeader(leads);
    }
  }

  /** The entry with this index has erased a message, which earlier entries may have. */
  onErased(index: number): void {
    if (this.rules.inMemory === true) return;
    this.snapshots.wipeThrough(index);
    this.host.early?.wipes.wake();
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

  // ---- the end ----

  /** Transfers leadership, and leaves the files as nats-server would. The committer makes them durable when it closes. */
  async close(): Promise<void> {
    if (this.isClosed) return;
    this.applyPace.flush();
    this.faults.stopRetries();
    if (!(this.isLeftAsleep && this.core.isAsleep)) await this.abstain('closing');
    if (this.snapshots.isWorthTaking) await this.snapshots.take();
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
    await this.formerLog.destroy();
  }

  /** Ends it without a successor or a snapshot. */
  async end(): Promise<void> {
    this.standing.set('closed', true);
    if (!this.standing.has('halted')) this.cease();
    this.host.onClosed(this);
    await this.queue.stop();
  }

  private cease(): void {
    this.faults.stopRetries();
    this.applyPace.cancel();
    this.writer.close();
    this.setLeads(false);
    this.sleep?.end('now');
    this.endTurn();
    this.snapshots.close();
    this.knownCatchUps?.close();
    this.link?.close();
    this.host.alarms.forget(this);
    this.machine.onClosed?.();
    this.changes.close();
  }
}
