/**
 * Clients that wait for a change of one stream or consumer. Every member notes them. Whoever leads when the change is
 * made, or is the first to lead afterwards, claims them, responds and sends the advisory. The others keep them until
 * then, because a member that is elected may hand over before it has served anybody.
 */

import { errorText } from '../../../base/error-text.ts';
import { reportedOfStream } from '../../config/asset-metadata.ts';
import type { Consumer } from '../../consumer/consumer.ts';
import { reportedInfo } from '../../consumer/reported-info.ts';
import { Advisories } from '../../context/advisories.ts';
import { ApiError } from '../../errors/api-error.ts';
import { apiError } from '../../errors/error-table.ts';
import { LeadershipLost } from '../../errors/leadership-lost.ts';
import type { Stream } from '../../local/stream.ts';
import { streamInfo } from '../../local/stream-info.ts';
import type { MetaPosition } from '../../replication/replica.ts';
import { identityBlock } from '../../stream/stream-identity.ts';
import { reportFailure } from '../assign/member-requests.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { LocalAsset } from '../cluster-part.ts';
import { type LoggedRequest, requestMsMax } from '../cluster-responses.ts';
import { type Assignment, accountOf, type MetaOp } from '../group/assignment.ts';
import { MissingData } from '../loss/missing-data.ts';
import { whenInEffect } from './consumer-in-effect.ts';

type ClusterView = Pick<
  ClusterContext,
  'js' | 'self' | 'system' | 'meta' | 'peers' | 'responses' | 'changes'
>;

interface PendingResponse {
  readonly op: MetaOp['op'];
  readonly assignment: Assignment;
  readonly position: MetaPosition;
  /** The op makes it. */
  readonly isFirst: boolean;
  /** Of a removal: this server sends the advisory. */
  readonly advises: boolean;
  /** It was not caught up with, so this server would have heard a claim. */
  readonly isNews: boolean;
  /** By the monotonic clock. */
  readonly sinceMs: number;
  /** Of a removal: it responds only if the successor, which may have applied it as a follower, does not. */
  readonly standsBy: boolean;
  isFollowed: boolean;
}

/** The oldest have given up long ago. */
const pendingMax = 10_000;
/** A stream whose leader has fallen silent has another one by then. */
const inEffectMsMax = 10_000;
/** So long after its handover, a leader may apply an op that its successor has applied before it. */
const overlapMs = 2000;

export class PendingResponses {
  private readonly cluster: ClusterView;
  private waiting: PendingResponse[] = [];

  constructor(cluster: ClusterView) {
    this.cluster = cluster;
  }

  add(
    { op, assignment }: MetaOp,
    before: Assignment | undefined,
    asset: LocalAsset | undefined,
    isNews: boolean,
  ): void {
    const { self, peers, js, responses } = this.cluster;
    const leader = leaderOf(asset);
    const { position } = this.cluster.meta;
    const sinceMs = js.host.clock.monotonicMs();
    const standsBy = op === 'remove' && this.isLedElsewhere(asset);
    if (op === 'remove') {
      this.onRemoved(assignment, asset);
      const hasJustLed = sinceMs - (asset?.replica?.group.ledUntilMs ?? -Infinity) < overlapMs;
      if (standsBy && !(hasJustLed && peers.table.hasFeature(leader, 'claims'))) return;
      if (leader === self) responses.claim({ assignment, position });
    } else if (!isAsked(assignment, before)) return;
    const first = assignment.group.peers.find((peer) => peers.table.isOnline(peer));
    const advises = asset !== undefined && !standsBy && (leader === self || first === self);
    if (this.waiting.length >= pendingMax) this.waiting.shift();
    this.waiting.push({
      op,
      assignment,
      position,
      isFirst: before === undefined,
      advises,
      isNews,
      sinceMs,
      standsBy,
      isFollowed: false,
    });
  }

  /** The stream or consumer is deleted, or the stream of the consumer. So the changes that wait will never be made. */
  onRemoved({ kind }: Assignment, asset: LocalAsset | undefined): void {
    this.forgetClaimed();
    const overtaken = this.take((one) => one.op !== 'remove');
    if (overtaken.length === 0 || this.isLedElsewhere(asset)) return;
    const error = apiError(kind === 'stream' ? 'JSStreamNotFound' : 'JSConsumerNotFound').body();
    for (const { op, assignment } of overtaken) {
      const change = assignment.kind === 'stream' && op === 'update' ? 'update' : 'create';
      this.cluster.responses.send(assignment, `${assignment.kind}_${change}_response`, { error });
    }
  }

  private isLedElsewhere(asset: LocalAsset | undefined): boolean {
    const { self, peers } = this.cluster;
    const leader = leaderOf(asset);
    return leader !== '' && leader !== self && peers.table.isOnline(leader);
  }

  pending(): readonly PendingResponse[] {
    return [...this.waiting];
  }

  /** What these have asked for is done on this server. */
  onFollowed(pending: readonly PendingResponse[], asset: LocalAsset | undefined): void {
    for (const one of pending) one.isFollowed = asset !== undefined || one.op === 'remove';
    for (const one of this.take(({ isFollowed, op }) => isFollowed && op === 'remove'))
      respondToRemoval(this.cluster, one.assignment, one.advises, one.standsBy ? one : undefined);
    if (asset !== undefined) this.settle(asset);
  }

