import assert from 'node:assert/strict';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { projectRoot } from '../../base/test-support/project-root.ts';
import { atOnce } from '../../platform/work-turns.ts';
import { findStreams } from '../consumer/find-stores.ts';
import { encodeMsgIds } from '../format/msg-ids-db.ts';
import {
  assertSameFiles,
  converted,
  decrypted,
  type Files,
  KeysWorld,
  root,
} from '../test-support/keys-world.ts';
import { benchOn, msg, openBench } from '../test-support/store-testing.ts';
import { isStoreLocked } from './check-keys.ts';
import { convertFolder } from './folder-conversion.ts';
import { findKeyedFolders, type KeyedFolder } from './keyed-folder.ts';
import type { ConfiguredKeys } from './keyring.ts';

/** What nats-server wrote below `from`, as files below `to`. */
function fixture(from: string, to: string): Files {
  const directory = join(projectRoot, 'test/fixtures/store', from);
  const paths = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  return new Map(
    paths
      .filter((path) => statSync(join(directory, path)).isFile())
      .map((path) => [`${to}/${path.replaceAll('\\', '/')}`, readFileSync(join(directory, path))]),
  );
}

const enc = '$G/streams/ENC';
/** A compressed block, a plain one and a consumer. */
const stream = fixture(`s2/jetstream/${enc}`, enc);
const meta = fixture('raft/SYS/_js_/_meta_', 'SYS/_js_/_meta_');
const small: Files = new Map([...stream, ...meta]);
const everything: Files = new Map([
  ...stream,
  ...fixture('raft/SYS', 'SYS'),
  ...fixture('batch/jetstream/$G', 'with/slash'),
  ...fixture('consumers/jetstream/$G', 'A'),
  ...fixture('side-files/jetstream/$G', 'B'),
  ...fixture(`s2/jetstream/${enc}/msgs`, `${enc}/damaged.msgs`),
]);

const one: ConfiguredKeys = { key: 'one', cipher: 'chacha' };
const two: ConfiguredKeys = { key: 'two', cipher: 'chacha' };
const changes: readonly (readonly [string, ConfiguredKeys | undefined, ConfiguredKeys])[] = [
  ['a first key', undefined, one],
  ['another key', one, { ...two, previousKey: 'one' }],
  ['another cipher', one, { ...one, cipher: 'aes' }],
  ['another key and cipher', one, { key: 'two', cipher: 'aes', previousKey: 'one' }],
];

const under = (keys: ConfiguredKeys | undefined, files: Files): Promise<Files> =>
  keys === undefined ? Promise.resolve(files) : converted(files, keys);
const edited = (files: Files, more: Record<string, Buffer | string>): Files =>
  new Map([
    ...files,
    ...Object.entries(more).map(([path, bytes]) => [path, Buffer.from(bytes as Buffer)] as const),
  ]);

for (const [name, before, after] of changes) {
  test(`${name}: every file has it, and the next start has nothing to do`, async () => {
    const world = await KeysWorld.of(await under(before, everything));
    await world.convert(after);
    world.platform.disk.crash();
    const { files } = world;
    assertSameFiles(decrypted(files, after), everything);
    world.log.length = 0;
    await world.convert({ key: after.key, cipher: after.cipher });
    assertSameFiles(world.files, files);
    assert.deepEqual(world.log, []);
  });

  test(`${name}: a power cut or a kill at every step, and a power cut in the next start`, async () => {
    const files = await under(before, small);
    const steps = await (await KeysWorld.of(files)).convert(after);
    for (let step = 0; step < steps; step++) {
      for (const isPowerCut of [true, false]) {
        const world = await KeysWorld.of(files, step);
        const { disk, random } = world.platform;
        await world.convert(after, step);
        if (isPowerCut) disk.crash();
        await world.convert(after, random.below(steps));
        disk.crash();
        await world.convert(after);
        disk.crash();
        assertSameFiles(decrypted(world.files, after), small, `step ${step}`);
      }
    }
  });

  test(`${name}: on a full disk it stops, and goes on with room for one block`, async () => {
    const world = await KeysWorld.of(await under(before, everything));
    const { disk } = world.platform;
    const used = disk.usedBytes;
    for (const room of [0, 50]) {
      disk.capacityBytes = used + room;
      await assert.rejects(world.convert(after), /too little free space to convert the store/);
    }
    disk.capacityBytes = used + 3000;
    await world
      .convert(after)
      .catch((error: Error) => assert.match(error.message, /too little free space/));
    disk.capacityBytes = used + 18_000;
    await world.convert(after);
    assertSameFiles(decrypted(world.files, after), everything);
  });
}

