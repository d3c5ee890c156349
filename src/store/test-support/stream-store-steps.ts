/**
 * What the contract of stream stores plays (stream-store-contract.ts): subjects, filters, random steps and limits, and
 * the runs that found something.
 */
import * as fc from '../../base/test-support/fast-check.ts';
import type { StoreConfig } from '../stream-store.ts';

export const subjects = ['a', 'a.b', 'a.b.c', 'a.c', 'b.b', 'b.c.d', 'kv.x', 'kv.y'];
export const filters = [
  '>',
  '',
  'a',
  'a.*',
  'a.>',
  '*.b',
  '*.*.*',
  'kv.x',
  'kv.>',
  'none',
  'b.c.d',
  '*',
];
export const filterLists = [
  ['>'],
  ['a'],
  ['kv.x'],
  ['a.*', 'kv.>'],
  ['a.b', 'a.>'],
  ['*.b', '*.c.*', 'a'],
  ['none', 'x.*'],
  ['b.*.d'],
];
export const start = 1_800_000_000_000_000_000n;
export const second = 1_000_000_000n;

/** Numbers in a step are taken modulo what there is. */
export type Step =
  | { do: 'stage'; subject: number; size: number; ttl: number; gap: number; header: boolean }
  | { do: 'remove'; at: number; erase: boolean }
  | { do: 'skip'; by: number; timed: boolean }
  | { do: 'purge'; filter: number; mode: number; at: number }
  | { do: 'expire'; seconds: number }
  | { do: 'config'; change: number; value: number }
  | { do: 'commit' }
  | { do: 'fail' }
  | { do: 'reopen'; crash: boolean };

const nat = (max: number) => fc.nat({ max });

export const step: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 12,
    arbitrary: fc.record({
      do: fc.constant('stage' as const),
      subject: nat(subjects.length - 1),
      size: fc.oneof(nat(40), nat(3000)),
      ttl: fc.oneof({ weight: 4, arbitrary: fc.constant(0) }, fc.integer({ min: -1, max: 6 })),
      gap: fc.oneof({ weight: 12, arbitrary: fc.constant(0) }, nat(3)),
      header: fc.boolean(),
    }),
  },
  {
    weight: 5,
    arbitrary: fc.record({
      do: fc.constant('remove' as const),
      at: nat(1000),
      erase: fc.boolean(),
    }),
  },
  {
    weight: 1,
    arbitrary: fc.record({ do: fc.constant('skip' as const), by: nat(3), timed: fc.boolean() }),
  },
  {
    weight: 2,
    arbitrary: fc.record({
      do: fc.constant('purge' as const),
      filter: nat(filters.length - 1),
      mode: nat(2),
      at: nat(40),
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({ do: fc.constant('expire' as const), seconds: nat(5) }),
  },
  {
    weight: 1,
    arbitrary: fc.record({ do: fc.constant('config' as const), change: nat(6), value: nat(8) }),
  },
  { weight: 6, arbitrary: fc.record({ do: fc.constant('commit' as const) }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('fail' as const) }) },
  {
    weight: 1,
    arbitrary: fc.record({ do: fc.constant('reopen' as const), crash: fc.boolean() }),
  },
);

export const limits: fc.Arbitrary<Partial<StoreConfig>> = fc.record(
  {
    discard: fc.constantFrom('old' as const, 'new' as const),
    discardNewPerSubject: fc.boolean(),
    maxMsgs: fc.constantFrom(-1, 3, 20),
    maxBytes: fc.constantFrom(-1, 300, 9000),
    maxMsgsPerSubject: fc.constantFrom(-1, 1, 2, 5),
    maxAgeNs: fc.constantFrom(0n, 4n * second),
    firstSequence: fc.constantFrom(0, 1, 50),
    subjectDeleteMarkerTtlNs: fc.constantFrom(0n, second),
    compression: fc.constantFrom('none' as const, 's2' as const),
  },
  { requiredKeys: [] },
);

const put = { do: 'stage', size: 0, ttl: 0, gap: 0, header: false } as const;
const puts = (...subjects: number[]): Step[] => subjects.map((subject) => ({ ...put, subject }));
const remove = (at: number, erase = false): Step => ({ do: 'remove', at, erase });
const commit = { do: 'commit' } as const;
const crash = { do: 'reopen', crash: true } as const;

/** Found by random runs. */
export const found: readonly [Partial<StoreConfig>, Step[], number][] = [
  // What a limit took was back after a crash when something else was deleted.
  [{ maxMsgs: 3 }, [...puts(0, 0, 1, 6), remove(4), crash], 0],
  [{ maxMsgsPerSubject: 1 }, [...puts(0, 0), remove(2), crash], 0],
  [{ maxMsgsPerSubject: 2 }, [...puts(0, 0, 0), commit, remove(3), crash], 0],
  [{ maxMsgsPerSubject: 2 }, [...puts(0, 0, 0), remove(3, true), crash], 0],
  // A purge skips what a failed commit used up.
  [{}, [...puts(0), { do: 'fail' }, { do: 'purge', filter: 0, mode: 1, at: 5 }], 0],
];
