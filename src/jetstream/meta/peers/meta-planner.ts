/** The running cluster as placement sees it. Only the meta leader knows enough. */

import { timeText } from '../../../base/go-time.ts';
import { Nuid } from '../../../base/nuid.ts';
import type { Random } from '../../../platform/clock.ts';
import type { Pieces } from '../../../platform/work-turns.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { ClusterPart } from '../cluster-part.ts';
import {
  accountOf,
  type ConsumerAssignment,
  type MetaOp,
  type StreamAssignment,
} from '../group/assignment.ts';
import type { Load } from '../place/choose-peers.ts';
import type { Peer } from '../place/peer.ts';
import { PeerLoads } from '../place/peer-loads.ts';
import type { PeerTable } from '../place/peer-table.ts';
import type { Planner } from '../place/place-group.ts';
import { isReachable } from '../place/reachable.ts';

type ClusterView = Pick<
  ClusterContext,
  'js' | 'host' | 'name' | 'self' | 'meta' | 'groups' | 'peers'
>;

export class MetaPlanner implements Planner, ClusterPart {
  readonly random: Random;
  private readonly cluster: ClusterView;
  private readonly table: PeerTable;
  private readonly ids: Nuid;
  private loads: PeerLoads | undefined;

  constructor(cluster: ClusterView, table: PeerTable) {
    this.cluster = cluster;
    this.table = table;
    this.random = cluster.js.host.random;
    this.ids = new Nuid(this.random);
  }

  get clusterName(): string {
    return this.cluster.name;
  }

  get members(): readonly PeerId[] {
    return this.cluster.meta.group.core.members.peers;
  }

  get uniqueTag(): string {
    return this.cluster.js.host.options.jetstream.uniqueTag;
  }

  get maxHaAssets(): number {
    return this.cluster.js.host.options.jetstream.limits.maxHaAssets;
  }

  peer(id: PeerId): Peer | undefined {
    return this.table.get(id);
  }

  isOnline(id: PeerId): boolean {
    return this.table.isOnline(id) && !this.table.isLeaving(id);
  }

  /** The routes show a crash at once, and the meta group only after some seconds. */
  isCaughtUp(id: PeerId): boolean {
    const { cluster } = this;
    const nowMs = cluster.js.host.clock.monotonicMs();
    return cluster.meta.group.core.isCaughtUp(id, nowMs) && isReachable(cluster, id);
  }

  isBehind(id: PeerId): boolean {
    return this.table.isBehind(id);
  }

  loadOf(id: PeerId): Load {
    this.loads ??= new PeerLoads(this.cluster.meta.proposed);
    return this.loads.of(id);
  }

  /** Does in pieces what the next `loadOf` would do at once. */
  countLoads(): Pieces<void> {
    this.loads ??= new PeerLoads(this.cluster.meta.proposed);
    return this.loads.countChanged();
  }

  consumersOf(stream: StreamAssignment): ConsumerAssignment[] {
    return [...this.cluster.meta.proposed.consumers(accountOf(stream), stream.stream)];
  }

  consumerCountOf(stream: StreamAssignment): number {
    return this.cluster.meta.proposed.consumerCount(accountOf(stream), stream.stream);
  }

  leaderOf({ group }: StreamAssignment): PeerId | undefined {
    return this.cluster.groups.all.get(group.name)?.core.leader || undefined;
  }

  newId(): string {
    return this.ids.next();
  }

  now(): string {
    return timeText(this.cluster.js.host.clock.nowMs());
  }

  onMetaLeader(): void {
    this.loads = undefined;
  }

  onProposed({ assignment }: MetaOp): void {
    this.loads?.onChange(assignment);
  }
}
