/** What monitoring tells of a cluster: the meta group, the health of what runs here, and the Raft groups. */

import { formatDuration } from '../../../base/duration.ts';
import { fileErrorText } from '../../../base/error-text.ts';
import { omitEmpty } from '../../../base/omit-empty.ts';
import { zeroTimeText } from '../../../base/rfc3339.ts';
import type { RaftGroup } from '../../replication/driver/raft-group.ts';
import type { ClusterContext } from '../cluster-context.ts';
import { type Assignment, accountOf, isReplicated } from '../group/assignment.ts';
import { isConfirmed } from '../group/meta-state.ts';
import { holdersOf, without } from '../place/peer-sets.ts';
import type { PeerTable } from '../place/peer-table.ts';
import type { ClusterInfos } from './cluster-info.ts';

type ClusterView = Pick<
  ClusterContext,
  'js' | 'name' | 'self' | 'system' | 'groups' | 'meta' | 'assets' | 'unknownStreams'
>;

/** What was assigned a moment ago need not run yet. */
const startingMs = 5000;

export class ClusterStatus {
  private readonly cluster: ClusterView;
  private readonly table: PeerTable;
  private readonly infos: ClusterInfos;

  constructor(cluster: ClusterView, table: PeerTable, infos: ClusterInfos) {
    this.cluster = cluster;
    this.table = table;
    this.infos = infos;
  }

  /** The peer id of the meta leader, or ''. A server that is elected names itself only when it has taken over. */
  get metaLeader(): string {
    const { meta, self } = this.cluster;
    const { leader } = meta.group.core;
    return leader === self && !meta.leads ? '' : leader;
  }

  /** nats-server's MetaClusterInfo. In STATSZ only the leader names the others. */
  buildMeta({ forStatsz = false } = {}): object {
    const { meta, js, name, self } = this.cluster;
    const { core } = meta.group;
    const { peers, size } = core.members;
    const isBrief = forStatsz && !meta.leads;
    const others = this.metaLeader === '' ? peers : without(peers, [self]);
    return {
      name: isBrief ? meta.group.name : omitEmpty(name),
      leader: omitEmpty(this.table.nameOf(this.metaLeader)),
      peer: omitEmpty(this.metaLeader),
      replicas: isBrief ? undefined : omitEmpty(this.infos.replicas(meta.group, others)),
      cluster_size: size,
      quorum_needed: core.quorum,
      rescue: omitEmpty(core.isRescued),
      pending: js.apiInflight,
      pending_requests: js.apiInflight,
      pending_infos: 0,
      snapshot: {
        pending_entries: core.lastIndex - core.baseIndex,
        pending_size: core.logBytes,
        last_time: zeroTimeText,
      },
    };
  }

  /** In the words of /healthz; undefined: all is well. The errors that every election causes may pass. */
  get metaError(): { text: string; mayPass: boolean } | undefined {
    const fault = this.metaFault;
    const text = fault ?? this.metaLag;
    return text === undefined ? undefined : { text, mayPass: fault === undefined };
  }

  private get metaFault(): string | undefined {
    const { meta, groups } = this.cluster;
    const { group } = meta;
    if (groups.error !== undefined)
      return `JetStream meta layer write error: ${fileErrorText(groups.error)}`;
    if (group.faults.error !== undefined)
      return `JetStream meta layer apply error: ${group.faults.error}`;
    if (group.isClosed) return 'JetStream meta layer is not running';
    if (meta.state === 'replaying') return 'JetStream is still recovering meta layer';
    if (group.core.conflict === undefined && !this.cluster.unknownStreams.hasOtherHistory)
      return undefined;
    return 'JetStream meta layer conflicts with the log of the meta leader';
  }

  private get metaLag(): string | undefined {
    const { meta, self } = this.cluster;
    const { group } = meta;
    if (group.core.leader === '')
      return `JetStream has not established contact with a meta leader${this.waitOf(group)}`;
    // Nothing is placed on a server before it is a member.
    return group.isCurrent && isConfirmed(meta.state) && group.core.members.peers.includes(self)
      ? undefined
      : 'JetStream is not current with the meta leader';
  }

