/**
 * A member's part in the comparison of replicas. The leader proposes checks (check-leader.ts). Each member makes its
 * digest at that very index of the log, so equal replicas give equal digests under any load, and tells the others. Each
 * judges itself (verdict.ts), and believes a difference when the leader's repeat has shown it again.
 */
import { LazyMap } from '../../../base/lazy-collections.ts';
import type { Timer, Timers } from '../../../platform/clock.ts';
import type { Logger } from '../../../platform/logger.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { RaftGroup } from '../driver/raft-group.ts';
import type { ReplicaParts } from '../replica.ts';
import { type Check, decodeCheck } from './check-entry.ts';
import type { CheckExchange, CheckReport } from './check-exchange.ts';
import {
  type Comparison,
  hasMajority,
  showsDifference,
  type Testimony,
  type Verdict,
  verdictOf,
} from './verdict.ts';

/** A stream or a consumer. */
export interface Checked {
  /** For the log. */
  readonly label: string;
  /** What an operator does if no majority has the same data. */
  readonly remedy: string;
  /** Returns undefined if no digest can be computed now. The log is not applied meanwhile. */
  digest(check: Check): string | undefined | Promise<string | undefined>;
  /** Whether one digest shows more messages than another. */
  readonly hasMore?: (digest: string, than: string) => boolean;
  /** A check was applied, and perhaps more is to come. */
  onCheck(check: Check, index: number): void;
  /** A member has data that was never compared. */
  onWanted(): void;
  /** `isSure`: the check before it had the same verdict. */
  onVerdict(verdict: Verdict, check: Check, isSure: boolean): void;
}

export interface ReplicaCheckParts extends Pick<ReplicaParts, 'hasFeature'> {
  readonly group: RaftGroup;
  readonly exchange: CheckExchange;
  readonly timers: Timers;
  readonly logger: Logger;
}

type Position = Pick<CheckReport, 'index' | 'place'>;

const keyOf = ({ index, place }: Position): string => `${index} ${place}`;

interface Round {
  readonly reports: Map<PeerId, Testimony>;
  /** Set once the check is applied on this server. */
  check?: Check;
  timer?: Timer;
  /** The version of this member's `CopySources` when it began its digest. */
  sourcesVersion?: number;
}

/** How long to wait for members that are slow, offline, or not tnatsd. */
const responseMs = 3000;
const roundsMax = 64;

export class ReplicaCheck {
  /** A range in which the members differ, without a majority for either side. */
  dispute: Check | undefined;
  private readonly parts: ReplicaCheckParts;
  private readonly checked: Checked;
  /** By position. */
  private readonly rounds = new LazyMap<string, Round>();
  private last: Position = { index: 0, place: 0 };
  /** The last verdict that showed a difference. */
  private suspicion: Verdict | undefined;
  /** Entries that the log had at the start may be in the store already. */
  private readonly replayedThrough: number;
  /** Whether it has warned of a difference that could not be decided. It does so once per start. */
  private hasWarned = false;
  /** It could not make a digest for the last check. */
  private hasMissedDigest = false;
  private wantsCheck = true;
  private readonly stopListening: () => void;

  constructor(parts: ReplicaCheckParts, checked: Checked) {
    this.parts = parts;
    this.checked = checked;
    this.replayedThrough = parts.group.core.lastIndex;
    this.stopListening = parts.exchange.listen(parts.group.name, (report) => this.onReport(report));
  }

  private get members(): readonly PeerId[] {
    return this.parts.group.core.members.peers;
  }

  /** Requests a check, because this member got data other than through the log, or has missed checks. */
  want(): void {
    this.wantsCheck = true;
    if (this.parts.group.isCurrent) this.onCurrent();
  }

  onCurrent(): void {
    if (!this.wantsCheck) return;
    this.wantsCheck = false;
    this.notify({ index: 0, place: 0 }, '');
  }

  /** Returns undefined if it has finished synchronously. */
  apply(entry: Buffer, index: number): Promise<void> | undefined {
    const { group } = this.parts;
    const check = decodeCheck(entry);
    const position = { index, place: index === this.last.index ? this.last.place + 1 : 0 };
    this.last = position;
    this.checked.onCheck(check, index);
    if (index <= this.replayedThrough || !group.isCurrent) {
      this.wantsCheck = true;
      return undefined;
    }
    const { version } = group.sources;
    const digest = this.checked.digest(check);
    if (digest instanceof Promise)
      return digest.then((made) => this.onDigest(check, position, version, made));
    return this.onDigest(check, position, version, digest);
  }

