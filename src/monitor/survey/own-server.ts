/** The facts of this server itself. */

import { globalAccountName } from '../../account/account.ts';
import { closeReasons } from '../../connection/close-reason.ts';
import { clusterOf } from '../../jetstream/meta/cluster-of.ts';
import { accountOf } from '../../jetstream/meta/group/assignment.ts';
import { openPorts } from '../../options/validate/open-ports.ts';
import { inTurns, workTurns } from '../../platform/work-turns.ts';
import type { MonitorContext } from '../context.ts';
import { healthFindings, wholeHealth } from '../healthz.ts';
import { confirmsEarly } from '../jetstream-numbers.ts';
import { asideMax, listedMax, type ServerFacts, type SlowClient } from './facts.ts';
import { balanceFacts } from './own-balance.ts';
import { missingDeclared } from './own-declared.ts';
import { endsOf } from './own-ends.ts';
import { limitsOf } from './own-limits.ts';
import { quarantinedStreams } from './own-quarantine.ts';
import { unlessDiskHangs } from './unless-disk-hangs.ts';

export const slowReasons: readonly string[] = [
  closeReasons.slowConsumerPendingBytes,
  closeReasons.slowConsumerWriteDeadline,
];

export const isOfAsset = (type: unknown): boolean => type === 'STREAM' || type === 'CONSUMER';

/** Longer than a usual election. */
const startingMsMax = 12_000;

export const hasJustStarted = (startMs: number, nowMs: number): boolean =>
  nowMs - startMs < startingMsMax;

/** The other members look lost until its routes are up. */
export function isStarting(context: MonitorContext): boolean {
  const cluster = clusterOf(context.jetstream?.());
  if (cluster === undefined || !hasJustStarted(context.startMs, context.clock.nowMs()))
    return false;
  return !cluster.meta.hasCaughtUp || !cluster.clockWatch.isChecked;
}

export async function serverFacts(context: MonitorContext): Promise<ServerFacts> {
  const js = context.jetstream?.();
  const clockWatch = clusterOf(js)?.clockWatch;
  const quarantined = (await unlessDiskHangs(context, () => quarantinedStreams(js))) ?? [];
  const peers = clusterOf(js)?.peers;
  const errors = await inTurns(workTurns(context.scheduler), healthFindings(context, wholeHealth));
  return {
    nowMs: context.clock.nowMs(),
    startMs: context.startMs,
    version: `tnatsd ${context.tnatsdVersion}`,
    connections: context.openConnectionCount(),
    busyMs: Math.round(clusterOf(js)?.host.busyMs() ?? 0) || undefined,
    isLameDuck: context.isLameDuck?.() ?? false,
    isStarting: isStarting(context),
    clockError: clockWatch?.isChecked === true ? (clockWatch.error ?? '') : '',
    hangError: js?.hangError ?? '',
    confirmsEarly: confirmsEarly(js),
    suspectedLosses: (clusterOf(js)?.losses.all ?? []).map(({ account, stream, cause, atMs }) => ({
      account,
      stream,
      cause,
      atMs,
    })),
    missingStreams: [...(clusterOf(js)?.assets.missingStreams() ?? [])]
      .slice(0, asideMax)
      .map((one) => ({ account: accountOf(one), stream: one.stream })),
    reloadFailedMs: context.reloadFailedMs ?? 0,
    temporaryStore: context.temporaryStore?.() ?? '',
    openPorts: openPorts(context.options),
    memory: { used: context.process.residentBytes(), max: context.memoryLimitBytes?.() ?? 0 },
    heap: context.process.heap?.(),
    mqttDrops: (context.mqttDrops?.() ?? [])
      .sort((a, b) => b.lastMs - a.lastMs)
      .slice(0, listedMax),
    missingDeclared: missingDeclared(js),
    quarantined,
    unknownStreams: (clusterOf(js)?.unknownStreams.all ?? [])
      .slice(0, asideMax)
      .map((one) => ({ account: accountOf(one), stream: one.stream })),
    errors: errors.slice(0, listedMax).map(({ error: { error, type }, mayPass = false }) => ({
      text: error ?? type,
      mayPass: mayPass || isOfAsset(type),
    })),
    errorCount: errors.length,
    lostGateways: lostGatewaysOf(context),
    uncheckedServers: (context.uncheckedServers?.() ?? []).slice(0, listedMax),
    lostProviders: (context.oidcStatus?.() ?? [])
      .filter(({ error }) => error !== '')
      .map(({ issuer, error, keys }) => ({ issuer, error, hasKeys: keys > 0 })),
    limits: limitsOf(context),
    ends: endsOf(context),
    slowClients: slowClientsOf(context).slice(0, listedMax),
    stall: context.process.stalls?.()?.lastReported,
    balance: peers && balanceFacts(peers),
    drain: peers?.balanceMember.drain.state,
  };
}

export function lostGatewaysOf(context: MonitorContext): string[] {
  const gateways = context.gateways?.();
  return [...(gateways?.clusters.keys() ?? [])].filter(
    (name) => !gateways?.outbound.some(({ cluster }) => cluster.name === name),
  );
}

function slowClientsOf(context: MonitorContext): SlowClient[] {
  const slow: SlowClient[] = [];
  for (const {
    reason,
    name,
    mqttClient,
    cid,
    account,
    stopMs,
  } of context.closedConnections.all()) {
    if (!slowReasons.includes(reason)) continue;
    const shown = name || mqttClient || `connection ${cid}`;
    slow.push({ name: shown, account: account || globalAccountName, atMs: stopMs });
  }
  const routes = [...(context.routes?.() ?? [])].map(({ connection }) => connection);
  for (const connections of [context.connections(), routes]) {
    for (const { slowConsumer, link, options, id, account } of connections) {
      if (!slowConsumer) continue;
      const name = link?.remoteName || options.name || `connection ${id}`;
      slow.push({ name, account: account.name, atMs: context.clock.nowMs() });
    }
  }
  return slow.reverse();
}
