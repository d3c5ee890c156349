/** All findings of a survey but those of lost servers, which must not wait for one. */

import { nameHash } from '../../base/name-hash.ts';
import { clusterOf } from '../../jetstream/meta/cluster-of.ts';
import type { MonitorContext } from '../context.ts';
import { unreachableReason } from '../survey/fetch-report.ts';
import { inTurns } from '../survey/in-turns.ts';
import { hasJustStarted, isStarting } from '../survey/own-server.ts';
import { peerName } from '../survey/roll-call.ts';
import type { AssetRow, ConsumerRow, StreamRow } from '../survey/rows.ts';
import { type Survey, streamKey } from '../survey/survey.ts';
import { balanceFindings } from './balance-findings.ts';
import { consumerFinding } from './consumer-findings.ts';
import {
  noLeader,
  outage,
  replicaDiffers,
  replicasBehind,
  upstreamsBehind,
} from './copy-findings.ts';
import { declaredMissing } from './declared-findings.ts';
import { type Finding, type FindingKind, findingKinds } from './finding.ts';
import type { Lasting } from './lasting.ts';
import { nearEnds, nearLimits } from './limit-findings.ts';
import {
  consumerLosses,
  copierLosses,
  replicaUnverified,
  streamDamaged,
  streamDiscards,
  streamLosses,
} from './loss-findings.ts';
import { offloadFindings } from './offload-findings.ts';
import { originChanges } from './origin-findings.ts';
import { stalledAfterMs } from './progress.ts';
import { reportMissing, routeMissing, serverFindings } from './server-findings.ts';

interface Examined {
  readonly context: MonitorContext;
  readonly survey: Survey;
  readonly lasting: Lasting;
  readonly stalledAfterMs: number;
  /** That server has announced lame duck mode or its shutdown. No leader calls its replicas current then. */
  readonly isLeaving: (server: string) => boolean;
}

const ofLostServers: readonly FindingKind[] = ['no_leader', 'stream_offline', 'consumer_offline'];

/** Returns the findings in the order of their kinds, and sets each row's first finding. */
export async function examine(
  context: MonitorContext,
  survey: Survey,
  lasting: Lasting,
): Promise<Finding[]> {
  const peers = clusterOf(context.jetstream?.())?.peers.table;
  const isLeaving = (server: string): boolean => peers?.isLeaving(nameHash(server)) === true;
  const from = {
    context,
    survey,
    lasting,
    stalledAfterMs: stalledAfterMs(context.options),
    isLeaving,
  };
  const byKind = new Map(Object.keys(findingKinds).map((kind) => [kind, [] as Finding[]]));
  const startsItself = isStarting(context);
  const keep = (findings: Iterable<Finding>, row?: AssetRow): void => {
    for (const one of findings) {
      if (startsItself && ofLostServers.includes(one.kind)) continue;
      byKind.get(one.kind)!.push(one);
      if (row !== undefined) row.finding ??= one.kind;
    }
  };
  lasting.beginLook(context.clock.nowMs(), from.stalledAfterMs);
  keep(ofServers(from));
  keep(ofCluster(from));
  await inTurns(context.scheduler, survey.streams.values(), (row) =>
    keep(ofStream(from, row), row),
  );
  await inTurns(context.scheduler, survey.consumers.values(), (row) =>
    keep(ofConsumer(from, row), row),
  );
  keep(ofDiffering(survey));
  keep(ofDamaged(survey));
  for (const { server, facts } of survey.notOffloading) keep(offloadFindings(server, facts));
  return [...byKind.values()].flat();
}

