/**
 * Who may use a client id that has a session. A new connection can read, empty or delete that session, and ends the connection that
 * has it. So another user needs the rights for all that the session holds. That leaves a device free to change its login.
 */

import { goQuote } from '../../base/go-quote.ts';
import type { Connection } from '../../connection/connection.ts';
import { lineValue } from '../message/headers.ts';
import type { JsClient } from '../stored/js-client.ts';
import { streams, unreleasedSubject } from '../stored/names.ts';
import { Refusal, reasons } from '../wire/codes.ts';
import { Span } from '../wire/span.ts';
import { partsOf } from './filter.ts';
import type { SessionRecord } from './record.ts';

export interface Login {
  readonly connection: Pick<Connection, 'permissions' | 'guard'>;
  /** The hashes of its user's name and of its permissions; empty without them. */
  readonly user: string;
  readonly rights: string;
}

export function foreignSession(id: string): Refusal {
  return new Refusal(
    reasons.notAuthorized,
    `the session of client ID ${goQuote(id)} belongs to a user with other permissions: choose another ID, or end that session by a clean start as a user without permissions`,
  );
}

/** A user whose name is the client id always gets it, so that no other device can occupy it first. */
function isLikeOwner({ user, rights }: Login, record: SessionRecord): boolean {
  if (rights === '' || rights === record.rights) return true;
  return user !== '' && (user === record.owner || user === record.hash);
}

/** Only the guard knows the rights on buckets and object stores. */
function mayPublish({ connection: { permissions, guard } }: Login, subject: string): boolean {
  const verdict = guard?.admitsAtOnce(Span.of(subject), '', Span.of(''));
  return verdict ?? permissions?.canPublish(subject) !== false;
}

function mayUseAll(login: Login, record: SessionRecord): boolean {
  const { permissions } = login.connection;
  if (permissions === undefined) return true;
  const parts = [...record.filters.values()].flatMap(partsOf);
  const allowed = parts.filter(({ subject, group }) => permissions.canSubscribe(subject, group));
  // nats-server records no owner. This may be that user, with fewer rights than before.
  if (record.owner === '') return parts.length === 0 || allowed.length > 0;
  const will = (record.liveWill ?? record.will)?.message.subject.text();
  return (
    allowed.length === parts.length &&
    !parts.some(({ subject, group }) => permissions.denyFilterFor(subject, group)) &&
    (will === undefined || mayPublish(login, will))
  );
}

/** Whether it may end the connection that has the session. Without filters, nothing shows that it is the same device. */
export function mayReplace(login: Login, record: SessionRecord): boolean {
  if (isLikeOwner(login, record)) return true;
  return (record.filters.size > 0 || record.owner === '') && mayUseAll(login, record);
}

/** Throws a Refusal unless it may resume or delete the stored session. */
export async function checkOwner(js: JsClient, login: Login, record: SessionRecord): Promise<void> {
  const lasts = record.expirySeconds > 0 && record.endMs > js.host.expiryClock.nowMs();
  if (!lasts || isLikeOwner(login, record)) return;
  if (!mayUseAll(login, record)) throw foreignSession(record.id);
  if (record.owner === '') return;
  for await (const { lines } of js.loadAll(streams.unreleased, unreleasedSubject(record.id, '*'))) {
    const subject = lineValue(lines, 'Nmqtt-Subject');
    if (subject !== undefined && !mayPublish(login, subject)) throw foreignSession(record.id);
  }
}
