import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StoreConfig } from '../stream-store.ts';
import { plainConfig } from '../test-support/plain-config.ts';
import {
  type Bench,
  bench,
  benchOn,
  into,
  msg,
  openBench,
  runUntil,
} from '../test-support/store-testing.ts';
import type { FileStoreParts, FileStreamStore } from './file-store.ts';

/** Runs `body` with an open store on a simulated disk. */
async function withStore(
  config: Partial<StoreConfig>,
  body: (
    store: FileStreamStore,
    one: Bench,
    wait: <T>(p: Promise<T>) => Promise<T>,
  ) => Promise<void>,
  extra: Partial<FileStoreParts> = {},
): Promise<Bench> {
  const one = bench(7, extra);
  const wait = <T>(promise: Promise<T>) => runUntil(one.platform, promise);
  const store = await wait(openBench(one, config));
  await body(store, one, wait);
  await wait(store.close());
  return one;
}

async function reopen(one: Bench, config: Partial<StoreConfig> = {}): Promise<FileStreamStore> {
  const again = benchOn(one.platform, { ...one.parts, committer: one.committer });
  return runUntil(one.platform, openBench(again, config));
}

function summary(store: FileStreamStore) {
  const { msgs, firstSequence, lastSequence, numSubjects, numDeleted } = store.state();
  return {
    msgs,
    first: firstSequence,
    last: lastSequence,
    subjects: numSubjects,
    deleted: numDeleted,
  };
}

test('what is staged is invisible until it is committed', async () => {
  await withStore({}, async (store, one, wait) => {
    assert.equal(store.stage(msg('a', 'one')), 1);
    assert.equal(store.stage(msg('b', 'two')), 2);
    assert.equal(store.stagedLastSequence, 2);
    assert.equal(store.state().lastSequence, 0);
    assert.equal(store.read(1, into), 'none');
    assert.equal(store.stagedSubjectSequence('b'), 2);
    assert.equal(store.stagedMatch('*'), 2);
    await wait(store.settled());
    assert.equal(store.read(2, into), 'ok');
    assert.equal(into.subject(), 'b');
    assert.equal(into.payload().toString(), 'two');
    assert.deepEqual(one.listener.stored, [
      [1, 'a', 34],
      [2, 'b', 34],
    ]);
    assert.deepEqual(summary(store), { msgs: 2, first: 1, last: 2, subjects: 2, deleted: 0 });
  });
});

test('a removed message stays removed after a restart, the last sequence stays', async () => {
  const one = await withStore({}, async (store, _one, wait) => {
    for (let i = 1; i <= 5; i++) store.stage(msg(`s.${i}`, `${i}`));
    await wait(store.settled());
    assert.equal(store.stageRemove(3, 'delete'), true);
    assert.equal(store.stageRemove(3, 'delete'), false);
    assert.equal(store.stageRemove(5, 'delete'), true);
    assert.equal(store.read(3, into), 'ok');
    await wait(store.settled());
    assert.equal(store.read(3, into), 'none');
  });
  const store = await reopen(one);
  assert.deepEqual(summary(store), { msgs: 3, first: 1, last: 5, subjects: 3, deleted: 2 });
  assert.equal(store.read(4, into), 'ok');
  assert.equal(into.payload().toString(), '4');
  assert.equal(store.stage(msg('x')), 6);
});

test('limits remove the oldest', async () => {
  await withStore({ maxMsgs: 3 }, async (store, one, wait) => {
    for (let i = 1; i <= 5; i++) store.stage(msg('s', `${i}`));
    await wait(store.settled());
    assert.deepEqual(summary(store), { msgs: 3, first: 3, last: 5, subjects: 1, deleted: 0 });
    assert.deepEqual(
      one.listener.removed.map((r) => [r[0], r[3]]),
      [
        [1, 'limit'],
        [2, 'limit'],
      ],
    );
  });
  await withStore({ maxBytes: 100 }, async (store, _one, wait) => {
    for (let i = 1; i <= 5; i++) store.stage(msg('s', `${i}`));
    await wait(store.settled());
    assert.equal(store.state().bytes, 96);
    assert.equal(store.state().firstSequence, 3);
  });
  await withStore({ maxMsgsPerSubject: 1 }, async (store, _one, wait) => {
    for (let i = 1; i <= 6; i++) store.stage(msg(`s.${i % 2}`, `${i}`));
    await wait(store.settled());
    assert.deepEqual(summary(store), { msgs: 2, first: 5, last: 6, subjects: 2, deleted: 0 });
  });
  await withStore({ maxMsgsPerSubject: 2 }, async (store, _one, wait) => {
    for (const s of 'aabababbb') store.stage(msg(s));
    await wait(store.settled());
    assert.deepEqual(summary(store), { msgs: 4, first: 4, last: 9, subjects: 2, deleted: 2 });
  });
});

