import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import * as fc from '../base/test-support/fast-check.ts';
import { projectRoot } from '../base/test-support/project-root.ts';
import {
  checkRecord,
  HighwayKey,
  hash64,
  RecordChecks,
  RunningHash,
  recordBytesMin,
  sealRecord,
} from './highway-hash.ts';
import { plainHighwayHash } from './highway-hash-plain.ts';

interface Vector {
  name: string;
  key: string;
  input: string;
  output: string;
}

const file = join(projectRoot, 'test/fixtures/store/hh64.json');
const vectors = JSON.parse(readFileSync(file, 'utf8')) as Vector[];

test('HighwayHash-64: every vector, fast and plain', () => {
  for (const { name, key, input, output } of vectors) {
    const k = new HighwayKey(Buffer.from(key, 'hex'));
    const bytes = Buffer.from(input, 'hex');
    assert.equal(hash64(k, bytes).toString('hex'), output, name);
    assert.equal(plainHighwayHash(k.bytes, bytes).toString('hex'), output, name);
  }
});

test('HighwayHash-64: however it is cut into parts, the hash is the plain one', async () => {
  await fc.assert(
    fc.property(
      fc.string(),
      fc.array(fc.uint8Array({ maxLength: 200 }), { maxLength: 6 }),
      (name, parts) => {
        const key = HighwayKey.from(name);
        assert.deepEqual(hash64(key, ...parts), plainHighwayHash(key.bytes, Buffer.concat(parts)));
      },
    ),
  );
});

test('HighwayHash-64: inputs longer than the module holds', () => {
  const key = HighwayKey.from('long');
  for (const length of [184 * 1024, 184 * 1024 + 1, 400_003]) {
    const bytes = Buffer.alloc(length, 'abcdefg');
    const expected = plainHighwayHash(key.bytes, bytes);
    assert.deepEqual(hash64(key, bytes), expected);
    assert.deepEqual(hash64(key, bytes.subarray(0, 77), bytes.subarray(77)), expected);
  }
});

/** A record with room for its checksum, at an offset in a larger buffer. */
function record(subject: Buffer, header: Buffer | undefined, payload: Buffer, at: number): Buffer {
  const size = recordBytesMin + subject.length + payload.length + (header ? 4 + header.length : 0);
  const buffer = Buffer.alloc(at + size + 3, 0xee);
  let to = buffer.writeUInt32LE((size | (header ? 0x80000000 : 0)) >>> 0, at);
  to = buffer.writeUInt32LE(77, to);
  to = buffer.writeUInt32LE(0, to);
  to = buffer.writeUInt32LE(0x1234, to);
  to = buffer.writeUInt32LE(0x5678, to);
  to = buffer.writeUInt16LE(subject.length, to);
  to += subject.copy(buffer, to);
  if (header) {
    to = buffer.writeUInt32LE(header.length, to);
    to += header.copy(buffer, to);
  }
  payload.copy(buffer, to);
  return buffer;
}

const bytesOf = (max: number) => fc.uint8Array({ maxLength: max }).map((a) => Buffer.from(a));

// The length words are not covered: the format has it so.
test('records: sealed with the plain hash of what counts, checked, and a changed bit is found', async () => {
  await fc.assert(
    fc.property(
      bytesOf(70),
      fc.option(bytesOf(90), { nil: undefined }),
      bytesOf(1200),
      fc.nat(9),
      fc.nat(),
      (subject, header, payload, at, flip) => {
        const key = HighwayKey.from('S-1');
        const buffer = record(subject, header, payload, at);
        const size = buffer.length - at - 3;
        const untouched = Buffer.from(buffer);
        sealRecord(key, buffer, at, size);
        const end = at + size - 8;
        const hashed = [
          buffer.subarray(at + 4, at + 20),
          subject,
          header ?? Buffer.alloc(0),
          payload,
        ];
        const expected = plainHighwayHash(key.bytes, Buffer.concat(hashed));
        assert.deepEqual(buffer.subarray(end, end + 8), expected);
        expected.copy(untouched, end);
        assert.deepEqual(buffer, untouched, 'nothing else was written');
        assert.ok(checkRecord(key, buffer, at, size));
        const checks = new RecordChecks(key, buffer, buffer.length);
        assert.ok(checks.check(at, size) && checks.check(at, size), 'among many, and again');
        assert.ok(!checks.check(at, size + 4) && !checks.check(at, size - 1));
        assert.ok(!checkRecord(HighwayKey.from('S-2'), buffer, at, size));
        const covered = [...Array(size).keys()].filter((i) => {
          const headerAt = 22 + subject.length;
          if (i < 4 || i === 20 || i === 21) return false;
          return header === undefined || i < headerAt || i >= headerAt + 4;
        });
        const byte = covered[flip % covered.length] as number;
        buffer[at + byte]! ^= 1 << (flip % 8);
        assert.ok(!checkRecord(key, buffer, at, size));
        assert.ok(!new RecordChecks(key, buffer, buffer.length).check(at, size));
      },
    ),
  );
});

