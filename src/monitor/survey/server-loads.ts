/** The load of the servers in a survey. It has the weights of the balancer, but covers only the time since the last survey. */
import { balanceRules } from '../../jetstream/meta/balance/balance-rules.ts';
import type { ServerFacts } from './facts.ts';
import type { AssetRow, ServerRow, StreamRow } from './rows.ts';

/** `row` is the stream or one of its consumers. */
export function addLoad(
  servers: ReadonlyMap<string, ServerRow>,
  row: AssetRow,
  stream: StreamRow,
): void {
  const kind = row === stream ? 'stream' : 'consumer';
  const msgBytes = stream.msgs > 0 ? stream.bytes / stream.msgs : 0;
  const load = (row.rate ?? 0) * (1 + msgBytes / balanceRules.doubleBytes);
  const leader = row.group?.leader ?? row.server;
  for (const name of row.holders) {
    const server = servers.get(name);
    if (server === undefined) continue;
    server.load += name === leader ? load : load * balanceRules.followerShare[kind];
    if (kind === 'stream') server.replicas++;
  }
}

export function busyShareOf(now: ServerFacts, before: ServerFacts | undefined): number | undefined {
  if (now.busyMs === undefined || before?.busyMs === undefined) return undefined;
  if (now.startMs !== before.startMs || now.nowMs <= before.nowMs) return undefined;
  return Math.min(1, Math.max(0, now.busyMs - before.busyMs) / (now.nowMs - before.nowMs));
}
