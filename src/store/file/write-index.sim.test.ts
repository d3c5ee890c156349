/** The index of a stream with many subjects is written in pieces, and shows one moment. */

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { workTurns } from '../../platform/work-turns.ts';
import { SubjectIndex } from '../format/subject-index.ts';
import { storeSizes } from '../sizes.ts';
import {
  type Bench,
  bench,
  into,
  msg,
  openBench,
  runUntil,
} from '../test-support/store-testing.ts';
import type { FileStreamStore } from './file-store.ts';
import { Rebuild } from './rebuild.ts';
import { SubjectTable } from './subject-table.ts';

const keys = storeSizes.subjectsPerIndexDelay + 10_000;
const history = { maxMsgsPerSubject: 2 };

/** The first hundred keys have two values. */
async function filled(one: Bench): Promise<FileStreamStore> {
  const store = await runUntil(one.platform, openBench(one, history));
  for (let i = 0; i < keys + 100; i++) store.stage(msg(`key.${i % keys}`, `value ${i}`));
  await runUntil(one.platform, store.settled());
  return store;
}

/** Fails if the state has to be rebuilt from the blocks. */
async function reopened(t: TestContext, one: Bench): Promise<FileStreamStore> {
  const rebuilds = t.mock.method(Rebuild.prototype, 'run');
  const store = await runUntil(one.platform, openBench(one, history));
  assert.equal(rebuilds.mock.callCount(), 0, 'the index is used');
  return store;
}

/** Calls `listener` before each call of a method, until the test ends. */
function before<T extends object>(t: TestContext, owner: T, name: keyof T, listener: () => void) {
  const method = owner[name] as (...args: unknown[]) => unknown;
  owner[name] = function spy(this: T, ...args: unknown[]) {
    listener();
    return method.apply(this, args);
  } as T[keyof T];
  t.after(() => {
    owner[name] = method as T[keyof T];
  });
}

for (const cipher of [undefined, 'chacha', 'aes'] as const) {
  test(`a close and a start take a few thousand subjects in one turn, cipher ${cipher}`, async (t) => {
    const one = bench(1, { encryption: cipher && { key: 'secret', cipher, account: '$G' } });
    const { platform } = one;
    const store = await filled(one);
    let [inTurn, most] = [0, 0];
    const count = (): void => void (most = Math.max(most, ++inTurn));
    before(t, SubjectIndex.prototype, 'firstBlock', count);
    before(t, SubjectTable.prototype, 'firstSize', count);
    before(t, SubjectTable.prototype, 'found', count);
    before(t, platform.time, 'turn', () => void (inTurn = 0));
    await runUntil(platform, store.close());
    const again = await reopened(t, one);
    assert.ok(most > 0 && most < 3 * workTurns(platform.scheduler).share, `${most} in one turn`);
    assert.deepEqual([again.state().numSubjects, again.countOf('key.99')], [keys, 2]);
    for (const [key, last] of [
      [99, keys + 99],
      [keys - 1, keys - 1],
    ]) {
      assert.equal(again.stagedSubjectSequence(`key.${key}`), last! + 1);
      await runUntil(platform, again.warmLast(`key.${key}`));
      assert.equal(again.readLast(`key.${key}`, into), 'ok');
      assert.equal(into.payload().toString(), `value ${last}`);
    }
  });
}

for (const [part, owner, name] of [
  ['index.db', SubjectIndex.prototype, 'firstBlock'],
  ['its companion', SubjectTable.prototype, 'firstSize'],
] as const) {
  test(`a change while ${part} is written is not lost`, async (t) => {
    const one = bench(2);
    const store = await filled(one);
    let calls = 0;
    before(t, owner as never, name as never, () => {
      if (++calls === 10) store.stage(msg('key.late', 'value'));
    });
    await runUntil(one.platform, store.close());
    const names = await runUntil(
      one.platform,
      one.parts.disk.readdir(`${one.parts.directory}/msgs`),
    );
    assert.deepEqual(
      names.filter((file) => file.endsWith('.tmp')),
      [],
    );
    const again = await runUntil(one.platform, openBench(one, history));
    const { msgs, numSubjects } = again.state();
    assert.deepEqual([msgs, numSubjects, again.countOf('key.late')], [keys + 101, keys + 1, 1]);
  });
}
