import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PeerHealth } from './peer-health.ts';
import { type GroupName, listedMax, type OwnGroup, stopVerdict } from './stop-verdict.ts';

const stream: GroupName = { kind: 'stream', account: 'A', stream: 'S' };
const consumer: GroupName = { kind: 'consumer', account: 'A', stream: 'S', consumer: 'C' };

function group(replicas: number, down: number): OwnGroup {
  const others = Array.from({ length: replicas - 1 }, (_, i) => ({
    server: `n${i + 2}`,
    error: i < down ? 'down' : undefined,
  }));
  return { name: stream, quorum: Math.floor(replicas / 2) + 1, others };
}

test('a server may stop while each group keeps a majority, or cannot have one without it', () => {
  const cases: [replicas: number, down: number, safe: boolean, unavailable: number][] = [
    [1, 0, true, 1],
    [2, 0, true, 1],
    [2, 1, false, 0],
    [3, 0, true, 0],
    [3, 1, false, 0],
    [3, 2, false, 0],
    [4, 1, false, 0],
    [5, 1, true, 0],
    [5, 2, false, 0],
  ];
  for (const [replicas, down, ...expected] of cases) {
    const { safe, unavailable_count } = stopVerdict('n1', [group(replicas, down)]);
    assert.deepEqual([safe, unavailable_count], expected, `${down} of ${replicas} are down`);
  }
});

test('a long list is cut, and its count is not', () => {
  const verdict = stopVerdict('n1', Array(listedMax + 1).fill(group(3, 1)));
  assert.deepEqual([verdict.at_risk.length, verdict.at_risk_count], [listedMax, listedMax + 1]);
});

test('an error of another server counts against the replicas that it is about', () => {
  const failing = (error: object): PeerHealth =>
    new PeerHealth({ status: 'error', errors: [error] });
  const cases: [PeerHealth, string][] = [
    [new PeerHealth({ status: 'ok' }), 'meta stream consumer'],
    [new PeerHealth(undefined), ''],
    [new PeerHealth({ status: 'error' }), ''],
    [failing({ type: 'CONNECTION' }), ''],
    [failing({ type: 'JETSTREAM', error: 'no meta leader' }), ''],
    [failing({ type: 'ACCOUNT', account: 'A' }), 'meta'],
    [failing({ type: 'STREAM', account: 'A', stream: 'S' }), 'meta'],
    [failing({ type: 'STREAM', account: 'B', stream: 'S' }), 'meta stream consumer'],
    [failing({ type: 'CONSUMER', account: 'A', stream: 'S', consumer: 'C' }), 'meta stream'],
  ];
  for (const [index, [health, expected]] of cases.entries()) {
    const ready = [{ kind: 'meta' } as const, stream, consumer].filter(
      (name) => health.errorOf(name) === undefined,
    );
    assert.equal(ready.map(({ kind }) => kind).join(' '), expected, `case ${index}`);
  }
});
