/** Who leads, in the log lines of nats-server. */
import type { ClusterContext } from './cluster-context.ts';
import type { ClusterPart, LocalAsset } from './cluster-part.ts';
import { labelOf } from './group/assignment.ts';

type ClusterView = Pick<ClusterContext, 'js' | 'self' | 'meta' | 'peers'>;

export class LeaderLog implements ClusterPart {
  private readonly cluster: ClusterView;
  private metaLeader = '';

  constructor(cluster: ClusterView) {
    this.cluster = cluster;
  }

  onMetaChange(): void {
    const { meta, peers, js, self } = this.cluster;
    const { leader } = meta.group.core;
    if (leader === this.metaLeader) return;
    this.metaLeader = leader;
    const { logger } = js.host;
    const known = peers.table.get(leader);
    if (leader === self) logger.notice('Self is new JetStream cluster metadata leader');
    else if (leader === '') logger.notice('JetStream cluster no metadata leader');
    else if (known === undefined) logger.notice('JetStream cluster new remote metadata leader');
    else logger.notice(`JetStream cluster new metadata leader: ${known.name}/${known.cluster}`);
  }

  onAssetLeader({ assignment, consumer, replica }: LocalAsset, leads: boolean): void {
    const isFleeting = consumer !== undefined && !consumer.config.durable_name && !replica;
    if (!leads || isFleeting) return;
    this.cluster.js.host.logger.notice(
      `JetStream cluster new ${assignment.kind} leader for '${labelOf(assignment)}'`,
    );
  }
}
