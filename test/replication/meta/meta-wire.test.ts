/** The bytes of the meta layer. meta-entries.json has entries that nats-server 2.15.2 wrote. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeS2Stream } from '../../../src/codec/s2-stream.ts';
import { Assignments } from '../../../src/jetstream/meta/group/assignments.ts';
import {
  decodeMetaOp,
  decodeMetaSnapshot,
  encodeMetaOp,
  encodeMetaSnapshot,
} from '../../../src/jetstream/meta/group/meta-codec.ts';
import { decodeUsageReport, encodeUsageReport } from '../../../src/jetstream/meta/usage-report.ts';
import { atOnce } from '../../../src/platform/work-turns.ts';
import recorded from './meta-entries.json' with { type: 'json' };

const entries = recorded.map((text) => Buffer.from(text, 'base64'));

test('entries of nats-server are written again byte for byte', () => {
  const textOf = (entry: Buffer): string =>
    String(entry[0] === 9 ? decodeS2Stream(entry.subarray(1), 1 << 20) : entry);
  assert.deepEqual(new Set(entries.map(([op]) => op)), new Set([0, 1, 2, 3, 9, 11]));
  for (const entry of entries)
    assert.equal(textOf(encodeMetaOp(decodeMetaOp(entry))), textOf(entry));
  assert.throws(() => decodeMetaOp(Buffer.of(99)), /unknown meta entry op type: 99/);
});

test('a snapshot keeps the assignments, and nothing of their requests', () => {
  const state = new Assignments(entries.map((entry) => decodeMetaOp(entry).assignment));
  const again = atOnce(decodeMetaSnapshot(atOnce(encodeMetaSnapshot(state))));
  const lasting = (of: Assignments) =>
    [...of.all()].map(({ config, created, group }) => ({ config, created, group }));
  assert.deepEqual(lasting(again), lasting(state));
  assert.ok([...again.all()].every(({ reply, client }) => !reply && !client.user && client.acc));
});

test('a report of usage has all tiers, and is none when it is cut', () => {
  const tiers = new Map([
    ['R1', { memory: 1, store: 2 }],
    ['R3', { memory: 3, store: 2 ** 40 }],
  ]);
  const report = { tiers, apiTotal: 5, apiErrors: 6 };
  const bytes = encodeUsageReport(report);
  assert.equal(bytes.length, 44 + 2 + 24 + 2);
  assert.deepEqual(decodeUsageReport(bytes), report);
  for (let end = 0; end < bytes.length; end++)
    assert.equal(decodeUsageReport(bytes.subarray(0, end)), undefined);
});
