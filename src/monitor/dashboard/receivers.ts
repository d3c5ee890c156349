/**
 * /ui/receivers: the clients that a consumer's messages go to at this moment. The subscriptions for its inboxes lead to clients
 * of this server, and to other servers, which are asked if the whole cluster may be shown.
 */
import { isObject, listOf, textOf } from '../../base/foreign-json.ts';
import { utf8FromLatin1 } from '../../base/go-json.ts';
import { joinHostPort } from '../../base/go-url.ts';
import { Connection, connectionKinds } from '../../connection/connection.ts';
import type { Subscription } from '../../subject/subscription.ts';
import { isValidLiteralSubject } from '../../subject/validate.ts';
import type { MonitorContext } from '../context.ts';
import { askDocument, requestSubject } from '../survey/ask-server.ts';
import { amountOf } from '../survey/bare-facts.ts';
import { textLengthMax } from '../survey/decode-facts.ts';
import { inboxesMax } from '../survey/facts.ts';
import type { ConsumerRow } from '../survey/rows.ts';
import { nameOf } from './connections.ts';
import { type ReceiverRow, rowsPerPage } from './documents.ts';

export async function findReceivers(
  context: MonitorContext,
  consumer: ConsumerRow,
  mayAsk: boolean,
): Promise<ReceiverRow[]> {
  const found: ReceiverRow[] = [];
  const questions = new Map<string, () => Promise<ReceiverRow[]>>();
  for (const { owner, subject } of subscriptionsOf(context, consumer)) {
    if (!(owner instanceof Connection)) continue;
    const { remoteId = '', remoteName = '' } = owner.link ?? {};
    if (owner.kind === connectionKinds.client) found.push(ownClient(context, owner));
    else if (!mayAsk || owner.kind !== connectionKinds.route) found.push(behind(remoteName));
    else {
      const ask = () => clientsOf(context, { remoteId, remoteName }, consumer.account, subject);
      questions.set(`${remoteId} ${subject}`, ask);
    }
  }
  const asked = [...questions.values()].slice(0, inboxesMax).map((ask) => ask());
  const all = found.concat(...(await Promise.all(asked)));
  return [...new Map(all.map((row) => [`${row.cid} ${row.server}`, row])).values()].slice(
    0,
    rowsPerPage,
  );
}

/** Only of a device that is connected here, whose id /connz tells as well. */
export function deviceOf(context: MonitorContext, row: ConsumerRow): string | undefined {
  if (!row.stream.startsWith('$MQTT_')) return undefined;
  const ids = new Set<string>();
  for (const { owner } of subscriptionsOf(context, row)) {
    if (owner instanceof Connection && owner.dialect) ids.add(owner.dialect.clientId);
  }
  return ids.size === 1 ? [...ids][0] : undefined;
}

function* subscriptionsOf(context: MonitorContext, row: ConsumerRow): Generator<Subscription> {
  const sublist = context.account(row.account)?.sublist;
  for (const inbox of row.inboxes.filter(isValidLiteralSubject)) {
    if (sublist === undefined) return;
    const { plain, remotes, groups } = sublist.matchString(inbox);
    const members = groups.flatMap((group) => [...group.members.subs, ...group.remotes]);
    yield* [...plain.subs, ...remotes, ...members].slice(0, rowsPerPage);
  }
}

function ownClient(context: MonitorContext, open: Connection): ReceiverRow {
  return {
    server: context.info().server_name,
    cid: open.id,
    name: nameOf({ open }),
    address: joinHostPort(open.remoteHost, open.remotePort),
  };
}

const behind = (server: string): ReceiverRow => ({ server, cid: 0, name: '', address: '' });

async function clientsOf(
  context: MonitorContext,
  { remoteId, remoteName }: { remoteId: string; remoteName: string },
  account: string,
  subject: string,
): Promise<ReceiverRow[]> {
  const options = { acc: account, filter_subject: utf8FromLatin1(subject), limit: rowsPerPage };
  const connz = await askDocument(context, requestSubject(remoteId, 'CONNZ'), options);
  const clients = listOf(connz?.connections).slice(0, rowsPerPage).filter(isObject);
  if (clients.length === 0) return [behind(remoteName)];
  return clients.map(({ cid, name, mqtt_client, ip, port }) => ({
    server: remoteName,
    cid: amountOf(cid),
    name: (textOf(name) || textOf(mqtt_client)).slice(0, textLengthMax),
    address: joinHostPort(textOf(ip).slice(0, textLengthMax), amountOf(port)),
  }));
}
