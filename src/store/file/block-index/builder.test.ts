import assert from 'node:assert/strict';
import { test } from 'node:test';
import { IndexBuilder } from './builder.ts';
import { IndexRows } from './rows.ts';

const tombstoneBit = 0x4000_0000;

/** The builder reads neither payloads nor checksums. */
function record(sequence: number, subject: string, size: number, flags = 0): Buffer {
  const bytes = Buffer.alloc(size);
  bytes.writeUInt32LE(size, 0);
  bytes.writeUInt32LE(sequence, 4);
  bytes.writeUInt32LE(flags, 8);
  bytes.writeUInt32LE(400_000_000, 16);
  bytes.writeUInt16LE(subject.length, 20);
  bytes.write(subject, 22);
  return bytes;
}

test('each message has its row, in long runs and beside gaps and tombstones', () => {
  const builder = new IndexBuilder(1);
  const expected: unknown[] = [];
  let [sequence, position] = [0, 0];
  for (const count of [1, 6000, 300]) {
    const records: Buffer[] = [];
    for (let i = 0; i < count; i++) {
      const isOdd = count === 300 && i % 7 === 3;
      if (isOdd && i % 2 === 0) {
        records.push(record(sequence, '', 30, tombstoneBit));
        position += 30;
      }
      sequence += isOdd && i % 2 === 1 ? 3 : 1;
      const [subject, size] = [`s.${i % 200}`, 40 + (i % 150)];
      records.push(record(sequence, subject, size));
      expected.push([sequence, subject, position, size]);
      position += size;
    }
    builder.add(Buffer.concat(records));
  }
  const block = { fileBytes: position, ttls: 0, isSynced: true, pieces: undefined };
  const { rows } = IndexRows.decode(builder.finish(block)!.body, 1);
  const found = Array.from({ length: rows.count }, (_, row) => [
    rows.sequenceOf(row),
    rows.subjectOf(row),
    rows.positions[row],
    rows.sizes[row],
  ]);
  assert.deepEqual(found, expected);
});
