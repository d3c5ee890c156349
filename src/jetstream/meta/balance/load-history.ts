/**
 * Joins the reports of the servers with the assignments into the planner's input. Between two looks it remembers the rate of
 * each stream and consumer, and what the balancer has lately done to it.
 */
import type { Pieces } from '../../../platform/work-turns.ts';
import type { PeerId } from '../../../raft/words.ts';
import {
  type Assignment,
  accountOf,
  isBeingRestored,
  labelOf,
  type StreamAssignment,
} from '../group/assignment.ts';
import type { Assignments } from '../group/assignments.ts';
import { neededFeatures } from '../place/needed-features.ts';
import { among, targetPeers, without } from '../place/peer-sets.ts';
import { balanceRules } from './balance-rules.ts';
import type { GroupReport, LoadReport } from './load-report.ts';
import type { BalanceStep, LoadedGroup, LoadedStream } from './plan-types.ts';
import { SteadyRate } from './steady-rate.ts';

/** The cluster at one moment. */
export interface Look {
  readonly nowMs: number;
  readonly reports: ReadonlyMap<PeerId, LoadReport>;
  readonly streams: LoadedStream[];
  /** The streams that are moving to a named server. */
  readonly moving: StreamAssignment[];
  /** The servers that have not caught up in some group. */
  readonly behind: Set<PeerId>;
  /** The share of the time for which the main thread of each server is busy. */
  readonly busyShares: Map<PeerId, number>;
}

interface Remembered {
  assignment: Assignment;
  readonly rate: SteadyRate;
  /** Of a stream. It is kept while the stream is empty, as a work queue often is. */
  msgBytes: number;
  leaderRestsUntilMs: number;
  rests: { peer: PeerId; untilMs: number }[];
}

const pieceAssets = 128;

export class LoadHistory {
  private assets = new Map<string, Remembered>();
  private former = new Map<string, Remembered>();
  private threads = new Map<PeerId, SteadyRate>();
  private readonly ofGroups = new Map<LoadedGroup, Remembered>();

  get assetCount(): number {
    return this.assets.size;
  }

  *look(assignments: Assignments, reports: Look['reports'], nowMs: number): Pieces<Look> {
    const busyShares = this.busySharesOf(reports, nowMs);
    const look: Look = { nowMs, reports, streams: [], moving: [], behind: new Set(), busyShares };
    this.former = this.assets;
    this.assets = new Map();
    this.ofGroups.clear();
    for (const one of assignments.all()) {
      if (one.kind === 'stream') look.streams.push(yield* this.streamOf(look, assignments, one));
    }
    this.former.clear();
    return look;
  }

  /** The assignment from which a group of the last look was made. */
  assignmentOf(group: LoadedGroup): Assignment {
    return this.ofGroups.get(group)!.assignment;
  }

  /** Keeps later plans from undoing this step of the last look. */
  noteStep({ act, group, from, to }: BalanceStep, nowMs: number): void {
    const remembered = this.ofGroups.get(group)!;
    const untilMs = nowMs + balanceRules.replicaRestMs;
    if (act === 'lead') remembered.leaderRestsUntilMs = nowMs + balanceRules.leaderRestMs;
    else remembered.rests.push({ peer: from, untilMs }, { peer: to, untilMs });
  }

  private busySharesOf(reports: Look['reports'], nowMs: number): Map<PeerId, number> {
    const former = this.threads;
    this.threads = new Map();
    for (const [peer, { server }] of reports) {
      const rate = former.get(peer) ?? new SteadyRate();
      rate.note(server.busyMs, nowMs);
      this.threads.set(peer, rate);
    }
    return new Map([...this.threads].map(([peer, { perSecond }]) => [peer, perSecond / 1000]));
  }

