/** Which servers there are, and which of them run what: placement, its changes, and what is told of it. */
import type { PeerId } from '../../../raft/words.ts';
import type { ApiHandler } from '../../api/api-call.ts';
import type { ConsumerConfig } from '../../consumer/consumer-config.ts';
import type { StreamConfig } from '../../stream/stream-config.ts';
import type {
  AssignedGroup,
  Assignment,
  ConsumerAssignment,
  Requester,
  StreamAssignment,
} from '../meta/assignment.ts';
import { PeerTable } from '../place/peer-table.ts';
import { placeConsumer, placeStream } from '../place/place-group.ts';
import { type ClusterInfo, ClusterInfos } from '../status/cluster-info.ts';
import { MetaPlanner } from './meta-planner.ts';
import type { PeersHost } from './peers-host.ts';
import { regroupConsumer, regroupStream } from './regroup.ts';

export class ClusterPeers {
  readonly table: PeerTable;
  readonly infos: ClusterInfos;
  /** They take the place of those with which a single server refuses. */
  readonly handlers: readonly ApiHandler[] = [];
  private readonly planner: MetaPlanner;

  constructor(host: PeersHost) {
    const table = new PeerTable(host.js);
    const planner = new MetaPlanner(host, table);
    this.table = table;
    this.planner = planner;
    this.infos = new ClusterInfos(host, table);
    host.add(planner);
    host.add({
      onMetaChange: () => {
        if (planner.members.some((id) => table.get(id)?.free === undefined)) table.ask();
      },
      stop: () => table.close(),
    });
  }

  /** This and the next three are for the meta leader, and throw ApiError. */
  placeStream(config: StreamConfig, client: Requester['client']): AssignedGroup {
    return placeStream(this.planner, config, client);
  }

  placeConsumer(stream: StreamAssignment, config: ConsumerConfig): AssignedGroup {
    return placeConsumer(this.planner, stream, config);
  }

  regroupStream(
    old: StreamAssignment,
    config: StreamConfig,
    client: Requester['client'],
  ): AssignedGroup {
    return regroupStream(this.planner, old, config, client);
  }

  regroupConsumer(
    stream: StreamAssignment,
    old: ConsumerAssignment,
    config: ConsumerConfig,
  ): AssignedGroup {
    return regroupConsumer(this.planner, stream, old, config);
  }

  isOffline(peer: PeerId): boolean {
    return !this.table.isOnline(peer);
  }

  clusterInfo(assignment: Assignment): ClusterInfo {
    return this.infos.of(assignment);
  }

  alternates(stream: StreamAssignment, client: Requester['client']): object[] | undefined {
    return this.infos.alternates(stream, client);
  }
}
