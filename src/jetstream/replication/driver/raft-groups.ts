/** All Raft groups of this server, with their shared resources and the location of their files. */

import { FewAtATime } from '../../../base/few-at-a-time.ts';
import type { Scheduler } from '../../../platform/clock.ts';
import { eachInPieces, inTurns, replication, workTurns } from '../../../platform/work-turns.ts';
import type { PeerId } from '../../../raft/words.ts';
import { storeNames } from '../../../store/format/meta-files.ts';
import { PromiseLedger } from '../../../store/raft/promise-ledger.ts';
import { ReceiptLog } from '../../../store/raft/receipt-log.ts';
import { StagedWrites } from '../../../store/raft/staged-writes.ts';
import { CopySources } from './copy-sources.ts';
import { EarlyDurability, type EarlySetting } from './early-durability.ts';
import type { FormerLog } from './former-log.ts';
import { GroupBudgets } from './group-budgets.ts';
import type { RaftGroupRules } from './group-rules.ts';
import {
  type GroupStore,
  logDamagedGroup,
  openFormerLog,
  openGroupFiles,
} from './open-group-files.ts';
import { RaftAlarms } from './raft-alarms.ts';
import { RaftGroup } from './raft-group.ts';
import type { RaftTransport } from './raft-transport.ts';
import { hasEarlyLog, recoverEarlyEntries } from './recover-early-entries.ts';
import { recoverReceivedEntries } from './recover-received-entries.ts';
import { withFirstSnapshot } from './restored-group.ts';
import { type PulseParts, Pulses } from './sleep/pulses.ts';
import { WakeTurns } from './sleep/wake-turns.ts';
import { SnapshotTurns } from './snapshot-turns.ts';
import { StallLog } from './stall-log.ts';
import type { StateMachine } from './state-machine.ts';
import { VoteGate } from './vote-gate.ts';

export interface RaftGroupsParts extends GroupStore {
  readonly self: PeerId;
  readonly scheduler: Scheduler;
  readonly transport: RaftTransport;
  /** Without it no group sleeps. */
  readonly pulsing?: Pick<PulseParts, 'system' | 'sendsPulses'>;
  /** Undefined: this machine cannot have `durability: replicated`. */
  readonly earlySetting?: EarlySetting | undefined;
  /** Whether the votes of this peer have to wait (vote-gate.ts). Without it none do. */
  readonly awaitsPeer?: (peer: PeerId) => boolean;
}

/** What the groups of a server share. */
export interface RaftGroupHost
  extends Pick<RaftGroupsParts, 'self' | 'clock' | 'timers' | 'scheduler' | 'random' | 'logger'> {
  readonly transport: RaftTransport;
  readonly alarms: RaftAlarms;
  readonly writes: StagedWrites;
  readonly ledger: PromiseLedger;
  readonly budgets: GroupBudgets;
  readonly stalls: StallLog;
  readonly snapshotTurns: SnapshotTurns;
  readonly pulses: Pulses | undefined;
  readonly wakeTurns: WakeTurns;
  readonly groups: { readonly size: number };
  readonly early: EarlyDurability | undefined;
  readonly receipts: ReceiptLog;
  readonly votes: VoteGate;
  onClosed(group: RaftGroup): void;
}

export const metaGroupName = storeNames.metaGroup;
/** Differs from the delay of the other groups, because they would otherwise fail together again. */
const metaRetryMs = 70;

/** Clients wait during a handover, so a server with thousands of leaders must not begin them all at once. */
export const handoverLimits = { atOnce: 128 };
const electedMsMax = 250;
/** How many groups learn at a time that a contact has changed. Tests lower it. */
export const groupsPerPiece = { max: 512 };

export class RaftGroups {
  private readonly parts: RaftGroupsParts;
  private readonly host: RaftGroupHost;
  /** Has writes and budgets of its own: streams can be deleted while a full disk refuses their logs. */
  private readonly metaHost: RaftGroupHost;
  /** By name. */
  readonly all = new Map<string, RaftGroup>();
  readonly stalls: StallLog;
  readonly early: EarlyDurability | undefined;
  readonly votes: VoteGate;
  /** The store has turned out to be an older copy. */
  private isDoubted = false;
  /** Only `transferLeadership` sets it. */
  isLeaving = false;
  private leftByMs: number | undefined;
  private isGivenUp: (group: RaftGroup) => boolean = () => false;
  private readonly handovers = new FewAtATime(handoverLimits.atOnce);
  private diskTrial: Promise<'synced' | Error> | undefined;

