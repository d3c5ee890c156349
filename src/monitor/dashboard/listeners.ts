/** /ui/listeners: the clients, streams and other servers that have subscribed to `subject`, which may have wildcards. */
import type { Account } from '../../account/account.ts';
import { utf8FromLatin1 } from '../../base/go-json.ts';
import { kindTexts } from '../../connection/client-info.ts';
import { Connection, connectionKinds } from '../../connection/connection.ts';
import { subjectsCollide } from '../../subject/match.ts';
import { roles } from '../../subject/subscription.ts';
import { isValidSubject } from '../../subject/validate.ts';
import type { MonitorContext } from '../context.ts';
import { BadArgumentError, type Query } from '../query.ts';
import { nameOf, subscriptionRow } from './connections.ts';
import type { Dashboard } from './dashboard.ts';
import type { ListenerRow } from './documents.ts';
import { type ListRules, listPage } from './list-page.ts';
import { type Found, subscriptionsOf } from './subjects.ts';

export function buildListeners(from: Dashboard, query: Query) {
  const { context } = from;
  const subject = query.latin1('subject');
  if (!isValidSubject(subject)) {
    throw new BadArgumentError(
      'A subject consists of tokens separated by dots, without spaces, such as orders.eu.1',
    );
  }
  function* piecesOf(account: Account) {
    yield* account.sublist.pieces();
    yield* context.gateways?.()?.beyond.of(account.name)?.pieces() ?? [];
  }
  const found = subscriptionsOf(
    [...context.accounts()],
    (own) => subjectsCollide(subject, own),
    piecesOf,
  );
  return listPage(found, listenerRules(from), query);
}

function listenerRules(from: Dashboard): ListRules<Found, ListenerRow> {
  return {
    keys: {
      subject: ({ sub }) => sub.subject,
      msgs: ({ sub }) => sub.delivered,
      rate: ({ sub }) => subscriptionRow(from, sub).rate,
    },
    textOf: ({ sub: { subject, queue, owner } }) =>
      `${utf8FromLatin1(`${subject}\n${queue}`)}\n${owner instanceof Connection ? nameOf({ open: owner }) : ''}`,
    rowOf: (found) => ({
      ...subscriptionRow(from, found.sub),
      account: found.account.name,
      cid: undefined,
      ...ownerOf(from.context, found),
    }),
  };
}

function ownerOf(
  context: MonitorContext,
  found: Found,
): { kind: string; name: string; cid?: number; account?: string } {
  const { owner, role } = found.sub;
  if (owner instanceof Connection) {
    const { kind, id, account, link } = owner;
    // What a client imports stands in the account that exports it.
    if (kind === connectionKinds.client)
      return { kind: 'Client', name: nameOf({ open: owner }), cid: id, account: account.name };
    const gateway = context.gateways?.()?.outbound.find(({ connection }) => connection === owner);
    return { kind: kindTexts[kind], name: gateway?.cluster.name ?? link?.remoteName ?? '' };
  }
  if (role === roles.service) return { kind: 'Service import', name: '' };
  const stream = streamOf(context, found);
  return { kind: stream === undefined ? 'Server' : 'Stream', name: stream ?? '' };
}

/** No two streams of an account have the same subject. */
function streamOf(context: MonitorContext, { account, sub }: Found): string | undefined {
  const subject = utf8FromLatin1(sub.subject);
  for (const stream of context.jetstream?.()?.account(account.name)?.streams.values() ?? []) {
    if (stream.config.subjects?.includes(subject)) return stream.name;
  }
  return undefined;
}
