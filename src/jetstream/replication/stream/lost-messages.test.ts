import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StreamStore } from '../../../store/stream-store.ts';
import { isChangedBy } from './lost-messages.ts';
import { encodeStreamState } from './stream-state.ts';

/** Each character is one sequence: `m` has a message, and `.` has none. */
function storeOf(text: string): StreamStore {
  const msgs = text.replaceAll('.', '').length;
  const firstSequence = msgs > 0 ? text.indexOf('m') + 1 : text.length + 1;
  const gaps = [...text.matchAll(/(?<=m)\.+/g)];
  const numDeleted = gaps.reduce((sum, [gap]) => sum + gap.length, 0);
  return {
    state: () => ({ msgs, bytes: msgs, firstSequence, lastSequence: text.length, numDeleted }),
    deletedRanges: (visit: (first: number, last: number) => boolean) => {
      for (const gap of gaps) visit(gap.index + 1, gap.index + gap[0].length);
    },
  } as StreamStore;
}

test('a snapshot changes a store only if it ends later, or lacks one of its messages', () => {
  const texts = [3, 4].flatMap((length) =>
    Array.from({ length: 2 ** length }, (_, n) =>
      n.toString(2).padStart(length, '0').replaceAll('0', '.').replaceAll('1', 'm'),
    ),
  );
  for (const ours of texts) {
    for (const theirs of texts) {
      const snapshot = encodeStreamState(storeOf(theirs), { failed: 0, sources: new Map() });
      const removes = theirs.split('').some((one, i) => one === '.' && ours[i] === 'm');
      const expected = removes || theirs.length > ours.length;
      assert.equal(isChangedBy(storeOf(ours), snapshot), expected, `${ours} by ${theirs}`);
    }
  }
});

test('a snapshot that cannot be read counts as a change', () => {
  assert.equal(isChangedBy(storeOf('mm'), Buffer.from('x')), true);
});
