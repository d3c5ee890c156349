import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { nanosToBigInt } from '../../base/nanos.ts';
import * as fc from '../../base/test-support/fast-check.ts';
import { projectRoot } from '../../base/test-support/project-root.ts';
import { HighwayKey } from '../../codec/highway-hash.ts';
import { decodeIndexDb } from '../test-support/decode-index-db.ts';
import { setFields } from '../test-support/set-fields.ts';
import { ByteWriter } from './byte-writer.ts';
import { StoreFormatError } from './format-error.ts';
import {
  closeIndexDb,
  type IndexBlock,
  type IndexDb,
  IndexDbEncoder,
  indexDbError,
  openIndexDb,
} from './index-db.ts';
import { SequenceSet } from './sequence-set.ts';
import { SubjectIndex } from './subject-index.ts';

interface VectorBlock {
  index: number;
  bytes: number;
  first_seq: string;
  first_time_delta: string;
  last_seq: string;
  last_time_delta: string;
  ttls: number;
  schedules: number;
  deleted: string[];
}
interface VectorIndex {
  version: number;
  messages: number;
  bytes: number;
  first_seq: string;
  first_time_ns: string;
  last_seq: string;
  last_time_ns: string;
  subjects: { subject: string; total: number; first_block: number; last_block: number }[];
  blocks: VectorBlock[];
  last_block: number;
  last_checksum_hex: string;
}
interface VectorStream {
  name: string;
  index_db?: VectorIndex | null;
}
interface Vectors {
  cases: { dir: string; encryption: unknown; streams: VectorStream[] }[];
}

const fixtures = join(projectRoot, 'test/fixtures/store');
const vectors = JSON.parse(readFileSync(join(fixtures, 'vectors.json'), 'utf8')) as Vectors;
/** Times that were never set are 0 here. */
const zero = -6795364578871345152n;
const noZero = (time: bigint) => (time === zero ? 0n : time);

type Row = [subject: string, total: number, first: number, last: number];

function decode(content: Buffer): { db: IndexDb; rows: Row[] } {
  const rows: Row[] = [];
  const db = decodeIndexDb(content, (buffer, start, end, ...numbers) => {
    rows.push([buffer.latin1Slice(start, end), ...numbers]);
  });
  return { db, rows };
}

function encode(db: IndexDb, rows: readonly Row[]): Buffer[] {
  const encoder = new IndexDbEncoder(db, rows.length);
  for (const [subject, ...numbers] of rows) {
    encoder.subject(Buffer.from(`..${subject}`, 'latin1'), 2, subject.length + 2, ...numbers);
  }
  encoder.addBlocks(encoder.encodeBlocks(db.blocks));
  return encoder.finish(db.lastBlock, db.lastChecksum);
}

const members = (set: SequenceSet | undefined) => {
  const all: string[] = [];
  set?.forEach((sequence) => void all.push(String(sequence)));
  return all;
};

function view(db: IndexDb, rows: readonly Row[]): VectorIndex {
  const first = nanosToBigInt(db.firstTimeHi, db.firstTimeLo);
  const delta = (hi: number, lo: number) =>
    String(BigInt.asIntN(64, nanosToBigInt(hi, lo) - first));
  return {
    version: db.version,
    messages: db.messages,
    bytes: db.bytes,
    first_seq: String(db.firstSequence),
    first_time_ns: String(first),
    last_seq: String(db.lastSequence),
    last_time_ns: String(nanosToBigInt(db.lastTimeHi, db.lastTimeLo)),
    subjects: rows.map(([subject, total, first_block, last_block]) => ({
      subject: Buffer.from(subject, 'latin1').toString(),
      total,
      first_block,
      last_block,
    })),
    blocks: db.blocks.map((b) => ({
      index: b.number,
      bytes: b.bytes,
      first_seq: String(b.firstSequence),
      first_time_delta: delta(b.firstTimeHi, b.firstTimeLo),
      last_seq: String(b.lastSequence),
      last_time_delta: delta(b.lastTimeHi, b.lastTimeLo),
      ttls: b.ttls,
      schedules: b.schedules,
      deleted: members(b.deleted),
    })),
    last_block: db.lastBlock,
    last_checksum_hex: db.lastChecksum.toString('hex'),
  };
}

