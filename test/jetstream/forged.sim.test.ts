/**
 * Stores and backups from hostile hands: whatever they say, the server lives, answers, serves the other streams, and
 * writes nowhere but into the directory of the stream.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eachSeed } from '../../src/base/test-support/seeds.ts';
import { decodeS2Stream, encodeS2Stream } from '../../src/codec/s2-stream.ts';
import { ApiWorld } from '../../src/jetstream/test-support/api-world.ts';
import { backUp, fill, restore } from '../../src/jetstream/test-support/backup-testing.ts';
import { replaceFile } from '../../src/platform/files/replace-file.ts';
import { type Below, seededBelow } from '../conformance/chunking.ts';
import { spoil } from '../fuzz/mutate.ts';
import { forge, type StreamFiles, tarOf } from './forge.ts';

const rounds = 10;
const streams = '/store/A/streams';
const archiveBytesMax = 1 << 26;

/** The files of S on disk. */
function filesOf({ platform: { disk } }: ApiWorld): StreamFiles {
  const directory = `${streams}/S/`;
  const paths = disk.filesBelow(directory.slice(0, -1));
  return new Map(paths.map((path) => [path.slice(directory.length), disk.readFileSync(path)]));
}

/** Everything that can be asked of a stream has an answer, and T is as it was. */
async function lookAround(world: ApiWorld): Promise<void> {
  await world.ask('INFO');
  await world.ask('STREAM.LIST');
  const { state, error } = await world.ask('STREAM.INFO.S', { deleted_details: true });
  const sequences = [0, 1, 7, 50, state?.first_seq ?? 0, state?.last_seq ?? 0];
  for (const seq of sequences) await world.ask('STREAM.MSG.GET.S', { seq });
  await world.ask('STREAM.MSG.GET.S', { last_by_subj: 's.a' });
  await world.ask('CONSUMER.LIST.S');
  await world.ask('CONSUMER.INFO.S.C');
  if (error === undefined) {
    await world.ask('STREAM.MSG.DELETE.S', { seq: state?.last_seq });
    await world.ask('STREAM.PURGE.S', { filter: 's.b' });
  }
  assert.equal((await world.ask('STREAM.INFO.T')).state?.messages, 1);
  const outside = world.platform.disk.filesBelow('/').filter((path) => !isExpected(path));
  assert.deepEqual(outside, []);
}

const isExpected = (path: string): boolean =>
  /^\/+store(\.quarantine)?\/(A\/streams\/\.?[ST]|\.tnatsd)\//.test(path) ||
  /^\/+store\/\.snap-staging\/\d+\.tnatsd$/.test(path);

async function prepare(world: ApiWorld): Promise<{ name: string }> {
  const config = await fill(world, 'file');
  await world.ask('STREAM.CREATE.T', { name: 'T', subjects: ['t'] });
  await world.publish('t');
  return config;
}

/** What one round leaves behind is there for the next. */
async function many(play: (world: ApiWorld, below: Below) => Promise<void>): Promise<void> {
  await eachSeed(1, (seed) => new ApiWorld(seed).run((world) => play(world, seededBelow(seed))));
}

test('backups with forged messages, consumers and states', () =>
  many(async (world, below) => {
    const config = await prepare(world);
    const archive = decodeS2Stream(await backUp(world), archiveBytesMax);
    await world.ask('STREAM.DELETE.S');
    for (let n = 0; n < rounds; n++) {
      const answer = await restore(world, config, encodeS2Stream(spoil(archive, below)));
      if (answer.error !== undefined) {
        assert.deepEqual(world.platform.disk.namesSync(streams), ['T']);
      }
      await lookAround(world);
      await world.restart();
      await lookAround(world);
      await world.ask('STREAM.DELETE.S');
    }
  }));

test('backups of older servers with forged files', () =>
  many(async (world, below) => {
    const config = await prepare(world);
    await world.js.close();
    const files = filesOf(world);
    await world.start();
    await world.ask('STREAM.DELETE.S');
    for (let n = 0; n < rounds; n++) {
      const forged = new Map(files);
      for (let i = below(3); i >= 0; i--) forge(forged, 'S', below);
      const tar = tarOf(forged);
      const archive = encodeS2Stream(below(4) === 0 ? spoil(tar, below, 1) : tar);
      await restore(world, config, archive);
      await lookAround(world);
      await world.restart();
      await lookAround(world);
      await world.ask('STREAM.DELETE.S');
    }
  }));

test('a store with forged files', () =>
  many(async (world, below) => {
    await prepare(world);
    for (let n = 0; n < rounds; n++) {
      await world.js.close();
      const files = filesOf(world);
      for (let i = below(3); i >= 0 && files.size > 0; i--) forge(files, 'S', below);
      for (const [path, bytes] of files) {
        await replaceFile(world.platform.disk, `${streams}/S/${path}`, bytes, 0o600);
      }
      await world.start();
      await lookAround(world);
    }
  }));
