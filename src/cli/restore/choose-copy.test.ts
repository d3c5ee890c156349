import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeCopy } from '../../jetstream/recovery/recovery-protocol.ts';
import { chooseCopy, doubtsAbout, type FoundCopy } from './choose-copy.ts';

const usual = { created: '2027-01-01T00:00:00Z', deletedMs: 1, replicas: 3, term: 2, index: 9 };
const copyOn = (server: string, own: Partial<FoundCopy> = {}): FoundCopy => ({
  ...decodeCopy({ ...usual, lastSequence: 5, ...own }),
  server,
});

const worse: Record<string, Partial<FoundCopy>> = {
  'an earlier stream of the name': { created: '2026-01-01T00:00:00Z', term: 7 },
  'a deposed leader with more messages': { term: 1, index: 20, lastSequence: 16 },
  'a shorter log': { index: 8 },
  'a damaged replica': { isFaulty: true, index: 10 },
  'a server that was away': { wasAway: true, term: 3 },
  'an unreadable copy': { error: 'damaged', index: 10 },
  'a copy that was not deleted': { deletedMs: 0, index: 10 },
};

for (const [name, own] of Object.entries(worse)) {
  test(`${name} is not chosen`, () => {
    const copies = [copyOn('worse', own), copyOn('better')];
    assert.equal(chooseCopy(copies)?.server, 'better');
    assert.equal(chooseCopy(copies.reverse())?.server, 'better');
  });
}

test('the operator chooses between copies that were not deleted', () => {
  const copies = [copyOn('n1', { deletedMs: 0 }), copyOn('n2', { deletedMs: 0 })];
  assert.equal(chooseCopy(copies), undefined);
  assert.equal(chooseCopy(copies.slice(1))?.server, 'n2');
});

test('what may be missing is named', () => {
  const doubts = (...all: FoundCopy[]): string => [...doubtsAbout(all[0]!, all)].join();
  assert.equal(doubts(copyOn('n1'), copyOn('n2')), '');
  assert.match(doubts(copyOn('n1'), copyOn('n2', { wasAway: true })), /only 1 of its 3/);
  assert.match(doubts(copyOn('n1'), copyOn('n2', { consumers: ['C'] })), /again: C$/);
  assert.match(doubts(copyOn('n1'), copyOn('n2', { lastSequence: 6 })), /n2 has later/);
  assert.match(doubts(copyOn('n1', { isFaulty: true })), /waiting for a repair/);
});
