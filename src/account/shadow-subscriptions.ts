/**
 * Subscriptions to imported streams. A subscription that overlaps with an imported subject gets a _shadow_ in the
 * exporting account: same owner, queue and sid, with the exporter's subject. It may cover all of the import, a part of
 * it, or overlap with it (`a.*` and `*.b`).
 *
 * If the subscription belongs to a leaf node, so does its shadow. But the shadow has no cluster of origin, because
 * that cluster has not seen the exporter's messages. JetStream uses shadows, too: streams store what is imported, and
 * mirrors and sources may get their messages that way.
 */
import { FilterTree } from '../subject/filter-tree.ts';
import { differBeforeWildcards, isSubsetMatch, isSubsetMatchTokens } from '../subject/match.ts';
import { roles, Subscription } from '../subject/subscription.ts';
import { hasWildcard, splitTokens } from '../subject/tokens.ts';
import type { Account } from './account.ts';
import type { StreamImport } from './imports.ts';

/** Who is interested in something in an account. */
interface Member {
  readonly subs: { values(): Iterable<Subscription> };
}

/** Of what the server itself listens to, members' subscriptions alone come here. */
function wantsStreams({ role }: Subscription): boolean {
  return role === roles.client || role === roles.remote || role === roles.internal;
}

/** Adds the shadows of a subscription of this account. Returns those it added. */
export function addShadows(account: Account, sub: Subscription): readonly Subscription[] {
  const { streamImports } = account;
  if (streamImports.length === 0 || !wantsStreams(sub)) return [];
  const shadows: Subscription[] = [];
  account.streamImportTree ??= new FilterTree(streamImports.map(({ to }) => to));
  for (const index of account.streamImportTree.near(sub.subject)) {
    const imported = streamImports[index]!;
    const subject = interestIn(imported, sub.subject);
    if (subject === undefined) continue;
    const shadow = new Subscription(sub.owner, subject, sub.queue, sub.sid);
    shadow.role = sub.role === roles.client ? roles.imported : sub.role;
    shadow.scope = sub.scope;
    shadow.callback = sub.callback;
    shadow.sink = sub.sink;
    shadow.traceSink = sub.traceSink;
    shadow.imported = imported;
    shadow.filter = sub.filter;
    shadow.weight = sub.weight;
    shadow.leaf = sub.leaf;
    imported.account.sublist.insert(shadow);
    shadows.push(shadow);
  }
  if (shadows.length > 0) sub.shadows = shadows;
  return shadows;
}

export function removeShadows(sub: Subscription): void {
  const { shadows } = sub;
  if (shadows === null) return;
  sub.shadows = null;
  for (const shadow of shadows) {
    shadow.closed = true;
    (shadow.imported as StreamImport).account.sublist.remove(shadow);
  }
}

/** The account's stream imports changed: what its members are interested in follows. */
export function renewShadows(account: Account): void {
  account.streamImportTree = undefined;
  for (const member of [...account.connections, ...account.insiders]) {
    for (const sub of (member as Member).subs.values()) {
      removeShadows(sub);
      addShadows(account, sub);
    }
  }
}

/** The exporter's subject that a local subscription is interested in; undefined: none. */
function interestIn(imported: StreamImport, subject: string): string | undefined {
  const { to } = imported;
  if (differBeforeWildcards(subject, to)) return undefined;
  if (subject === to) return imported.interest(undefined);
  if (isSubsetMatch(subject, to)) return imported.interest(subject);
  if (!hasWildcard(subject)) return undefined;
  if (isSubsetMatch(to, subject)) return imported.interest(undefined);
  const overlap = overlapOf(splitTokens(subject), splitTokens(to));
  return overlap && imported.interest(overlap);
}

/** What both match, as nats-server works it out: wildcards of the first give way to the second. */
function overlapOf(tokens: string[], other: readonly string[]): string | undefined {
  const merged = tokens.map((token, i) => {
    const there = other[i];
    return token === '*' && there !== undefined && there !== '>' ? there : token;
  });
  const last = merged.length - 1;
  if (merged[last] === '>' && other.length >= merged.length) {
    merged.splice(last, 1, ...other.slice(last));
  }
  return isSubsetMatchTokens(merged, other) ? merged.join('.') : undefined;
}
