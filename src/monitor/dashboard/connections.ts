/** /ui/connections (`state`, or one by its `cid`) and /ui/subscriptions (of a `cid`). */
import { globalAccountName } from '../../account/account.ts';
import { utf8FromLatin1 } from '../../base/go-json.ts';
import type { ClosedSubscription } from '../../connection/closed-connections.ts';
import type { Subscription } from '../../subject/subscription.ts';
import { type ConnEntry, connSource } from '../conn-entry.ts';
import { buildConnInfo } from '../conn-info.ts';
import { sortOption } from '../connz-sort.ts';
import type { MonitorContext } from '../context.ts';
import type { Query } from '../query.ts';
import type { Dashboard } from './dashboard.ts';
import type { ConnectionRow, SubscriptionRow } from './documents.ts';
import { type ListRules, listPage } from './list-page.ts';

const connzSorts = [
  'cid',
  'subs',
  'pending',
  'msgs_from',
  'msgs_to',
  'rtt',
  'idle',
  'uptime',
  'stop',
  'reason',
];
const plain = { auth: false, subs: false, detail: false };

export function buildConnections(from: Dashboard, query: Query) {
  const cid = Number(query.uint('cid'));
  const entries = cid > 0 ? [entryOf(from.context, cid)] : entriesOf(from.context, query.state());
  return listPage(entries, connectionRules(from), query);
}

function connectionRules({ context, rates }: Dashboard): ListRules<ConnEntry, ConnectionRow> {
  const nowMs = context.clock.nowMs();
  const inRate = ({ open }: ConnEntry) => open && rates.in.of(open, open.inMsgs);
  const outRate = ({ open }: ConnEntry) => open && rates.out.of(open, open.outMsgs);
  const keyOf = (sort: string) => (entry: ConnEntry) => sortOption(sort)?.key(entry, nowMs);
  return {
    keys: {
      ...Object.fromEntries(connzSorts.map((sort) => [sort, keyOf(sort)])),
      name: nameOf,
      inRate,
      outRate,
    },
    textOf: searchedText,
    rowOf(entry) {
      const source = connSource(entry, false);
      return {
        info: buildConnInfo(source, context.clock.nowMs(), plain),
        user: source.user,
        account: source.account || globalAccountName,
        rttMs: source.rttMs,
        inRate: inRate(entry),
        outRate: outRate(entry),
      };
    },
  };
}

/** What the client calls itself. */
export function nameOf({ open, closed }: ConnEntry): string {
  return (
    (open ? open.options.name || open.dialect?.clientId : closed.name || closed.mqttClient) ?? ''
  );
}

function searchedText(entry: ConnEntry): string {
  const { cid, host, port, user, account, lang, transport } = connSource(entry, false);
  const who = `${cid}\n${nameOf(entry)}\n${account || globalAccountName}\n${user}`;
  return `${who}\n${host}:${port}\n${lang}\n${transport}\n${entry.closed?.reason ?? ''}`;
}

function* entriesOf(context: MonitorContext, state: string): Generator<ConnEntry> {
  if (state !== 'closed') for (const open of context.connections()) yield { open };
  if (state !== 'open')
    for (const closed of Array.from(context.closedConnections.all())) yield { closed };
}

function entryOf(context: MonitorContext, cid: number): ConnEntry | undefined {
  for (const entry of entriesOf(context, 'all')) {
    if ((entry.open?.id ?? entry.closed?.cid) === cid) return entry;
  }
  return undefined;
}

type AnySubscription = Subscription | ClosedSubscription;

export function buildSubscriptions(from: Dashboard, query: Query) {
  const entry = entryOf(from.context, Number(query.uint('cid')));
  const subs: Iterable<AnySubscription> = (entry?.open ?? entry?.closed)?.subs.values() ?? [];
  const rowOf = (sub: AnySubscription) => subscriptionRow(from, sub);
  return listPage(
    subs,
    {
      keys: {
        subject: (sub) => sub.subject,
        msgs: (sub) => rowOf(sub).msgs,
        rate: (sub) => rowOf(sub).rate,
      },
      textOf: ({ subject, queue }) => utf8FromLatin1(`${subject}\n${queue}`),
      rowOf,
    },
    query,
  );
}

export function subscriptionRow({ rates }: Dashboard, sub: AnySubscription): SubscriptionRow {
  const isOpen = 'delivered' in sub;
  return {
    subject: utf8FromLatin1(sub.subject),
    queue: utf8FromLatin1(sub.queue),
    msgs: isOpen ? sub.delivered : sub.msgs,
    rate: isOpen ? rates.delivered.of(sub, sub.delivered) : undefined,
  };
}
