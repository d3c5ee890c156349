/**
 * The planner. It is pure: the servers of one cluster and their streams go in, and a short list of steps comes out.
 *
 * It first moves replicas off servers that are being drained. Then it relieves the busiest server again and again, by a
 * change of leader if one helps, and otherwise by the move that helps most for its bytes. A server that leads no more than its
 * share gives up followers first. Leaders have more load, so new servers would otherwise end up leading everything.
 *
 * Each such step passes load from one server to another, which ends with clearly less than the first had. That lowers the sum
 * of the squared loads, so plans for a steady load come to an end. A stream that moves has no other step in the same plan, so
 * the steps can be carried out in any order.
 */
import type { Pieces } from '../../../platform/work-turns.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { Topology } from '../place/choose-peers.ts';
import { among, type Peers, without } from '../place/peer-sets.ts';
import { LeaderShares } from './leader-shares.ts';
import { PlanRoom } from './plan-room.ts';
import { type BalanceStep, type LoadedGroup, type LoadedStream, loadOn } from './plan-types.ts';

export interface PlanRequest {
  readonly topology: Topology;
  /** The servers that share the load. */
  readonly servers: Peers;
  /** Those of them that may get more. */
  readonly targets: Peers;
  readonly draining: Peers;
  readonly streams: readonly LoadedStream[];
  /**
   * A server is relieved if it has more than this multiple of the average, and of the server that takes over. Without it, the
   * plan only drains.
   */
  readonly ratio: number | undefined;
  readonly stepsMax: number;
  readonly movesMax: number;
}

export interface Plan {
  readonly steps: readonly BalanceStep[];
  /** Before the steps. */
  readonly loads: ReadonlyMap<PeerId, number>;
  /** For a server that is being drained, a stream that cannot leave it. */
  readonly stuck: ReadonlyMap<PeerId, LoadedStream>;
}

type GroupFilter = (group: LoadedGroup) => boolean;

interface Choice {
  readonly act: BalanceStep['act'];
  readonly stream: LoadedStream;
  readonly group: LoadedGroup;
  readonly to: PeerId;
  readonly load: number;
  readonly score: number;
}

/** The server that takes over ends below the former load of the other by this share, so that noise undoes no step. */
const marginShare = 0.03;
/** A step is not worth an election if it passes on less than this share of an average group of that server. */
const trifleShare = 0.1;
/** What every move costs, however small the stream is. */
const moveBytes = 16 << 20;
/** So many groups or servers are looked at in one piece. */
const pieceWork = 1024;

export function planBalance(request: PlanRequest): Pieces<Plan> {
  return new Planning(request).run();
}

class Planning {
  private readonly request: PlanRequest;
  private readonly room: PlanRoom;
  private readonly leaders: LeaderShares;
  private readonly loads = new Map<PeerId, number>();
  private readonly streamsOn = new Map<PeerId, LoadedStream[]>();
  /** For each server, the number of its groups that have any load. */
  private readonly counts = new Map<PeerId, number>();
  private readonly acts = new Map<LoadedStream | LoadedGroup, BalanceStep['act']>();
  private readonly steps: BalanceStep[] = [];
  private readonly stuck = new Map<PeerId, LoadedStream>();
  private moves = 0;
  private work = 0;

  constructor(request: PlanRequest) {
    this.request = request;
    this.leaders = new LeaderShares(request.servers.length);
    this.room = new PlanRoom(request.topology);
  }

  *run(): Pieces<Plan> {
    const { streams, draining } = this.request;
    for (const stream of streams) {
      this.count(stream);
      if (this.isPieceOver(stream.groups.length)) yield;
    }
    const loads = new Map(this.loads);
    for (const peer of draining) yield* this.drain(peer);
    yield* this.relieve();
    return { steps: this.steps, loads, stuck: this.stuck };
  }

  private count(stream: LoadedStream): void {
    this.leaders.count(stream.groups[0]!);
    if (stream.movingTo !== undefined) this.room.take(stream, stream.movingTo);
    for (const peer of stream.groups[0]!.peers) {
      if (!this.streamsOn.has(peer)) this.streamsOn.set(peer, []);
      this.streamsOn.get(peer)!.push(stream);
      this.loads.set(peer, this.loadOf(peer) + loadOn(stream.groups, peer));
      const loaded = stream.groups.filter(({ leaderLoad }) => leaderLoad > 0);
      this.counts.set(peer, (this.counts.get(peer) ?? 0) + loaded.length);
    }
  }

  private *drain(from: PeerId): Pieces<void> {
    const streams = this.streamsOn.get(from) ?? [];
    for (const stream of streams.toSorted((a, b) => a.bytes - b.bytes)) {
      if (!this.hasMovesLeft) return;
      if (this.isPieceOver(this.request.targets.length)) yield;
      if (this.acts.has(stream) || stream.movingTo !== undefined) continue;
      const targets = stream.obstacle === undefined ? this.targetsByLoad() : [];
      const to = targets.find((peer) => this.room.fits(stream, from, peer));
      const load = loadOn(stream.groups, from);
      if (to === undefined) this.stuck.set(from, stream);
      else this.add(from, { act: 'move', stream, group: stream.groups[0]!, to, load, score: 0 });
    }
  }

