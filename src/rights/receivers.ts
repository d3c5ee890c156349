/** What the streams and subscriptions of an account tell about a message that a guard holds back. */
import type { Account } from '../account/account.ts';
import { type Json, objectOf } from '../base/foreign-json.ts';
import { utf8FromLatin1 } from '../base/go-json.ts';
import type { Connection } from '../connection/connection.ts';
import type { Deliverer } from '../deliver/deliver.ts';
import type { JsAccount } from '../jetstream/local/js-account.ts';
import { subjectsCollide } from '../subject/match.ts';
import { roles, type Subscription } from '../subject/subscription.ts';
import { wireSubject } from '../subject/tokens.ts';
import { takesAllInboxes } from './delivery-screen.ts';
import type { Here } from './inquiry.ts';
import { policyOf } from './policy.ts';

function subscriptionsFor({ sublist }: Account, subject: string): Subscription[] {
  const { plain, groups, remotes } = sublist.matchString(subject);
  const members = groups.flatMap((group) => [...group.members.subs, ...group.remotes]);
  return [...plain.subs, ...remotes, ...members];
}

/** The account in this server's JetStream, which knows the streams of all members. */
export type JsOf = (account: Account) => JsAccount | undefined;

export function hereOf(deliverer: Deliverer, account: Account, jsOf: JsOf): Here {
  /** Counters are frequent, and stay with their stream. */
  let last = '';
  return {
    configOf(stream) {
      const js = jsOf(account);
      return js === undefined ? null : (js.configOf(utf8FromLatin1(stream)) as Json | undefined);
    },
    streamsOn(filter) {
      const js = jsOf(account);
      if (!js?.isSubjectTaken([utf8FromLatin1(filter)], undefined)) return [];
      const listens = (config: { subjects?: readonly string[] | undefined } | undefined) =>
        config?.subjects?.some((one) => subjectsCollide(wireSubject(one), filter));
      const known = /[*>]/.test(filter) ? undefined : js.configOf(last);
      const found = listens(known) ? [known!] : [...js.configs()].filter(listens);
      last = found[0]?.name ?? last;
      return found.map(objectOf);
    },
    isOnlyForClients: (subject) =>
      deliverer.beyond === null &&
      subscriptionsFor(account, subject).every(({ role }) => role === roles.client),
    leadsToConsumer: (subject) =>
      subscriptionsFor(account, subject).some((sub) => /^\$JS\.ACK\..*[*>]$/.test(sub.subject)),
    keepsSubjects: () => jsOf(account)?.js.cluster?.allHave('keep_subjects') ?? !!jsOf(account),
  };
}

export interface Reception {
  /** The connection's subscriptions on the destination. Like the others, they leave out those that only overhear. */
  readonly own: readonly Subscription[];
  readonly isAlone: boolean;
  /** Another client of this server listens on the destination, and may read the message. */
  readonly isTaken: boolean;
}

/** For a message on `subject` to `to` that was withheld from the connection. */
export function receptionOf(connection: Connection, to: string, subject = to): Reception {
  const subs = subscriptionsFor(connection.account, to).filter(
    (sub) => !takesAllInboxes(sub.subject),
  );
  const own = subs.filter(({ owner }) => owner === connection);
  const isTaken = subs.some(
    ({ role, owner }) =>
      role === roles.client && owner !== connection && readsAnyway(owner as Connection, subject),
  );
  return { own, isAlone: own.length === subs.length, isTaken };
}

function readsAnyway({ guard, permissions }: Connection, subject: string): boolean {
  if (guard === null || permissions === undefined) return true;
  const { hasRights, hidden } = policyOf(permissions);
  return !hasRights && hidden.touching(subject) === undefined;
}
