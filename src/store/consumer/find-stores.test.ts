import assert from 'node:assert/strict';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { projectRoot } from '../../base/test-support/project-root.ts';
import type { Disk } from '../../platform/disk.ts';
import type { StoreEncryption } from '../file/store-parts.ts';
import { ConsumerFilesWorld, streamDirectory } from '../test-support/consumer-world.ts';
import { openConsumerStore } from './file-consumer-store.ts';
import { findAccounts, findConsumers, findStreams } from './find-stores.ts';

interface Vectors {
  readonly cases: readonly {
    readonly dir: string;
    readonly encryption: { readonly key: string; readonly cipher: string } | null;
    readonly streams: readonly VectorStream[];
  }[];
}

interface VectorStream {
  readonly name: string;
  readonly meta_inf: string;
  readonly consumers: readonly {
    readonly name: string;
    readonly meta_inf: string;
    readonly state?: {
      readonly delivered: { readonly stream_seq: string; readonly consumer_seq: string };
      readonly pending: readonly { readonly stream_seq: string }[];
    } | null;
  }[];
}

const fixtures = join(projectRoot, 'test/fixtures/store');
const vectors = JSON.parse(readFileSync(join(fixtures, 'vectors.json'), 'utf8')) as Vectors;

async function copy(from: string, disk: Disk, to: string): Promise<void> {
  await disk.mkdir(to, { recursive: true });
  for (const name of readdirSync(from)) {
    const path = join(from, name);
    if (statSync(path).isDirectory()) await copy(path, disk, `${to}/${name}`);
    else await disk.writeFile(`${to}/${name}`, readFileSync(path));
  }
}

for (const { dir, encryption, streams } of vectors.cases) {
  test(`vectors ${dir}: every stream and consumer is found and opened`, () =>
    new ConsumerFilesWorld(1).run(async (world) => {
      const sealed: StoreEncryption = {
        key: 'vector-store-key',
        cipher: dir.startsWith('aes') ? 'aes' : 'chacha',
        account: '$G',
      };
      world.encryption = encryption === null ? undefined : sealed;
      await copy(join(fixtures, dir, 'jetstream'), world.platform.disk, '/store');
      await world.start();
      const { parts } = world;
      assert.deepEqual(await findAccounts(parts.disk, '/store'), ['$G', 'A']);
      const found = await findStreams(parts, '/store/$G');
      assert.deepEqual(
        found.map((one) => [one.name, one.definition?.toString(), one.error]),
        [...streams].sort(byName).map((one) => [one.name, one.meta_inf, undefined]),
      );
      for (const stream of streams) await checkConsumers(world, stream);
    }));
}

function byName(a: { readonly name: string }, b: { readonly name: string }): number {
  return a.name < b.name ? -1 : 1;
}

async function checkConsumers(world: ConsumerFilesWorld, stream: VectorStream): Promise<void> {
  const directory = `/store/$G/streams/${stream.name}`;
  const parts = { ...world.parts, name: stream.name, directory, path: `$G/streams/${stream.name}` };
  const found = await findConsumers(parts, directory, stream.name);
  const expected = [...stream.consumers].sort(byName);
  assert.deepEqual(
    found.map((one) => [one.name, one.definition?.toString()]),
    expected.map((one) => [one.name, one.meta_inf]),
  );
  for (const { name, state } of expected) {
    if (state === undefined || state === null) continue;
    // Streams above 2^53 are not served.
    if (!Number.isSafeInteger(Number(state.delivered.stream_seq))) continue;
    const { recovered } = await openConsumerStore(parts, { consumer: name });
    assert.equal(recovered?.deliveredStream, Number(state.delivered.stream_seq));
    assert.equal(recovered?.deliveredConsumer, Number(state.delivered.consumer_seq));
    assert.deepEqual(
      [...(recovered?.pending.keys() ?? [])],
      state.pending.map((one) => Number(one.stream_seq)).sort((a, b) => a - b),
    );
  }
}

test('what a removal or replacement left goes, what cannot be read is told and stays', () =>
  new ConsumerFilesWorld(2).run(async (world) => {
    const { disk } = world.platform;
    const account = '/store/A';
    const write = async (path: string, text: string): Promise<void> => {
      await disk.mkdir(path.slice(0, path.lastIndexOf('/')), { recursive: true });
      await disk.writeFile(path, text);
    };
    await world.start();
    const { parts } = world;
    await (await world.open('kept', '{"kept":1}')).close();
    await world.committer!.close();
    await write(`${account}/streams/.gone/msgs/1.blk`, 'x');
    await write(`${account}/streams/odd/meta.inf`, '{}');
    await write(`${account}/streams/odd/meta.sum`, '0123456789abcdef');
    await write(`${account}/streams/odd/meta.inf.tmp`, '{');
    await write(`${streamDirectory}/obs/half/o.dat`, 'x');
    await write(`${streamDirectory}/obs/strange/notes.txt`, 'x');
    await write(`${streamDirectory}/obs/kept/o.dat.tmp`, 'x');
    await write('/store/.tnatsd/streams/x', 'not an account');
    assert.deepEqual(await findAccounts(disk, '/store'), ['A']);
    const streams = await findStreams(parts, account);
    assert.deepEqual(
      streams.map((one) => [one.name, one.error]),
      [
        ['S', 'meta.inf is missing'],
        ['odd', 'meta.inf: checksums do not match'],
      ],
    );
    assert.ok(!disk.existsSync(`${account}/streams/.gone`));
    assert.ok(!disk.existsSync(`${account}/streams/odd/meta.inf.tmp`));
    const consumers = await findConsumers(parts, streamDirectory, 'S');
    assert.deepEqual(
      consumers.map((one) => [one.name, one.definition?.toString(), one.error]),
      [
        ['kept', '{"kept":1}', undefined],
        ['strange', undefined, 'meta.inf is missing'],
      ],
    );
    assert.ok(!disk.existsSync(`${streamDirectory}/obs/half`));
    assert.ok(!disk.existsSync(`${streamDirectory}/obs/kept/o.dat.tmp`));
    assert.ok(disk.existsSync(`${streamDirectory}/obs/strange/notes.txt`));
    assert.deepEqual(await findStreams(parts, '/store/none'), []);
    assert.deepEqual(await findAccounts(disk, '/none'), []);
  }));
