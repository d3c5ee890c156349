/** The limits of this server and of its accounts, with how much of each is in use. */
import type { JsAccount } from '../../jetstream/local/js-account.ts';
import { clusterOf } from '../../jetstream/meta/cluster-of.ts';
import type { MonitorContext } from '../context.ts';
import { type LimitFacts, listedMax } from './facts.ts';

/** The fullest first; the disk and the limits of the server in any case. */
export function limitsOf(context: MonitorContext): LimitFacts[] {
  const [disk, own] = [diskLimit(context), [...serverLimits(context)]];
  const ofAccounts = fullestFirst([...accountLimits(context)]).slice(
    0,
    listedMax - disk.length - own.length,
  );
  return [...disk, ...fullestFirst([...own, ...ofAccounts])];
}

function fullestFirst(limits: LimitFacts[]): LimitFacts[] {
  return limits.filter(({ max }) => max > 0).sort((a, b) => b.used / b.max - a.used / a.max);
}

const limit = (name: string, used: number, max: number, account = ''): LimitFacts => ({
  name,
  account,
  used,
  max,
});

/** What the store could have: others may fill the disk, too. */
function diskLimit(context: MonitorContext): LimitFacts[] {
  const js = context.jetstream?.();
  const free = js && context.availableBytes?.(js.storeDir);
  if (js === undefined || free === undefined || js.maxStore === 0) return [];
  return [limit('disk', js.usedStore, js.usedStore + free)];
}

function* serverLimits(context: MonitorContext): Generator<LimitFacts> {
  const js = context.jetstream?.();
  yield limit('max_connections', context.openConnectionCount(), context.options.maxConn);
  if (js === undefined) return;
  yield limit('max_file_store', js.usedStore, js.maxStore);
  yield limit('max_memory_store', js.usedMemory, js.maxMemory);
}

function* accountLimits(context: MonitorContext): Generator<LimitFacts> {
  for (const { name, limits, connections, remote } of context.accounts()) {
    yield limit('max_connections', connections.size + remote.clients, limits.maxConnections, name);
  }
  for (const account of context.jetstream?.()?.accounts.values() ?? []) yield* tierLimits(account);
}

function* tierLimits(account: JsAccount): Generator<LimitFacts> {
  const { name, usage } = account;
  for (const { storage, replicas } of kindsOfStreams(account)) {
    const quota = usage.quota(storage, replicas);
    if (quota === undefined) continue;
    const { tier, used, max } = quota;
    const option = `${storage === 'memory' ? 'max_memory' : 'max_file'}${tier && ` of ${tier}`}`;
    yield limit(option, used, max, name);
  }
}

function kindsOfStreams(account: JsAccount): Iterable<{ storage: string; replicas: number }> {
  const streams = clusterOf(account.js)?.meta.applied.streams(account.name);
  const kinds = new Map<string, { storage: string; replicas: number }>();
  for (const { config } of streams ?? account.streams.values()) {
    const { storage, num_replicas: replicas } = config;
    kinds.set(`${storage} ${replicas}`, { storage, replicas: Math.max(1, replicas) });
  }
  return kinds.values();
}
