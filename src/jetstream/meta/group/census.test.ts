import assert from 'node:assert/strict';
import { test } from 'node:test';
import { firstSize, type SeenServer } from './census.ts';

/** A capital letter has JetStream; the letter is the cluster. */
function seen(letters: string): SeenServer[] {
  return letters.split('').map((letter, at) => ({
    name: `n${at}`,
    cluster: letter.toLowerCase(),
    hasJetStream: letter !== letter.toLowerCase(),
  }));
}

for (const [what, listed, letters, size] of [
  ['all have JetStream', { a: 3 }, 'AAA', 3],
  ['one has not come', { a: 3 }, 'AA', 3],
  ['two have no JetStream', { a: 5 }, 'AAAaa', 3],
  ['the one that has not come may have JetStream', { a: 5 }, 'AAAa', 5],
  ['a cluster has no JetStream', { a: 3, b: 1 }, 'AAAb', 3],
  ['unlisted servers do not stand in for a silent cluster', { a: 3, b: 1, c: 3 }, 'AAAbbbb', 7],
  ['all were found through a seed without JetStream', { a: 1 }, 'AAAa', 3],
  ['one server is no cluster', { a: 3 }, 'Aaa', 2],
] as const) {
  test(`the first election needs ${size} votes: ${what}`, () => {
    assert.equal(firstSize(new Map(Object.entries(listed)), seen(letters)), size);
  });
}
