/** The facts of the streams and consumers that run on this server. Nothing here reads the disk. */

import { millisOf } from '../../base/nanos.ts';
import type { Consumer } from '../../jetstream/consumer/consumer.ts';
import type { ConsumerLeader } from '../../jetstream/consumer/leader/consumer-leader.ts';
import type { GroupMembership } from '../../jetstream/context/membership.ts';
import type { Stream } from '../../jetstream/local/stream.ts';
import { clusterOf } from '../../jetstream/meta/cluster-of.ts';
import type { ClusterInfo } from '../../jetstream/meta/status/cluster-info.ts';
import { isOfMessages } from '../../jetstream/stream/damage-mark.ts';
import { bareConsumer, bareStream } from './bare-facts.ts';
import {
  type ConsumerFacts,
  type Group,
  inboxesMax,
  listedMax,
  type StreamFacts,
  type UpstreamFacts,
} from './facts.ts';
import { copiersOf } from './own-copiers.ts';

export function streamFacts(stream: Stream): StreamFacts {
  const { account, name, config, replica } = stream;
  const cluster = clusterOf(account.js);
  const assignment = replica && cluster?.meta.applied.stream(account.name, name);
  const state = stream.store.state();
  const facts = bareStream(account.name, name, config);
  facts.leads = stream.leads;
  facts.differs = replica?.differs ?? false;
  facts.group = groupOf(assignment && cluster?.peers.clusterInfo(assignment), replica);
  facts.msgs = state.msgs;
  facts.bytes = state.bytes;
  facts.firstSequence = state.firstSequence;
  facts.lastSequence = state.lastSequence;
  facts.lastMs = state.msgs > 0 ? millisOf(state.lastTimeHi, state.lastTimeLo) : 0;
  facts.upstreams = upstreamsOf(stream);
  facts.isDamaged =
    replica === undefined
      ? stream.hasLostMessages || stream.damage.some(isOfMessages)
      : replica.state === 'damaged';
  facts.isUnverified = replica?.state === 'unverified';
  const refused = stream.ingest.refusals.current;
  facts.refused = refused && { ...refused };
  facts.discarded = discardedOf(stream, state.lastSequence);
  facts.copiers = copiersOf(stream);
  facts.offload = offloadOf(stream);
  return facts;
}

function offloadOf({ offload }: Stream): StreamFacts['offload'] {
  if (offload === undefined) return undefined;
  const {
    localBytes,
    offloadedBytes,
    waitingBytes,
    error = '',
    missing = '',
    missingRange,
    oldHistories,
    kept,
  } = offload.status();
  return {
    localBytes,
    offloadedBytes,
    waitingBytes,
    error,
    missing,
    missingRange,
    oldHistories,
    kept,
  };
}

/** With consumers, to discard what none of their filters matches is the purpose of an interest stream. */
function discardedOf(stream: Stream, lastSequence: number): StreamFacts['discarded'] {
  const { account, name, config, consumers, ingest } = stream;
  const { discards } = ingest.stager;
  if (config.retention !== 'interest' || !discards.reaches(lastSequence)) return undefined;
  const [assigned] = clusterOf(account.js)?.meta.applied.consumers(account.name, name) ?? [];
  if (assigned !== undefined || consumers.all.size > 0) return undefined;
  return { count: discards.count, lastMs: discards.lastMs };
}

function upstreamsOf({ mirror, sources }: Stream): UpstreamFacts[] {
  const upstreams = mirror ? [mirror.upstream] : sources.upstreams();
  // Only the first ones are reported.
  upstreams.sort((a, b) => (b.history.change?.atMs ?? 0) - (a.history.change?.atMs ?? 0));
  return upstreams.slice(0, listedMax).map(({ rules, history, lag, error, refusal, activeNs }) => ({
    name: rules.source.name,
    lag: refusal?.lag ?? lag,
    error: error?.description ?? '',
    refusal: refusal?.reason ?? '',
    change: history.change,
    silentMs: activeNs < 0n ? undefined : Number(activeNs) / 1e6,
  }));
}

