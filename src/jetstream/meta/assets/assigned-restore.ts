/**
 * A restore in a cluster. The preferred server takes the backup as a single server would. Then the stream follows its
 * assignment, with this server as the first member, and the meta leader is asked to assign its consumers. When a
 * majority has the messages and every consumer has a leader, the meta leader records that the restore has finished
 * (assign/unfinished-restores.ts). Only then is the last chunk answered. Each step fails if it makes no progress.
 */

import { objectOf, parseObject } from '../../../base/foreign-json.ts';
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
import { reportEveryMs, reportRestore } from '../assign/unfinished-restores.ts';
import type { ClusterContext } from '../cluster-context.ts';
import { createdNsOf } from '../group/asset-id.ts';
import { isBeingRestored, type StreamAssignment } from '../group/assignment.ts';
import { majorityOf } from '../majority.ts';
import { RestoredCopy } from './restored-copy.ts';

type ClusterView = Pick<
  ClusterContext,
  | 'js'
  | 'self'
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

/** How long a step may go without progress. */
const stalledMs = 30_000;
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
        assignment.restore_state?.text ?? '',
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
    if (isBeingRestored(assignment)) void this.reportWhileRunning();
    const deliver_subject = utf8FromLatin1(this.session.subject);
    void responses
      .whenAnnounced(assignment)
      .then(() => responses.send(assignment, 'stream_restore_response', { deliver_subject }));
  }

  cancel(): void {
    void this.session?.cancel();
  }

  private async reportWhileRunning(): Promise<void> {
    while (await this.cluster.delays.wait(reportEveryMs)) {
      if (this.state === 'done' || this.state === 'failed') return;
      // Nothing here can end while the disk hangs. Silence makes the meta leader free the name.
      if (this.cluster.js.hangError !== undefined) continue;
      reportRestore(this.cluster, this.assignment, 'running');
    }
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
    const { lastSequence } = stream.store.state();
    const consumers = [...stream.consumers.listed()].map((one) => ({
      consumer: one.name,
      created: rfc3339(one.createdNs),
      ...consumerEntry(one, lastSequence),
    }));
    this.enter('spreading');
    await this.awaitCopies(stream, lastSequence);
    await this.assignConsumers(stream, new Set(consumers));
    if (isBeingRestored(this.assignment)) await this.finish(stream);
    await this.cluster.responses.whenAnnounced(this.assignment);
  }

  /** Repeats a step, which resolves with how much is left to do. Resolves with false if that stops shrinking. */
  private async repeat(stream: Stream, step: () => Promise<number>): Promise<boolean> {
    const { cluster, account } = this;
    const { clock } = cluster.js.host;
    let best = { left: Number.POSITIVE_INFINITY, atMs: clock.monotonicMs() };
    while (clock.monotonicMs() - best.atMs < stalledMs) {
      const left = await step();
      if (left > 0) await cluster.delays.wait(askPeersMs);
      if (stream.closed || account.life.isClosed || cluster.isStopped)
        throw new Error('the stream was stopped');
      if (left === 0) return true;
      if (left < best.left) best = { left, atMs: clock.monotonicMs() };
    }
    return false;
  }

  /** Waits for all replicas that are online. If one of them makes no progress, a majority is enough. */
  private async awaitCopies(stream: Stream, lastSequence: number): Promise<void> {
    const { changes, infos, peers } = this.cluster;
    const assigned = this.assignment.group.peers;
    const copies = new Map(assigned.map((peer) => [peer, new RestoredCopy(lastSequence)]));
    const isWhole = (peer: string): boolean => copies.get(peer)!.isWhole;
    const hasMajority = (): boolean =>
      assigned.filter(isWhole).length >= majorityOf(assigned.length);
    await this.repeat(stream, async () => {
      const online = assigned.filter((peer) => peers.table.isOnline(peer));
      const isMember = (peer: string): boolean => this.membersOf(stream).includes(peer);
      await changes.until(() => stream.closed || online.every(isMember), askAgainMs);
      const ends = await infos.storeEnds(this.assignment, online);
      for (const [peer, copy] of copies) {
        copy.note({
          isPresent: online.includes(peer) && isMember(peer),
          isForeign: peers.table.isForeign(peer),
          end: ends.get(peer)?.lastSequence,
          lag: stream.replica?.lagOf(peer) ?? 0,
        });
      }
      if (hasMajority() && online.every(isWhole)) return 0;
      return [...copies.values()].reduce((sum, { leastLag }) => sum + leastLag, 1);
    });
    if (hasMajority()) return;
    throw new Error(
      'the messages did not reach a majority of the replicas: check the other servers, and restore again',
    );
  }

  /** Empty while the stream has no leader. */
  private membersOf({ leads, replica }: Stream): readonly string[] {
    if (replica === undefined) return leads ? [this.cluster.self] : [];
    const { members, leader } = replica.group.core;
    return leader === '' ? [] : members.peers;
  }

  private async assignConsumers(stream: Stream, left: Set<{ consumer: string }>): Promise<void> {
    const { cluster, assignment, account } = this;
    const assignmentOf = ({ consumer }: { consumer: string }) =>
      cluster.meta.applied.consumer(account.name, stream.name, consumer);
    const confirm = async (one: { consumer: string }): Promise<void> => {
      const assigned = assignmentOf(one);
      const info = assigned && parseObject(await cluster.infos.ask(assigned, askAgainMs, true));
      if (objectOf(info?.cluster).leader && !info?.offline_reason) left.delete(one);
    };
    await this.repeat(stream, async () => {
      const all = [...left];
      for (const one of all) if (!assignmentOf(one)) reportRestored(cluster, assignment, one);
      await cluster.changes.until(() => stream.closed || all.every(assignmentOf), askAgainMs);
      await Promise.all(all.map(confirm));
      return left.size;
    });
    const [failed] = left;
    if (failed === undefined) return;
    throw new Error(
      `consumer "${failed.consumer}" did not start: read the log of the meta leader, and restore again`,
    );
  }

  private async finish(stream: Stream): Promise<void> {
    const { cluster, assignment } = this;
    const isOver = (): boolean =>
      stream.closed || !isBeingRestored(cluster.assets.of(assignment)?.assignment ?? assignment);
    const isRecorded = await this.repeat(stream, async () => {
      reportRestore(cluster, assignment, 'finished');
      return (await cluster.changes.until(isOver, askAgainMs)) ? 0 : 1;
    });
    if (isRecorded) return;
    throw new Error(
      'the meta leader did not confirm the restore: when the cluster has a leader, restore again unless the stream exists',
    );
  }
}
