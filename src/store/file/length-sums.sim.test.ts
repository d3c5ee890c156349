/** A length that the checksum of its record leaves out is damaged. Every way to read gets the right message, and the damage is reported. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StoreConfig } from '../stream-store.ts';
import {
  type Bench,
  bench,
  benchOn,
  into,
  msg,
  openBench,
  runUntil,
} from '../test-support/store-testing.ts';
import { BlockCache } from './block-cache.ts';
import type { FileStoreParts, FileStreamStore } from './file-store.ts';
import {
  dividerAt,
  kindAt,
  recordKinds,
  sequenceAt,
  setDividerAt,
  sizeAt,
  viewOf,
} from './record.ts';

const directory = '/js/$G/streams/S/msgs';
const count = 9000;
const aes = { key: 'k', cipher: 'aes', account: '$G' } as const;

const isRare = (sequence: number) => sequence % 401 === 0;
const subjectOf = (sequence: number) => (isRare(sequence) ? 'pay.rare' : `pay.${sequence}`);
const headerOf = (sequence: number) =>
  sequence % 2 === 0 ? `NATS/1.0\r\nN: ${sequence}\r\n\r\n` : '';
const payloadOf = (sequence: number) => `250 EUR${' '.repeat(200 + (sequence % 7))}`;

function stage(store: FileStreamStore, sequence: number): void {
  const header = headerOf(sequence) === '' ? undefined : Buffer.from(headerOf(sequence));
  store.stage(msg(subjectOf(sequence), payloadOf(sequence), { header }));
}

async function filled(parts: Partial<FileStoreParts> = {}) {
  const one = bench(5, { blockBytesMax: 1 << 20, ...parts });
  const store = await runUntil(one.platform, openBench(one));
  for (let sequence = 1; sequence <= count; sequence++) stage(store, sequence);
  await runUntil(one.platform, store.settled());
  return { one, store, wait: <T>(promise: Promise<T>) => runUntil(one.platform, promise) };
}

async function reopen(one: Bench, config: Partial<StoreConfig> = {}) {
  const again = benchOn(one.platform, { ...one.parts, committer: one.committer });
  return { again, store: await runUntil(one.platform, openBench(again, config)) };
}

/** The file and the position of a message's record in a store that is not encrypted. */
function placeOf({ platform: { disk } }: Bench, sequence: number) {
  for (let number = 1; ; number++) {
    const path = `${directory}/${number}.blk`;
    const bytes = disk.readFileSync(path);
    const view = viewOf(bytes);
    for (let at = 0; at < bytes.length; at += sizeAt(view, at)) {
      if (kindAt(view, at) === recordKinds.message && sequenceAt(view, at) === sequence)
        return { path, bytes, view, at };
    }
  }
}

function damage(one: Bench, sequence: number, change = (length: number) => length ^ 1): void {
  const { path, bytes, view, at } = placeOf(one, sequence);
  setDividerAt(view, at, change(dividerAt(view, at)));
  one.platform.disk.writeFileSync(path, bytes);
}

function assertRead(sequence: number): void {
  assert.deepEqual(
    [into.sequence, into.subject(), into.header()?.toString() ?? '', into.payload().toString()],
    [sequence, subjectOf(sequence), headerOf(sequence), payloadOf(sequence)],
  );
}

async function assertGet(one: Bench, store: FileStreamStore, sequence: number): Promise<void> {
  if (store.read(sequence, into) === 'cold') await runUntil(one.platform, store.warm(sequence));
  assert.equal(store.read(sequence, into), 'ok');
  assertRead(sequence);
}

/** The damage is reported once, without a loss, and the file is right afterwards. */
async function assertRepaired(again: Bench, store: FileStreamStore, sequence: number) {
  const wait = <T>(promise: Promise<T>) => runUntil(again.platform, promise);
  await assertGet(again, store, sequence);
  await wait(store.settled());
  assert.deepEqual(
    again.listener.damage.map(({ lost }) => lost),
    [[]],
  );
  await wait(store.maintain());
  await wait(store.close());
  again.platform.disk.unlinkSync(`${directory}/tnatsd.db`);
  const last = await reopen(again);
  await assertGet(again, last.store, sequence);
  assert.deepEqual(last.again.listener.damage, []);
}