  /** Of something that is assigned to this server. One that it is only about to get does not count against it. */
  errorOf(assignment: Assignment): string | undefined {
    const { assets, js, self } = this.cluster;
    const { kind, group, created } = assignment;
    if (assignment.unsupported !== undefined) return undefined;
    const failure = assets.errorOf(assignment);
    if (failure !== undefined) return `${kind} assignment error: ${failure}`;
    if (!holdersOf(group).includes(self)) return undefined;
    const asset = assets.of(assignment);
    if (asset === undefined) {
      const isStarting =
        kind === 'consumer' && js.host.clock.nowMs() - Date.parse(created) < startingMs;
      const isRestored = assignment.kind === 'stream' && assignment.restore_state !== undefined;
      return isStarting || isRestored ? undefined : `${kind} not found`;
    }
    const { replica } = asset;
    if (!isReplicated(group)) return undefined;
    if (replica === undefined) return 'group node missing';
    if (replica.group.faults.error !== undefined)
      return `${kind} write error: ${replica.group.faults.error}`;
    const error = replica.error ?? (replica.group.isCurrent ? undefined : 'group node unhealthy');
    return (
      error && `${error}${this.waitOf(replica.group, replica.error !== undefined, group.peers)}`
    );
  }

  /** Why a majority of running servers may not be enough to have a leader. Empty: that is not the reason. */
  private waitOf({ core }: RaftGroup, isDamaged = false, assigned = core.members.peers): string {
    if (!(core.isInDoubt || isDamaged) || core.leader !== '' || core.term === 0) return '';
    const others = without(assigned, [this.cluster.self]);
    // So begins every server of a new cluster.
    if (others.length === 0 && core.lastIndex === 0) return '';
    const names = others
      .map((peer) => this.table.nameOf(peer) || `the server that is down (${peer})`)
      .sort();
    return `; this server may be missing data, and is waiting for a leader among ${names.join(', ') || 'the other servers'}`;
  }

  /** The groups of one account, by default of the system account; `wanted`: only the group of this name. */
  buildRaftz(named: string, wanted: string): object {
    const { assets, meta, system } = this.cluster;
    const account = named || system.account.name;
    const groups = account === system.account.name ? [meta.group] : [];
    for (const { assignment, replica } of assets.all()) {
      if (replica !== undefined && accountOf(assignment) === account) groups.push(replica.group);
    }
    const shown = groups.filter(({ name }) => wanted === '' || name === wanted);
    if (shown.length === 0) return {};
    return new Map([
      [account, new Map(shown.map((raft) => [raft.name, this.raftzGroup(raft, account)]))],
    ]);
  }

  private raftzGroup(raft: RaftGroup, account: string): object {
    const { self } = this.cluster;
    const { core, applied } = raft;
    return {
      id: self,
      state: core.role.toUpperCase(),
      size: core.members.size,
      quorum_needed: core.quorum,
      observer: omitEmpty(core.isObserver),
      committed: core.commitIndex,
      applied,
      catching_up: omitEmpty(core.isCatchingUp),
      leader: omitEmpty(core.leader),
      leader_since: this.infos.leaderSince(raft),
      ever_had_leader: raft.hadLeader,
      term: core.term,
      voted_for: omitEmpty(core.votedFor),
      pterm: core.lastTerm,
      pindex: core.lastIndex,
      ...this.infos.trafficOf(account),
      // Proposals and messages are taken in the turn in which they come.
      ipq_proposal_len: 0,
      ipq_entry_len: 0,
      ipq_resp_len: 0,
      ipq_apply_len: Math.max(0, core.commitIndex - applied),
      wal: {
        messages: core.lastIndex - core.baseIndex,
        bytes: core.logBytes,
        first_seq: core.lastIndex === 0 ? 0 : core.baseIndex + 1,
        first_ts: zeroTimeText,
        last_seq: core.lastIndex,
        last_ts: zeroTimeText,
        consumer_count: 0,
      },
      peers: this.raftzPeers(raft),
    };
  }

  private raftzPeers(raft: RaftGroup): Map<string, object> {
    const others = this.infos.replicas(raft, without(raft.core.members.peers, [this.cluster.self]));
    return new Map(
      others.map(({ peer, active }) => [
        peer,
        {
          name: this.table.nameOf(peer),
          known: true,
          last_replicated_index: raft.core.progressOf(peer)?.matchIndex || undefined,
          last_seen: active === 0 ? undefined : formatDuration(BigInt(active)),
        },
      ]),
    );
  }
}
