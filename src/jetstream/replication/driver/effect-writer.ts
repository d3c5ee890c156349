/**
 * Stages what a step of the core has to write, and sends its messages: a leader's entries at once, and votes and confirmations
 * when what they stand for is stored. So a member whose disk fails is silent.
 */
import { invariant } from '../../../base/invariant.ts';
import { encodeAppendEntry } from '../../../raft/append-entry.ts';
import type { Incoming, Outgoing, ReceiptRequest, ResponseRequest } from '../../../raft/effects.ts';
import { EntryList, entryTypes } from '../../../raft/entry-list.ts';
import type { PeerState } from '../../../raft/peer-state.ts';
import { lostEra } from '../../../store/raft/early-format.ts';
import { EarlyMember } from './early-member.ts';
import type { OpenedGroup, RaftGroup } from './raft-group.ts';
import type { RaftGroupHost } from './raft-groups.ts';
import { type GroupLink, requestIn } from './raft-transport.ts';
import { ReceiptMember } from './receipt-member.ts';

type Member = Pick<RaftGroup, 'core' | 'queue' | 'snapshots' | 'standing' | 'act' | 'send'>;

/** The log of a new group may have a first snapshot or the entry of a leader that failed, and then that of its new leader. */
const newLogMax = 2;

const isConfirmation = ({ message }: Outgoing): boolean =>
  message.kind === 'appendEntryResponse' && message.success;

const isReceiptRequest = (asks: ResponseRequest | undefined): asks is ReceiptRequest =>
  asks === 'a receipt' || asks === 'a receipt and a sync';

export class EffectWriter {
  /** What the append entry of the leader's next step asks for. */
  asks: ReceiptRequest | 'nothing' | undefined;
  private readonly host: RaftGroupHost;
  private readonly opened: Omit<OpenedGroup, 'found'>;
  private readonly member: Member;
  private early: EarlyMember | undefined;
  private receipts: ReceiptMember | undefined;
  /** The last live entry to which this follower has responded, or is about to. */
  private answeredIndex = 0;
  private answeredTerm = 0;
  private savedMembers: PeerState | undefined;
  /** Calls of `whenStored` that were not answered yet. */
  private unstored = 0;
  private truncations = 0;
  /** The start found that it had confirmed entries before a sync, and could not get them back. */
  private lacksEarlyEntries: boolean;
  /** The start found that its files have had more than they have now. */
  private readonly hasLostEntries: boolean;
  /** The last term in which it was elected. */
  private ledTerm = 0;

  constructor(host: RaftGroupHost, { found, ...opened }: OpenedGroup, member: Member) {
    this.host = host;
    this.opened = opened;
    this.member = member;
    this.lacksEarlyEntries = found.early !== undefined;
    this.hasLostEntries = this.lacksEarlyEntries || found.isDamaged || found.hasForgotten === true;
  }

  private makeEarlyMember(): EarlyMember | undefined {
    const { member } = this;
    const { rules } = this.opened;
    const { early: shared, writes, clock, timers, scheduler } = this.host;
    if (!shared?.setting.isOn() || !rules.allowsEarly || rules.inMemory === true) return undefined;
    return new EarlyMember({
      shared,
      writes,
      clock,
      timers,
      scheduler,
      isAllowed: () => rules.allowsEarly!(),
      core: member.core,
      act: (run) => member.act(run),
      send: (outgoing) => member.send(outgoing),
      whenStored: (outgoing) => this.whenStored(outgoing),
    });
  }

  /**
   * Hot. With `durability: replicated` it gives none, because a power failure could then keep a delivery and lose its message.
   * The first call begins to make the files.
   */
  get givesReceipts(): boolean {
    const { early, receipts } = this.host;
    if (early !== undefined && (early.eras > 0 || early.setting.isOn())) return false;
    const { inMemory, isManaged } = this.opened.rules;
    return isManaged && inMemory !== true && receipts.files.open();
  }