test('what a limit took stays gone through a crash, also when the limit was lifted since', async () => {
  const limits: Partial<StoreConfig>[] = [
    { maxMsgsPerSubject: 1 },
    { maxMsgs: 2 },
    { maxBytes: 70 },
    { maxAgeNs: 1n },
  ];
  for (const blockBytesMax of [8 << 20, 150]) {
    for (const limit of limits) {
      for (const next of [{}, { ...limit, discard: 'new' } as const]) {
        const one = bench(7, { blockBytesMax });
        const wait = <T>(promise: Promise<T>) => runUntil(one.platform, promise);
        const store = await wait(openBench(one, limit));
        for (const subject of 'aabababbab') store.stage(msg(subject));
        await wait(store.settled());
        if (limit.maxAgeNs !== undefined) while (store.expire(0x7fff_ffff, 0));
        await wait(store.updateConfig({ ...plainConfig, ...next }));
        store.stage(msg('c'));
        await wait(store.settled());
        store.stageRemove(11, 'delete');
        await wait(store.settled());
        const again = await reopen(one, next);
        assert.deepEqual(summary(again), summary(store), Object.keys({ ...limit, ...next }).join());
      }
    }
  }
});

test('discard new refuses', async () => {
  await withStore({ maxMsgs: 2, discard: 'new' }, async (store, _one, wait) => {
    assert.equal(store.refusal('a', 0, 1), undefined);
    store.stage(msg('a'));
    store.stage(msg('a'));
    assert.equal(store.refusal('a', 0, 1), 'maxMsgs');
    await wait(store.settled());
    assert.equal(store.refusal('a', 0, 1), 'maxMsgs');
  });
  const per = { maxMsgsPerSubject: 1, discard: 'new', discardNewPerSubject: true } as const;
  await withStore(per, async (store, _one, wait) => {
    store.stage(msg('a'));
    assert.equal(store.refusal('a', 0, 1), 'maxMsgsPerSubject');
    assert.equal(store.refusal('b', 0, 1), undefined);
    await wait(store.settled());
    assert.equal(store.refusal('a', 0, 1), 'maxMsgsPerSubject');
  });
});

test('many blocks, a small cache: cold reads are answered after warm', async () => {
  const { BlockCache } = await import('./block-cache.ts');
  const cache = new BlockCache(300_000);
  const small = { blockBytesMax: 400_000, cache };
  const one = await withStore(
    {},
    async (store, _one, wait) => {
      for (let i = 1; i <= 4000; i++) {
        store.stage(msg(`s.${i % 10}`, Buffer.alloc(500, i & 0xff)));
        if (i % 100 === 0) await wait(store.settled());
      }
      assert.ok(cache.bytes < 600_000, `${cache.bytes}`);
      assert.equal(store.read(1, into), 'cold');
      await wait(store.warm(1));
      assert.equal(store.read(1, into), 'ok');
      assert.equal(into.subject(), 's.1');
    },
    small,
  );
  const store = await reopen(one);
  const wait = <T>(promise: Promise<T>) => runUntil(one.platform, promise);
  assert.deepEqual(summary(store), { msgs: 4000, first: 1, last: 4000, subjects: 10, deleted: 0 });
  let from = 1;
  let count = 0;
  const filters = ['s.3'];
  for (;;) {
    const result = store.readNext(from, filters, into);
    if (result === 'cold') {
      await wait(store.warmNext(from, filters));
      continue;
    }
    if (result !== 'ok') break;
    assert.equal(into.subject(), 's.3');
    assert.equal(into.sequence % 10, 3);
    count++;
    from = into.sequence + 1;
  }
  assert.equal(count, 400);
  const counts: number[] = [];
  await wait(store.numPending(1001, filters, false, (count) => void counts.push(count.total)));
  assert.deepEqual(counts, [300]);
  assert.deepEqual(
    [...(await wait(store.multiLast(['s.*'], 0, 100)))],
    [3991, 3992, 3993, 3994, 3995, 3996, 3997, 3998, 3999, 4000],
  );
  assert.deepEqual([...(await wait(store.multiLast(['s.1', 's.2'], 3000, 100)))], [2991, 2992]);
});