function withoutZeroTimes(vector: VectorIndex): VectorIndex {
  const first = BigInt(vector.first_time_ns);
  const blocks = vector.blocks.map((b) => ({
    ...b,
    last_time_delta: String(noZero(BigInt(b.last_time_delta) + first) - first),
  }));
  return { ...vector, blocks };
}

test("index.db: every one of nats-server's is read, and written back byte for byte", () => {
  let read = 0;
  let same = 0;
  for (const { dir, encryption, streams } of vectors.cases) {
    for (const { name, index_db: vector } of streams) {
      const path = join(fixtures, dir, 'jetstream/$G/streams', name, 'msgs/index.db');
      if (encryption !== null || vector == null || !existsSync(path)) continue;
      const file = readFileSync(path);
      const key = HighwayKey.from(name);
      if (BigInt(vector.last_seq) >= 2n ** 53n) {
        assert.throws(() => decode(openIndexDb(key, file)), /2\^53/);
        continue;
      }
      const { db, rows } = decode(openIndexDb(key, file));
      assert.deepEqual(view(db, rows), withoutZeroTimes(vector), `${dir} ${name}`);
      assert.equal(indexDbError(db), undefined);
      read++;
      // A time that was never set has several spellings, and a tree of two nodes two forms.
      const free = vector.blocks.some((b) => b.last_time_delta === String(zero)) || name === 'AVL';
      const written = Buffer.concat(closeIndexDb(key, encode(db, rows)));
      if (!free) assert.deepEqual(written, file, `${dir} ${name}`);
      if (!free) same++;
      const again = decode(openIndexDb(key, written));
      assert.deepEqual(view(again.db, again.rows), view(db, rows));
    }
  }
  assert.ok(read > 20 && same > 15, `${read} read, ${same} the same`);
});

const time = fc.record({ hi: fc.nat(0x7fffffff), lo: fc.nat(0xffffffff) });
const sequence = fc.oneof(fc.nat(100), fc.integer({ min: 0, max: 2 ** 53 - 1 }));
const block: fc.Arbitrary<IndexBlock> = fc
  .record({
    number: fc.nat(2 ** 31),
    bytes: fc.nat(2 ** 31),
    first: sequence,
    last: sequence,
    at: time,
    until: time,
    deleted: fc.array(fc.nat(20_000), { maxLength: 20 }),
    ttls: fc.nat(300),
    schedules: fc.nat(300),
  })
  .map(({ first, last, at, until, deleted, ...rest }) => {
    const set = new SequenceSet();
    for (const one of deleted) set.add(one);
    return {
      ...rest,
      firstSequence: first,
      firstTimeHi: at.hi,
      firstTimeLo: at.lo,
      lastSequence: last,
      lastTimeHi: until.hi,
      lastTimeLo: until.lo,
      deleted: deleted.length > 0 ? set : undefined,
    };
  });
const row: fc.Arbitrary<Row> = fc.tuple(
  fc.uint8Array({ minLength: 1, maxLength: 300 }).map((b) => Buffer.from(b).toString('latin1')),
  ...([sequence, fc.nat(2 ** 31), fc.nat(2 ** 31)] as const),
);

test('index.db: what is written is read', async () => {
  await fc.assert(
    fc.property(
      fc.array(row, { maxLength: 30 }),
      fc.array(block, { maxLength: 8 }),
      ...[sequence, sequence, time, time],
      (rows, blocks, first, last, at, until) => {
        const db: IndexDb = {
          version: 4,
          messages: first,
          bytes: last,
          firstSequence: first,
          firstTimeHi: at.hi,
          firstTimeLo: at.lo,
          lastSequence: last,
          lastTimeHi: until.hi,
          lastTimeLo: until.lo,
          numSubjects: rows.length,
          blocks,
          lastBlock: 7,
          lastChecksum: Buffer.from('12345678'),
        };
        const found = decode(Buffer.concat(encode(db, rows)));
        assert.deepEqual(found.rows, rows);
        assert.deepEqual(view(found.db, []), view(db, []));
      },
    ),
  );
});