test('records: long ones, and lengths that lie', () => {
  const key = HighwayKey.from('S-1');
  const buffer = record(
    Buffer.from('a.b'),
    Buffer.from('NATS/1.0\r\n\r\n'),
    Buffer.alloc(300_000, 7),
    5,
  );
  const size = buffer.length - 8;
  sealRecord(key, buffer, 5, size);
  assert.ok(checkRecord(key, buffer, 5, size));
  assert.ok(new RecordChecks(key, buffer, buffer.length).check(5, size));
  assert.ok(!checkRecord(key, buffer, 5, size + 4));
  assert.ok(!checkRecord(key, buffer.subarray(0, 4 + size), 5, size), 'ends behind the buffer');
  const short = record(Buffer.alloc(0), undefined, Buffer.alloc(0), 0);
  assert.ok(!checkRecord(key, short, 0, 29));
  short.writeUInt16LE(1, 20);
  assert.ok(!checkRecord(key, short, 0, 30));
  assert.throws(() => sealRecord(key, short, 0, 30), RangeError);
  const lying = record(Buffer.alloc(0), Buffer.alloc(4), Buffer.alloc(4), 0);
  lying.writeUInt32LE(9, 22);
  assert.throws(() => sealRecord(key, lying, 0, lying.length - 3), RangeError);
});

test('records: the worked examples of the format', () => {
  const plain = '26000000010000000000000' + '0121c87a890eae9180300702e6168656c6c6f6e5dd56a77ca7cba';
  const buffer = Buffer.from(plain, 'hex');
  const key = HighwayKey.from('PLAIN-1');
  assert.equal(key.bytes.toString('hex').slice(0, 8), 'e8378902');
  assert.ok(checkRecord(key, buffer, 0, buffer.length));
});

test('records: what sealing costs', (t) => {
  const key = HighwayKey.from('S-1');
  for (const size of [16, 128, 1024, 16384]) {
    const buffer = record(Buffer.from('orders.new.17'), undefined, Buffer.alloc(size, 1), 0);
    const length = buffer.length - 3;
    const rounds = Math.ceil(2e8 / (2000 + size * 3)) >> 2;
    for (let i = 0; i < rounds; i++) sealRecord(key, buffer, 0, length);
    const from = process.hrtime.bigint();
    for (let i = 0; i < rounds; i++) sealRecord(key, buffer, 0, length);
    const ns = Number(process.hrtime.bigint() - from) / rounds;
    t.diagnostic(`${size} B: ${ns.toFixed(0)} ns`);
  }
});

test('a running hash is the hash of its parts, whatever is hashed between them', async () => {
  const [key, other] = [HighwayKey.from('one'), HighwayKey.from('other')];
  const lengths = fc.oneof(fc.nat(70), fc.integer({ min: 180_000, max: 400_000 }));
  await fc.assert(
    fc.property(fc.array(lengths, { maxLength: 5 }), (sizes) => {
      const parts = sizes.map((size, i) => Buffer.alloc(size, `part ${i} of ${size}`));
      const [running, disturbing] = [new RunningHash(key), new RunningHash(other)];
      for (const part of parts) {
        running.add(part);
        disturbing.add(Buffer.alloc(77, 1));
      }
      assert.deepEqual(running.finish(), hash64(key, ...parts));
    }),
  );
});