function groupOf(
  info: ClusterInfo | undefined,
  member: GroupMembership | undefined,
): Group | undefined {
  if (info === undefined || member === undefined) return undefined;
  const replicas = (info.replicas ?? []).map(
    ({ name, current, offline, pending, lag = 0, peer }) => ({
      name,
      current,
      offline: offline === true,
      pending: pending === true,
      lag,
      position: member.group.core.progressOf(peer)?.matchIndex ?? 0,
    }),
  );
  return { leader: info.leader ?? '', replicas };
}

export function consumerFacts(consumer: Consumer): ConsumerFacts {
  const { account, stream, name, config, state, marks, replica, leader } = consumer;
  const facts = bareConsumer(account.name, stream.name, name, config);
  facts.leads = consumer.leads;
  facts.differs = replica?.differs ?? false;
  facts.group = replica && groupOf(consumer.clusterInfo?.() as ClusterInfo | undefined, replica);
  facts.createdMs = Number(consumer.createdNs / 1_000_000n);
  facts.pausedUntilMs = consumer.isPaused ? consumer.settings.pauseUntilMs : 0;
  facts.unacked = state.sentCount;
  facts.redelivered = consumer.settings.maxDeliver === 1 ? 0 : state.redeliveries.size;
  facts.deliveries = state.deliveredConsumer;
  facts.deliveredSequence = state.deliveredStream;
  facts.ackFloor = state.floorStream;
  facts.lastDeliveredMs = marks.lastDeliveredMs;
  facts.lastAckedMs = marks.lastAckedMs;
  facts.oldest = oldestOf(consumer);
  if (leader !== undefined) facts.growth = growthOf(consumer);
  addLosses(facts, consumer);
  const pulledMs = leader?.pull?.lastRequestMs;
  if (pulledMs !== undefined) facts.pulledAgoMs = consumer.steadyMs - pulledMs;
  if (leader !== undefined) addLeader(facts, leader, state.pending.unsent);
  return facts;
}

function addLosses(facts: ConsumerFacts, { marks }: Consumer): void {
  if (marks.missed.count > 0) facts.missed = { ...marks.missed };
  if (marks.givenUp.count > 0) facts.givenUp = { ...marks.givenUp };
  const { count, among, lastMs } = marks.givenUpShare;
  if (count > 0) facts.givenUpShare = { count, among, lastMs };
  facts.givenUpTotal = marks.totals.givenUp;
}

function growthOf({ marks, count, state }: Consumer): ConsumerFacts['growth'] {
  const { rises, sinceMs, fromLag, previousLag } = marks.lagTrend;
  const grows = rises > 0 && count.reported + state.pending.unsent > previousLag;
  return grows ? { rises, sinceMs, fromLag } : undefined;
}

/** A message is held only behind an earlier one that was sent, or is about to be. */
function oldestOf({ state: { pending, redeliveries } }: Consumer): ConsumerFacts['oldest'] {
  if (pending.count === 0 || pending.isUnsent(0)) return undefined;
  const sequence = pending.sequence(0);
  return { sequence, deliveries: (redeliveries.get(sequence) ?? 0) + 1 };
}

function addLeader(facts: ConsumerFacts, leader: ConsumerLeader, held: number): void {
  const { waiting, isBound } = leader.clients();
  const { order, deadLetters } = leader.features;
  facts.waiting = isBound ? 1 : waiting;
  for (const reply of leader.pull?.waiting.replies() ?? []) {
    if (facts.inboxes.push(reply) === inboxesMax) break;
  }
  if (order !== undefined && (held > 0 || order.isStalled)) {
    const sent = order.oldestBlocking();
    const line = sent ?? order.blockingKeys(1)[0];
    const sequence = line?.first ?? facts.oldest?.sequence ?? 0;
    const sinceMs = sent?.sinceMs ?? 0;
    facts.blocking = { sequence, held: line?.behind ?? 0, isFull: order.isStalled, sinceMs };
  }
  if (deadLetters !== undefined && deadLetters.waitingCount > 0) {
    const { waitingCount, firstWaiting, error } = deadLetters;
    facts.deadLetters = { waiting: waitingCount, sequence: firstWaiting, error };
  }
}
