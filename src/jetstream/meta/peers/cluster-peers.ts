/** Which servers there are, and which of them run what: placement, its changes, and what is told of it. */

import type { PeerId } from '../../../raft/words.ts';
import type { ApiHandler } from '../../api/api-handler.ts';
import { BalanceMember } from '../balance/balance-member.ts';
import { Balancer } from '../balance/balancer.ts';
import type { ClusterContext, PeerDirectory } from '../cluster-context.ts';
import type { LocalAsset } from '../cluster-part.ts';
import type { Assignment } from '../group/assignment.ts';
import { PeerTable } from '../place/peer-table.ts';
import { ClusterAdvisories } from '../status/cluster-advisories.ts';
import { type ClusterInfo, ClusterInfos } from '../status/cluster-info.ts';
import { ClusterStatus } from '../status/cluster-status.ts';
import { listenForComebacks } from './comeback.ts';
import { Departure } from './departure.ts';
import { LeaderMigration } from './leader-migration.ts';
import { LeaderlessWatch } from './leaderless-watch.ts';
import { MetaPlanner } from './meta-planner.ts';
import { Migrations } from './migrations.ts';
import { operatorApis } from './operator-apis.ts';
import { OperatorRequests } from './operator-requests.ts';
import { peerApis } from './peer-apis.ts';
import { Reassignments } from './reassignments.ts';
import { ServerRemoval } from './server-removal.ts';
import { StrandedConsumers } from './stranded-consumers.ts';
import { StuckChanges } from './stuck-changes.ts';

export class ClusterPeers implements PeerDirectory {
  readonly table: PeerTable;
  readonly planner: MetaPlanner;
  readonly infos: ClusterInfos;
  readonly status: ClusterStatus;
  readonly departure: Departure;
  readonly balancer: Balancer;
  readonly balanceMember: BalanceMember;
  /** They take the place of those with which a single server refuses. */
  readonly handlers: readonly ApiHandler[];
  private readonly cluster: ClusterContext;
  private readonly migrations: Migrations;

  constructor(cluster: ClusterContext) {
    const table = new PeerTable(cluster);
    const planner = cluster.add(new MetaPlanner(cluster, table));
    const parts = { cluster, table, planner };
    const reassignments = cluster.add(new Reassignments(cluster, planner));
    const removal = cluster.add(new ServerRemoval(cluster, planner, reassignments));
    this.cluster = cluster;
    this.table = table;
    this.planner = planner;
    this.infos = new ClusterInfos(cluster, table);
    this.status = new ClusterStatus(cluster, table, this.infos);
    this.balancer = cluster.add(new Balancer(cluster, planner));
    this.balanceMember = new BalanceMember(cluster, this.status);
    this.departure = new Departure(cluster);
    listenForComebacks(cluster);
    this.handlers = peerApis(parts);
    this.migrations = cluster.add(new Migrations(cluster, table));
    table.onArrived = (peer, isRestart) => {
      reassignments.healSoon();
      if (isRestart) this.balanceMember.onRestarted(peer);
      cluster.notify((part) => part.onPeerArrived?.());
    };
    cluster.add(new StuckChanges(cluster));
    cluster.add(new StrandedConsumers(cluster));
    cluster.add(new LeaderMigration(cluster));
    cluster.add(new OperatorRequests(cluster, operatorApis(parts, reassignments, removal)));
    cluster.add(
      new LeaderlessWatch(cluster, cluster.add(new ClusterAdvisories(cluster, this.infos))),
    );
    cluster.add({
      onMetaChange: () => {
        table.remember();
        if (planner.members.some((id) => !table.isOnline(id) || !table.get(id)?.free)) table.ask();
      },
      stop: () => table.close(),
    });
  }

  isBeingFilled(asset: LocalAsset, peer: PeerId): boolean {
    return this.migrations.isBeingFilled(asset, peer);
  }

  clusterInfo(assignment: Assignment): ClusterInfo {
    return this.infos.of(assignment, this.migrations.statusOf(this.cluster.assets.of(assignment)));
  }
}
