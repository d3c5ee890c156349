import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type CopyReport, copyReport } from '../../jetstream/replication/check/copy-report.ts';
import { doubtsAbout } from './copy-doubts.ts';

const usual = { created: '2027-01-01T00:00:00Z', deletedMs: 1, replicas: 3, term: 2, index: 9 };
const copyOn = (server: string, own: Partial<CopyReport> = {}): CopyReport =>
  copyReport(server, { ...usual, lastSequence: 5, ...own });

test('what may be missing is named', () => {
  const doubts = (...all: CopyReport[]): string => [...doubtsAbout(all[0]!, all)].join();
  assert.equal(doubts(copyOn('n1'), copyOn('n2')), '');
  assert.match(doubts(copyOn('n1'), copyOn('n2', { wasAway: true })), /only 1 of its 3/);
  assert.match(doubts(copyOn('n1'), copyOn('n2', { consumers: ['C'] })), /again: C$/);
  assert.match(doubts(copyOn('n1'), copyOn('n2', { lastSequence: 6 })), /n2 has later/);
  assert.match(doubts(copyOn('n1', { isFaulty: true })), /waiting for a repair/);
});
