/**
 * The balancer for as long as one server is in charge of it. Each round asks all servers for their reports, plans, and takes
 * the steps that are allowed. Nothing of it is durable: the next server in charge measures anew.
 */
import { eachInPieces, type Pieces, workTurns } from '../../../platform/work-turns.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { MetaPlanner } from '../peers/meta-planner.ts';
import { hasTag } from '../place/peer.ts';
import { without } from '../place/peer-sets.ts';
import { askLoad } from './ask-load.ts';
import { balanceRules } from './balance-rules.ts';
import { ClusterBalance, type ClusterLoad } from './cluster-balance.ts';
import { LoadHistory, type Look } from './load-history.ts';
import type { LoadReport } from './load-report.ts';
import { MoveWatch } from './move-watch.ts';
import { pauseReason } from './pause-reason.ts';
import {
  type BalanceStep,
  type LoadedGroup,
  type LoadedStream,
  nameOfGroup,
} from './plan-types.ts';
import { ReturningServers } from './returning-servers.ts';
import { saturatedStreams } from './saturated-streams.ts';
import { askToTransfer, takeStep } from './take-step.ts';

export type ClusterView = Pick<
  ClusterContext,
  'js' | 'self' | 'system' | 'meta' | 'peers' | 'questions' | 'clockWatch'
>;

export class BalanceTerm {
  readonly moves: MoveWatch;
  saturated: readonly LoadedGroup[] = [];
  /** Why no data may move. */
  pause: string | undefined;
  private readonly cluster: ClusterView;
  private readonly planner: MetaPlanner;
  private readonly history = new LoadHistory();
  private readonly returning: ReturningServers;
  /** By the name of the cluster. Streams do not move between the clusters of a supercluster. */
  private readonly balances = new Map<string, ClusterBalance>();
  private readonly drainErrors = new Map<PeerId, string>();
  private loggedPause: string | undefined;
  private isOver = false;

  constructor(cluster: ClusterView, planner: MetaPlanner) {
    this.cluster = cluster;
    this.planner = planner;
    this.moves = new MoveWatch(cluster);
    this.returning = new ReturningServers(planner, (peer) => cluster.clockWatch.isWrongOn(peer));
  }

  /** One plan for each cluster with an imbalance that matters. */
  get advice(): (readonly BalanceStep[])[] {
    return [...this.balances.values()].map((one) => one.advice).filter(({ length }) => length > 0);
  }

  private get isAuto(): boolean {
    return this.cluster.js.host.options.jetstream.balance === 'auto';
  }

  end(): void {
    this.isOver = true;
  }

  /** Resolves with the time until the next round. */
  async round(): Promise<number> {
    const { lookMs, busyLookMs, assetsPerLook } = balanceRules;
    const { clock, scheduler } = this.cluster.js.host;
    const askedMs = clock.monotonicMs();
    const pieces = this.act(await this.askAll(), askedMs);
    while (!this.isOver) {
      const { done, value: isBusy } = pieces.next();
      const scale = Math.max(1, this.history.assetCount / assetsPerLook);
      if (done) return (isBusy ? busyLookMs : lookMs) * scale;
      await workTurns(scheduler).next();
    }
    return lookMs;
  }

  private async askAll(): Promise<Look['reports']> {
    const { questions, peers } = this.cluster;
    const { served } = this.returning;
    const reports = new Map<PeerId, LoadReport>();
    const asked = this.planner.members.map(async (peer) => {
      if (!peers.table.isOnline(peer) || !peers.table.hasFeature(peer, 'balance')) return;
      const drainError = this.pause ?? this.drainErrors.get(peer) ?? '';
      const report = await askLoad(questions, peer, { served, drainError });
      if (report !== undefined) reports.set(peer, report);
    });
    await Promise.all(asked);
    return reports;
  }

