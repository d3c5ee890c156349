import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { xchacha20, xchacha20poly1305 } from '@noble/ciphers/chacha.js';
import * as fc from '../../base/test-support/fast-check.ts';
import { projectRoot } from '../../base/test-support/project-root.ts';
import { checkRecord, HighwayKey, hash64 } from '../../codec/highway-hash.ts';
import { SimRandom } from '../../platform/sim/sim-random.ts';
import { decodeIndexDb } from '../test-support/decode-index-db.ts';
import { BlockStream } from './block-stream.ts';
import {
  cipherOfKeyFile,
  createKeyFile,
  keyContexts,
  keyEncryptingKey,
  openKeyFile,
  type StoreCipherName,
} from './cipher.ts';
import { decodeConsumerState } from './consumer-state.ts';
import { StoreFormatError } from './format-error.ts';
import { openIndexDb } from './index-db.ts';

const fixtures = join(projectRoot, 'test/fixtures/store');
const streams = (dir: string) => join(fixtures, dir, 'jetstream/$G/streams');
const configured = 'vector-store-key';
const kek = (context: string) => keyEncryptingKey(configured, '$G', context);
const ciphers: readonly StoreCipherName[] = ['chacha', 'aes'];

test('key-encrypting keys: the worked examples of the format', () => {
  const of = (context: string) => kek(context).toString('hex').slice(0, 16);
  assert.equal(of(keyContexts.stream('SMALL')), '9aafa5d16c84104b');
  assert.equal(of(keyContexts.block('SMALL', 1)), 'fbc84f41f7dfe94f');
  assert.equal(of(keyContexts.consumer('ENC', 'c1')), '1b9dc85293156a2a');
});

test("nats-server's encrypted stores: every file opens", () => {
  for (const dir of ['aes', 'chacha', 'aes-s2', 'chacha-s2']) {
    for (const stream of readdirSync(streams(dir))) {
      const at = join(streams(dir), stream);
      const read = (name: string) => readFileSync(join(at, name));
      const key = openKeyFile(kek(keyContexts.stream(stream)), read('meta.key'));
      assert.equal(key.cipher, dir.split('-')[0]);
      assert.equal(JSON.parse(key.open(read('meta.inf')).toString()).name, stream);
      const hash = HighwayKey.from(stream);
      assert.equal(hash64(hash, read('meta.inf')).toString('hex'), read('meta.sum').toString());
      const index = openIndexDb(hash, read('msgs/index.db'));
      const db = decodeIndexDb(key.open(index), () => undefined);
      for (const { number } of db.blocks) openBlock(at, stream, number);
      if (!existsSync(join(at, 'obs'))) continue;
      for (const consumer of readdirSync(join(at, 'obs'))) {
        const own = join('obs', consumer);
        const context = keyContexts.consumer(stream, consumer);
        const consumerKey = openKeyFile(kek(context), read(join(own, 'meta.key')));
        assert.ok(decodeConsumerState(consumerKey.open(read(join(own, 'o.dat')))));
        assert.ok(consumerKey.open(read(join(own, 'meta.inf'))));
      }
    }
  }
});

function openBlock(at: string, stream: string, number: number): void {
  const keyFile = readFileSync(join(at, `msgs/${number}.key`));
  const cipher = openKeyFile(kek(keyContexts.block(stream, number)), keyFile).blockCipher();
  const bytes = readFileSync(join(at, `msgs/${number}.blk`));
  const encrypted = Buffer.from(bytes);
  cipher.apply(bytes, 0);
  if (bytes.latin1Slice(0, 3) === 'cmp') return;
  const key = HighwayKey.from(`${stream}-${number}`);
  for (let from = 0; from < bytes.length;) {
    const length = bytes.readUInt32LE(from) & 0x7fffffff;
    assert.ok(checkRecord(key, bytes, from, length), `${at} ${from}`);
    from += length;
  }
  // Back, from the middle on.
  const middle = bytes.length >> 1;
  cipher.apply(bytes.subarray(middle), middle);
  cipher.apply(bytes.subarray(0, middle), 0);
  assert.deepEqual(bytes, encrypted);
}

