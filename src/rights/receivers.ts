/** What the subscriptions of an account tell about a message that a guard holds back. */
import type { Account } from '../account/account.ts';
import type { Connection } from '../connection/connection.ts';
import type { Deliverer } from '../deliver/deliver.ts';
import { roles, type Subscription } from '../subject/subscription.ts';
import { takesAllInboxes } from './delivery-screen.ts';
import { policyOf } from './policy.ts';

function subscriptionsFor({ sublist }: Account, subject: string): Subscription[] {
  const { plain, groups, remotes } = sublist.matchString(subject);
  const members = groups.flatMap((group) => [...group.members.subs, ...group.remotes]);
  return [...plain.subs, ...remotes, ...members];
}

/** No stream can get a message on this subject, because it leaves neither the server nor the account. */
export function isOnlyForClientsHere(
  { beyond }: Deliverer,
  account: Account,
  subject: string,
): boolean {
  return (
    beyond === null && subscriptionsFor(account, subject).every(({ role }) => role === roles.client)
  );
}

export interface Reception {
  /** False if a leaf node only overhears the delivery. For a client, the screen of its subscription has checked that. */
  readonly isAddressed: boolean;
  /** Another client of this server listens on the destination, and may read the message. */
  readonly isTaken: boolean;
}

/** For a delivery of `subject` to `destination` that was withheld from the connection. */
export function receptionOf(
  connection: Connection,
  destination: string,
  subject: string,
): Reception {
  const subs = subscriptionsFor(connection.account, destination).filter(
    (sub) => !takesAllInboxes(sub.subject),
  );
  return {
    isAddressed: connection.link === null || subs.some(({ owner }) => owner === connection),
    isTaken: subs.some(
      ({ role, owner }) => role === roles.client && readsAnyway(owner as Connection, subject),
    ),
  };
}

function readsAnyway({ guard, permissions }: Connection, subject: string): boolean {
  if (guard === null || permissions === undefined) return true;
  const { hasRights, hidden } = policyOf(permissions);
  return !hasRights && hidden.touching(subject) === undefined;
}
