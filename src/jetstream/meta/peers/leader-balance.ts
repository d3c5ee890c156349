/**
 * A server that was restarted leads nothing. When it has been back for a while, the others hand it its share, a few
 * groups a second. Each decides by itself, from the groups that it has in common with that server. At no other time is
 * a leader changed, so that what an operator has arranged stays.
 *
 * The offers wait while its clock is wrong. It may decline for other reasons, so no group is offered twice, and the offers end if it keeps none.
 */

import type { Timer } from '../../../platform/clock.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { RaftGroup } from '../../replication/driver/raft-group.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { ClusterPart, LocalAsset } from '../cluster-part.ts';
import type { Assignment } from '../group/assignment.ts';
import type { PeerTable } from '../place/peer-table.ts';
import { isReadyToLead } from './step-down.ts';

type ClusterView = Pick<ClusterContext, 'js' | 'assets' | 'clockWatch'>;

export const balancing = {
  /** One that crashes again and again gets nothing. */
  afterMs: 30_000,
  roundMs: 1000,
  roundsMax: 600,
  /** A round hands over this part of the surplus, and at least one group. */
  share: 0.1,
  groupsMax: 16,
  /** If it leads none of so many offered groups, it gets no more. */
  declinedMax: 3,
} as const;

export class LeaderBalance implements ClusterPart {
  private readonly cluster: ClusterView;
  private readonly table: PeerTable;
  private readonly timers = new Map<PeerId, Timer>();

  constructor(cluster: ClusterView, table: PeerTable) {
    this.cluster = cluster;
    this.table = table;
  }

  onRestarted(peer: PeerId): void {
    this.roundAfter(balancing.afterMs, peer, balancing.roundsMax, new Set());
  }

  stop(): void {
    for (const timer of this.timers.values()) timer.clear();
  }

  private roundAfter(ms: number, peer: PeerId, roundsLeft: number, offered: Set<RaftGroup>): void {
    const { timers, random } = this.cluster.js.host;
    this.timers.get(peer)?.clear();
    // Not in step with the others: each is to see what they have handed over.
    const timer = timers.after(ms + random.below(balancing.roundMs / 2), () => {
      this.timers.delete(peer);
      if (roundsLeft === 0 || !this.table.isOnline(peer) || hasDeclined(peer, offered)) return;
      // Consumers last: by then it has the messages that they deliver.
      const goesOn =
        this.cluster.clockWatch.isWrongOn(peer) ||
        this.transferLeadership(peer, 'stream', offered) ||
        this.transferLeadership(peer, 'consumer', offered);
      if (goesOn) this.roundAfter(balancing.roundMs, peer, roundsLeft - 1, offered);
    });
    this.timers.set(peer, timer);
  }

  /** False: there is nothing more to hand over. */
  private transferLeadership(
    peer: PeerId,
    kind: Assignment['kind'],
    offered: Set<RaftGroup>,
  ): boolean {
    const shared = [...this.cluster.assets.all()].filter(({ assignment, replica }) => {
      const { peers, desired } = assignment.group;
      return (
        assignment.kind === kind &&
        replica !== undefined &&
        desired === undefined &&
        peers.includes(peer)
      );
    });
    const own = shared.filter(({ leads }) => leads);
    const theirs = shared.filter((asset) => groupOf(asset).core.leader === peer).length;
    const fair = shared.reduce((sum, { assignment }) => sum + 1 / assignment.group.peers.length, 0);
    const surplus = Math.min(
      own.length - Math.floor(fair + 1e-6),
      Math.floor((own.length - theirs) / 2),
    );
    const candidates = own.filter((asset) => !offered.has(groupOf(asset)));
    if (surplus <= 0 || candidates.length === 0) return false;
    const count = Math.min(Math.ceil(surplus * balancing.share), balancing.groupsMax);
    const nowMs = this.cluster.js.host.clock.monotonicMs();
    // The latest first: those are the ones that came to this server when the other one went.
    const ready = candidates
      .filter((asset) => isReadyToLead(groupOf(asset), peer, nowMs, asset.stream))
      .map(groupOf)
      .sort((a, b) => (b.core.electedMs ?? 0) - (a.core.electedMs ?? 0));
    for (const group of ready.slice(0, count)) {
      offered.add(group);
      void group.stepDown(peer);
    }
    return true;
  }
}

function hasDeclined(peer: PeerId, offered: ReadonlySet<RaftGroup>): boolean {
  return (
    offered.size >= balancing.declinedMax && ![...offered].some(({ core }) => core.leader === peer)
  );
}

const groupOf = ({ replica }: LocalAsset): RaftGroup => replica!.group;
