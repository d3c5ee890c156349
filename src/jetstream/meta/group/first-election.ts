/**
 * A server that starts does not wait for a whole election timeout. It campaigns as soon as enough servers are there to
 * elect it, unless it hears of a leader. Not earlier: each campaign raises its term, which would depose a leader later.
 */

import type { Timer } from '../../../platform/clock.ts';
import { raftTimes } from '../../../raft/rules.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { ClusterPart } from '../cluster-part.ts';

type ClusterView = Pick<ClusterContext, 'js' | 'host' | 'meta'>;

const pollEveryMs = 50;
const campaignsMax = 4;

export class FirstElection implements ClusterPart {
  private readonly cluster: ClusterView;
  private readonly timer: Timer;
  private dueMs: number | undefined;
  private campaigns = 0;

  constructor(cluster: ClusterView) {
    this.cluster = cluster;
    this.timer = cluster.js.host.timers.every(pollEveryMs, () => this.poll());
  }

  private poll(): void {
    const { group } = this.cluster.meta;
    if (group.hadLeader || this.campaigns >= campaignsMax) {
      this.stop();
      return;
    }
    const { lastIndex, members, isObserver } = group.core;
    if (isObserver) return;
    const isNew = lastIndex === 0;
    if (isNew && this.cluster.meta.firstVoters.names === undefined) return;
    if (!this.reaches(isNew ? members.size : Math.floor(members.size / 2) + 1)) return;
    const nowMs = this.cluster.js.host.clock.monotonicMs();
    const patienceMs = raftTimes.heartbeat * 1.5;
    this.dueMs ??= isNew ? nowMs : nowMs + patienceMs;
    if (nowMs < this.dueMs) return;
    this.dueMs = nowMs + patienceMs;
    this.campaigns++;
    group.act((core) => core.campaignSoon(nowMs));
  }

  /** How many are behind a gateway is not known. */
  private reaches(servers: number): boolean {
    const { host } = this.cluster;
    const voters = host.routedServers().filter(({ hasJetStream }) => hasJetStream);
    return voters.length + 1 >= servers || host.otherClusters().length > 0;
  }

  stop(): void {
    this.timer.clear();
  }
}
