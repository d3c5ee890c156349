/**
 * Gives up moves that make no progress. They are marked in their assignments (`tnatsd_to`), so a new meta leader also watches
 * those that it has not begun.
 */
import type { PeerId } from '../../../raft/words.ts';
import type { ClusterContext } from '../cluster-context.ts';
import {
  type AssignedGroup,
  accountOf,
  labelOf,
  type StreamAssignment,
} from '../group/assignment.ts';
import { cancelChange } from '../peers/regroup.ts';
import { among, holdersOf, isWithin, type Peers, without } from '../place/peer-sets.ts';
import { balanceRules } from './balance-rules.ts';
import { keyOf, type Look, leaderReport } from './load-history.ts';

type ClusterView = Pick<ClusterContext, 'js' | 'meta' | 'peers'>;

export interface FailedMove {
  readonly account: string;
  readonly stream: string;
  /** The name of the server. */
  readonly to: string;
}

/** The best that a move has reached, and when it last got better. */
interface Progress {
  readonly lag: number;
  readonly consumers: number;
  readonly atMs: number;
}

const failuresMax = 32;

/** A consumer first gains its new servers, and then loses the old one. */
function stepsLeft(consumer: AssignedGroup, targets: Peers): number {
  const holders = holdersOf(consumer);
  return isWithin(holders, targets) ? 0 : 1 + without(targets, holders).length;
}

export class MoveWatch {
  private readonly cluster: ClusterView;
  private progress = new Map<string, Progress>();
  private failed: { move: FailedMove; untilMs: number }[] = [];
  private readonly sparedUntilMs = new Map<PeerId, number>();

  constructor(cluster: ClusterView) {
    this.cluster = cluster;
  }

  private get nowMs(): number {
    return this.cluster.js.host.clock.monotonicMs();
  }

  get failures(): FailedMove[] {
    return this.failed.filter(({ untilMs }) => untilMs > this.nowMs).map(({ move }) => move);
  }

  /** The server gets no load for a while. */
  spare(peer: PeerId): void {
    this.sparedUntilMs.set(peer, this.nowMs + balanceRules.sparedMs);
  }

  isSpared(peer: PeerId): boolean {
    return (this.sparedUntilMs.get(peer) ?? 0) > this.nowMs;
  }

  check(look: Look): void {
    const former = this.progress;
    this.progress = new Map();
    for (const stream of look.moving) {
      const key = `${stream.group.desired!.created} ${keyOf(stream)}`;
      const progress = this.progressOf(look, stream, former.get(key));
      this.progress.set(key, progress);
      if (look.nowMs - progress.atMs >= balanceRules.stalledMs) this.giveUp(stream);
    }
  }

  private progressOf(look: Look, stream: StreamAssignment, best: Progress | undefined): Progress {
    const { name, desired } = stream.group;
    const wanted = leaderReport(look, stream)?.count;
    const copied = look.reports.get(desired!.tnatsd_to!)?.groups.get(name)?.count;
    const lag =
      wanted === undefined || copied === undefined ? Infinity : Math.max(0, wanted - copied);
    const consumers = this.cluster.peers.planner
      .consumersOf(stream)
      .reduce((steps, { group }) => steps + stepsLeft(group, desired!.peers), 0);
    if (best !== undefined && lag >= best.lag && consumers >= best.consumers) return best;
    return {
      lag: Math.min(lag, best?.lag ?? lag),
      consumers: Math.min(consumers, best?.consumers ?? consumers),
      atMs: look.nowMs,
    };
  }

  private giveUp(stream: StreamAssignment): void {
    const { meta, peers, js } = this.cluster;
    const { origin, tnatsd_to: peer = '' } = stream.group.desired!;
    const running = among(stream.group.peers, peers.planner.members);
    // Once the old replica is gone, the way back would be another move.
    const canReturn = origin?.peers.length && isWithin(origin.peers, running);
    if (!canReturn || meta.proposed.current(stream) !== stream) return;
    if (!meta.propose({ op: 'update', assignment: cancelChange(peers.planner, stream) })) return;
    const to = peers.table.nameOf(peer) || peer;
    js.host.logger.warn(
      `Balancer gives up moving stream '${labelOf(stream)}' to ${to}, because the move makes no progress`,
    );
    const move = { account: accountOf(stream), stream: stream.stream, to };
    const untilMs = this.nowMs + balanceRules.sparedMs;
    this.failed = [{ move, untilMs }, ...this.failed].slice(0, failuresMax);
    this.spare(peer);
  }
}
