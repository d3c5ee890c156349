import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EffectWriter } from './effect-writer.ts';

test('an entry that is cut off before it is stored is not confirmed', () => {
  const nothing = () => {};
  const waiting: (() => void)[] = [];
  const sent: number[] = [];
  const effects = { atOnce: [], applyThrough: 0, clear: nothing };
  const host = {
    writes: { whenStored: (then: () => void) => waiting.push(then) },
    ledger: { note: nothing },
  };
  const files = { log: { append: nothing, truncate: nothing }, saveMarks: nothing };
  const member = {
    core: { effects, lastIndex: 0 },
    queue: { keepIfPossible: nothing, truncate: nothing },
    standing: { has: () => false, mayVote: true },
    send: ({ message }: { message: { index: number } }) => sent.push(message.index),
  };
  const writer = new EffectWriter(
    host as never,
    { found: {}, rules: {}, files } as never,
    member as never,
  );
  const append = (index: number, truncateTo: number): void => {
    const message = { kind: 'appendEntryResponse', success: true, index };
    Object.assign(effects, {
      truncateTo,
      append: [{ previousIndex: index - 1, encoded: Buffer.alloc(1) }],
      onceStored: [{ to: 'leader', message }],
    });
    writer.writeAndSend({} as never);
  };
  append(39, -1);
  append(35, 34);
  append(36, -1);
  for (const then of waiting) then();
  assert.deepEqual(sent, [35, 36]);
});