for (const [what, sequence] of [
  ['subject in a full block', 1051],
  ['header in a full block', 1050],
  ['subject in the last block', count - 1],
  ['header in the last block', count],
] as const) {
  test(`the length of a ${what} is corrected after a clean stop`, async () => {
    for (const change of [(length: number) => length ^ 1, (length: number) => length + 37]) {
      const { one, store, wait } = await filled();
      await wait(store.close());
      damage(one, sequence, change);
      const opened = await reopen(one);
      await assertRepaired(opened.again, opened.store, sequence);
    }
  });

  test(`the length of a ${what} is corrected after a crash`, async () => {
    const { one, store, wait } = await filled();
    await wait(store.close());
    const running = await reopen(one);
    stage(running.store, count + 1);
    await wait(running.store.settled());
    damage(one, sequence);
    const opened = await reopen(one);
    await assertRepaired(opened.again, opened.store, sequence);
  });
}

test('a length is corrected while the store runs, after its segment has left the cache', async () => {
  const cache = new BlockCache();
  const { one, store } = await filled({ cache });
  cache.sweep();
  cache.sweep();
  damage(one, 7);
  await assertRepaired(one, store, 7);
});

test('a length is corrected in a block that was compacted', async () => {
  const { one, store, wait } = await filled();
  for (let sequence = 2; sequence < 3000; sequence++) store.stageRemove(sequence, 'delete');
  await wait(store.settled());
  await wait(store.maintain());
  await wait(store.close());
  assert.ok(placeOf(one, 3001).at < 1000, 'the block was not compacted');
  damage(one, 3001);
  const opened = await reopen(one);
  await assertRepaired(opened.again, opened.store, 3001);
});

test('a length is corrected in an encrypted block', async () => {
  const { one, store, wait } = await filled({ encryption: aes });
  await wait(store.close());
  one.platform.disk.flipBit(`${directory}/1.blk`, 20 * 8);
  const opened = await reopen(one);
  await assertRepaired(opened.again, opened.store, 1);
});

test('a search that reads one record by the index of its block gets the right message', async () => {
  for (const sequence of [401 * 8, 401 * 9]) {
    const { one, store, wait } = await filled();
    await wait(store.close());
    damage(one, sequence);
    const opened = await reopen(one);
    const filter = [subjectOf(sequence)];
    for (let match = 401; match <= count; match += 401) {
      while (opened.store.readNext(match - 400, filter, into) === 'cold')
        await wait(opened.store.warmNext(match - 400, filter));
      assertRead(match);
    }
  }
});

test('two wrong lengths in one segment are reported', async () => {
  const { one, store, wait } = await filled();
  await wait(store.close());
  damage(one, 7);
  damage(one, 9);
  const opened = await reopen(one);
  await assertGet(one, opened.store, 8);
  await wait(opened.store.settled());
  assert.equal(opened.again.listener.damage.length, 1);
});

test('sums that an erasure has outdated report nothing', async () => {
  const { one, store, wait } = await filled();
  await wait(store.close());
  const second = await reopen(one);
  second.store.stageRemove(7, 'delete', true);
  await wait(second.store.settled());
  await wait(second.store.close());
  const third = await reopen(one);
  for (const sequence of [6, 8, 9]) await assertGet(one, third.store, sequence);
  await wait(third.store.settled());
  assert.deepEqual([...second.again.listener.damage, ...third.again.listener.damage], []);
});

test('a store without sums gets them for what it reads', async () => {
  const { one, store, wait } = await filled();
  await wait(store.close());
  one.platform.disk.unlinkSync(`${directory}/tnatsd.db`);
  const second = await reopen(one);
  for (let sequence = 1; sequence <= count; sequence++)
    await assertGet(one, second.store, sequence);
  stage(second.store, count + 1);
  await wait(second.store.close());
  damage(one, 1051);
  const third = await reopen(one);
  await assertRepaired(third.again, third.store, 1051);
});
