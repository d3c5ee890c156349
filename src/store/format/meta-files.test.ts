import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { projectRoot } from '../../base/test-support/project-root.ts';
import { SimRandom } from '../../platform/sim/sim-random.ts';
import { createKeyFile, keyEncryptingKey } from './cipher.ts';
import { StoreFormatError } from './format-error.ts';
import {
  blockFileName,
  blockNumber,
  decodeMeta,
  encodeMeta,
  metaHashNames,
  storeNames,
} from './meta-files.ts';

const fixtures = join(projectRoot, 'test/fixtures/store');

test("meta.inf and meta.sum: nats-server's agree, of streams and consumers", () => {
  for (const dir of ['plain', 'consumers', 'aes']) {
    const streams = join(fixtures, dir, 'jetstream/$G/streams');
    for (const stream of readdirSync(streams)) {
      const read = (...path: string[]) => readFileSync(join(streams, stream, ...path));
      const name = metaHashNames.stream(stream);
      const meta = read(storeNames.meta);
      const sum = read(storeNames.sum);
      assert.deepEqual(decodeMeta(name, meta, sum), meta);
      assert.deepEqual(encodeMeta(name, meta), { meta, sum });
      assert.throws(() => decodeMeta(`${name}x`, meta, sum), StoreFormatError);
      assert.deepEqual(decodeMeta('any', meta, undefined), meta);
      let consumers: string[] = [];
      try {
        consumers = readdirSync(join(streams, stream, storeNames.consumers));
      } catch {
        continue;
      }
      for (const consumer of consumers) {
        const own = read(storeNames.consumers, consumer, storeNames.meta);
        const ownSum = read(storeNames.consumers, consumer, storeNames.sum);
        assert.deepEqual(decodeMeta(metaHashNames.consumer(stream, consumer), own, ownSum), own);
      }
    }
  }
});

test('meta.inf: sealed, the sum is that of the sealed bytes', () => {
  const random = new SimRandom(1);
  const { key } = createKeyFile('chacha', keyEncryptingKey('k', '$G', 'S'), random);
  const json = Buffer.from('{"name":"S"}');
  const { meta, sum } = encodeMeta('S', json, { key, random });
  assert.notDeepEqual(meta, json);
  assert.deepEqual(decodeMeta('S', meta, sum, key), json);
  meta[30]! ^= 1;
  assert.throws(() => decodeMeta('S', meta, sum, key), StoreFormatError);
  assert.throws(() => decodeMeta('S', meta, undefined, key), StoreFormatError);
});

test('names of blocks', () => {
  assert.equal(blockNumber(blockFileName(12)), 12);
  for (const name of ['0.blk', '01.blk', '1.key', '1.blk.tmp', 'x.blk', '99999999999.blk', '']) {
    assert.equal(blockNumber(name), undefined, name);
  }
});
