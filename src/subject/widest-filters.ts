import { createHash } from 'node:crypto';
import { isSubsetMatch } from './match.ts';
import { Sublist } from './sublist.ts';
import { Subscription } from './subscription.ts';
import { hasWildcard, wireSubject } from './tokens.ts';

/** Of valid filters: each once, and none that is a subset of another. It does not compare each with each. */
export function widestFilters(filters: readonly string[]): string[] {
  const distinct = [...new Set(filters)];
  const wide = distinct.filter(hasWildcard);
  if (wide.length === 0 || distinct.length === 1) return distinct;
  // The seed follows from the filters, so nobody can choose tokens that collide under it.
  const sublist = new Sublist(
    createHash('sha256').update(wide.join(' ')).digest().readInt32LE(),
    false,
  );
  for (const filter of wide)
    sublist.insert(new Subscription(sublist, wireSubject(filter), '', filter));
  return distinct.filter((filter) => {
    // As a subject, a `>` is matched by a `*` too, which does not cover it.
    const { subs } = sublist.matchString(wireSubject(filter)).plain;
    return !subs.some(({ sid: other }) => other !== filter && isSubsetMatch(filter, other));
  });
}
