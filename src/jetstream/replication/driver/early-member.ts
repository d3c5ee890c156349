/**
 * One member with `durability: replicated`: it confirms entries when they are in the early log (store/raft/early-log.ts), if
 * its leader asks for that.
 *
 * It does so only within an _era_. The member's marks name the era, durably, before the first early confirmation, and say
 * that the member is in doubt. Only a start with the same boot and mount lifts that doubt, after it has taken the era's
 * entries from the early log (recover-early-entries.ts). An era ends when the member is idle, and with every change other
 * than an append. So the entries of an era have one term, and none of them is ever cut off.
 */
import type { Clock, Scheduler, Timer, Timers } from '../../../platform/clock.ts';
import { type EarlyRequest, type Outgoing, targets } from '../../../raft/effects.ts';
import type { RaftCore } from '../../../raft/raft-core.ts';
import { type Era, encodeEra } from '../../../store/raft/early-format.ts';
import type { StagedWrites } from '../../../store/raft/staged-writes.ts';
import type { EarlyDurability } from './early-durability.ts';
import { EarlyPace } from './early-pace.ts';
import { earlyRequestIn } from './raft-transport.ts';

/** An era without an early entry in so long a period ends. */
const idleMs = 5000;
/**
 * The first entry of an era waits for a sync all the same, and its beginning and end each write a file. So beyond this many eras on
 * its server, a leader begins one only when its group is busy.
 */
const quietErasMax = 16;
const busy = { entries: 8, withinMs: 1000 } as const;

export interface EarlyMemberParts {
  readonly shared: EarlyDurability;
  readonly core: RaftCore;
  readonly writes: StagedWrites;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly scheduler: Scheduler;
  /** False: the stream insists on syncs. */
  isAllowed(): boolean;
  act(run: (core: RaftCore, nowMs: number) => void): void;
  send(outgoing: Outgoing): void;
  /** Syncs at once, and sends these afterwards. */
  whenStored(outgoing: readonly Outgoing[]): void;
}

export class EarlyMember {
  /** The era as the marks have it. */
  mark: string | undefined;
  private readonly parts: EarlyMemberParts;
  private readonly pace: EarlyPace;
  private era: Era | undefined;
  private idleTimer: Timer | undefined;
  private wasUsed = false;
  /** The entries that it has appended as a leader without an era, since that time. */
  private recentEntries = 0;
  private recentSinceMs = 0;
  private isQuiet = false;
  /** This step stages something that the early log will not have, and that later entries rely on. */
  private mustBlock = false;
  /** Counts of staged writes: the last of that kind, and the last entry that nobody waits for. */
  private blockedUntil = 0;
  private unsyncedUntil = 0;

  constructor(parts: EarlyMemberParts) {
    this.parts = parts;
    this.pace = new EarlyPace(parts, () => this.isAble);
  }

  private get isAble(): boolean {
    const { shared, core } = this.parts;
    return (
      shared.setting.isOn() && core.mayConfirmEarly && this.parts.isAllowed() && shared.log.open()
    );
  }

  /** While it leads, its new entries carry what it asks of the others. */
  withRequest(outgoing: Outgoing): Outgoing {
    const isEntry = outgoing.to === targets.everyone && outgoing.message.kind === 'appendEntry';
    const asks = isEntry && !this.isQuiet && this.isAble ? this.pace.request : undefined;
    return asks === undefined ? outgoing : { ...outgoing, asks };
  }

  /** It has entries that are not durable, although no sync was asked for. */
  get hasUnsynced(): boolean {
    return this.parts.writes.storedCount < this.unsyncedUntil;
  }

  /** Call it before the effects of a step are staged. Undefined: the step is not confirmed early. */
  beginStep(hasNewMembers: boolean): EarlyRequest | undefined {
    const { core } = this.parts;
    const { truncateTo, hardState, install, append, onceStored } = core.effects;
    if (
      truncateTo >= 0 ||
      (hardState ?? install) !== undefined ||
      hasNewMembers ||
      core.isInDoubt
    ) {
      this.endEra();
      this.isQuiet = false;
      return undefined;
    }
    const heard = onceStored.length === 1 ? earlyRequestIn(onceStored[0]!.to) : undefined;
    if (append.length === 0) return this.era !== undefined && this.hasUnsynced ? heard : undefined;
    this.isQuiet = core.role === 'leader' && this.era === undefined && !this.isWorthAnEra();
    const asked = core.role === 'leader' ? this.pace.request : heard;
    const request = asked !== undefined && !this.isQuiet && this.isAble ? asked : undefined;
    this.mustBlock = request === undefined || this.era === undefined;
    if (request === undefined) return undefined;
    if (this.era === undefined) this.beginEra();
    this.wasUsed = true;
    return request;
  }

  private isWorthAnEra(): boolean {
    const { shared, clock } = this.parts;
    if (clock.monotonicMs() - this.recentSinceMs > busy.withinMs) {
      this.recentSinceMs = clock.monotonicMs();
      this.recentEntries = 0;
    }
    return ++this.recentEntries >= busy.entries || shared.eras < quietErasMax;
  }

  /** An entry of a step that is confirmed early was staged. */
  add(entry: Buffer): void {
    this.parts.shared.log.add(this.era!, entry);
    this.unsyncedUntil = this.parts.writes.addedCount;
  }

  /** Call it when the effects and the marks are staged. */
  endStep(): void {
    if (this.mustBlock) this.blockedUntil = this.parts.writes.addedCount;
    this.mustBlock = false;
  }

  /** Confirms the log as it is now, when the early log has it. If that is not enough, it waits for a sync. */
  confirm(outgoing: readonly Outgoing[], request: EarlyRequest): void {
    const { parts, era } = this;
    const { log } = parts.shared;
    const { lastIndex, role } = parts.core;
    const syncs = request === 'beside a sync';
    if (syncs) parts.whenStored(outgoing);
    log.whenWritten(() => {
      const isBlocked = parts.writes.storedCount < this.blockedUntil || !log.hasEverything;
      if (isBlocked || this.era !== era) {
        if (!syncs) parts.whenStored(outgoing);
        return;
      }
      if (role === 'leader') parts.act((core, nowMs) => core.onWritten(lastIndex, nowMs));
      for (const { to, message, inbox } of outgoing) {
        if (message.kind === 'appendEntryResponse')
          parts.send({ to, message: { ...message, isEarly: true }, inbox });
      }
    });
  }

  /** Call it after each step of the core. */
  onStep(): void {
    if (!this.isQuiet) this.pace.onStep();
  }

  private beginEra(): void {
    const { shared, timers } = this.parts;
    this.era = shared.log.newEra();
    shared.eras++;
    this.mark = encodeEra(this.era);
    this.idleTimer = timers.every(idleMs, () => {
      // A step of the core stages the marks.
      if (!this.wasUsed) this.parts.act(() => this.endEra());
      this.wasUsed = false;
    });
  }

  /** The marks that say so are staged behind the entries of the era. */
  private endEra(): void {
    if (this.era !== undefined) this.parts.shared.eras--;
    this.idleTimer?.clear();
    this.idleTimer = undefined;
    this.era = undefined;
    this.mark = undefined;
  }

  close(): void {
    this.endEra();
    this.pace.reset();
  }
}
