import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DiskBudget, DiskPool } from './disk-budget.ts';

const cases = [
  { what: 'a stream alone', used: 0, all: 0, own: 0, budget: 2400 },
  { what: 'its own messages do not change it', used: 2000, all: 2000, own: 2000, budget: 2400 },
  { what: 'plain streams and stubs', used: 1800, all: 0, own: 0, budget: 1200 },
  { what: 'beside a stream that is at its budget', used: 2400, all: 2400, own: 0, budget: 266 },
  { what: 'a store that others have filled', used: 4000, all: 100, own: 100, budget: 0 },
  { what: 'a reservation', used: 0, all: 0, own: 0, promised: 1800, budget: 1200 },
  { what: 'all is reserved', used: 0, all: 0, own: 0, promised: 3600, budget: 150 },
  {
    what: 'stubs have used that up',
    used: 225,
    all: 0,
    own: 0,
    promised: 3600,
    stubs: 225,
    budget: 0,
  },
];

for (const { what, used, all, own, promised = 0, stubs = 0, budget } of cases)
  test(`the budget of a store of 3,600 bytes: ${what}`, () => {
    const pool = new DiskPool({ maxStore: 3600, usedStore: used });
    Object.assign(pool, { wholeBytes: all, promisedBytes: promised, stubBytes: stubs });
    assert.equal(pool.budgetOf(own), budget);
  });

function storeOf(maxStore: number) {
  const store = { maxStore, usedStore: 0 };
  const pool = new DiskPool(store);
  const resize = (budget: DiskBudget, bytes: number): void => {
    store.usedStore += bytes - budget.wholeBytes;
    budget.count(bytes);
  };
  return { store, pool, resize };
}

for (const count of [1, 2, 200])
  test(`${count} streams that take all they may leave a quarter of the store`, () => {
    const { store, pool, resize } = storeOf(1_000_000);
    const budgets = Array.from({ length: count }, () => new DiskBudget(pool));
    for (const budget of budgets) resize(budget, 0);
    for (let round = 0; round < 8000; round++)
      for (const budget of budgets)
        if (budget.capacity > 0) resize(budget, budget.wholeBytes + 100);
    assert.ok(
      store.usedStore > 660_000 && store.usedStore <= 750_000 + 100 * count,
      `${store.usedStore}`,
    );
  });

test('a stream above its budget may take half of what leaves the disk', () => {
  const { pool, resize } = storeOf(1000);
  const budget = new DiskBudget(pool);
  resize(budget, 960);
  assert.equal(budget.capacity, 10);
  resize(budget, 970);
  assert.equal(budget.capacity, 0);
  resize(budget, 870);
  assert.equal(budget.capacity, 50);
  resize(budget, 600);
  assert.equal(budget.capacity, 66);
});
