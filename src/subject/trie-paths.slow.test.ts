import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from '../base/test-support/fast-check.ts';
import { firstSeed, times } from '../base/test-support/seeds.ts';
import { matchesSubject, subjectsCollide } from './match.ts';
import { Sublist } from './sublist.ts';
import { Subscription } from './subscription.ts';
import { TrieNode } from './trie.ts';
import { makePath, prunePath } from './trie-paths.ts';
import { piecesBelow } from './trie-walk.ts';

/** Long, and from few tokens of which one begins like another, so that labels are split and merged at every place. */
const subjectOf = (...tokens: string[]) =>
  fc
    .array(fc.constantFrom('a', 'a', 'a', ...tokens), { minLength: 1, maxLength: 9 })
    .map((list) => list.join('.'));
const pattern = fc
  .tuple(subjectOf('ab', '*', '*a'), fc.constantFrom('', '', '.>'))
  .map((parts) => parts.join(''));
/** A pattern is added, and a number removes one. */
const changes = fc.array(fc.oneof(pattern, pattern, fc.nat()), { minLength: 20, maxLength: 80 });
const runs = { seed: firstSeed, numRuns: 300 * times };
const sidsOf = (subs: readonly Subscription[]): string[] => subs.map(({ sid }) => sid).sort();

function apply(
  target: Pick<Sublist, 'insert' | 'remove'>,
  subs: Subscription[],
  change: string | number,
  sid: number,
): void {
  if (typeof change === 'string') {
    subs.push(new Subscription({}, change, '', String(sid)));
    target.insert(subs.at(-1)!);
  } else if (subs.length > 0) assert.ok(target.remove(subs.splice(change % subs.length, 1)[0]!));
}

function bareTrie() {
  const root = new TrieNode('', 0);
  // All tokens share a bucket.
  const hashOf = (): number => 0;
  const nodes = new Map<Subscription, TrieNode>();
  const insert = (sub: Subscription): void => {
    nodes.set(sub, makePath(root, sub.subject, hashOf));
    nodes.get(sub)!.addSubscription(sub);
  };
  const remove = (sub: Subscription): boolean => {
    const node = nodes.get(sub)!;
    const wasThere = node.removeSubscription(sub);
    prunePath(node);
    return wasThere;
  };
  return { root, insert, remove };
}

test('deep subjects are matched, and found in reverse, as the obvious matcher does it', async () => {
  const probes = fc.array(subjectOf('ab', '*a', '*'), { minLength: 10 });
  await fc.assert(
    fc.property(changes, probes, pattern, (all, subjects, asked) => {
      const [sublist, subs] = [new Sublist(1, false), [] as Subscription[]];
      for (const [i, change] of all.entries()) apply(sublist, subs, change, i);
      for (const subject of [
        ...subjects,
        ...subs.map((sub) => sub.subject.replace(/[*>](?!a)/g, 'a')),
      ]) {
        const wanted = subs.filter((sub) => matchesSubject(sub.subject, subject));
        assert.deepEqual(sidsOf(sublist.matchString(subject).plain.subs), sidsOf(wanted), subject);
      }
      const colliding = subs.filter((sub) => subjectsCollide(asked, sub.subject));
      assert.deepEqual(sidsOf(sublist.reverseMatch(asked)), sidsOf(colliding));
    }),
    runs,
  );
});

test('a subscription has at most three nodes, whatever has come and gone', async () => {
  await fc.assert(
    fc.property(changes, (all) => {
      const [trie, subs] = [bareTrie(), [] as Subscription[]];
      for (const [i, change] of all.entries()) apply(trie, subs, change, i);
      while (subs.length > 0) {
        assert.ok([...piecesBelow(trie.root, 1)].length - 1 < 3 * subs.length);
        apply(trie, subs, 0, 0);
      }
      const { plain, groups, childCount, pwc, fwc } = trie.root;
      assert.deepEqual([plain, groups, childCount, pwc, fwc], [null, null, 0, null, null]);
    }),
    runs,
  );
});

test('a walk that pauses while the trie changes meets what stays exactly once', async () => {
  await fc.assert(
    fc.property(changes, changes, (before, meanwhile) => {
      const [trie, subs] = [bareTrie(), [] as Subscription[]];
      for (const [i, change] of before.entries()) apply(trie, subs, change, i);
      const old = new Set(subs);
      const met: Subscription[] = [];
      for (const piece of piecesBelow(trie.root, 1)) {
        met.push(...piece);
        for (const change of meanwhile.splice(0, 3)) apply(trie, subs, change, -1);
      }
      const stayed = subs.filter((sub) => old.has(sub));
      assert.deepEqual(sidsOf(met.filter((sub) => stayed.includes(sub))), sidsOf(stayed));
    }),
    runs,
  );
});