  constructor(parts: RaftGroupsParts) {
    this.parts = parts;
    const { clock, timers, committer } = parts;
    this.stalls = new StallLog(clock, parts.logger);
    const writes = new StagedWrites(committer, timers);
    const directory = `${parts.storeDir}/${parts.accountName}`;
    const logParts = { ...parts, writes, directory, isSealed: parts.encryption !== undefined };
    this.early = parts.earlySetting && new EarlyDurability(parts.earlySetting, logParts);
    this.votes = new VoteGate(parts.awaitsPeer ?? (() => false));
    this.host = {
      ...parts,
      votes: this.votes,
      early: this.early,
      receipts: new ReceiptLog(logParts),
      stalls: this.stalls,
      budgets: new GroupBudgets(),
      alarms: new RaftAlarms(parts),
      pulses: this.makePulses(),
      wakeTurns: new WakeTurns(parts),
      groups: this.all,
      snapshotTurns: new SnapshotTurns(timers),
      writes,
      ledger: new PromiseLedger({ ...parts, writes }),
      onClosed: (group) => this.all.get(group.name) === group && this.all.delete(group.name),
    };
    this.metaHost = {
      ...this.host,
      budgets: new GroupBudgets(),
      writes: new StagedWrites(committer, timers, metaRetryMs),
    };
    this.metaHost.writes.isIndependent = true;
  }

  get pulses(): Pulses | undefined {
    return this.host.pulses;
  }

  private makePulses(): Pulses | undefined {
    const { parts, all } = this;
    if (parts.pulsing === undefined) return undefined;
    return new Pulses(
      { ...parts, ...parts.pulsing, groups: all },
      {
        onNote: (contact, note) => all.get(note[1])?.sleep?.onNote(contact, note),
        onPeerChange(peer) {
          const turns = workTurns(parts.scheduler).of(replication);
          const visit = (group: RaftGroup): void => group.sleep?.onPeerChange(peer);
          void inTurns(turns, eachInPieces(all.values(), groupsPerPiece.max, visit));
        },
      },
    );
  }

  get self(): PeerId {
    return this.parts.self;
  }

  /** Call it before any group is opened. It never rejects. */
  async recover(): Promise<void> {
    const { parts } = this;
    if (hasEarlyLog(parts)) await recoverEarlyEntries(parts, parts.earlySetting?.boot);
    await recoverReceivedEntries(parts);
  }

  /** Puts the members in doubt that have not caught up since the start, including those that are opened later. */
  doubtAll(): void {
    this.isDoubted = true;
    for (const group of this.all.values()) group.act((core) => core.doubt());
  }

  /** It grows with everything that a group stores. */
  get writeCount(): number {
    return this.host.writes.addedCount + this.metaHost.writes.addedCount;
  }

  /** Syncs the entries that were confirmed early, without waiting for the next background sync. */
  syncNow(): void {
    if (this.early?.setting.isOn() === true) this.host.writes.hurry();
  }

  /** Calls back when all that the streams and consumers have staged so far is durable, or at once if there is nothing. */
  whenStored(done: () => void): void {
    const { writes } = this.host;
    if (writes.isBusy) writes.whenStored(done);
    else done();
  }

