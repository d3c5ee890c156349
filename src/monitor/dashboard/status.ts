/** /ui/status: who the server is, how it is, and its history. */
import type { JetStream } from '../../jetstream/local/jetstream.ts';
import type { MonitorContext } from '../context.ts';
import { buildHealthz, healthzOptions } from '../healthz.ts';
import { jetStreamTotals } from '../jetstream-numbers.ts';
import { Query } from '../query.ts';
import type { Dashboard } from './dashboard.ts';
import type { Status } from './documents.ts';
import { missingLinks } from './links.ts';

const reasonsMax = 10;
const fullShare = 0.9;
const certificateNoticeMs = 14 * 86_400_000;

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
    problems: shortened(problemsOf(context)),
    warnings: shortened([...warningsOf(context), ...limitWarnings(context, js)]),
    connections: context.openConnectionCount(),
    subscriptions: [...context.accounts()].reduce((sum, { sublist }) => sum + sublist.count, 0),
    jetstream: js && jetStreamOf(js),
    websocket: port > 0 ? { port, advertise, tls: tls !== undefined } : undefined,
    ownSocket: context.options.dashboardLogin ? { asksLogin: !!info.auth_required } : undefined,
    samples: history.after(query.text('after')),
    cursor: history.cursor,
  };
}

function jetStreamOf(js: JetStream): Status['jetstream'] {
  const { streams, consumers } = jetStreamTotals(js);
  const store = { used: js.usedStore, max: js.maxStore };
  return { streams, consumers, store, memory: { used: js.usedMemory, max: js.maxMemory } };
}

function shortened(reasons: string[]): string[] {
  const more = reasons.length - reasonsMax;
  return more > 0 ? [...reasons.slice(0, reasonsMax), `and ${more} more`] : reasons;
}

function problemsOf(context: MonitorContext): string[] {
  const { errors = [] } = buildHealthz(context, healthzOptions(new Query('details=true')));
  return errors.map(({ error, type }) => error ?? type);
}

function* warningsOf(context: MonitorContext): Generator<string> {
  if (context.isLameDuck?.()) yield 'Lame duck mode: the server is sending its clients away';
  for (const { kind, name } of missingLinks(context)) {
    yield kind === 'route' ? `The JetStream server ${name} is offline` : `No gateway to ${name}`;
  }
  const { tls } = context.options;
  const endMs = tls && context.certificateNotAfterMs(tls);
  if (endMs !== undefined && endMs - context.clock.nowMs() < certificateNoticeMs) {
    yield `The TLS certificate is not valid after ${new Date(endMs).toUTCString()}`;
  }
}

function* limitWarnings(context: MonitorContext, js: JetStream | undefined): Generator<string> {
  const limits = [
    ['max_connections', context.openConnectionCount(), context.options.maxConn],
    ['max_file_store', js?.usedStore, js?.maxStore],
    ['max_memory_store', js?.usedMemory, js?.maxMemory],
  ] as const;
  for (const [name, used = 0, max = 0] of limits) {
    if (max > 0 && used >= max * fullShare)
      yield `${Math.floor((used * 100) / max)} % of ${name} are in use`;
  }
}