  /** Returns whether something is under way. */
  private *act(reports: Look['reports'], askedMs: number): Pieces<boolean> {
    const { cluster } = this;
    const { meta } = cluster;
    const assignments = meta.leads ? meta.proposed : meta.applied;
    const look = yield* this.history.look(assignments, reports, askedMs);
    this.saturated = yield* saturatedStreams(look);
    this.notePause(look);
    if (meta.leads) this.moves.check(look);
    const offers = yield* this.returning.plan(look);
    for (const step of offers) askToTransfer(cluster, step);
    if (offers.length > 0 || this.returning.served.length > 0) return true;
    if (meta.leads && this.planner.members.every((peer) => reports.has(peer)))
      return (yield* this.balance(look)) || look.moving.length > 0;
    // Without the load of every server, a plan would be a guess.
    this.balances.clear();
    return false;
  }

  private notePause(look: Look): void {
    const { peers, js } = this.cluster;
    this.pause = pauseReason(peers, look);
    const isWanted = this.isAuto || [...look.reports.values()].some((one) => one.server.isDraining);
    const pause = isWanted ? this.pause : undefined;
    if (pause !== undefined && pause !== this.loggedPause)
      js.host.logger.notice(`Balancer pauses, because ${pause}`);
    this.loggedPause = pause;
  }

  /** Returns whether it has taken a step. */
  private *balance(look: Look): Pieces<boolean> {
    const { planner, history, balances } = this;
    const isPaused = this.pause !== undefined;
    const names = new Set(planner.members.map((peer) => planner.peer(peer)?.cluster ?? ''));
    let movesLeft = balanceRules.movesMax - look.moving.length;
    let hasActed = false;
    for (const name of balances.keys()) if (!names.has(name)) balances.delete(name);
    this.drainErrors.clear();
    yield* planner.countLoads();
    for (const name of names) {
      const balance = balances.get(name) ?? new ClusterBalance();
      balances.set(name, balance);
      const load = yield* this.loadOf(look, name);
      const allowed = { isAuto: this.isAuto, isPaused, movesMax: movesLeft };
      const { steps, stuck } = yield* balance.plan(look, load, allowed);
      for (const [peer, stream] of stuck) this.drainErrors.set(peer, this.stuckText(stream));
      for (const step of steps) {
        if (!takeStep(this.cluster, step, history.assignmentOf(step.group))) continue;
        history.noteStep(step, look.nowMs);
        if (step.act === 'move') movesLeft--;
        hasActed = true;
      }
    }
    return hasActed;
  }

  private *loadOf(look: Look, name: string): Pieces<ClusterLoad> {
    const { planner, cluster } = this;
    const members = planner.members.filter((peer) => planner.peer(peer)?.cluster === name);
    const draining = members.filter((peer) => look.reports.get(peer)?.server.isDraining);
    const streams: LoadedStream[] = [];
    const used = new Set<PeerId>();
    yield* eachInPieces(look.streams, 1024, (stream) => {
      const { peers } = stream.groups[0]!;
      if (peers.some((peer) => members.includes(peer))) streams.push(stream);
      for (const peer of peers) used.add(peer);
    });
    const isOpen = (peer: PeerId): boolean => {
      const known = planner.peer(peer);
      return known !== undefined && !hasTag(known, '!jetstream') && !this.moves.isSpared(peer);
    };
    // A server that can get nothing, and has nothing, would only lower the average.
    const servers = without(members, draining).filter((peer) => used.has(peer) || isOpen(peer));
    const targets = servers.filter((peer) => isOpen(peer) && !cluster.clockWatch.isWrongOn(peer));
    return { topology: planner, servers, targets, draining, streams };
  }

  private stuckText({ groups, obstacle }: LoadedStream): string {
    const text = `${nameOfGroup(groups[0]!)} cannot move: ${obstacle ?? 'no other server can take it'}`;
    const spared = this.planner.members.filter((peer) => this.moves.isSpared(peer));
    if (obstacle !== undefined || spared.length === 0) return text;
    const names = spared.map((peer) => this.cluster.peers.table.nameOf(peer)).join(', ');
    const minutes = balanceRules.sparedMs / 60_000;
    return `${text} (no replicas go to ${names} for ${minutes} minutes after a failed move or an evacuation)`;
  }
}
