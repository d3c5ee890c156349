/** Stores as nats-server 2.15.4 leaves them when it ends at any step of writing a definition. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { projectRoot } from '../../base/test-support/project-root.ts';
import { diskOfProcess } from '../../platform/files/disk-of-process.ts';
import { simPlatform } from '../../platform/sim/sim.ts';
import { findConsumers, findStreams } from '../consumer/find-stores.ts';
import { keyEncryptingKey, openKeyFile } from '../format/cipher.ts';
import { encodeConsumerState, untouchedConsumer } from '../format/consumer-state.ts';
import { encodeMeta } from '../format/meta-files.ts';
import type { ConfiguredKeys } from '../keys/keyring.ts';
import { ConsumerFilesWorld, streamDirectory } from '../test-support/consumer-world.ts';
import {
  assertSameFiles,
  converted,
  decrypted,
  type Files,
  KeysWorld,
  root,
} from '../test-support/keys-world.ts';

const stream = '$G/streams/ENC';
const fixture = join(projectRoot, 'test/fixtures/store/s2/jetstream', stream);
const plain: Files = new Map(
  readdirSync(fixture, { recursive: true, encoding: 'utf8' })
    .filter((path) => statSync(join(fixture, path)).isFile())
    .map((path) => [`${stream}/${path.replaceAll('\\', '/')}`, readFileSync(join(fixture, path))]),
);
const [consumerName] = readdirSync(join(fixture, 'obs'));

interface Target {
  readonly kind: string;
  readonly folder: string;
  readonly hashName: string;
  readonly context: string;
}

const ofStream: Target = { kind: 'stream', folder: stream, hashName: 'ENC', context: 'ENC' };
const ofConsumer: Target = {
  kind: 'consumer',
  folder: `${stream}/obs/${consumerName}`,
  hashName: `ENC/${consumerName}`,
  context: `ENC.${consumerName}`,
};
const one: ConfiguredKeys = { key: 'one', cipher: 'chacha' };
const otherCipher: ConfiguredKeys = { key: 'one', cipher: 'aes' };
const otherKey: ConfiguredKeys = { key: 'two', cipher: 'aes', previousKey: 'one' };
const { random } = simPlatform(1, { buffer: Buffer.alloc(64) } as never);

const under = async (keys: ConfiguredKeys | undefined): Promise<Files> =>
  keys === undefined ? plain : converted(plain, keys);

/** The same store with another definition. */
function redefined(files: Files, target: Target, json: string): Files {
  const keyFile = files.get(`${target.folder}/meta.key`);
  const key = keyFile && openKeyFile(keyEncryptingKey('one', '$G', target.context), keyFile);
  const { meta, sum } = encodeMeta(target.hashName, Buffer.from(json), key && { key, random });
  return new Map(files)
    .set(`${target.folder}/meta.inf`, meta)
    .set(`${target.folder}/meta.sum`, sum);
}

/** Each state on the way from the definition of `before` to that of `after`. `isCommitted`: the checksum is the new one. */
function* statesBetween(
  before: Files,
  after: Files,
  { folder }: Target,
): Generator<{ step: string; files: Files; isCommitted: boolean }> {
  const files = new Map(before);
  const at = (name: string): string => `${folder}/${name}`;
  const key = after.get(at('meta.key'));
  const staged = key && !before.get(at('meta.key'))?.equals(key) ? ['meta.key'] : [];
  let isCommitted = false;
  const state = (step: string) => ({ step, files: new Map(files), isCommitted });
  for (const name of [...staged, 'meta.inf', 'meta.sum']) {
    const written = name === 'meta.sum' ? name : `${name}.new`;
    files.set(at(`${written}.tmp`), after.get(at(name))!.subarray(0, 7));
    yield state(`${written} is being written`);
    files.delete(at(`${written}.tmp`));
    files.set(at(written), after.get(at(name))!);
    isCommitted = name === 'meta.sum';
    yield state(`${written} is written`);
  }
  for (const name of [...staged, 'meta.inf']) {
    files.set(at(name), files.get(at(`${name}.new`))!).delete(at(`${name}.new`));
    yield state(`${name} is renamed`);
  }
}

/** Resolves with the errors of what it finds. The process is killed after `stepsMax` requests to the disk. */
async function start(
  world: KeysWorld,
  keys: ConfiguredKeys | undefined,
  stepsMax = Number.POSITIVE_INFINITY,
): Promise<string[] | 'killed'> {
  if (keys !== undefined && (await world.convert(keys, stepsMax)) >= stepsMax) return 'killed';
  let steps = 0;
  let onKilled = (): void => {};
  const killed = new Promise<'killed'>((resolve) => (onKilled = () => resolve('killed')));
  const { disk, kill } = diskOfProcess(world.platform.disk, () => {
    if (steps++ < stepsMax) return true;
    kill();
    world.platform.timers.after(2, onKilled);
    return false;
  });
  const parts = { disk, random, encryption: keys && { ...keys, account: '$G' } };
  const find = async (): Promise<string[]> =>
    [
      ...(await findStreams(parts, `${root}/$G`)),
      ...(await findConsumers(parts, `${root}/${stream}`, 'ENC')),
    ].flatMap(({ error }) => error ?? []);
  return world.run(Promise.race([find(), killed]));
}

async function assertOpensAs(
  world: KeysWorld,
  keys: ConfiguredKeys | undefined,
  expected: Files,
  step: string,
): Promise<void> {
  assert.deepEqual(await start(world, keys), [], step);
  world.platform.disk.crash();
  const files = new Map([...world.files].filter(([path]) => !path.endsWith('.tmp')));
  assertSameFiles(keys === undefined ? files : decrypted(files, keys), expected, step);
}