  private *streamOf(look: Look, all: Assignments, stream: StreamAssignment): Pieces<LoadedStream> {
    const { config, group } = stream;
    const consumers = [...all.consumers(accountOf(stream), stream.stream)];
    const report = leaderReport(look, stream);
    const remembered = this.remember(stream);
    if (report?.msgs) remembered.msgBytes = report.bytes / report.msgs;
    remembered.rests = remembered.rests.filter(({ untilMs }) => untilMs > look.nowMs);
    if (group.desired?.tnatsd_to !== undefined) look.moving.push(stream);
    const groups: LoadedGroup[] = [];
    for (const one of [stream, ...consumers]) {
      groups.push(this.groupOf(look, stream, one, remembered.msgBytes));
      if (this.ofGroups.size % pieceAssets === 0) yield;
    }
    const features = neededFeatures(config, consumers);
    return {
      groups,
      bytes: report?.bytes ?? 0,
      obstacle: obstacleOf([stream, ...consumers], report),
      movingTo: group.desired?.tnatsd_to,
      resting: remembered.rests.map(({ peer }) => peer),
      requirements: { config, features, ignored: group.excluded ?? [] },
    };
  }

  private groupOf(
    look: Look,
    stream: StreamAssignment,
    one: Assignment,
    msgBytes: number,
  ): LoadedGroup {
    const report = leaderReport(look, one);
    const remembered = this.remember(one);
    if (report !== undefined) remembered.rate.note(report.count, look.nowMs);
    const { leader = '', behind = [] } = report ?? {};
    const peers = targetPeers(one.group);
    const isSettled = stream.group.desired === undefined && one.group.desired === undefined;
    // The followers of a new group are always behind for a moment.
    const isNew = this.former.size > 0 && !this.former.has(keyOf(one));
    if (isSettled && !isNew) for (const peer of among(peers, behind)) look.behind.add(peer);
    const mayChange =
      isSettled && look.reports.has(leader) && remembered.leaderRestsUntilMs <= look.nowMs;
    const lackMessages = leaderReport(look, stream)?.behind ?? [];
    const leaderLoad = remembered.rate.perSecond * (1 + msgBytes / balanceRules.doubleBytes);
    const group: LoadedGroup = {
      account: accountOf(one),
      stream: one.stream,
      consumer: one.kind === 'consumer' ? one.name : undefined,
      peers,
      leader: peers.includes(leader) ? leader : (stream.group.desired?.tnatsd_to ?? ''),
      leaderLoad,
      followerLoad: leaderLoad * balanceRules.followerShare[one.kind],
      successors: mayChange ? without(peers, [leader, ...behind, ...lackMessages]) : [],
    };
    this.ofGroups.set(group, remembered);
    return group;
  }

  private remember(assignment: Assignment): Remembered {
    const key = keyOf(assignment);
    const known = this.assets.get(key) ?? this.former.get(key);
    const remembered = known ?? {
      assignment,
      rate: new SteadyRate(),
      msgBytes: 0,
      leaderRestsUntilMs: 0,
      rests: [],
    };
    remembered.assignment = assignment;
    this.assets.set(key, remembered);
    return remembered;
  }
}

export const keyOf = (one: Assignment): string => `${one.created} ${labelOf(one)}`;

/** The report of the leader, or that of a follower if the leader has sent none. */
export function leaderReport({ reports }: Look, { group }: Assignment): GroupReport | undefined {
  for (const peer of group.peers) {
    const report = reports.get(peer)?.groups.get(group.name);
    if (report === undefined || !group.peers.includes(report.leader)) continue;
    if (report.leader === peer || !reports.has(report.leader)) return report;
  }
  return undefined;
}

function obstacleOf(
  assets: readonly Assignment[],
  report: GroupReport | undefined,
): string | undefined {
  if (assets.some(({ unsupported }) => unsupported !== undefined))
    return 'its configuration, or that of a consumer, is not supported';
  if (assets.some((one) => one.group.desired !== undefined || isBeingRestored(one)))
    return 'it is being changed';
  if (report === undefined) return 'it has no leader';
  return undefined;
}
