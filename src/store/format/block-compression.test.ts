import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import * as fc from '../../base/test-support/fast-check.ts';
import { projectRoot } from '../../base/test-support/project-root.ts';
import { checkRecord, HighwayKey } from '../../codec/highway-hash.ts';
import { compressBlock, decompressBlock } from '../test-support/whole-blocks.ts';
import { compressBlockInSteps, isCompressedBlock } from './block-compression.ts';
import { keyContexts, keyEncryptingKey, openKeyFile } from './cipher.ts';
import { StoreFormatError } from './format-error.ts';

const fixtures = join(projectRoot, 'test/fixtures/store');
const max = 64 << 20;

function vector(dir: string): Buffer {
  const msgs = join(fixtures, dir, 'jetstream/$G/streams/ENC/msgs');
  const bytes = readFileSync(join(msgs, '1.blk'));
  if (dir === 's2') return bytes;
  const kek = keyEncryptingKey('vector-store-key', '$G', keyContexts.block('ENC', 1));
  openKeyFile(kek, readFileSync(join(msgs, '1.key')))
    .blockCipher()
    .apply(bytes, 0);
  return bytes;
}

test("compressed blocks: nats-server's decompress to records with good checksums", () => {
  const key = HighwayKey.from('ENC-1');
  for (const dir of ['s2', 'aes-s2', 'chacha-s2']) {
    const bytes = vector(dir);
    assert.ok(isCompressedBlock(bytes));
    const plain = decompressBlock(bytes, max);
    assert.equal(plain.length, 29_440);
    let at = 0;
    while (at < plain.length) {
      const length = plain.readUInt32LE(at) & 0x7fffffff;
      assert.ok(checkRecord(key, plain, at, length));
      at += length;
    }
    assert.equal(at, plain.length);
    const own = compressBlock(plain);
    assert.deepEqual(decompressBlock(own, max), plain);
    assert.ok(own.length < plain.length / 2);
    assert.deepEqual(own.subarray(-8), plain.subarray(-8));
  }
});

test('compressed blocks: damage is found', () => {
  const bytes = vector('s2');
  for (let end = 0; end < bytes.length; end += 13) {
    assert.throws(() => decompressBlock(bytes.subarray(0, end), max), StoreFormatError);
  }
  // The last 8 bytes are the record's own affair.
  for (let at = 0; at < bytes.length - 8; at += 7) {
    const changed = Buffer.from(bytes);
    changed[at]! ^= 0x10;
    let plain: Buffer | undefined;
    try {
      plain = decompressBlock(changed, max);
    } catch (error) {
      assert.ok(error instanceof StoreFormatError);
    }
    assert.equal(plain, undefined);
  }
  assert.throws(() => decompressBlock(bytes, 1000), StoreFormatError);
  const longer = Buffer.from(bytes);
  longer[4]! += 1;
  assert.throws(() => decompressBlock(longer, max), /wrong length/);
});

test('compressed blocks: what is compressed decompresses, in steps as well', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.uint8Array({ minLength: 1, maxLength: 40 }), { minLength: 1, maxLength: 20 }),
      fc.integer({ min: 1, max: 60 }),
      (parts, times) => {
        const unit = Buffer.concat([...parts, Buffer.alloc(8)]);
        const plain = Buffer.concat(Array.from({ length: times * 20 }, () => unit));
        const whole = compressBlock(plain);
        assert.deepEqual(decompressBlock(whole, plain.length), plain);
        const steps = compressBlockInSteps(plain);
        let step = steps.next();
        let count = 0;
        for (; !step.done; step = steps.next()) count++;
        assert.deepEqual(step.value, whole);
        assert.equal(count, Math.ceil((plain.length - 8) / (128 * 1024)));
      },
    ),
    { numRuns: 30 },
  );
  assert.deepEqual(decompressBlock(compressBlock(Buffer.alloc(8, 3)), 8), Buffer.alloc(8, 3));
  assert.throws(() => compressBlock(Buffer.alloc(7)), RangeError);
});
