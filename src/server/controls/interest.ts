/** Whether clients have subscribed to a subject. The server's own subscriptions, such as those of streams, do not count. */

import type { Account } from '../../account/account.ts';
import { type Connection, connectionKinds } from '../../connection/connection.ts';
import { matchesSubject } from '../../subject/match.ts';
import { roles, type Subscription } from '../../subject/subscription.ts';
import { wireSubject } from '../../subject/tokens.ts';
import type { Server } from '../server.ts';
import { namesOrNone } from './deadline.ts';
import { textOfSubject } from './recorder.ts';

/** Says what there is instead. Undefined: a client has subscribed, and all of these servers know of it. */
export function missingInterest(
  servers: readonly Server[],
  subject: string,
  isWanted: (account: Account) => boolean,
): string | undefined {
  const places = servers.flatMap((server) =>
    [...server.accounts.all()].filter(isWanted).map((account) => ({ server, account })),
  );
  const found = places.find(({ account }) => matching(account, subject).some(isOfClient));
  if (found === undefined) {
    const all = places.flatMap(({ account }) =>
      account.sublist.reverseMatch('>').filter(isOfClient),
    );
    return `no client has a subscription that covers it. Clients have these subscriptions: ${namesOrNone(all.map((sub) => textOfSubject(sub.subject)))}${hintOf(servers, subject)}`;
  }
  const isFromThere = ({ role, owner }: Subscription): boolean =>
    role === roles.remote && (owner as Connection).link?.remoteName === found.server.serverName;
  const unaware = servers.find((server) => {
    const account = server.accounts.get(found.account.name);
    return (
      server !== found.server &&
      account !== undefined &&
      !matching(account, subject).some(isFromThere)
    );
  });
  return (
    unaware &&
    `${unaware.serverName} has not heard of the subscription on ${found.server.serverName}`
  );
}

/** Names who else would receive a message on the subject. */
function hintOf(servers: readonly Server[], subject: string): string {
  const accounts = servers.flatMap((server) => [...server.accounts.all()]);
  const other = accounts.find((account) => matching(account, subject).some(isOfClient));
  if (other !== undefined) return `. A client in the account ${other.name} has one`;
  const stream = servers
    .flatMap(({ jetstream }) => [...(jetstream?.current?.accounts.values() ?? [])])
    .flatMap(({ streams }) => [...streams.values()])
    .find(({ config }) =>
      config.subjects?.some((one) => matchesSubject(wireSubject(one), subject)),
    );
  return stream === undefined
    ? ''
    : `. The stream ${stream.name} stores it; to wait for a worker, use pulling()`;
}

function matching({ sublist }: Account, subject: string): Subscription[] {
  const { plain, groups, remotes } = sublist.matchString(subject);
  return [
    ...plain.subs,
    ...remotes,
    ...groups.flatMap((group) => [...group.members.subs, ...group.remotes]),
  ];
}

/** A leaf node does not say who has subscribed behind it. */
function isOfClient({ role, owner }: Subscription): boolean {
  const { kind } = owner as Partial<Connection>;
  if (role === roles.remote) return kind === connectionKinds.leaf;
  return (role === roles.client || role === roles.imported) && kind === connectionKinds.client;
}
