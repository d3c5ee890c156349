/**
 * What a new consumer waits for before it chooses its start and counts its messages.
 *
 * Clients read objects, keys and histories with a consumer of one replica, and stop when it says that nothing is pending. It may be
 * placed on any server of its stream. So that server must first have every message that was acknowledged before.
 */
import { countOf, objectOf, parseObject, textOf } from '../../../base/foreign-json.ts';
import { wireSubject } from '../../../subject/tokens.ts';
import type { NewConsumer } from '../../consumer/consumer-cluster.ts';
import { apiError } from '../../errors/error-table.ts';
import { emptyPayload } from '../../stream/candidate.ts';
import { confirmLead } from '../../stream/confirm-lead.ts';
import type { StreamContext, StreamMembership } from '../../stream/stream-context.ts';
import type { ClusterContext } from '../cluster-context.ts';
import { consumerReplicas } from '../place/peer-sets.ts';

type ClusterView = Pick<ClusterContext, 'js' | 'questions' | 'isStopped'>;

/**
 * Together they take longer than an election. Afterwards the consumer is refused if the replica is too stale, and otherwise begins
 * with what this server has. The time counts from its creation, so that the waits of consumers that are opened one after the other do not add up.
 */
const tries = 10;
const tryMs = 1000;
const askAgainMs = 100;
const ownLogMsMax = 2000;

export async function streamCaughtUp(
  cluster: ClusterView,
  { stream, config, createdNs }: NewConsumer,
): Promise<void> {
  const { replica } = stream;
  if (replica === undefined) return;
  if (config.direct !== true && consumerReplicas(config, stream.config) === 1) {
    const { clock } = stream.host;
    const createdMs = Number(createdNs / 1_000_000n);
    // A consumer that is older than this replica is only being opened again.
    const isNew = clock.nowMs() - createdMs <= clock.monotonicMs() - replica.group.openedMs;
    const isReached = await reachLeader(cluster, stream, replica, createdMs + tries * tryMs);
    if (isNew && !isReached && replica.isTooStale) throw apiError('JSClusterNotAvail');
  }
  if (stream.leads) return;
  // Publishers may already have heard that the entries in this server's own log are stored.
  const { group } = replica;
  const { lastIndex } = group.core;
  const isApplied = (): boolean =>
    !group.isCurrent || !replica.rights.leads || group.applied >= lastIndex;
  await group.changes.until(isApplied, ownLogMsMax);
  await cluster.js.committer.settled();
}

async function reachLeader(
  cluster: ClusterView,
  stream: StreamContext,
  replica: StreamMembership,
  endMs: number,
): Promise<boolean> {
  const { clock } = stream.host;
  let last: number | undefined;
  for (let tried = 0; tried < tries && clock.nowMs() < endMs; tried++) {
    if (cluster.isStopped || stream.closed) return false;
    if (stream.leads) {
      // It may have been replaced without knowing it.
      if (await confirmLead(stream)) return true;
    } else {
      last ??= await lastSequenceOfLeader(cluster, stream);
      if (last !== undefined && (await replica.reach({ lastSequence: last }, tryMs))) return true;
    }
  }
  return false;
}

/** Asks for the stream's info, which every version of both servers answers. Undefined: no leader has responded. */
export async function lastSequenceOfLeader(
  { questions }: Pick<ClusterView, 'questions'>,
  { account, name }: StreamContext,
): Promise<number | undefined> {
  let last: number | undefined;
  const take = (response: Buffer): boolean => {
    const { state, cluster } = parseObject(response.toString('utf8')) ?? {};
    // Members that know no leader respond too.
    if (textOf(objectOf(cluster).leader) !== '') last = countOf(objectOf(state).last_seq);
    return last !== undefined;
  };
  const subject = wireSubject(`$JSC.SI.${account.name}.${name}`);
  await questions.ask(subject, emptyPayload, tryMs, take, askAgainMs);
  return last;
}
