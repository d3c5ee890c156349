import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bestCopy } from './best-copy.ts';
import { type CopyReport, copyReport } from './copy-report.ts';

type Occasion = Parameters<typeof bestCopy>[1];
type Fields = Partial<CopyReport>;

const usual: Record<Occasion, Fields> = {
  poll: { state: 'unverified', lastSequence: 9, messages: 5 },
  memory: { lastSequence: 9 },
  repair: { state: 'damaged', lastSequence: 9, messages: 5 },
  restore: {
    created: '2027-01-01T00:00:00Z',
    deletedMs: 1,
    term: 2,
    index: 9,
    lastSequence: 5,
    consumers: ['C'],
  },
};

const copyOn = (server: string, occasion: Occasion, own: Fields = {}): CopyReport =>
  copyReport(server, { ...usual[occasion], ...own });

/** The server that is chosen, which must not depend on the order of the reports. */
function chosen(occasion: Occasion, ...copies: CopyReport[]): string | undefined {
  const best = bestCopy(copies, occasion);
  assert.equal(bestCopy(copies.toReversed(), occasion), best);
  return best?.server;
}

/** Each of these copies loses against the usual one, although most are better in a later criterion. */
// biome-ignore format: a table
const worse: [Occasion, string, Fields][] = [
  ['poll',    'a shorter copy with more messages',     { lastSequence: 8, messages: 8 }],
  ['poll',    'a copy with fewer messages',            { messages: 4 }],
  ['poll',    'a longer copy that is damaged',         { state: 'damaged', lastSequence: 10 }],
  ['poll',    'a longer copy that lacks messages',     { state: 'lacking', lastSequence: 10 }],
  ['poll',    'a longer copy that is being filled',    { state: 'fetching', lastSequence: 10 }],
  ['memory',  'a shorter copy',                        { lastSequence: 8 }],
  ['repair',  'a shorter copy with more messages',     { lastSequence: 8, messages: 8 }],
  ['repair',  'a shorter copy with a milder fault',    { state: 'unverified', lastSequence: 8 }],
  ['repair',  'a copy with fewer messages',            { messages: 4 }],
  ['repair',  'a longer copy that is outvoted',        { state: 'outvoted', lastSequence: 10 }],
  ['repair',  'a longer copy that is being filled',    { state: 'fetching', lastSequence: 10 }],
  ['restore', 'an earlier stream of the name',         { created: '2026-01-01T00:00:00Z', term: 7 }],
  ['restore', 'an unreadable copy',                    { error: 'damaged', term: 3 }],
  ['restore', 'a damaged replica',                     { isFaulty: true, term: 3 }],
  ['restore', 'a server that was away',                { wasAway: true, term: 3 }],
  ['restore', 'a deposed leader with more messages',   { term: 1, index: 20, lastSequence: 16 }],
  ['restore', 'a shorter log',                         { index: 8, lastSequence: 6 }],
  ['restore', 'a shorter copy with more consumers',    { lastSequence: 4, consumers: ['C', 'D'] }],
  ['restore', 'a copy with fewer consumers',           { consumers: [], messages: 5 }],
  ['restore', 'a copy that was not deleted',           { deletedMs: 0, term: 3 }],
];

for (const [occasion, name, own] of worse) {
  test(`${occasion}: ${name} is not chosen`, () => {
    assert.equal(chosen(occasion, copyOn('A', occasion, own), copyOn('B', occasion)), 'B');
    assert.equal(chosen(occasion, copyOn('B', occasion, own), copyOn('A', occasion)), 'A');
  });
}

test('servers break a tie as the previous release does, and a command takes the first copy that it has found', () => {
  const equals = (occasion: Occasion) => ['B', 'a', 'A'].map((id) => copyOn(id, occasion));
  assert.equal(chosen('poll', ...equals('poll')), 'A');
  assert.equal(chosen('memory', ...equals('memory')), 'a');
  assert.equal(bestCopy(equals('repair'), 'repair')?.server, 'B');
  assert.equal(bestCopy(equals('restore'), 'restore')?.server, 'B');
});

test('poll: nothing is chosen while a replica may lead, even a shorter one', () => {
  const sound = copyOn('B', 'poll', { state: 'sound', lastSequence: 1 });
  assert.equal(chosen('poll', copyOn('A', 'poll'), sound), undefined);
});

test('only an operator chooses a copy that is known to lack messages', () => {
  for (const state of ['lacking', 'damaged', 'outvoted']) {
    assert.equal(chosen('poll', copyOn('A', 'poll', { state })), undefined);
    assert.equal(chosen('repair', copyOn('A', 'repair', { state })), 'A');
  }
});

test('restore: the newest stream comes before a readable copy, and that before a current one', () => {
  const unreadable = copyOn('A', 'restore', { error: 'damaged' });
  const earlier = copyOn('B', 'restore', { created: '2026-01-01T00:00:00Z' });
  assert.equal(chosen('restore', unreadable, earlier), 'A');
  assert.equal(chosen('restore', unreadable, copyOn('B', 'restore', { wasAway: true })), 'B');
});

test('restore: the operator chooses between copies that were not deleted', () => {
  const copies = ['A', 'B'].map((server) => copyOn(server, 'restore', { deletedMs: 0 }));
  assert.equal(chosen('restore', ...copies), undefined);
  assert.equal(chosen('restore', copies[1]!), 'B');
});
