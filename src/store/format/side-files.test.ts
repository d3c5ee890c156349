import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { nanosToBigInt, setNanosFromBigInt } from '../../base/nanos.ts';
import * as fc from '../../base/test-support/fast-check.ts';
import { projectRoot } from '../../base/test-support/project-root.ts';
import { decodeHashWheel, encodeHashWheel, HashWheel } from './hash-wheel.ts';
import { decodeSchedulesDb, encodeSchedulesDb } from './schedules.ts';
import { decodeSourcesDb, encodeSourcesDb } from './sources-db.ts';

interface SideFile {
  next_seq: string;
  entries: [string, string, string][];
}
interface Vectors {
  cases: {
    dir: string;
    streams: { name: string; thw_db?: SideFile; sched_db?: SideFile; sources_db?: SideFile }[];
  }[];
}
const fixtures = join(projectRoot, 'test/fixtures/store');
const vectors = JSON.parse(readFileSync(join(fixtures, 'vectors.json'), 'utf8')) as Vectors;

const halves = (ns: bigint) => {
  const into = { hi: 0, lo: 0 };
  setNanosFromBigInt(into, ns);
  return into;
};
const entriesOf = (wheel: HashWheel) => {
  const all: [bigint, number][] = [];
  wheel.forEach((sequence, hi, lo) => void all.push([nanosToBigInt(hi, lo), sequence]));
  return all.sort((a, b) => a[1] - b[1]);
};

test("thw.db, sched.db, sources.db: nats-server's are read, and written back byte for byte", () => {
  const read = { thw: 0, sched: 0, sources: 0 };
  for (const { dir, streams } of vectors.cases) {
    for (const { name, thw_db: thw, sched_db: sched, sources_db: sources } of streams) {
      const path = join(fixtures, dir, 'jetstream/$G/streams', name);
      if (thw !== undefined && existsSync(join(path, 'msgs/thw.db'))) {
        const bytes = readFileSync(join(path, 'msgs/thw.db'));
        const found = decodeHashWheel(bytes);
        assert.ok(found);
        const expected = thw.entries.map(([seq, time]) => [BigInt(time), Number(seq)]);
        assert.deepEqual(entriesOf(found.wheel), expected, name);
        assert.deepEqual(encodeHashWheel(found.wheel, found.stamp), bytes);
        read.thw++;
      }
      if (sched !== undefined) {
        const bytes = readFileSync(join(path, 'msgs/sched.db'));
        const found = decodeSchedulesDb(bytes);
        assert.ok(found);
        assert.deepEqual(
          found.entries.map((e) => [e.subject, nanosToBigInt(e.timeHi, e.timeLo), e.sequence]),
          sched.entries.map(([subject, time, seq]) => [subject, BigInt(time), Number(seq)]),
        );
        assert.equal(found.stamp, Number(sched.next_seq));
        assert.deepEqual(encodeSchedulesDb(found), bytes);
        read.sched++;
      }
      if (sources !== undefined) {
        const bytes = readFileSync(join(path, 'sources.db'));
        const found = decodeSourcesDb(bytes);
        assert.ok(found);
        assert.deepEqual(
          found.entries.map((e) => [e.name, String(e.sequence), e.identity]),
          sources.entries,
        );
        assert.equal(found.stamp, Number(sources.next_seq));
        assert.deepEqual(encodeSourcesDb(found), bytes);
        read.sources++;
      }
    }
  }
  assert.deepEqual(
    Object.values(read).map((n) => n > 0),
    [true, true, true],
    JSON.stringify(read),
  );
});

test('side files that are cut, empty or of another version are as good as none', () => {
  const path = join(fixtures, 'side-files/jetstream/$G/streams');
  const files = [
    [readFileSync(join(path, 'TTL/msgs/thw.db')), decodeHashWheel],
    [readFileSync(join(path, 'SCHED/msgs/sched.db')), decodeSchedulesDb],
    [readFileSync(join(path, 'SRC/sources.db')), decodeSourcesDb],
  ] as const;
  for (const [bytes, decode] of files) {
    assert.ok(decode(bytes));
    for (let end = 0; end < bytes.length; end++) {
      assert.equal(decode(bytes.subarray(0, end)), undefined);
    }
    assert.equal(decode(Buffer.concat([Buffer.of(2), bytes.subarray(1)])), undefined);
  }
});