  private *relieve(): Pieces<void> {
    const { servers, ratio, stepsMax } = this.request;
    if (ratio === undefined) return;
    const average = servers.reduce((sum, peer) => sum + this.loadOf(peer), 0) / servers.length;
    let open = [...servers];
    while (this.steps.length < stepsMax) {
      const [from] = open.sort((a, b) => this.loadOf(b) - this.loadOf(a));
      if (from === undefined || this.loadOf(from) <= ratio * average) return;
      const targets = this.targetsByLoad().filter(
        (peer) => ratio * this.loadOf(peer) < this.loadOf(from),
      );
      const choice = yield* this.bestStep(from, targets);
      if (choice === undefined) open = without(open, [from]);
      else this.add(from, choice, this.loadOf(from) / average);
    }
  }

  private *bestStep(from: PeerId, targets: Peers): Pieces<Choice | undefined> {
    const isSpare: GroupFilter = (group) => this.leaders.canSpare(group, from);
    const choice =
      (yield* this.bestLead(from, targets, isSpare)) ??
      (yield* this.bestMove(from, targets, isSpare));
    // A follower may move in a later plan.
    if (choice !== undefined || !this.hasMovesLeft) return choice;
    const isOther: GroupFilter = (group) => !isSpare(group);
    return (
      (yield* this.bestLead(from, targets, isOther)) ??
      (yield* this.bestMove(from, targets, isOther))
    );
  }

  private *bestLead(from: PeerId, targets: Peers, mayGo: GroupFilter): Pieces<Choice | undefined> {
    let best: Choice | undefined;
    for (const stream of this.streamsOn.get(from) ?? []) {
      if (this.acts.get(stream) === 'move') continue;
      for (const group of stream.groups) {
        if (this.isPieceOver(1)) yield;
        if (group.leader !== from || this.acts.has(group) || !mayGo(group)) continue;
        const load = group.leaderLoad - group.followerLoad;
        for (const to of among(group.successors, targets)) {
          const score = this.gainOf(from, to, load);
          if (score > (best?.score ?? 0)) best = { act: 'lead', stream, group, to, load, score };
        }
      }
    }
    return best;
  }

  private *bestMove(from: PeerId, targets: Peers, mayGo: GroupFilter): Pieces<Choice | undefined> {
    if (!this.hasMovesLeft) return undefined;
    const targetsFor = this.room.narrowing(from, targets);
    let best: Choice | undefined;
    for (const stream of this.streamsOn.get(from) ?? []) {
      const { groups, resting, bytes } = stream;
      if (this.isPieceOver(groups.length)) yield;
      if (this.acts.has(stream) || resting.includes(from) || stream.obstacle !== undefined)
        continue;
      if (!mayGo(groups[0]!)) continue;
      const load = loadOn(groups, from);
      if (load === 0) continue;
      if (this.isPieceOver(targets.length / 4)) yield;
      for (const to of targetsFor(stream)) {
        const score = this.gainOf(from, to, load) / (bytes + moveBytes);
        // The remaining targets have more load, so they gain less.
        if (score <= (best?.score ?? 0)) break;
        if (this.isPieceOver(1)) yield;
        if (!resting.includes(to) && this.room.fits(stream, from, to))
          best = { act: 'move', stream, group: groups[0]!, to, load, score };
      }
    }
    return best;
  }

  /** Half of what the step takes from the sum of the squared loads, or 0 if it is not worth it. */
  private gainOf(from: PeerId, to: PeerId, load: number): number {
    const before = this.loadOf(from);
    const margin = before - this.loadOf(to) - load;
    const isTrifle = load < (trifleShare * before) / (this.counts.get(from) ?? 1);
    return isTrifle || margin < marginShare * before ? 0 : load * margin;
  }

  private add(from: PeerId, { act, stream, group, to, load }: Choice, ratio?: number): void {
    this.steps.push({ act, group, from, to, ratio });
    this.acts.set(stream, act).set(group, act);
    this.loads.set(from, this.loadOf(from) - load).set(to, this.loadOf(to) + load);
    this.leaders.pass(group, from, to);
    if (act === 'lead') return;
    this.moves++;
    this.room.take(stream, to);
    this.streamsOn.set(to, [...(this.streamsOn.get(to) ?? []), stream]);
  }

  /** The least loaded come first, and among those the ones with the fewest streams. */
  private targetsByLoad(): PeerId[] {
    const countOf = (peer: PeerId): number => this.streamsOn.get(peer)?.length ?? 0;
    return this.request.targets.toSorted(
      (a, b) => this.loadOf(a) - this.loadOf(b) || countOf(a) - countOf(b),
    );
  }

  private get hasMovesLeft(): boolean {
    return this.moves < this.request.movesMax && this.steps.length < this.request.stepsMax;
  }

  private loadOf(peer: PeerId): number {
    return this.loads.get(peer) ?? 0;
  }

  private isPieceOver(work: number): boolean {
    this.work += work;
    if (this.work < pieceWork) return false;
    this.work = 0;
    return true;
  }
}
