/** A node with very many children neither grows nor is walked in one step. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Sublist } from './sublist.ts';
import { Subscription } from './subscription.ts';
import { TrieNode } from './trie.ts';

function subscribe(sublist: Sublist, subject: string): Subscription {
  const sub = new Subscription({}, subject, '', '1');
  sublist.insert(sub);
  return sub;
}

/** Counts how often the chain of buckets is followed through it. */
function watched(node: TrieNode, onRead: () => void): TrieNode {
  let next: TrieNode | null = null;
  return Object.defineProperty(node, 'nextInBucket', {
    get() {
      onRead();
      return next;
    },
    set(value: TrieNode | null) {
      next = value;
    },
  });
}

test('a new child moves only a few others', () => {
  const parent = new TrieNode('', 0);
  const hashOf = (n: number): number => Math.imul(n, 0x9e3779b1) >>> 8;
  let reads = 0;
  for (let n = 0; n < 10_000; n++) {
    const child = watched(new TrieNode(`${n}`, hashOf(n)), () => reads++);
    reads = 0;
    parent.addChild(child);
    assert.ok(reads < 30, `child ${n}`);
    const older = n >> 1;
    assert.equal(parent.child(`${older}`, hashOf(older))?.label, `${older}`);
  }
});

test('a walk in pieces takes the children in parts, and meets what stays once while the table changes', (t) => {
  const sublist = new Sublist(1);
  const subs = Array.from({ length: 16_400 }, (_, n) => subscribe(sublist, `d.${n}.x`));
  assert.equal(sublist.all().length, subs.length);
  const collect = t.mock.method(TrieNode.prototype, 'collectChildren');
  sublist.pieces(512).next();
  assert.ok(collect.mock.calls.every(({ arguments: [waiting] }) => waiting.length < 2048));
  collect.mock.restore();
  const met: Subscription[] = [];
  let added = 0;
  for (const piece of sublist.pieces(512)) {
    met.push(...piece);
    for (let i = 0; i < 1000 && added < 20_000; i++, added++) {
      subscribe(sublist, added % 10 === 0 ? `d.${added}.y` : `d.new${added}`);
      if (added % 10 === 5) sublist.remove(subs[added] ?? subs[5]!);
    }
  }
  const once = new Set(met);
  assert.equal(once.size, met.length);
  assert.ok(subs.every((sub, n) => n % 10 === 5 || once.has(sub)));
  assert.equal(sublist.all().length, sublist.count);
});

test('a walk meets the last child of a wide node once', () => {
  for (let stays = 0; stays < 10; stays++) {
    const sublist = new Sublist(1);
    const subs = Array.from({ length: 5000 }, (_, n) => subscribe(sublist, `d.${n}`));
    const walk = sublist.pieces(2500);
    const first = walk.next().value ?? [];
    for (const sub of subs) if (sub !== subs[stays]) sublist.remove(sub);
    assert.equal([first, ...walk].flat().filter((sub) => sub === subs[stays]).length, 1);
  }
});
