/**
 * The balancer for as long as one server is in charge of it. Each round asks all servers for their reports, plans, and takes
 * the steps that are allowed. Nothing of it is durable: the next server in charge measures anew.
 */
import { eachInPieces, type Pieces, workTurns } from '../../../platform/work-turns.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { MetaPlanner } from '../peers/meta-planner.ts';
import { hasTag } from '../place/peer.ts';
import { involvedPeers, without } from '../place/peer-sets.ts';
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
  private readonly cluster: ClusterView;
  private readonly planner: MetaPlanner;
  private readonly history = new LoadHistory();
  private readonly returning: ReturningServers;
  /** By the name of the cluster. Streams do not move between the clusters of a supercluster. */
  private readonly balances = new Map<string, ClusterBalance>();
  private readonly drainErrors = new Map<PeerId, string>();
  private readonly loggedPauses = new WeakMap<ClusterBalance, string | undefined>();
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

  /** Why no data may move in a cluster that has such a plan. */
  get pause(): string | undefined {
    return [...this.balances.values()].find(({ advice, pause }) => advice.length > 0 && pause)
      ?.pause;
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
    const unused = this.unusedServers();
    const asked = this.planner.members.map(async (peer) => {
      if (!peers.table.isOnline(peer) || !peers.table.hasFeature(peer, 'balance')) return;
      const drainError = this.drainErrors.get(peer) ?? '';
      const report = await askLoad(questions, peer, {
        served,
        drainError,
        isInUse: !unused.has(peer),
      });
      if (report !== undefined) reports.set(peer, report);
    });
    await Promise.all(asked);
    return reports;
  }

  /** Those that have no stream, not even a proposed one, and are known to take none. */
  private unusedServers(): Set<PeerId> {
    const {
      planner,
      cluster: { meta },
    } = this;
    const unused = new Set(
      planner.members.filter((id) => planner.peer(id)?.tags.includes('!jetstream')),
    );
    for (const { kind, group } of (meta.leads ? meta.proposed : meta.applied).all()) {
      if (unused.size === 0) break;
      if (kind === 'stream') for (const peer of involvedPeers(group)) unused.delete(peer);
    }
    return unused;
  }

  /** Returns whether something is under way. */
  private *act(reports: Look['reports'], askedMs: number): Pieces<boolean> {
    const { cluster } = this;
    const { meta } = cluster;
    const assignments = meta.leads ? meta.proposed : meta.applied;
    const look = yield* this.history.look(assignments, reports, askedMs);
    this.saturated = yield* saturatedStreams(look);
    if (meta.leads) this.moves.check(look);
    const offers = yield* this.returning.plan(look);
    for (const step of offers) askToTransfer(cluster, step);
    if (offers.length > 0 || this.returning.served.length > 0) return true;
    return yield* this.balanceAll(look);
  }

  /** Each cluster of a supercluster is balanced by itself. Returns whether something is under way. */
  private *balanceAll(look: Look): Pieces<boolean> {
    const { planner, balances } = this;
    const names = new Set(planner.members.flatMap((peer) => planner.peer(peer)?.cluster ?? []));
    let isBusy = false;
    for (const name of balances.keys()) if (!names.has(name)) balances.delete(name);
    this.drainErrors.clear();
    for (const name of names) {
      const balance = balances.getOrInsertComputed(name, () => new ClusterBalance());
      const load = yield* this.loadOf(look, name);
      this.notePause(look, load, balance);
      if (!this.cluster.meta.leads || load.concerned.some((peer) => !look.reports.has(peer)))
        balance.forget();
      else if (yield* this.balance(look, load, balance)) isBusy = true;
    }
    return isBusy;
  }

  private notePause(
    look: Look,
    { concerned, draining }: ClusterLoad,
    balance: ClusterBalance,
  ): void {
    const { peers, js, meta } = this.cluster;
    // Only a meta leader moves data, and this one may be in another cluster.
    const needed = meta.leads ? concerned : [...concerned, meta.group.core.leader];
    balance.pause = pauseReason(peers, look, needed);
    for (const peer of draining) this.drainErrors.set(peer, balance.pause ?? '');
    const pause = this.isAuto || draining.length > 0 ? balance.pause : undefined;
    if (pause !== undefined && pause !== this.loggedPauses.get(balance))
      js.host.logger.notice(`Balancer pauses, because ${pause}`);
    this.loggedPauses.set(balance, pause);
  }

  private *balance(look: Look, load: ClusterLoad, balance: ClusterBalance): Pieces<boolean> {
    const { planner, history } = this;
    const moving = load.streams.filter(({ movingTo }) => movingTo !== undefined).length;
    let isBusy = moving > 0;
    yield* planner.countLoads();
    const allowed = { isAuto: this.isAuto, movesMax: balanceRules.movesMax - moving };
    const { steps, stuck } = yield* balance.plan(look, load, allowed);
    for (const [peer, stream] of stuck) this.drainErrors.set(peer, this.stuckText(stream));
    for (const step of steps) {
      if (!takeStep(this.cluster, step, history.assignmentOf(step.group))) continue;
      history.noteStep(step, look.nowMs);
      isBusy = true;
    }
    return isBusy;
  }

  private *loadOf(look: Look, name: string): Pieces<ClusterLoad> {
    const { planner, cluster } = this;
    const members = planner.members.filter((peer) => planner.peer(peer)?.cluster === name);
    const draining = members.filter((peer) => look.reports.get(peer)?.server.isDraining);
    const streams: LoadedStream[] = [];
    const used = new Set<PeerId>();
    yield* eachInPieces(look.streams, 1024, (stream) => {
      const { peers } = stream.groups[0]!;
      if (!peers.some((peer) => members.includes(peer))) return;
      streams.push(stream);
      for (const peer of peers) used.add(peer);
    });
    const isOpen = (peer: PeerId): boolean => {
      const known = planner.peer(peer);
      return known !== undefined && !hasTag(known, '!jetstream') && !this.moves.isSpared(peer);
    };
    // A server that can get nothing, and has nothing, would only lower the average.
    const servers = without(members, draining).filter((peer) => used.has(peer) || isOpen(peer));
    const targets = servers.filter((peer) => isOpen(peer) && !cluster.clockWatch.isWrongOn(peer));
    // The cluster of a server that has been down since this one started is not known.
    const concerned = planner.members.filter((peer) => members.includes(peer) || used.has(peer));
    return { topology: planner, servers, targets, draining, streams, concerned };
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