test('a stream is opened with all its files under one key, or not at all', async () => {
  const files = await converted(stream, one);
  const after: ConfiguredKeys = { key: 'two', cipher: 'aes', previousKey: 'one' };
  const steps = await (await KeysWorld.of(files)).convert(after);
  let refusals = 0;
  for (let step = 0; step < steps; step++) {
    const world = await KeysWorld.of(files, step);
    const { disk, random } = world.platform;
    await world.convert(after, step);
    disk.crash();
    for (const keys of [one, { ...after, previousKey: undefined }]) {
      await world.convert(keys);
      const parts = { disk, random, encryption: { ...keys, account: '$G' } };
      const [found] = await world.run(findStreams(parts, `${root}/$G`));
      if (found?.error === undefined) assertSameFiles(decrypted(world.files, keys), stream);
      else if (found.error.includes('not finished')) refusals++;
    }
    await world.convert(after);
    assertSameFiles(decrypted(world.files, after), stream, `step ${step}`);
  }
  assert.ok(refusals > steps);
});

test('a change that was cut short is taken back, or followed by a third key', async () => {
  const back = { ...one, previousKey: 'two' };
  const third: ConfiguredKeys = { key: 'three', cipher: 'aes', previousKey: 'two' };
  for (const [before, cut, next] of [
    [one, { key: 'two', cipher: 'aes', previousKey: 'one' }, back],
    [undefined, two, third],
  ] as const) {
    const files = await under(before, stream);
    const steps = await (await KeysWorld.of(files)).convert(cut);
    for (let step = 0; step < steps; step++) {
      const world = await KeysWorld.of(files, step);
      const { disk, random } = world.platform;
      await world.convert(cut, step);
      disk.crash();
      await world.convert(next, random.below(2 * steps));
      disk.crash();
      await world.convert(next);
      assertSameFiles(decrypted(world.files, next), stream, `step ${step}`);
    }
  }
});

test('the meta group is half converted for as long as anything else is', async () => {
  const steps = await (await KeysWorld.of(small)).convert(one);
  for (let step = 0; step < steps; step += 3) {
    const world = await KeysWorld.of(small, step);
    await world.convert(one, step);
    const { files } = world;
    if (files.has('SYS/_js_/_meta_/meta.key.next')) continue;
    assert.ok(!files.has(`${enc}/meta.key.next`), `step ${step}`);
    assert.equal(files.has(`${enc}/meta.key`), files.has('SYS/_js_/_meta_/meta.key'));
  }
});

const withoutDefinition = (files: Files, folder: RegExp): Files =>
  new Map([...files].filter(([path]) => !(folder.test(path) && /\/meta\.\w+$/.test(path))));