test('a failed commit drops what was staged, and its sequences', async () => {
  const one = await withStore({}, async (store, one, wait) => {
    store.stage(msg('a', 'kept'));
    await wait(store.settled());
    one.committer.fail = new Error('EIO');
    store.stage(msg('a', 'lost'));
    store.stage(msg('b', 'lost'));
    await assert.rejects(wait(store.settled()), /EIO/);
    assert.equal(one.listener.failures.length, 1);
    assert.equal(store.stage(msg('c', 'after')), 4);
    await wait(store.settled());
    assert.deepEqual(summary(store), { msgs: 2, first: 1, last: 4, subjects: 2, deleted: 2 });
  });
  const store = await reopen(one);
  assert.deepEqual(summary(store), { msgs: 2, first: 1, last: 4, subjects: 2, deleted: 2 });
});

test('a stream that begins at a sequence, and one that was purged, keep their place', async () => {
  const one = await withStore({ firstSequence: 77 }, async (store, _one, wait) => {
    assert.equal(store.state().lastSequence, 76);
    assert.equal(store.state().firstSequence, 77);
    assert.equal(store.stage(msg('a')), 77);
    await wait(store.settled());
    assert.equal(await wait(store.purge({ filter: '', below: 0, keep: 0 })), 1);
    assert.equal(store.state().firstSequence, 78);
  });
  const store = await reopen(one);
  assert.deepEqual(summary(store), { msgs: 0, first: 78, last: 77, subjects: 0, deleted: 0 });
});

test('after a failed commit the tail knows what is staged anew', async () => {
  await withStore({}, async (store, one, wait) => {
    one.committer.fail = new Error('full');
    store.stage(msg('a'));
    await assert.rejects(wait(store.settled()));
    const sequence = store.stage(msg('a'));
    assert.equal(sequence, 2);
    assert.equal(store.stagedSubjectSequence('a'), sequence);
  });
});

test('many messages are committed in several groups, in order', async () => {
  await withStore({}, async (store, one, wait) => {
    const groups: number[] = [];
    one.listener.onCommitted = () => groups.push(store.state().lastSequence);
    for (let i = 0; i < 20_000; i++) store.stage(msg('a', 'x'.repeat(i % 100), { apart: true }));
    while (store.state().lastSequence < 20_000) await wait(one.committer.settled());
    assert.ok(groups.length >= 4, `${groups}`);
    assert.ok(
      groups.every((last, i) => last - (groups[i - 1] ?? 0) < 8192),
      `${groups}`,
    );
    await wait(store.settled());
    assert.deepEqual(summary(store), {
      msgs: 20_000,
      first: 1,
      last: 20_000,
      subjects: 1,
      deleted: 0,
    });
  });
});

test('what belongs together is committed together', async () => {
  await withStore({}, async (store, one, wait) => {
    const groups: number[] = [];
    one.listener.onCommitted = () => groups.push(store.state().lastSequence);
    for (let i = 0; i < 9_000; i++) store.stage(msg('a', 'xyz', { apart: true }));
    store.stage(msg('b'));
    for (let i = 0; i < 9_000; i++) store.stage(msg('a', 'xyz', { apart: true }));
    while (store.state().lastSequence < 18_001) await wait(one.committer.settled());
    assert.ok((groups[0] ?? 0) > 9_000 && groups.length > 1, `${groups}`);
  });
});

test('where many sequences are missing another block begins, whoever leaves them out', async () => {
  const far = 2 ** 28;
  const one = bench(3);
  const store = await runUntil(one.platform, openBench(one));
  const blocks = () => one.platform.disk.namesSync('/js/$G/streams/S/msgs').length;
  const add = async (sequence: number): Promise<void> => {
    store.stage(msg('s', 'x', { sequence }));
    await runUntil(one.platform, store.settled());
  };
  await add(1);
  store.stageSkip(far, 0, 0);
  await add(far + 1);
  assert.equal(blocks(), 2);
  await add(2 * far);
  assert.equal(blocks(), 3);
  // Many small gaps are as much as a large one.
  for (let i = 1; i < 4; i++) await add(2 * far + i * 50_000);
  assert.equal(blocks(), 4);
  assert.equal(store.state().msgs, 6);
  await runUntil(one.platform, store.close());
});