  /** Opens a group, or makes its files. It does nothing before `start`. Rejects with the error of the disk. */
  async open(rules: RaftGroupRules, machine: StateMachine): Promise<RaftGroup> {
    const { name } = rules;
    const host = name === metaGroupName ? this.metaHost : this.host;
    const opened = await openGroupFiles(this.parts, {
      name,
      inMemory: rules.inMemory === true,
      writes: host.writes,
      ledger: rules.inMemory === true ? undefined : host.ledger,
    });
    const read = await withFirstSnapshot(opened, rules, machine);
    const verified = await host.ledger.verify(name, read);
    const found = rules.isNew || rules.inMemory === true ? read : verified;
    if (found.hasForgotten) {
      this.parts.logger.error(
        `Raft group ${name} has lost entries or a vote that this server confirmed. Keep the other servers running ` +
          'until this server has caught up. Until then, the group elects a leader only with a majority of the other servers, or with the votes of all servers',
      );
    }
    if (found.early !== undefined) {
      this.parts.logger.warn(
        `Raft group ${name} may lack entries that this server confirmed and had not synced yet. Keep the other servers running ` +
          'until this server has caught up',
      );
    }
    const sources = await CopySources.open(rules, opened.files);
    machine.onOpened?.(found.snapshot?.data);
    const group = new RaftGroup(host, { rules, files: opened.files, found, machine, sources });
    if (found.isDamaged) logDamagedGroup(this.parts, name);
    this.all.set(name, group);
    if (this.isDoubted && !rules.isNew) group.act((core) => core.doubt());
    if (this.isGivenUp(group)) void group.abstain('leaving');
    return group;
  }

  /** The log of a group that is not open. Undefined: this server has none. Rejects with the error of the disk. */
  openFormerLog(name: string): Promise<FormerLog | undefined> {
    return openFormerLog(this.parts, name);
  }

  /**
   * Called before the server stops. Transfers leadership of these groups, and never leads them again. Idle groups go last, and
   * those that are left after the time limit of the first call elect when the server has gone.
   */
  async transferLeadership(
    which: 'all' | 'replicated' = 'all',
    withinMs = Number.POSITIVE_INFINITY,
  ): Promise<void> {
    const { clock } = this.parts;
    this.isGivenUp = ({ rules, core }) =>
      which === 'all' || (rules.isSingle?.() !== true && core.members.size > 1);
    const groups = [...this.all.values()].filter(this.isGivenUp);
    this.isLeaving = true;
    const endMs = (this.leftByMs ??= clock.monotonicMs() + withinMs);
    const isIdle = ({ core, machine }: RaftGroup): boolean =>
      core.isAsleep && machine.isIdle?.() === true;
    const leading = groups.filter((group) => group.leads);
    const inOrder = [...leading.filter((one) => !isIdle(one)), ...leading.filter(isIdle)];
    const areMany = leading.length > handoverLimits.atOnce;
    for (const group of groups) if (!group.leads) void group.abstain('leaving');
    const leave = async (group: RaftGroup): Promise<void> => {
      group.isLeftAsleep = areMany && isIdle(group) && clock.monotonicMs() > endMs;
      if (!group.isLeftAsleep) await group.abstain('leaving');
    };
    await Promise.all(inOrder.map((group) => this.inTurn(group, () => leave(group))));
  }

  /** Runs a handover when few enough are under way. While others wait, its turn lasts until the successor is elected. */
  inTurn<Result>(group: RaftGroup, handOver: () => Promise<Result>): Promise<Result> {
    return this.handovers.run(async () => {
      const result = await handOver();
      if (this.handovers.waitingCount() > 0)
        await group.changes.until(() => group.core.leader !== '', electedMsMax);
      return result;
    });
  }

  /** Writes the ledger again, which takes the same way to the disk as an entry. Callers share a write that is under way. */
  tryDisk(): Promise<'synced' | Error> {
    const { ledger, writes } = this.host;
    if (this.diskTrial !== undefined) return this.diskTrial;
    if (writes.error === undefined) ledger.write();
    return (this.diskTrial = writes
      .settled()
      .then(
        () => 'synced' as const,
        (error: Error) => error,
      )
      .finally(() => (this.diskTrial = undefined)));
  }

  /** Why nothing is stored; undefined when all is well. */
  get error(): Error | undefined {
    return this.metaHost.writes.error ?? this.host.writes.error;
  }

  /** The followers on this server take no entries now. */
  get isOverrun(): boolean {
    return this.host.writes.isOverrun;
  }

  /** Resolves when everything that was staged is durable. */
  async close(): Promise<void> {
    await Promise.all([...this.all.values()].map((group) => group.close()));
    this.host.ledger.close();
    this.host.alarms.close();
    this.host.pulses?.close();
    this.host.wakeTurns.close();
    this.host.snapshotTurns.close();
    await this.parts.committer.settled().catch(() => {});
    await this.early?.wipes.stop();
    await this.early?.log.close();
    await this.host.receipts.files.close();
    this.host.writes.close();
    this.metaHost.writes.close();
  }
}
