/**
 * Takes a server out of the meta group, one at a time. That turns its JetStream off. So what only it has is moved away
 * first, if it still runs.
 */

import { omitEmpty } from '../../../base/omit-empty.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { ApiError } from '../../errors/api-error.ts';
import { apiError } from '../../errors/error-table.ts';
import { LeadershipLost } from '../../errors/leadership-lost.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { ClusterPart } from '../cluster-part.ts';
import { labelOf, type StreamAssignment } from '../group/assignment.ts';
import type { Planner } from '../place/place-group.ts';
import { adviseSystem } from '../status/cluster-advisories.ts';
import type { Reassignments } from './reassignments.ts';
import { isNeeded, isPresent } from './replace-peers.ts';

type ClusterView = Pick<
  ClusterContext,
  'js' | 'name' | 'self' | 'meta' | 'delays' | 'changes' | 'leave'
>;

/** Clients wait 5 s for an answer. */
const moving = { polls: 16, apartMs: 250 } as const;
const commitMs = 10_000;

const underWay = (): ApiError => apiError('JSClusterServerMemberChangeInflight');

export class ServerRemoval implements ClusterPart {
  private readonly cluster: ClusterView;
  private readonly planner: Planner;
  private readonly reassignments: Reassignments;
  private leaving: PeerId | undefined;
  private isRemoved = false;

  constructor(cluster: ClusterView, planner: Planner, reassignments: Reassignments) {
    this.cluster = cluster;
    this.planner = planner;
    this.reassignments = reassignments;
  }

  /** Throws ApiError while another change of the members is not committed. */
  checkIdle(): void {
    if (this.leaving !== undefined || this.cluster.meta.group.core.isChangingMembers)
      throw underWay();
  }

  /** After `checkIdle`. Resolves when it is committed. Rejects with ApiError or LeadershipLost. */
  async remove(peer: PeerId): Promise<void> {
    if (this.planner.members.length === 1)
      throw apiError('JSRaftGeneral', 'raft: cannot remove the last peer');
    this.leaving = peer;
    this.isRemoved = false;
    try {
      await this.saveLastCopies(peer);
      const isProposed = this.cluster.meta.group.act((core, nowMs) =>
        core.changeMember('remove', peer, nowMs),
      );
      if (!isProposed) throw underWay();
      if (!(await this.cluster.changes.until(() => this.isRemoved, commitMs)))
        throw new LeadershipLost();
    } finally {
      this.leaving = undefined;
      this.cluster.changes.notify();
    }
  }

  private async saveLastCopies(peer: PeerId): Promise<void> {
    for (let look = 0; ; look++) {
      if (!this.cluster.meta.leads) throw new LeadershipLost();
      const streams = this.streamsThatNeed(peer);
      if (streams.length === 0) return;
      this.reassignments.evacuate(peer, streams);
      if (look === moving.polls) {
        const label = labelOf(streams[0]!);
        throw apiError(
          'JSRaftGeneral',
          `stream '${label}' still needs the server's copy of its data: try again when the stream has moved, or delete the stream`,
        );
      }
      if (!(await this.cluster.delays.wait(moving.apartMs))) throw new LeadershipLost();
    }
  }

  private streamsThatNeed(peer: PeerId): StreamAssignment[] {
    if (!isPresent(this.planner, peer)) return [];
    // One that is on its way needs the server's vote to get there.
    return this.reassignments.streamsOf(peer).filter((stream) => {
      const isLeaving = stream.group.desired?.peers.includes(peer) === false;
      return isLeaving || isNeeded(this.planner, stream, peer);
    });
  }

  onMetaPeer(change: 'add' | 'remove', peer: PeerId, isNews: boolean): void {
    if (change === 'add') return;
    if (peer === this.leaving) this.isRemoved = true;
    if (peer !== this.cluster.self || !isNews) return;
    const { js, name } = this.cluster;
    const { logger, serverName, serverId } = js.host;
    logger.error('JetStream being DISABLED, our server was removed from the cluster');
    adviseSystem(js, 'SERVER.REMOVED', 'server_removed', {
      server: serverName,
      server_id: serverId,
      cluster: omitEmpty(name),
    });
    // Behind the answer, if it has removed itself.
    void this.cluster.changes
      .until(() => this.leaving === undefined, commitMs)
      .then(() => this.cluster.leave());
  }
}