  private onDigest(
    check: Check,
    position: Position,
    sourcesVersion: number,
    digest = '',
  ): undefined {
    const { exchange, timers, group } = this.parts;
    if (group.isClosed) return;
    const key = keyOf(position);
    const round = this.roundOf(key);
    round.check = check;
    round.sourcesVersion = sourcesVersion;
    round.timer = timers.after(responseMs, () => this.conclude(key));
    exchange.counts.checks++;
    exchange.pace.spend(1, 0, 0);
    this.notify(position, digest);
    // A store that was just filled is comparable only after the next entry, which may be this one. It asks once, not for ever.
    if (digest === '' && !this.hasMissedDigest) this.want();
    this.hasMissedDigest = digest === '';
  }

  private notify(position: Position, digest: string): void {
    const { exchange, group } = this.parts;
    const copiedFrom = group.sources.peers;
    const report = { group: group.name, peer: exchange.self, ...position, digest, copiedFrom };
    exchange.notify(this.members, report);
    this.onReport(report);
  }

  private onReport(report: CheckReport): void {
    const { peer, index } = report;
    const key = keyOf(report);
    const { members, rounds } = this;
    if (index === 0) this.checked.onWanted();
    const isOver = index <= this.parts.group.applied && !rounds.has(key);
    if (isOver || !members.includes(peer)) return;
    const { reports, check } = this.roundOf(key);
    reports.set(peer, report);
    if (check !== undefined && members.every((one) => reports.has(one))) this.conclude(key);
  }

  private roundOf(key: string): Round {
    const { rounds } = this;
    if (!rounds.has(key) && rounds.size >= roundsMax) this.conclude(rounds.keys().next().value!);
    if (!rounds.has(key)) rounds.set(key, { reports: new Map() });
    return rounds.get(key)!;
  }

  private conclude(key: string): void {
    const { reports, check, timer, sourcesVersion } = this.rounds.get(key)!;
    timer?.clear();
    this.rounds.delete(key);
    if (check === undefined) return;
    const comparison = this.comparisonOf(reports);
    const verdict = verdictOf(this.parts.exchange.self, comparison);
    if (verdict === 'equal' && this.members.every((peer) => comparison.testimonies.has(peer)))
      this.parts.group.sources.clear(sourcesVersion!);
    const isSure = check.isRepeat && this.suspicion === verdict;
    if (showsDifference(verdict)) this.suspicion = verdict;
    else if (check.isRepeat) this.suspicion = undefined;
    if (isSure) this.report(verdict);
    if (isSure && verdict === 'disputed') this.dispute = check;
    else if (hasMajority(verdict) && isSameRange(this.dispute, check)) this.dispute = undefined;
    this.checked.onVerdict(verdict, check, isSure);
  }

  private comparisonOf(reports: ReadonlyMap<PeerId, Testimony>): Comparison {
    return {
      members: this.members,
      testimonies: new Map([...reports].filter(([, { digest }]) => digest !== '')),
      mayTestify: (peer) => this.parts.hasFeature(peer, 'replica_check'),
      hasMore: this.checked.hasMore ?? (() => false),
    };
  }

  private report(verdict: Verdict): void {
    const { logger, exchange } = this.parts;
    const { label } = this.checked;
    if (verdict === 'outvoted') {
      exchange.counts.differences++;
      logger.error(
        `JetStream ${label} on this server differs from the majority of its replicas, and will be repaired from them`,
      );
    } else if (verdict === 'lacks') {
      exchange.counts.differences++;
      logger.error(
        `JetStream ${label} on this server is missing messages that another replica has`,
      );
    } else if (verdict === 'disputed' && this.dispute === undefined) {
      exchange.counts.differences++;
      logger.error(
        `JetStream ${label} differs between its replicas, and no majority has the same data. ` +
          this.checked.remedy,
      );
    } else if (verdict === 'undecided' && !this.hasWarned) {
      this.hasWarned = true;
      logger.warn(
        `JetStream ${label} differs between its replicas; a replica that has not responded yet is needed to decide which data is correct`,
      );
    }
  }

  close(): void {
    this.stopListening();
    for (const { timer } of this.rounds.values()) timer?.clear();
    this.rounds.clear();
  }
}

const isSameRange = (one: Check | undefined, other: Check): boolean =>
  one?.first === other.first && one.last === other.last;
