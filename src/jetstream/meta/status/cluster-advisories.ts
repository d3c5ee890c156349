/** Advisories about leaders and servers. Those of a stream or consumer go to its account and to the system account. */

import { omitEmpty } from '../../../base/omit-empty.ts';
import { Advisories } from '../../context/advisories.ts';
import type { JetStream } from '../../local/jetstream.ts';
import type { RaftGroup } from '../../replication/driver/raft-group.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { ClusterPart, LocalAsset } from '../cluster-part.ts';
import type { ClusterInfos, PeerInfo } from './cluster-info.ts';

type ClusterView = Pick<ClusterContext, 'js' | 'name' | 'self' | 'meta'>;

const subjectPrefix = '$JS.EVENT.ADVISORY.';
const typePrefix = 'io.nats.jetstream.advisory.v1.';

/** `subject` and `type` without what all advisories have. */
export function adviseSystem(js: JetStream, subject: string, type: string, members: object): void {
  js.host.publishSystem(subjectPrefix + subject, () => ({
    ...js.typed(typePrefix + type),
    ...members,
    domain: omitEmpty(js.domain),
  }));
}

export class ClusterAdvisories implements ClusterPart {
  private readonly cluster: ClusterView;
  private readonly infos: ClusterInfos;

  constructor(cluster: ClusterView, infos: ClusterInfos) {
    this.cluster = cluster;
    this.infos = infos;
  }

  onMetaLeader(leads: boolean): void {
    if (!leads) return;
    const { js, self, meta, name } = this.cluster;
    adviseSystem(js, 'DOMAIN.LEADER_ELECTED', 'domain_leader_elected', {
      leader: self,
      replicas: this.replicas(meta.group),
      cluster: name,
    });
  }

  onAssetLeader(asset: LocalAsset, leads: boolean): void {
    if (leads) this.advise(asset, 'LEADER_ELECTED', this.cluster.js.host.serverName);
  }

  quorumLost(asset: LocalAsset): void {
    this.advise(asset, 'QUORUM_LOST');
  }

  private advise(
    { assignment, stream, consumer, replica }: LocalAsset,
    event: string,
    leader?: string,
  ): void {
    if (replica === undefined) return;
    const { kind } = assignment;
    const names = consumer === undefined ? stream.name : `${stream.name}.${consumer.name}`;
    const subject = `${kind.toUpperCase()}.${event}.${names}`;
    const type = `${kind}_${event.toLowerCase()}`;
    const members = {
      stream: stream.name,
      consumer: consumer?.name,
      leader,
      replicas: this.replicas(replica.group),
    };
    new Advisories(this.cluster.js, stream.account.account).publish(
      subjectPrefix + subject,
      typePrefix + type,
      () => members,
    );
    adviseSystem(this.cluster.js, subject, type, { account: stream.account.name, ...members });
  }

  private replicas(raft: RaftGroup): PeerInfo[] {
    return this.infos.replicas(raft, raft.core.members.peers);
  }
}