const starts: readonly [string, ConfiguredKeys | undefined, ConfiguredKeys | undefined][] = [
  ['plain', undefined, undefined],
  ['encrypted', one, one],
  ['encrypted at the next start', undefined, one],
  ['given another key at the next start', one, otherKey],
];

for (const target of [ofStream, ofConsumer]) {
  for (const [what, had, keys] of starts) {
    test(`an update of a ${target.kind} counts from its checksum on: ${what}`, async () => {
      const before = await under(had);
      const after = redefined(before, target, '{"new":1}');
      for (const { step, files, isCommitted } of statesBetween(before, after, target)) {
        const expected = isCommitted ? redefined(plain, target, '{"new":1}') : plain;
        await assertOpensAs(await KeysWorld.of(files), keys, expected, step);
      }
    });
  }

  test(`a staged definition of a ${target.kind} does not outrank one that was written since`, async () => {
    const files = redefined(plain, target, '{"newest":1}');
    const leftover = new Map(files).set(`${target.folder}/meta.inf.new`, Buffer.from('{"new":1}'));
    await assertOpensAs(await KeysWorld.of(leftover), undefined, files, '');
  });

  test(`a staged definition of a ${target.kind} is dropped when an older tnatsd has encrypted the store since`, async () => {
    const update = redefined(plain, target, '{"new":1}');
    const files = (await converted(plain, one))
      .set(`${target.folder}/meta.inf.new`, update.get(`${target.folder}/meta.inf`)!)
      .set(`${target.folder}/meta.sum`, update.get(`${target.folder}/meta.sum`)!);
    await assertOpensAs(await KeysWorld.of(files), one, plain, '');
  });

  for (const keys of [undefined, one]) {
    test(`a ${target.kind} that was being made exists from its checksum on: ${keys ? 'encrypted' : 'plain'}`, async () => {
      const after = await under(keys);
      const before = new Map([...after].filter(([path]) => !path.startsWith(`${target.folder}/`)));
      for (const { step, files, isCommitted } of statesBetween(before, after, target)) {
        const world = await KeysWorld.of(files);
        assert.deepEqual(await start(world, keys), [], step);
        const left = [...world.files.keys()].filter((path) => path.startsWith(`${target.folder}/`));
        const expected = ['meta.inf', ...(keys ? ['meta.key'] : []), 'meta.sum'];
        const names = left.map((path) => path.slice(target.folder.length + 1));
        assert.deepEqual(names, isCommitted ? expected : [], step);
      }
    });
  }
}

/** nats-server has converted the rest of the store, and now gives the target its key. */
async function keyChange(target: Target, had: ConfiguredKeys | undefined) {
  const [old, after] = [await under(had), await converted(plain, otherCipher)];
  const isOwn = (path: string): boolean =>
    /^\/(meta\.\w+|o\.dat)$/.test(path.slice(target.folder.length)) &&
    path.startsWith(target.folder);
  const before = new Map([
    ...[...after].filter(([path]) => !isOwn(path)),
    ...[...old].filter(([path]) => isOwn(path)),
  ]);
  if (target === ofStream) before.delete(`${stream}/meta.key`);
  return [...statesBetween(before, after, target)];
}

for (const had of [undefined, one]) {
  const what = had === undefined ? 'its first key' : 'another cipher';

  test(`a stream that was getting ${what} opens, also after a power cut at every step of that start`, async () => {
    const states = await keyChange(ofStream, had);
    // Before that no key opens any definition: nats-server has removed the former one.
    const first = had ? states.findIndex(({ step }) => step === 'meta.inf.new is written') : 0;
    const definitionOf = async (world: KeysWorld): Promise<Buffer | undefined> => {
      const encryption = { ...otherCipher, account: '$G' };
      const parts = { disk: world.platform.disk, random, encryption };
      return (await world.run(findStreams(parts, `${root}/$G`)))[0]?.definition;
    };
    for (const { step, files } of states.slice(first)) {
      for (let steps = 0, isOver = false; !isOver && steps < 30; steps++) {
        const world = await KeysWorld.of(files, steps);
        isOver = (await start(world, otherCipher, steps)) !== 'killed';
        world.platform.disk.crash();
        assert.deepEqual(await start(world, otherCipher), [], `${step}, ${steps}`);
        assert.deepEqual(await definitionOf(world), plain.get(`${stream}/meta.inf`));
      }
    }
  });

  test(`a consumer that was getting ${what} keeps its state`, async () => {
    for (const { step, files } of await keyChange(ofConsumer, had)) {
      if (!step.endsWith('is renamed'))
        await assertOpensAs(await KeysWorld.of(files), otherCipher, plain, step);
    }
  });
}

test('a consumer that has its first key and a plain state keeps that state, and seals it', () =>
  new ConsumerFilesWorld(1).run(async (world) => {
    world.encryption = { ...one, account: 'A' };
    await world.start();
    await (await world.open('C', '{}')).close();
    await world.stop();
    const state = { ...untouchedConsumer(0), deliveredConsumer: 7, deliveredStream: 9 };
    const bytes = encodeConsumerState(state, 0);
    await world.platform.disk.writeFile(`${streamDirectory}/obs/C/o.dat`, bytes);
    await world.start();
    const store = await world.open('C');
    assert.equal(store.recovered?.deliveredStream, 9);
    store.encode = () => state;
    await store.close();
    await world.stop();
    assert.notDeepEqual(world.fileOf('C', 'o.dat'), bytes);
    assert.deepEqual(world.damage, []);
  }));
