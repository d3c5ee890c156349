/** The `cluster` block of infos and monitoring: who leads a group, and how far the others are. Keys and order of nats-server. */

import { timeText } from '../../../base/go-time.ts';
import { omitEmpty } from '../../../base/omit-empty.ts';
import { raftTimes } from '../../../raft/rules.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { Requester } from '../../context/requester.ts';
import type { RaftGroup } from '../../replication/driver/raft-group.ts';
import type { ClusterContext } from '../cluster-context.ts';
import {
  type Assignment,
  accountOf,
  type DesiredGroup,
  isReplicated,
  type StreamAssignment,
} from '../group/assignment.ts';
import { among, involvedPeers, type Peers, union, without } from '../place/peer-sets.ts';
import type { PeerTable } from '../place/peer-table.ts';

type ClusterView = Pick<ClusterContext, 'js' | 'name' | 'self' | 'meta' | 'assets'>;

export interface PeerInfo {
  name: string;
  current: boolean;
  offline: boolean | undefined;
  /** Nanoseconds since it was heard; 0: never. */
  active: number;
  lag: number | undefined;
  peer: PeerId;
  /** Assigned, and no member of the Raft group. */
  pending: boolean | undefined;
}

export interface ClusterInfo {
  name: string | undefined;
  raft_group?: string;
  leader?: string | undefined;
  leader_since?: string | undefined;
  system_account?: boolean | undefined;
  traffic_account?: string;
  replicas?: PeerInfo[] | undefined;
  desired?: object | undefined;
}

export class ClusterInfos {
  private readonly cluster: ClusterView;
  private readonly table: PeerTable;
  private readonly elected = new WeakMap<RaftGroup, { electedMs: number; text: string }>();

  constructor(cluster: ClusterView, table: PeerTable) {
    this.cluster = cluster;
    this.table = table;
  }

  /** `status`: what its change of peers waits for. */
  of(assignment: Assignment, status?: object): ClusterInfo {
    const { assets, js, self } = this.cluster;
    const { group } = assignment;
    const name = omitEmpty(this.cluster.name);
    if (!isReplicated(group) && group.peers[0] === self)
      return { name, leader: js.host.serverName };
    const asset = assets.of(assignment);
    const raft = asset?.replica?.group;
    const desired = group.desired && this.desiredInfo(group.desired, status);
    if (raft === undefined)
      return {
        name,
        raft_group: group.name,
        replicas: this.replicas(undefined, group.peers),
        desired,
      };
    const { leader, members } = raft.core;
    const peers = union(group.peers, among(members.peers, involvedPeers(group)));
    const replicas = this.replicas(raft, leader === '' ? peers : without(peers, [self]));
    for (const one of assignment.kind === 'stream' ? replicas : []) {
      const lag = asset?.stream.replica?.lagOf(one.peer);
      if (lag) Object.assign(one, { current: false, lag });
    }
    const traffic = this.trafficOf(accountOf(assignment));
    return {
      name,
      raft_group: group.name,
      leader: omitEmpty(this.table.nameOf(leader)),
      leader_since: this.leaderSince(raft),
      system_account: omitEmpty(traffic.system_account),
      traffic_account: traffic.traffic_account,
      replicas: omitEmpty(replicas),
      desired,
    };
  }

  /** Where the groups of an account talk. */
  trafficOf(account: string): { system_account: boolean; traffic_account: string } {
    const { host } = this.cluster.js;
    const isOwn = host.account(account)?.spec?.clusterTrafficOwner === true;
    return { system_account: !isOwn, traffic_account: isOwn ? account : host.systemAccount.name };
  }

  /** On a leader. The same text each time, although the two clocks drift. */
  leaderSince(raft: RaftGroup): string | undefined {
    const { electedMs } = raft.core;
    if (electedMs === undefined) return undefined;
    const known = this.elected.get(raft);
    if (known?.electedMs === electedMs) return known.text;
    const { clock } = this.cluster.js.host;
    const text = timeText(Math.floor(clock.nowMs() - (clock.monotonicMs() - electedMs)));
    this.elected.set(raft, { electedMs, text });
    return text;
  }

  /** By name. A leader knows how far they are, a follower only whether it hears the leader. */
  replicas(raft: RaftGroup | undefined, peers: Peers): PeerInfo[] {
    return peers
      .map((peer) => this.peerInfo(raft, peer))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  private peerInfo(raft: RaftGroup | undefined, peer: PeerId): PeerInfo {
    const { name, offline } = this.named(peer);
    const isSelf = peer === this.cluster.self;
    const pending = omitEmpty(raft?.core.members.peers.includes(peer) === false);
    const info = {
      name,
      current: isSelf && !pending,
      offline,
      active: 0,
      lag: undefined,
      peer,
      pending,
    };
    if (raft === undefined || isSelf || pending) return info;
    const { core } = raft;
    const progress = core.progressOf(peer);
    const lag = omitEmpty(
      core.role === 'leader' ? Math.max(0, core.commitIndex - (progress?.matchIndex ?? 0)) : 0,
    );
    const lastContactMs = peer === core.leader ? raft.lastContactMs : progress?.lastContactMs;
    if (lastContactMs === undefined) return { ...info, lag };
    const silentMs = this.cluster.js.host.clock.monotonicMs() - lastContactMs;
    const current = !lag && !offline && silentMs <= raftTimes.live;
    return { ...info, current, active: Math.max(1, Math.round(silentMs * 1e6)), lag };
  }

  private named(peer: PeerId): Pick<PeerInfo, 'name' | 'offline' | 'peer'> {
    const name = this.table.nameOf(peer) || `Server name unknown at this time (peerID: ${peer})`;
    return { name, offline: omitEmpty(!this.table.isOnline(peer)), peer };
  }

  private desiredInfo(desired: DesiredGroup, status: object | undefined): object {
    const { created, cluster, peers, origin } = desired;
    return {
      created,
      name: cluster || undefined,
      replicas: desired.scale_down ? undefined : peers.map((peer) => this.named(peer)),
      origin: origin && {
        replicas: origin.replicas,
        placement: origin.placement,
        retention: origin.retention,
      },
      status,
    };
  }

  /** The stream and its mirrors, those near the client first; undefined if it has none. */
  alternates(origin: StreamAssignment, client: Requester['client']): object[] | undefined {
    const { meta, js } = this.cluster;
    const found = [];
    for (const { stream, config, group, unsupported } of meta.applied.streams(accountOf(origin))) {
      if (unsupported !== undefined) continue;
      if (stream !== origin.stream && config.mirror?.name !== origin.stream) continue;
      found.push({ name: stream, domain: omitEmpty(js.domain), cluster: group.cluster ?? '' });
    }
    if (found.length < 2) return undefined;
    const farFirst = [client.cluster, ...(client.alts ?? [])].reverse();
    return found.sort((a, b) => farFirst.indexOf(b.cluster) - farFirst.indexOf(a.cluster));
  }
}