test('the worked example of a block', () => {
  const seed = Buffer.from(
    'ae7f40c0e65edd9caddc2935d1512491c3e6a368bebebc9175d7d0770f17b900',
    'hex',
  );
  const nonce = Buffer.from('33eced8ace792c2e60660f37df63cec9', 'hex');
  const bytes = Buffer.from('80148dd334e18892178b32136d67195ec6531e04deb484a805845eac', 'hex');
  new BlockStream('aes', seed, nonce).apply(bytes, 0);
  assert.equal(bytes.toString('hex'), '250000000100000000000000d4c5977594eae9180400736d2e616f6e');
});

test('key files and sealed files: what is sealed opens, and nothing else does', async () => {
  const random = new SimRandom(3);
  for (const cipher of ciphers) {
    const { key, file } = createKeyFile(cipher, kek('S'), random);
    assert.equal(file.length, cipher === 'aes' ? 64 : 72);
    assert.equal(cipherOfKeyFile(file), cipher);
    const again = openKeyFile(kek('S'), file);
    assert.deepEqual(again, key);
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 300 }), fc.nat(), (plain, flip) => {
        const sealed = key.seal(plain, random);
        assert.deepEqual(again.open(sealed), Buffer.from(plain));
        assert.equal(sealed.length, plain.length + (cipher === 'aes' ? 32 : 40));
        const parts = [plain.subarray(0, 7), plain.subarray(7)];
        assert.deepEqual(
          again.open(Buffer.concat([...key.sealEach(parts, random)])),
          Buffer.from(plain),
        );
        assert.notDeepEqual(key.seal(plain, random), sealed, 'a fresh nonce');
        sealed[(flip >> 3) % sealed.length]! ^= 1 << (flip & 7);
        assert.throws(() => again.open(sealed), StoreFormatError);
      }),
      { numRuns: 30 },
    );
    assert.throws(() => openKeyFile(kek('T'), file), StoreFormatError);
    for (let end = 0; end < file.length; end++) {
      assert.throws(() => openKeyFile(kek('S'), file.subarray(0, end)), StoreFormatError);
    }
    assert.throws(() => key.open(Buffer.alloc(20)), StoreFormatError);
  }
});

test('XChaCha20 and its seal are those of another implementation', () => {
  const random = new SimRandom(4);
  const { key } = createKeyFile('chacha', kek('S'), random);
  const sealed = key.seal(Buffer.from('hello'), random);
  const other = xchacha20poly1305(key.seed, sealed.subarray(0, 24));
  assert.equal(Buffer.from(other.decrypt(sealed.subarray(24))).toString(), 'hello');
  const bytes = Buffer.alloc(1000);
  key.blockCipher().apply(bytes, 0);
  assert.deepEqual(bytes, Buffer.from(xchacha20(key.seed, key.nonce, new Uint8Array(1000))));
});

test('blocks: however they are cut, the stream is the same; counters carry', async () => {
  await fc.assert(
    fc.property(
      fc.constantFrom(...ciphers),
      fc.array(fc.tuple(fc.nat(700), fc.nat(300)), { maxLength: 12 }),
      fc.boolean(),
      (cipher, pieces, full) => {
        const seed = Buffer.alloc(32, 5);
        const nonce = Buffer.alloc(cipher === 'aes' ? 16 : 24, full ? 0xff : 9);
        const whole = Buffer.alloc(1000);
        new BlockStream(cipher, seed, nonce).apply(whole, 0);
        const stream = new BlockStream(cipher, seed, nonce, !full);
        for (const [at, length] of pieces) {
          const piece = Buffer.alloc(length);
          stream.apply(piece, at);
          assert.deepEqual(piece, whole.subarray(at, at + length));
        }
      },
    ),
  );
});