test('index.db: older versions lack counts, and the last block of a single message', () => {
  for (const version of [1, 2, 3]) {
    const to = new ByteWriter();
    for (const byte of [11, version, 3, 90, 1, 0, 3, 0, 2]) to.u8(byte);
    for (const byte of [1, 0x61, 1, 5, 1, 0x62, 2, 5, 6]) to.u8(byte);
    for (const byte of [1, 9, 90, 1, 0, 3, 0, 0]) to.u8(byte);
    if (version >= 2) to.u8(4);
    if (version >= 3) to.u8(8);
    to.u8(9);
    to.bytes(Buffer.alloc(8, 1));
    const { db, rows } = decode(to.finish());
    assert.deepEqual(rows, [
      ['a', 1, 5, 5],
      ['b', 2, 5, 6],
    ]);
    assert.equal(db.blocks[0]?.ttls, version >= 2 ? 4 : 0);
    assert.equal(db.blocks[0]?.schedules, version >= 3 ? 8 : 0);
    assert.equal(indexDbError(db), undefined);
  }
});

test('index.db: cut, changed, or of another version is refused', () => {
  const key = HighwayKey.from('AVL');
  const file = readFileSync(join(fixtures, 'deletes/jetstream/$G/streams/AVL/msgs/index.db'));
  const content = openIndexDb(key, file);
  for (let end = 0; end < content.length; end++) {
    assert.throws(() => decode(content.subarray(0, end)), StoreFormatError);
    assert.throws(() => openIndexDb(key, file.subarray(0, end)), StoreFormatError);
    const flipped = Buffer.from(file);
    flipped[end]! ^= 4;
    assert.throws(() => openIndexDb(key, flipped), StoreFormatError);
  }
  assert.throws(() => openIndexDb(HighwayKey.from('AVM'), file), StoreFormatError);
  for (const [at, value] of [
    [0, 12],
    [1, 5],
    [1, 0],
  ] as const) {
    const changed = Buffer.from(content);
    changed[at] = value;
    assert.throws(() => decode(changed), StoreFormatError);
  }
  const many = Buffer.from(content);
  many.fill(0xff, 2, 40);
  assert.throws(() => decode(many), StoreFormatError);
});

test('index.db: many subjects go from index to index without an object each', (t) => {
  const index = new SubjectIndex(5);
  const count = 50_000;
  for (let i = 0; i < count; i++) setFields(index, index.ensureText(`k.${i}`), { total: i + 1 });
  const zeros = { firstTimeHi: 0, firstTimeLo: 0, lastTimeHi: 0, lastTimeLo: 0 };
  const state = { messages: 0, bytes: 0, firstSequence: 0, lastSequence: 0, ...zeros };
  const from = process.hrtime.bigint();
  const encoder = new IndexDbEncoder(state, index.size);
  index.visitAll(0, index.rows, (entry) => encoder.entry(index, entry));
  encoder.addBlocks(encoder.encodeBlocks([]));
  const content = Buffer.concat(encoder.finish(1, Buffer.alloc(8)));
  const encoded = process.hrtime.bigint();
  const copy = new SubjectIndex(6);
  decodeIndexDb(content, (buffer, start, end, total) => {
    setFields(copy, copy.ensure(buffer, start, end), { total });
  });
  const decoded = process.hrtime.bigint();
  t.diagnostic(
    `a subject: ${Number(encoded - from) / count} ns written, ${Number(decoded - encoded) / count} ns read`,
  );
  assert.equal(copy.size, count);
  for (let i = 0; i < count; i += 999) assert.equal(copy.total(copy.findText(`k.${i}`)), i + 1);
  assert.throws(() => new IndexDbEncoder(state, 1).addBlocks(Buffer.of(0)), RangeError);
});
