import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';
import { nanosToBigInt } from '../../base/nanos.ts';
import * as fc from '../../base/test-support/fast-check.ts';
import { projectRoot } from '../../base/test-support/project-root.ts';
import { S2Error } from '../../codec/s2-block.ts';
import {
  decodeS2Stream,
  encodeS2Chunk,
  encodeS2Stream,
  s2StreamIdentifier,
} from '../../codec/s2-stream.ts';
import { StoreFormatError } from './format-error.ts';
import { type ArchiveEntry, SnapshotReader, SnapshotWriter } from './snapshot-archive.ts';

interface Vectors {
  snapshots: {
    file: string;
    decompressed_size: number;
    entries: {
      name: string;
      time_ns: string;
      seq: string;
      header_b64: string;
      payload_b64: string;
    }[];
  }[];
}
const fixtures = join(projectRoot, 'test/fixtures/store');
const vectors = JSON.parse(readFileSync(join(fixtures, 'vectors.json'), 'utf8')) as Vectors;

interface Read {
  entries: ArchiveEntry[];
  files: Map<string, Buffer>;
}

/** Reads an archive that arrives in pieces of these sizes, over and over. */
function read(archive: Buffer, sizes: readonly number[]): Read {
  const entries: ArchiveEntry[] = [];
  const files = new Map<string, Buffer>();
  let current = '';
  const sizesLeft = new Map<string, number>();
  const reader = new SnapshotReader({
    onEntry: (e) =>
      void entries.push({ ...e, header: Buffer.from(e.header), payload: Buffer.from(e.payload) }),
    onFile: (path, size) => {
      current = path;
      files.set(path, Buffer.alloc(0));
      sizesLeft.set(path, size);
    },
    onFileBytes: (bytes) => {
      files.set(current, Buffer.concat([files.get(current) ?? Buffer.alloc(0), bytes]));
    },
  });
  for (let at = 0, i = 0; at < archive.length; i++) {
    const size = sizes[i % sizes.length] ?? 1;
    reader.push(Buffer.from(archive.subarray(at, at + size)));
    at += size;
  }
  reader.finish();
  for (const [path, size] of sizesLeft) assert.equal(files.get(path)?.length, size);
  return { entries, files };
}

function write(entries: readonly ArchiveEntry[]): Buffer {
  const writer = new SnapshotWriter();
  const pieces: Buffer[] = [];
  for (const entry of entries) {
    writer.add(entry);
    pieces.push(writer.take());
  }
  writer.end();
  return Buffer.concat([...pieces, writer.take()]);
}

test("snapshots: nats-server's are read in any pieces, and the content is written back byte for byte", () => {
  for (const { file, entries, decompressed_size } of vectors.snapshots) {
    const archive = readFileSync(join(fixtures, file));
    for (const sizes of [[archive.length], [1], [7, 100]]) {
      const found = read(archive, sizes).entries;
      assert.deepEqual(
        found.map((e) => [
          e.name,
          String(nanosToBigInt(e.timeHi, e.timeLo)),
          String(e.sequence),
          e.header.toString('base64'),
          e.payload.toString('base64'),
        ]),
        entries.slice(0, -1).map((e) => [e.name, e.time_ns, e.seq, e.header_b64, e.payload_b64]),
      );
      const plain = decodeS2Stream(write(found), 1 << 20);
      assert.equal(plain.length, decompressed_size);
      assert.deepEqual(plain, decodeS2Stream(archive, 1 << 20));
    }
  }
});

const bytes = (maxLength: number) => fc.uint8Array({ maxLength }).map((b) => Buffer.from(b));
const entry: fc.Arbitrary<ArchiveEntry> = fc.record({
  name: bytes(80).map((b) => `n${b.toString('latin1')}`),
  timeHi: fc.nat(0xffffffff),
  timeLo: fc.nat(0xffffffff),
  sequence: fc.integer({ min: 0, max: 2 ** 53 - 1 }),
  header: bytes(200),
  payload: fc
    .tuple(bytes(300), fc.constantFrom(1, 1, 1, 900))
    .map(([b, n]) => Buffer.concat(Array(n).fill(b))),
});