  private makeReceiptMember(): ReceiptMember {
    const { member, host, opened } = this;
    const receipts = new ReceiptMember({
      name: opened.rules.name,
      log: host.receipts,
      writes: host.writes,
      core: member.core,
      seal: (entry) => opened.files.seal(entry),
      act: (run) => member.act(run),
      send: (outgoing) => member.standing.mayVote && member.send(outgoing),
      prepareSync: (outgoing) => {
        const { truncations } = this;
        const { lastIndex } = member.core;
        return () => this.whenStored(outgoing, lastIndex, truncations);
      },
    });
    if (this.hasUnstored) receipts.block();
    return receipts;
  }

  get hasNewMembers(): boolean {
    return this.savedMembers !== this.member.core.members;
  }

  /** Clears the effects before it sends, because a message to itself makes the core take another step. */
  writeAndSend(link: GroupLink): void {
    this.early ??= this.makeEarlyMember();
    const { early, member } = this;
    const { effects } = member.core;
    const { atOnce, onceStored, append } = effects;
    const asks = onceStored.length === 1 ? requestIn(onceStored[0]!.to) : this.asks;
    const request = early?.beginStep(this.hasNewMembers);
    const receipt =
      isReceiptRequest(asks) && append.length > 0 && this.givesReceipts ? asks : undefined;
    if (receipt !== undefined) this.receipts ??= this.makeReceiptMember();
    const { writes } = this.host;
    // The sockets are then written before the journal, so the followers' syncs run beside the leader's.
    const isDeferred = atOnce.length > 0 && append.length > 0;
    let isWritten: boolean;
    if (isDeferred) writes.defer();
    try {
      isWritten = this.write(request !== undefined, receipt === 'a receipt');
      effects.clear();
      this.sendAtOnce(link, atOnce);
    } finally {
      if (isDeferred) writes.release();
    }
    const isRepeated = onceStored.length === 1 && this.noteResponse(onceStored[0]!);
    if (isRepeated && asks === 'nothing' && !isWritten) return;
    if (request !== undefined) early!.confirm(onceStored, request);
    else if (receipt !== undefined) this.receipts!.confirm(onceStored, receipt);
    else if (isWritten || (onceStored.length > 0 && this.hasUnstored)) this.whenStored(onceStored);
    else for (const outgoing of onceStored) member.send(outgoing);
  }

  private sendAtOnce(link: GroupLink, atOnce: readonly Outgoing[]): void {
    const { early, asks } = this;
    this.asks = undefined;
    for (const outgoing of atOnce) {
      const isAsking = asks !== undefined && outgoing.message.kind === 'appendEntry';
      link.send(isAsking ? { ...outgoing, asks } : (early?.withRequest(outgoing) ?? outgoing));
    }
  }

  /** Returns whether the leader has had this response before. */
  private noteResponse({ message }: Outgoing): boolean {
    if (message.kind !== 'appendEntryResponse') return false;
    const isRepeated = message.index === this.answeredIndex && message.term === this.answeredTerm;
    this.answeredIndex = message.index;
    this.answeredTerm = message.term;
    return isRepeated;
  }

  /** Syncs the leader's own log, which has entries that have asked only for receipts. */
  sync(): void {
    this.whenStored([]);
  }

  get isWaiting(): boolean {
    return this.unstored > 0;
  }

  private get hasUnstored(): boolean {
    return (
      this.unstored > 0 || this.early?.hasUnsynced === true || this.receipts?.hasUnsynced === true
    );
  }