const time = fc.oneof(
  fc.bigInt({ min: 0n, max: 20n }),
  fc.bigInt({ min: 0n, max: 2n ** 63n - 1n }),
);
const steps = fc.array(
  fc.tuple(fc.constantFrom('add', 'add', 'remove', 'first'), fc.nat(60), time),
  { maxLength: 200 },
);

test('the hash wheel does what a sorted list does', async () => {
  await fc.assert(
    fc.property(steps, fc.constantFrom(0, 2 ** 40), (all, offset) => {
      const wheel = new HashWheel();
      const model = new Map<number, bigint>();
      for (const [what, n, ns] of all) {
        const sequence = n + offset;
        const { hi, lo } = halves(ns);
        if (what === 'add') {
          wheel.add(sequence, hi, lo);
          model.set(sequence, ns);
        } else if (what === 'remove') {
          assert.equal(wheel.remove(sequence), model.delete(sequence));
        }
        const [first] = [...model].sort(([s, a], [t, b]) => (a === b ? s - t : a < b ? -1 : 1));
        assert.equal(wheel.size, model.size);
        assert.equal(wheel.firstSequence, first?.[0] ?? -1);
        assert.equal(wheel.has(sequence), model.has(sequence));
        assert.equal(wheel.isDue(hi, lo), first !== undefined && first[1] <= ns);
        assert.equal(wheel.nextMs(), first === undefined ? Infinity : Number(first[1]) / 1e6);
        if (what === 'first' && first !== undefined) {
          wheel.remove(first[0]);
          model.delete(first[0]);
        }
      }
      const decoded = decodeHashWheel(encodeHashWheel(wheel, 2 ** 50));
      assert.equal(decoded?.stamp, 2 ** 50);
      assert.deepEqual(
        entriesOf(decoded.wheel),
        [...model].map(([s, t]) => [t, s] as [bigint, number]).sort((a, b) => a[1] - b[1]),
      );
    }),
  );
});

test('schedules and sources: what is written is read', async () => {
  const text = fc.uint8Array({ maxLength: 40 }).map((b) => Buffer.from(b).toString('latin1'));
  const sequence = fc.nat();
  await fc.assert(
    fc.property(
      fc.array(fc.tuple(text, text, sequence, time), { maxLength: 20 }),
      sequence,
      (rows, stamp) => {
        const schedules = rows.map(([subject, , seq, ns]) => {
          const { hi, lo } = halves(ns);
          return { subject, timeHi: hi, timeLo: lo, sequence: seq };
        });
        const found = decodeSchedulesDb(encodeSchedulesDb({ stamp, entries: schedules }));
        assert.deepEqual(found, { stamp, entries: schedules });
        const entries = rows.map(([name, identity, seq]) => ({ name, sequence: seq, identity }));
        const sources = decodeSourcesDb(encodeSourcesDb({ stamp, entries }));
        assert.deepEqual(sources, { stamp, entries });
      },
    ),
  );
});

test('the hash wheel holds many entries without an object each', (t) => {
  const wheel = new HashWheel();
  const count = 100_000;
  const from = process.hrtime.bigint();
  for (let i = 0; i < count; i++) wheel.add(i + 1, i >> 4, (i * 7919) % count);
  const added = process.hrtime.bigint();
  const bytes = wheel.memoryBytes / count;
  for (let i = 0; i < count; i++) assert.ok(wheel.remove(wheel.firstSequence));
  const ended = process.hrtime.bigint();
  t.diagnostic(
    `an entry: ${bytes.toFixed(0)} bytes, ${Number(added - from) / count} ns to add, ${Number(ended - added) / count} ns to take`,
  );
  assert.ok(bytes < 50);
});
