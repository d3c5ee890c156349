/** How a message that a hub has held (leaf-border.ts) reaches the leaf nodes that it was kept from. */
import { type Connection, connectionKinds } from '../../connection/connection.ts';
import type { Deliverer } from '../../deliver/deliver.ts';
import type { Passage } from '../../deliver/forward.ts';
import { marksAdmit, notForMark } from '../../deliver/holds.ts';
import type { QueueMatch } from '../../subject/match-result.ts';
import { type Subscription, scopes } from '../../subject/subscription.ts';

/** The queue groups that get the message at once, because they have members outside that cluster. */
export function groupsServedElsewhere(
  { beyond }: Deliverer,
  { from, account, matched, msg, origin }: Passage,
  cluster: string,
): string[] {
  const marks = [notForMark(cluster)];
  const isElsewhere = (sub: Subscription): boolean =>
    marksAdmit(marks, sub) && sub.owner !== from && (origin === '' || sub.origin !== origin);
  const mayCross = from?.kind !== connectionKinds.gateway;
  const isServed = ({ name, members, remotes }: QueueMatch): boolean =>
    members.subs.some(({ scope }) => scope !== scopes.entrance) ||
    remotes.some(isElsewhere) ||
    (mayCross && beyond?.wants(account, msg.destination(), name) === true);
  return matched.groups.filter(isServed).map(({ name }) => name);
}

/** The first mark of the passage names the cluster. Returns whether there was a way. */
export function toLeafCluster(
  deliverer: Deliverer,
  passage: Passage,
  servedGroups: readonly string[],
): boolean {
  const { from, matched, msg, imported, marks = [] } = passage;
  const isRouted = from?.kind === connectionKinds.route && from.link?.messageReturns === false;
  const chosen =
    !from?.link || imported || from.link.messageReturns ? undefined : msg.chosenQueues();
  const served = new Set(servedGroups);
  const isHere = ({ owner }: Subscription): boolean =>
    (owner as Connection).kind === connectionKinds.leaf && !(owner as Connection).link!.spoke;
  const picks = matched.groups.flatMap(({ name, remotes }) => {
    if (served.has(name) || chosen?.has(name) === false) return [];
    const members = isRouted ? remotes.filter(isHere) : remotes;
    // The server that has chosen this one may not have known the cluster of the member.
    const other = isRouted ? members[0] : undefined;
    return members.find((sub) => marksAdmit(marks, sub)) ?? other ?? [];
  });
  return deliverer.forwardOnly(passage, picks);
}
