/**
 * A restore in a cluster. The preferred server takes the backup as a single server would. Then the stream follows its
 * assignment, with this server as the first member, and the meta leader is asked to assign its consumers. The last
 * chunk is answered when all that is done.
 */

import { utf8FromLatin1 } from '../../../base/go-json.ts';
import { rfc3339 } from '../../../base/rfc3339.ts';
import { beginRestore } from '../../api/stream-restore.ts';
import type { RestoreSession } from '../../backup/restore-session.ts';
import { consumerEntry } from '../../backup/send-snapshot.ts';
import { ApiError } from '../../errors/api-error.ts';
import { apiError } from '../../errors/error-table.ts';
import { checkServerCapacity } from '../../local/account-limits.ts';
import type { JsAccount } from '../../local/js-account.ts';
import type { Stream } from '../../local/stream.ts';
import { reportFailure, reportRestored } from '../assign/member-requests.ts';
import type { ClusterContext } from '../cluster-context.ts';
import { createdNsOf } from '../group/asset-id.ts';
import type { StreamAssignment } from '../group/assignment.ts';

type ClusterView = Pick<
  ClusterContext,
  | 'js'
  | 'system'
  | 'meta'
  | 'assets'
  | 'peers'
  | 'infos'
  | 'responses'
  | 'delays'
  | 'changes'
  | 'isStopped'
>;

/** For the other members to have the messages; they go on fetching after that. */
const copiedWithinMs = 30_000;
/** Only the others know how far their stores are. */
const askPeersMs = 50;
const askAgainMs = 2000;

export class AssignedRestore {
  readonly assignment: StreamAssignment;
  state: 'taking' | 'spreading' | 'done' | 'failed' = 'taking';
  private readonly cluster: ClusterView;
  private readonly account: JsAccount;
  private readonly session: RestoreSession | undefined;

  constructor(cluster: ClusterView, account: JsAccount, assignment: StreamAssignment) {
    const { config, client } = assignment;
    const { responses } = cluster;
    this.cluster = cluster;
    this.account = account;
    this.assignment = assignment;
    try {
      checkServerCapacity(cluster.js, config);
      this.session = beginRestore(
        account,
        config,
        { ...client, alts: undefined },
        {
          createdNs: createdNsOf(assignment),
          spread: (stream) => this.spread(stream),
          onEnd: () => this.end(apiError('JSStreamRestore', 'the backup was not accepted')),
        },
      );
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      this.end(error);
      return;
    }
    const deliver_subject = utf8FromLatin1(this.session.subject);
    void responses
      .whenAnnounced(assignment)
      .then(() => responses.send(assignment, 'stream_restore_response', { deliver_subject }));
  }

  cancel(): void {
    void this.session?.cancel();
  }

  /** `error` counts if the stream has not come to be. */
  private end(error: ApiError): void {
    const { cluster, assignment } = this;
    const isAssigned = cluster.meta.applied.current(assignment)?.created === assignment.created;
    if (this.state === 'taking' && isAssigned) reportFailure(cluster, assignment, 'restore', error);
    this.enter(this.state === 'taking' ? 'failed' : 'done');
  }

  private enter(state: AssignedRestore['state']): void {
    this.state = state;
    this.cluster.assets.revisit(this.account.name, this.assignment.stream);
  }

  private async spread(stream: Stream): Promise<void> {
    const { cluster, assignment, account } = this;
    const { changes, meta } = cluster;
    const { lastSequence } = stream.store.state();
    const consumers = [...stream.consumers.listed()].map((one) => ({
      consumer: one.name,
      created: rfc3339(one.createdNs),
      ...consumerEntry(one, lastSequence),
    }));
    const isOver = (): boolean => stream.closed || account.life.isClosed || cluster.isStopped;
    const assignmentOf = ({ consumer }: { consumer: string }) =>
      meta.applied.consumer(account.name, stream.name, consumer);
    this.enter('spreading');
    await this.awaitCopies(stream, lastSequence, isOver);
    while (!isOver() && !consumers.every(assignmentOf)) {
      for (const one of consumers) if (!assignmentOf(one)) reportRestored(cluster, assignment, one);
      await changes.until(() => isOver() || consumers.every(assignmentOf), askAgainMs);
    }
    if (isOver()) throw new Error('the stream was stopped');
    const assigned = consumers.flatMap((one) => assignmentOf(one) ?? []);
    await Promise.all(assigned.map((one) => cluster.infos.ask(one, askAgainMs, true)));
    await cluster.responses.whenAnnounced(assignment);
  }

  private async awaitCopies(
    stream: Stream,
    lastSequence: number,
    isOver: () => boolean,
  ): Promise<void> {
    const { js, changes, delays, infos } = this.cluster;
    const endMs = js.host.clock.monotonicMs() + copiedWithinMs;
    while (!isOver() && js.host.clock.monotonicMs() < endMs) {
      await changes.until(() => isOver() || this.hasMembers(stream), askAgainMs);
      if (isOver() || !this.hasMembers(stream)) continue;
      if (stream.replica === undefined) return;
      if (await infos.haveReached(this.assignment, this.onlinePeers, lastSequence)) return;
      await delays.wait(askPeersMs);
    }
  }

  private get onlinePeers(): string[] {
    return this.assignment.group.peers.filter((peer) => !this.cluster.peers.isOffline(peer));
  }

  /** It has a leader, and all that can be members are. */
  private hasMembers({ leads, replica }: Stream): boolean {
    if (replica === undefined) return leads;
    const { members, leader } = replica.group.core;
    return leader !== '' && this.onlinePeers.every((peer) => members.peers.includes(peer));
  }
}
