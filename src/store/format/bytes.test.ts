import assert from 'node:assert/strict';
import test from 'node:test';
import { nanosToBigInt, setNanosFromBigInt } from '../../base/nanos.ts';
import * as fc from '../../base/test-support/fast-check.ts';
import { ByteReader } from './byte-reader.ts';
import { ByteWriter } from './byte-writer.ts';
import { StoreFormatError } from './format-error.ts';

const reader = (bytes: Buffer | number[]) => new ByteReader(Buffer.from(bytes), 'test');

/** As Go writes them. */
function goUvarint(value: bigint): number[] {
  const bytes: number[] = [];
  let rest = value;
  for (; rest >= 128n; rest >>= 7n) bytes.push(Number(rest & 127n) | 128);
  return [...bytes, Number(rest)];
}
const goVarint = (value: bigint) => goUvarint(BigInt.asUintN(64, (value << 1n) ^ (value >> 63n)));

const whole = fc.oneof(fc.nat(300), fc.bigInt(0n, 2n ** 53n - 1n).map(Number));
const long = fc.oneof(fc.bigInt(-300n, 300n), fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n));

test('fields of store files are those of Go, in both directions', async () => {
  await fc.assert(
    fc.property(whole, long, fc.uint8Array({ maxLength: 70 }), (n, ns, some) => {
      const to = new ByteWriter(64);
      const time = { hi: 0, lo: 0 };
      setNanosFromBigInt(time, BigInt.asUintN(64, ns));
      const small = BigInt.asIntN(52, ns);
      to.uvarint(n);
      to.varintNanos(time.hi, time.lo);
      to.varint(Number(small));
      to.bytes(some);
      to.u64(n);
      const expected = [...goUvarint(BigInt(n)), ...goVarint(ns), ...goVarint(small), ...some];
      const u64 = Buffer.alloc(8);
      u64.writeBigUInt64LE(BigInt(n));
      const bytes = to.finish();
      assert.deepEqual(bytes, Buffer.from([...expected, ...u64]));
      const from = reader(bytes);
      assert.equal(from.uvarint(), n);
      from.varintNanos(time);
      assert.equal(BigInt.asIntN(64, nanosToBigInt(time.hi, time.lo)), ns);
      assert.equal(from.varint(), Number(small));
      assert.deepEqual(from.bytes(some.length), Buffer.from(some));
      assert.equal(from.u64(), n);
      assert.equal(from.left, 0);
    }),
    { numRuns: 500 },
  );
});

test('numbers above 2^53, varints that do not end or are too long, and what is cut are refused', () => {
  const bad = [
    goUvarint(2n ** 53n),
    goUvarint(2n ** 64n - 1n),
    Array(11).fill(0x80),
    [...Array(9).fill(0x80), 2],
    [0x80],
    [],
  ];
  for (const bytes of bad) assert.throws(() => reader(bytes).uvarint(), StoreFormatError);
  assert.throws(
    () => reader([...Array(9).fill(0x80), 2]).varintNanos({ hi: 0, lo: 0 }),
    StoreFormatError,
  );
  assert.throws(() => reader(goVarint(2n ** 60n)).varint(), StoreFormatError);
  assert.throws(() => reader(Buffer.alloc(7)).u64(), StoreFormatError);
  assert.throws(() => reader(Buffer.alloc(8, 255)).u64(), StoreFormatError);
  assert.throws(() => reader(Buffer.alloc(3)).bytes(4), StoreFormatError);
});

test('a writer for large files takes little memory for a small one, and grows to its chunk size', () => {
  const to = new ByteWriter(256 << 10);
  to.u32(0);
  assert.equal(to.finish().buffer.byteLength, 4096);
  for (let i = 1; i < 200_000; i++) to.u32(i);
  const sizes = to.chunks().map(({ buffer }) => buffer.byteLength >> 10);
  assert.deepEqual(sizes, [4, 16, 64, 256, 256, 256]);
  const all = to.finish();
  for (let i = 0; i < 200_000; i++) assert.equal(all.readUInt32LE(4 * i), i);
});