  /** Returns false if there is nothing to wait for. */
  private write(isEarly: boolean, mayWait: boolean): boolean {
    const { core, queue, snapshots, standing } = this.member;
    const { rules, files, machine, sources } = this.opened;
    const { truncateTo, hardState, install, append, applyThrough } = core.effects;
    invariant(applyThrough <= core.lastIndex, 'only what the log has is committed');
    // Without a leader, any member may send the messages.
    if (core.isInDoubt) sources.note('');
    else if (
      standing.has('lacksMessages') ||
      (install && (machine.isChangedBy?.(install.data) ?? true))
    )
      sources.note(core.leader);
    if (truncateTo >= 0) {
      invariant(truncateTo >= queue.applied || !core.applies, 'what is applied stays in the log');
      this.truncations++;
      files.log.truncate(truncateTo);
      queue.truncate(truncateTo);
    }
    if (hardState !== undefined) files.saveVote(hardState);
    if (install !== undefined) {
      invariant(
        install.index >= queue.applied || !core.applies,
        'a snapshot that replaces the log covers what is applied',
      );
      files.install(install);
      queue.install(install);
      snapshots.index = install.index;
    }
    for (const entry of append) {
      const bytes = entry.encoded ?? encodeAppendEntry(entry);
      files.log.append(entry.previousIndex + 1, bytes, isEarly || mayWait);
      this.receipts?.onAppend(bytes);
      if (isEarly) this.early!.add(files.seal(bytes));
      queue.keepIfPossible(entry);
    }
    const appendedCount = this.host.writes.addedCount;
    if (this.hasNewMembers) files.savePeers(core.members);
    this.savedMembers = core.members;
    this.saveMarks();
    this.early?.endStep();
    const isChanged = truncateTo >= 0 || (hardState ?? install) !== undefined;
    if (isChanged || this.host.writes.addedCount > appendedCount) this.receipts?.block();
    // Save the commit index before any of its effects, so that a start knows of every stream that it finds.
    if (applyThrough > 0 && !rules.isManaged) files.saveCommit(applyThrough);
    if (rules.inMemory !== true) this.host.ledger.note(rules.name, core);
    return isChanged || append.length > 0;
  }

  private saveMarks(): void {
    const { isJoining, isInDoubt } = this.member.core;
    const early = this.lacksEarlyEntries && isInDoubt ? lostEra : this.early?.mark;
    this.opened.files.saveMarks({ isJoining, isInDoubt, early });
  }

  private whenStored(
    outgoing: readonly Outgoing[],
    lastIndex = this.member.core.lastIndex,
    truncations = this.truncations,
  ): void {
    const { member } = this;
    this.unstored++;
    this.host.writes.whenStored(() => {
      this.unstored--;
      this.receipts?.forgetStored();
      if (!member.standing.mayVote) return;
      if (member.core.role === 'leader' && this.truncations === truncations)
        member.act((core, nowMs) => core.onStored(lastIndex, nowMs));
      // Entries that were cut off meanwhile may never have been on disk. A leader that misses a confirmation asks again.
      for (const one of outgoing)
        if (this.truncations === truncations || !isConfirmation(one)) member.send(one);
    });
  }

  /** Call it at the end of each step of the core. */
  onStep(): void {
    const { core } = this.member;
    if (this.lacksEarlyEntries && !core.isInDoubt) this.lacksEarlyEntries = false;
    if (core.role === 'leader' && core.term !== this.ledTerm) {
      this.ledTerm = core.term;
      if (core.isElectedInDoubt)
        this.opened.rules.onElectedInDoubt?.(this.hasLostEntries || core.lastIndex > newLogMax);
    }
    this.early?.onStep();
  }

  close(): void {
    const hadEra = this.early?.mark !== undefined;
    this.early?.close();
    if (hadEra) this.saveMarks();
  }
}

/** Whether it is the small entry with which a leader begins its term. The leader cannot serve before a majority has it. */
export function opensTerm({ message, inbox }: Incoming): boolean {
  if (message.kind !== 'appendEntry' || inbox !== 0) return false;
  const { entries } = message;
  return entries.length === 1 && entries.typeAt(entries.start) === entryTypes.peerState;
}

/** For a member that cannot store: it still hears that there is a leader, and catches up later. */
export function withoutEntries(incoming: Incoming): Incoming | undefined {
  const { message, inbox } = incoming;
  if (message.kind !== 'appendEntry') return incoming;
  return inbox === 0
    ? { ...incoming, message: { ...message, entries: EntryList.none } }
    : undefined;
}
