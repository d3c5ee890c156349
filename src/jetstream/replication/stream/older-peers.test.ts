import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Proposals } from './proposals.ts';
import { encodeGap, encodeSkip } from './stream-op.ts';
import { decodeStreamState } from './stream-state.ts';

function proposedFor(through: number, mayProposeGaps: boolean): Buffer[] {
  const ops: Buffer[] = [];
  const group = { propose: (op: Buffer) => ops.push(op) } as never;
  new Proposals(group, 'S', { lastSequence: 4, failed: 0 }, () => mayProposeGaps).skipThrough(
    through,
  );
  return ops;
}

test('without js_raft_delete_range each missing sequence is a skip, up to a million', () => {
  assert.deepEqual(proposedFor(7, true), [encodeGap(5, 7)]);
  assert.deepEqual(proposedFor(7, false), [4, 5, 6].map(encodeSkip));
  assert.deepEqual(proposedFor(2_000_000, false), [encodeGap(5, 2_000_000)]);
});

test('a snapshot in JSON is read, and one without sequences is refused', () => {
  const decode = (state: object) => decodeStreamState(Buffer.from(JSON.stringify(state)));
  assert.deepEqual(decode({ messages: 6, first_seq: 2, last_seq: 9, clfs: 1, deleted: [7, 4] }), {
    first: 2,
    last: 9,
    failed: 1,
    sources: new Map(),
    deleted: [4, 4, 7, 7],
  });
  assert.throws(() => decode({ first_seq: '2', last_seq: 9 }), /has no sequences/);
});