test('snapshots: what is written is read, however it is cut', async () => {
  await fc.assert(
    fc.property(
      fc.array(entry, { maxLength: 12 }),
      fc.array(fc.integer({ min: 1, max: 100_000 }), { minLength: 1, maxLength: 5 }),
      (entries, sizes) => {
        const coarse = sizes.map((size) => size + 500);
        const found = read(write(entries), coarse).entries;
        assert.deepEqual(
          found,
          entries.map((e) => ({ ...e })),
        );
      },
    ),
    { numRuns: 60 },
  );
});

test('snapshots: entries may begin and end anywhere in the chunks of the stream', async () => {
  await fc.assert(
    fc.property(
      fc.array(entry, { maxLength: 6 }),
      fc.array(fc.integer({ min: 1, max: 90 }), { minLength: 1, maxLength: 9 }),
      (entries, sizes) => {
        const plain = decodeS2Stream(write(entries), 1 << 26);
        const parts: Uint8Array[] = [s2StreamIdentifier];
        for (let at = 0, i = 0; at < plain.length; i++) {
          // Small pieces at the beginning, where the heads are; the rest in larger ones.
          const size = (sizes[i % sizes.length] ?? 1) * (at < 2000 ? 1 : 100);
          parts.push(...encodeS2Chunk(plain.subarray(at, at + size)));
          at += size;
        }
        const found = read(Buffer.concat(parts), [1 << 20]).entries;
        assert.deepEqual(
          found,
          entries.map((e) => ({ ...e })),
        );
      },
    ),
    { numRuns: 60 },
  );
});

test('snapshots: cut or damaged ones are refused', () => {
  const archive = readFileSync(join(fixtures, 'snapshots/INT.v2.s2'));
  for (let end = 0; end < archive.length; end++) {
    assert.throws(
      () => read(archive.subarray(0, end), [64]),
      (e) => e instanceof S2Error || e instanceof StoreFormatError,
    );
  }
  const huge = Buffer.from(
    'NATSARC1\x01\x00\x01\x00\xff\xff\xff\xff\x0f'.padEnd(80, 'x'),
    'latin1',
  );
  assert.throws(() => read(encodeS2Stream(huge), [999]), /too large/);
  const noTar = Buffer.alloc(2000, 'abc');
  assert.throws(() => read(encodeS2Stream(noTar), [999]), StoreFormatError);
});

test('snapshots of older servers: a tar with PAX headers and long names, however it is cut', (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'tnatsd-tar-'));
  t.after(() => rmSync(dir, { recursive: true, force: true }));
  const long = `obs/${'c'.repeat(150)}/${'d'.repeat(120)}`;
  const content = new Map([
    [`${long}/o.dat`, Buffer.from('x')],
    ['meta.inf', Buffer.from('{"name":"S"}')],
    ['meta.sum', Buffer.from('0123456789abcdef')],
    ['msgs/1.blk', Buffer.alloc(5000, 'block')],
    ['msgs/2.blk', Buffer.alloc(512, 2)],
    ['msgs/empty', Buffer.alloc(0)],
  ]);
  for (const [path, data] of content) {
    mkdirSync(join(dir, path, '..'), { recursive: true });
    writeFileSync(join(dir, path), data);
  }
  for (const format of ['pax', 'gnu', 'ustar']) {
    const names = [...content.keys()].filter((n) => format !== 'ustar' || n.length < 100);
    const made = spawnSync('tar', [`--format=${format}`, '-cf', '-', ...names], { cwd: dir });
    if (made.status !== 0) return t.skip('no tar here');
    const archive = encodeS2Stream(made.stdout);
    for (const sizes of [[archive.length], [3]]) {
      const { files } = read(archive, sizes);
      assert.deepEqual([...files.keys()], names, format);
      for (const name of names) assert.deepEqual(files.get(name), content.get(name), name);
    }
    const cut = encodeS2Stream(made.stdout.subarray(0, 1500));
    assert.throws(() => read(cut, [999]), /cut off/);
  }
  const evil = spawnSync('tar', ['-P', '-cf', '-', '../etc'], { cwd: join(dir, 'msgs') });
  assert.notEqual(evil.status, 0);
  mkdirSync(join(dir, 'etc'));
  writeFileSync(join(dir, 'etc/x'), 'x');
  const out = spawnSync('tar', ['-P', '-cf', '-', '../etc/x'], { cwd: join(dir, 'msgs') });
  assert.throws(() => read(encodeS2Stream(out.stdout), [999]), /path/);
});
