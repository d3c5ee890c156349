/** /ui/status: who the server is, and its history. */
import { connectionKinds } from '../../connection/connection.ts';
import type { JetStream } from '../../jetstream/local/jetstream.ts';
import type { MonitorContext } from '../context.ts';
import { jetStreamTotals } from '../jetstream-numbers.ts';
import type { Query } from '../query.ts';
import type { Dashboard } from './dashboard.ts';
import type { Status } from './documents.ts';

export function buildStatus({ context, history }: Dashboard, query: Query): Status {
  const info = context.info();
  const js = context.jetstream?.();
  const { port, advertise, tls } = context.options.websocket;
  return {
    id: info.server_id,
    name: info.server_name,
    cluster: info.cluster ?? '',
    version: context.tnatsdVersion,
    startMs: context.startMs,
    nowMs: context.clock.nowMs(),
    systemAccount: context.systemAccount?.name,
    connections: context.openConnectionCount(),
    subscriptions: [...context.accounts()].reduce((sum, { sublist }) => sum + sublist.count, 0),
    clientSubscriptions: clientSubscriptionsOf(context),
    jetstream: js && jetStreamOf(js),
    websocket: port > 0 ? { port, advertise, tls: tls !== undefined } : undefined,
    ownSocket: context.options.dashboardLogin ? { asksLogin: !!info.auth_required } : undefined,
    threads: history.threads,
    samples: history.after(query.text('after')),
    cursor: history.cursor,
  };
}

function clientSubscriptionsOf(context: MonitorContext): number {
  let sum = 0;
  for (const { kind, subs } of context.connections()) {
    if (kind === connectionKinds.client) sum += subs.size;
  }
  return sum;
}

function jetStreamOf(js: JetStream): Status['jetstream'] {
  const { streams, consumers } = jetStreamTotals(js);
  const store = { used: js.usedStore, max: js.maxStore };
  return { streams, consumers, store, memory: { used: js.usedMemory, max: js.maxMemory } };
}