  onFailed(error: unknown): void {
    for (const one of this.take(({ isFollowed }) => !isFollowed)) {
      const { op, assignment, isFirst, advises, standsBy } = one;
      // For the cluster it is gone.
      if (op === 'remove')
        respondToRemoval(this.cluster, assignment, advises, standsBy ? one : undefined);
      else
        reportFailure(
          this.cluster,
          assignment,
          // The meta leader would remove a young stream that could not be created.
          isFirst && !(error instanceof MissingData) ? 'create' : 'update',
          toApiError(assignment, error),
        );
    }
  }

  /** Its group may have got a leader. */
  settle(asset: LocalAsset): void {
    const { self, responses, peers } = this.cluster;
    const { leads, consumer, stream, replica } = asset;
    const leader = leaderOf(asset);
    const claims = (peer: string): boolean => peers.table.hasFeature(peer, 'claims');
    if (this.waiting.length === 0) return;
    this.forgetClaimed();
    if (!leads && leader !== '' && leader !== self)
      this.take((one) => one.isFollowed && !(one.isNews && one.assignment.reply && claims(leader)));
    const isLeftToSuccessor =
      replica?.group.isHandingOver && replica.group.core.members.peers.every(claims);
    if (!leads || isLeftToSuccessor) return;
    for (const pending of this.take((one) => one.isFollowed)) {
      const { assignment } = pending;
      if (assignment.group.peers.length > 1) responses.claim(pending);
      const responded = consumer
        ? this.respondForConsumer(asset, consumer, pending)
        : this.respondForStream(stream, pending);
      responded.catch((error: unknown) => {
        if (error instanceof LeadershipLost) return;
        responses.send(assignment, `${assignment.kind}_create_response`, {
          error: toApiError(assignment, error).body(),
        });
      });
    }
  }

  private forgetClaimed(): void {
    const { responses, js } = this.cluster;
    const oldestMs = js.host.clock.monotonicMs() - requestMsMax;
    this.take(
      (one) =>
        one.op !== 'remove' &&
        (responses.isClaimed(one) || (one.isFollowed && one.sinceMs < oldestMs)),
    );
  }

  private take(isDue: (one: PendingResponse) => boolean): PendingResponse[] {
    const due = this.waiting.filter(isDue);
    if (due.length > 0) this.waiting = this.waiting.filter((one) => !isDue(one));
    return due;
  }

  private async respondForStream(
    stream: Stream,
    { op, assignment, isFirst }: PendingResponse,
  ): Promise<void> {
    const { js, responses } = this.cluster;
    const advisories = new Advisories(js, stream.account.account);
    // The stream may store its own advisory.
    const { state } = streamInfo(stream, stream.config);
    if (isFirst || op === 'update') advisories.stream(isFirst ? 'CREATED' : 'UPDATED', stream.name);
    await responses.whenAnnounced(assignment);
    if (stream.closed) throw apiError('JSStreamNotFound');
    const update = assignment.group.desired?.cancel_move ? 'cancel_move' : 'update';
    const info = {
      ...streamInfo(stream, reportedOfStream(stream)),
      state,
      domain: undefined,
      did_create: isFirst || undefined,
    };
    responses.send(assignment, `stream_${op === 'update' ? update : 'create'}_response`, info);
  }

  private async respondForConsumer(
    asset: LocalAsset,
    consumer: Consumer,
    { assignment, position, isFirst }: PendingResponse,
  ): Promise<void> {
    const { responses } = this.cluster;
    const { sourcing, pause_until } = consumer.config;
    const reset_seq = sourcing ? await consumer.reset(0n) : undefined;
    const info = reportedInfo(consumer);
    if (isFirst) consumer.events.created();
    if (isFirst && consumer.isPaused) consumer.events.paused(true, pause_until);
    const [isInEffect] = await Promise.all([
      whenInEffect(this.cluster, asset, position, inEffectMsMax),
      responses.whenAnnounced(assignment),
    ]);
    if (!isInEffect) throw apiError('JSClusterNotAvail');
    if (sourcing)
      responses.send(
        assignment,
        'consumer_reset_response',
        { ...info, reset_seq },
        identityBlock(consumer.stream),
      );
    else responses.send(assignment, 'consumer_create_response', info);
  }
}

const leaderOf = (asset: LocalAsset | undefined): string => asset?.replica?.group.core.leader ?? '';

/** nats-server leaves the last request in copies that it makes for itself. A restore has answers of its own. */
function isAsked(assignment: Assignment, before: Assignment | undefined): boolean {
  if (assignment.kind === 'stream' ? assignment.restore_state : assignment.state) return false;
  return before === undefined || (Boolean(assignment.reply) && assignment.reply !== before.reply);
}

/** `advises`: with the advisory of a stream; consumers send their own. */
export function respondToRemoval(
  { js, responses }: ClusterView,
  assignment: Assignment,
  advises: boolean,
  unlessClaimed?: LoggedRequest,
): void {
  const account = js.host.account(accountOf(assignment));
  if (advises && assignment.kind === 'stream' && account !== undefined)
    new Advisories(js, account).stream('DELETED', assignment.stream);
  void responses.whenAnnounced(assignment).then(() => {
    if (unlessClaimed === undefined || !responses.isClaimed(unlessClaimed))
      responses.send(assignment, `${assignment.kind}_delete_response`, { success: true });
  });
}

function toApiError({ kind }: Assignment, error: unknown): ApiError {
  if (error instanceof ApiError) return error;
  return apiError(kind === 'stream' ? 'JSStreamCreate' : 'JSConsumerCreate', errorText(error));
}