for (const [what, folder] of [
  ['a consumer', /\/obs\//],
  ['a stream', /\/streams\//],
] as const) {
  test(`the encrypted remains of ${what} need no room on a full disk`, async () => {
    const files = withoutDefinition(await converted(stream, one), folder);
    const world = await KeysWorld.of(files);
    world.isJournalResumed = true;
    await world.convert(one);
    assertSameFiles(world.files, files);
  });

  test(`the plain remains of ${what} are encrypted`, async () => {
    const files = withoutDefinition(stream, folder);
    assertSameFiles(decrypted(await converted(files, one), one), files);
  });
}

test('a wrong key changes nothing, not even what is plain', async () => {
  const files = new Map([...(await converted(stream, one)), ...meta]);
  const world = await KeysWorld.of(files);
  await world.convert({ ...two, previousKey: 'neither' });
  assertSameFiles(world.files, files);
  assert.match(
    world.log.join('\n'),
    /no configured key can decrypt stream '\$G > ENC'; nothing was conv/,
  );
  const isLocked = (keys?: ConfiguredKeys) =>
    world.run(isStoreLocked(world.platform.disk, root, keys));
  assert.deepEqual(
    [await isLocked(), await isLocked(two), await isLocked(one)],
    [true, true, false],
  );
});

test('plain files beside a meta.key are found, each by itself', async () => {
  const sealed = await converted(everything, one);
  for (const plain of [
    /ENC\/meta\.(inf|sum)/,
    /_meta_\/meta\.(inf|sum)/,
    /ENC\/msgs\/1\./,
    /ENC\/msgs\/2\./,
    /_meta_\/msgs\/2\./,
    /ENC\/msgs\/index/,
    /ENC\/obs/,
    /sched\.db/,
    /batches/,
    /damaged\.msgs/,
  ]) {
    const world = await KeysWorld.of(
      new Map([
        ...[...sealed].filter(([path]) => !plain.test(path)),
        ...[...everything].filter(([path]) => plain.test(path)),
      ]),
    );
    await world.convert(one);
    assertSameFiles(decrypted(world.files, one), everything, String(plain));
  }
});

test('files that still have the previous key are found, each by itself', async () => {
  const rotation = { ...two, previousKey: 'one' };
  const old = await converted(small, one);
  const rotated = await converted(old, rotation);
  for (const path of [...old.keys()].filter((name) => name.endsWith('.key'))) {
    const world = await KeysWorld.of(edited(rotated, { [path]: old.get(path) as Buffer }));
    await world.convert(rotation);
    assertSameFiles(decrypted(world.files, two), small, path);
    assert.match(world.log.at(-1) ?? '', /'prev_key' is no longer needed/);
  }
});

test('a Raft group with AES gets ChaCha, the only cipher with which nats-server opens it', async () => {
  const keys: ConfiguredKeys = { ...one, cipher: 'aes' };
  const world = await KeysWorld.of(meta);
  const { disk, random } = world.platform;
  const [group] = await world.run(findKeyedFolders(disk, root));
  await world.run(convertFolder({ disk, random, keys }, group as KeyedFolder));
  assert.throws(() => decrypted(world.files, keys));
  await world.convert(keys);
  assertSameFiles(decrypted(world.files, keys), meta);
});

test('what nats-server encrypted gets another key and cipher', async () => {
  const theirs = fixture('aes-s2/jetstream/$G', '$G');
  const expected = decrypted(theirs, { key: 'vector-store-key', cipher: 'aes' });
  const files = await converted(theirs, { ...two, previousKey: 'vector-store-key' });
  assertSameFiles(decrypted(files, two), expected);
});

test('leftovers with plain text go, whether or not there is something to convert', async () => {
  const leftovers = {
    [`${enc}/meta.inf.tmp`]: 'secret',
    [`${enc}/msgs/1.new`]: 'secret',
    [`${enc}/msgs/1.fss`]: 'secret',
    [`${enc}/msgs/1.former.index.tnatsd`]: 'secret',
    [`${enc}/msgids.db`]: atOnce(encodeMsgIds(2, [{ id: 'secret', sequence: 1, timeMs: 1 }])),
    '$G/streams/.GONE/msgs/1.blk': 'secret',
    'SYS/_js_/.S-R3F-gone/msgs/1.blk': 'secret',
  };
  for (const files of [small, await converted(small, one)]) {
    assertSameFiles(decrypted(await converted(edited(files, leftovers), one), one), small);
  }
});

test('a purge that nats-server did not finish is finished first', async () => {
  const block = stream.get(`${enc}/msgs/2.blk`) as Buffer;
  const expected = new Map([...stream].filter(([path]) => !path.includes('/msgs/')));
  for (const old of ['/msgs/', '/__msgs__/']) {
    const left = new Map([...stream].map(([path, bytes]) => [path.replace('/msgs/', old), bytes]));
    const files = await converted(edited(left, { [`${enc}/__new_msgs__/3.blk`]: block }), one);
    assertSameFiles(decrypted(files, one), edited(expected, { [`${enc}/msgs/3.blk`]: block }));
  }
});

test('an empty block without a key takes no message of an encrypted stream', async () => {
  const path = '$G/streams/EMPTY';
  const files = await converted(fixture(`plain/jetstream/${path}`, path), one);
  assert.ok(files.delete(`${path}/msgs/1.key`));
  const world = await KeysWorld.of(files);
  await world.convert(one);
  const place = { name: 'EMPTY', path, directory: `${root}/${path}` };
  const bench = benchOn(world.platform, { ...place, encryption: { ...one, account: '$G' } });
  const store = await world.run(openBench(bench));
  store.stage(msg('s', 'secret'));
  await world.run(store.close());
  for (const [name, bytes] of world.files) assert.ok(!bytes.includes('secret'), name);
  assert.equal((await world.run(openBench(bench))).state().msgs, 1);
});

test('damage is encrypted as it is, and is still damage', async () => {
  const damaged = edited(stream, {
    [`${enc}/meta.inf`]: 'no definition',
    [`${enc}/msgs/2.blk`]: 'no block, but a secret',
    [`${enc}/obs/c1/o.dat`]: 'no state',
  });
  const files = await converted(edited(damaged, { [`${enc}/msgs/index.db`]: 'secret' }), one);
  damaged.delete(`${enc}/msgs/index.db`);
  assertSameFiles(decrypted(files, one), damaged);
});

test('what has lost its key stays as that key would open it, and holds up nothing else', async () => {
  const sealed = await converted(small, one);
  const after: ConfiguredKeys = { key: 'two', cipher: 'aes', previousKey: 'one' };
  for (const [lost, kept] of [
    [`${enc}/msgs/1.key`, `${enc}/msgs/1.blk`],
    [`${enc}/obs/c1/meta.key`, `${enc}/obs/c1/o.dat`],
    [`${enc}/meta.key`, `${enc}/meta.inf`],
  ] as const) {
    const without = new Map([...sealed].filter(([path]) => path !== lost));
    for (const before of [without, edited(sealed, { [lost]: Buffer.alloc(72) })]) {
      const files = await converted(before, after);
      assert.deepEqual(files.get(kept), sealed.get(kept), lost);
      const others = new Map([...files].filter(([path]) => meta.has(path) || /^SYS/.test(path)));
      assertSameFiles(decrypted(others, after), meta);
    }
  }
});

test('a stream that the disk fails is left for the next start, and the others are converted', async () => {
  const world = await KeysWorld.of(small);
  world.platform.disk.fail('read', 'EIO', { path: 'ENC/msgs/2.blk', times: 100 });
  await world.convert({ ...one, previousKey: 'old' });
  assert.match(world.log.at(-1) ?? '', /stream '\$G > ENC' cannot be converted .*EIO/);
  world.platform.disk.clearFaults();
  assert.ok(world.files.has('SYS/_js_/_meta_/meta.key'));
  await world.convert(one);
  assertSameFiles(decrypted(world.files, one), small);
});

test('nothing is converted under a journal that goes on, and an encrypted store needs no room', async () => {
  const plain = await KeysWorld.of(small);
  plain.isJournalResumed = true;
  await assert.rejects(plain.convert(one), /too little free space/);
  assertSameFiles(plain.files, small);
  const world = await KeysWorld.of(await converted(small, one));
  const { disk } = world.platform;
  for (const unborn of ['$G/streams/NEW/msgs', `${enc}/obs/new`]) {
    await world.run(disk.mkdir(`${root}/${unborn}`, { recursive: true }));
  }
  world.isJournalResumed = true;
  disk.capacityBytes = disk.usedBytes;
  await world.convert(one);
  assert.deepEqual(world.log, []);
});

test('the quarantine and damaged journals stay as they are, and the log names them', async () => {
  const kept = { '.tnatsd/1.journal.damaged': 'secret' };
  const world = await KeysWorld.of(edited(stream, kept));
  await world.run(world.platform.disk.mkdir(`${root}.quarantine`));
  await world.convert(one);
  const warnings = world.log.filter((line) => line.includes('may contain unencrypted data'));
  assert.match(warnings.join('\n'), /1\.journal\.damaged .*\n.*js\.quarantine /);
  assertSameFiles(decrypted(world.files, one), edited(stream, kept));
});

test('a start with nothing to do reads no block, no key of one, and one file of a consumer', async () => {
  const stepsOf = async (files: Files): Promise<number> =>
    (await KeysWorld.of(await converted(files, one))).convert(one);
  const more: Files = new Map(stream);
  for (let n = 10; n < 30; n++) {
    more.set(`${enc}/msgs/${n}.blk`, stream.get(`${enc}/msgs/2.blk`) as Buffer);
    more.set(`${enc}/obs/c${n}/meta.inf`, Buffer.from('{}'));
  }
  const steps = await stepsOf(stream);
  assert.ok(steps <= 12, `${steps} steps`);
  assert.equal(await stepsOf(more), steps + 20);
});