function* ofServers(from: Examined): Generator<Finding> {
  const { context, survey, lasting, stalledAfterMs: afterMs } = from;
  // A new route carries requests only when the other server has sent its subscriptions.
  const isYoung = hasJustStarted(context.startMs, context.clock.nowMs());
  for (const { name, state, reason } of survey.servers.values()) {
    if (state !== 'missing') continue;
    const mayPass = isYoung && reason === unreachableReason;
    if (!mayPass || lasting.hasSettled(`report ${name}`)) yield reportMissing(name, reason);
  }
  for (const [name, facts] of survey.serverFacts) {
    yield* serverFindings(name, facts, lasting, afterMs);
    yield* balanceFindings(name, facts);
  }
  yield* declaredMissing(survey.serverFacts, lasting);
  yield* nearLimits(survey.serverFacts);
  yield* nearEnds(survey.serverFacts);
}

function* ofCluster({ context, survey, lasting }: Examined): Generator<Finding> {
  const cluster = clusterOf(context.jetstream?.());
  const isLost = (name: string): boolean => survey.servers.get(name)?.state === 'offline';
  if (cluster === undefined) {
    // Without JetStream nothing else knows of a server that was lost before anybody looked.
    const silent = context.silentRoutes?.() ?? [];
    const isExplained = [...survey.servers.keys()].some(isLost);
    if (silent.length > 0 && !isExplained && lasting.hasSettled('routes'))
      yield routeMissing(context.info().server_name, silent);
    return;
  }
  const { leader, members } = cluster.meta.group.core;
  const names = members.peers.map((peer) => peerName(cluster.peers.table.nameOf(peer), peer));
  const lost = names.filter(isLost);
  if (lost.length * 2 >= members.size || (leader === '' && lasting.hasSettled('meta leader')))
    yield noLeader('JetStream cluster', {}, members.size, lost);
}

function* ofStream(from: Examined, row: StreamRow): Generator<Finding> {
  const { lasting, isLeaving } = from;
  const place = { account: row.account, stream: row.name };
  const down = outage(row, place, lasting);
  if (down !== undefined) yield down;
  else if (row.leads) {
    yield* streamLosses(row, lasting, from.stalledAfterMs);
    yield* streamDiscards(row, from.stalledAfterMs);
    yield* copierLosses(row, from.stalledAfterMs);
    yield* replicasBehind(row, place, lasting, isLeaving);
    yield* originChanges(row);
    yield* upstreamsBehind(row, lasting);
  }
}

const outages: readonly (FindingKind | undefined)[] = ['stream_offline', 'no_leader'];

function* ofConsumer(from: Examined, row: ConsumerRow): Generator<Finding> {
  const { survey, lasting } = from;
  const stream = survey.streams.get(streamKey(row.account, row.stream));
  if (outages.includes(stream?.finding)) return;
  const place = { account: row.account, stream: row.stream, consumer: row.name };
  const down = outage(row, place, lasting);
  if (down !== undefined) yield down;
  if (down !== undefined || !row.leads) return;
  yield* consumerLosses(row, from.stalledAfterMs);
  const stalled = consumerFinding({
    facts: row,
    nowMs: row.reportedMs,
    startMs: survey.servers.get(row.server)!.startMs,
    lastStoredMs: stream?.lastMs ?? 0,
    stalledAfterMs: row.stalledAfterMs || from.stalledAfterMs,
    lasting,
  });
  if (stalled !== undefined) yield stalled;
  yield* replicasBehind(row, place, lasting, from.isLeaving);
}

function* ofDamaged({ damaged }: Survey): Generator<Finding> {
  for (const { server, facts } of damaged) {
    const place = { server, account: facts.account, stream: facts.name };
    // The group of a replica does not run while its server waits for the cluster.
    const isReplica = facts.group !== undefined || facts.replicas > 1;
    yield facts.isDamaged ? streamDamaged(place, isReplica) : replicaUnverified(place);
  }
}

function* ofDiffering({ differing }: Survey): Generator<Finding> {
  for (const { server, facts } of differing) {
    const { account, name } = facts;
    const names = 'stream' in facts ? { stream: facts.stream, consumer: name } : { stream: name };
    yield replicaDiffers({ server, account, ...names });
  }
}
