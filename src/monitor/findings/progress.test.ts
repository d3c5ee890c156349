import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ConsumerFacts } from '../survey/facts.ts';
import { lastProgressMs } from './progress.ts';

const lastAckedMs = 2000;
const lastDeliveredMs = 9000;

type Case = [
  what: string,
  isProgress: boolean,
  Pick<ConsumerFacts, 'oldest' | 'unacked' | 'redelivered'>,
];

// nats-server does not report the oldest unacknowledged message, so its counts have to do.
// biome-ignore format: a table
const cases: Case[] = [
  ['the oldest message was delivered once', true, { oldest: { sequence: 4, deliveries: 1 }, unacked: 1, redelivered: 0 }],
  ['the oldest message was delivered again', false, { oldest: { sequence: 4, deliveries: 2 }, unacked: 1, redelivered: 1 }],
  ['only messages that were given up were delivered again', true, { oldest: { sequence: 4, deliveries: 1 }, unacked: 1, redelivered: 3 }],
  ['nats-server reports pending messages and redeliveries', false, { oldest: undefined, unacked: 1, redelivered: 1 }],
  ['nats-server reports no redeliveries', true, { oldest: undefined, unacked: 1, redelivered: 0 }],
  ['nats-server reports redeliveries, but nothing is pending', true, { oldest: undefined, unacked: 0, redelivered: 1 }],
];

for (const [what, isProgress, counts] of cases) {
  test(`the last delivery ${isProgress ? 'counts' : 'does not count'} as progress if ${what}`, () => {
    const facts = { ...counts, createdMs: 1000, lastAckedMs, lastDeliveredMs } as ConsumerFacts;
    assert.equal(lastProgressMs(facts, 0), isProgress ? lastDeliveredMs : lastAckedMs);
  });
}
