/** What the witness of a journal adds to a scan: lost batches are reported, and outdated ones are not replayed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CommitWorld, storeDirectory } from '../test-support/commit-world.ts';
import { batchAlignment, encodeBatch, journalIdBytes } from './journal-format.ts';
import { scanWitnessedJournal } from './journal-loss.ts';
import { scanJournal } from './journal-scan.ts';
import { JournalWitness, readWitness, witnessFileName } from './journal-witness.ts';
import { journalDirectoryName } from './open-committer.ts';

type Batch = readonly [sequence: number, base: number];

const journal = `${storeDirectory}/a`;
const witnessPath = `${storeDirectory}/${witnessFileName}`;

function segmentOf(batches: readonly Batch[]): Buffer {
  const id = Buffer.alloc(journalIdBytes, 7);
  const encoded = batches.map(([sequence, base]) => {
    const page = Buffer.alloc(batchAlignment);
    encodeBatch({ sequence, base, segment: 1, unsynced: false, id }, [], page);
    return page;
  });
  return Buffer.concat([...encoded, Buffer.alloc(batchAlignment)]);
}

async function witness({ platform }: CommitWorld, ...batches: Batch[]): Promise<JournalWitness> {
  const opened = (await JournalWitness.open(platform.disk, storeDirectory))!;
  for (const [sequence, base] of batches) await opened.note({ sequence, base });
  return opened;
}

interface Case {
  readonly has: readonly Batch[];
  readonly witnessed?: Batch;
  /** So many bytes are missing at the end of the segment. */
  readonly cut?: number;
  readonly replays: readonly number[];
  readonly next: number;
  readonly damage?: RegExp;
}

// biome-ignore format: a table
const cases: Record<string, Case> = {
  'a whole journal': { has: [[1, 1], [2, 1]], witnessed: [2, 1], replays: [1, 2], next: 3 },
  'a journal without a witness': { has: [[1, 1], [2, 1]], replays: [1, 2], next: 3 },
  'a witness that is behind': { has: [[1, 1], [2, 1], [3, 2]], witnessed: [1, 1], replays: [2, 3], next: 4 },
  'a journal without its last batch': { has: [[1, 1], [2, 1]], witnessed: [3, 1], replays: [1, 2], next: 4, damage: / 3 to 3 of the journal are lost/ },
  'a missing journal': { has: [], witnessed: [9, 6], replays: [], next: 10, damage: / 6 to 9 of the journal are lost/ },
  'a copy from before the last checkpoint': { has: [[1, 1], [2, 1]], witnessed: [9, 6], replays: [], next: 10, damage: / 6 to 9 of the journal are lost/ },
  'a copy that reaches beyond the last checkpoint': { has: [[1, 1], [2, 1], [3, 1]], witnessed: [5, 3], replays: [3], next: 6, damage: / 4 to 5 of the journal are lost/ },
  'a cut segment with a witness that is behind': { has: [[1, 1], [2, 1]], witnessed: [1, 1], cut: 100, replays: [1, 2], next: 3, damage: /1\.journal of the journal is cut off/ },
};

for (const [what, { has, witnessed, cut = 0, replays, next, damage }] of Object.entries(cases)) {
  test(`the scan of ${what}`, () =>
    new CommitWorld(1).run(async (world) => {
      const { disk } = world.platform;
      const segment = segmentOf(has);
      if (has.length > 0)
        disk.writeFileSync(`${journal}/1.journal`, segment.subarray(0, segment.length - cut));
      if (witnessed !== undefined) await (await witness(world, witnessed)).close(false);
      const scan = await scanWitnessedJournal(disk, storeDirectory, journal);
      assert.deepEqual(
        scan.batches.map(({ sequence }) => sequence),
        replays,
      );
      assert.equal(scan.nextSequence, next);
      assert.match(scan.damage.join(), damage ?? /^$/);
    }));
}

test('the witness names the last batch, until a clean shutdown removes it', () =>
  new CommitWorld(1).run(async (world) => {
    const { disk } = world.platform;
    await (await witness(world, [4, 1], [5, 3])).close(false);
    assert.deepEqual(await readWitness(disk, storeDirectory), { sequence: 5, base: 3 });
    await (await witness(world, [6, 3])).close(true);
    assert.equal(disk.existsSync(witnessPath), false);
  }));

test('a new witness says nothing about an earlier run', () =>
  new CommitWorld(1).run(async (world) => {
    await (await witness(world, [5, 3])).close(false);
    await (await witness(world)).close(false);
    assert.equal(await readWitness(world.platform.disk, storeDirectory), undefined);
  }));

test('a synced witness survives a power cut', async () => {
  for (let seed = 1; seed <= 10; seed++) {
    await new CommitWorld(seed).run(async (world) => {
      const opened = await witness(world);
      await opened.note({ sequence: 5, base: 3 });
      opened.syncSoon();
      await world.sleep(1000);
      world.crash();
      const end = await readWitness(world.platform.disk, storeDirectory);
      assert.deepEqual(end, { sequence: 5, base: 3 });
    });
  }
});

test('a witness with any flipped bit, or of any shorter length, says nothing', () =>
  new CommitWorld(1).run(async (world) => {
    const { disk } = world.platform;
    await (await witness(world, [5, 3])).close(false);
    const whole = Buffer.from(disk.readFileSync(witnessPath));
    for (let bit = 0; bit < 8 * whole.length; bit++) {
      disk.writeFileSync(witnessPath, whole);
      disk.flipBit(witnessPath, bit);
      assert.equal(await readWitness(disk, storeDirectory), undefined, `bit ${bit}`);
      disk.writeFileSync(witnessPath, whole.subarray(0, bit >> 3));
      assert.equal(await readWitness(disk, storeDirectory), undefined, `${bit >> 3} bytes`);
    }
  }));

test('a segment that grows keeps an aligned size, so a crash does not make it look cut off', () =>
  new CommitWorld(1).run(async (world) => {
    const { disk } = world.platform;
    const writer = world.writer(await world.open('always', { segmentBytes: 16_384 }));
    const directory = `${storeDirectory}/${journalDirectoryName}`;
    const sizes = new Set<number>();
    for (let i = 0; i < 30; i++) {
      writer.replace('a/state', 'x'.repeat(i % 5 === 0 ? 20_001 : 5000));
      await writer.committed();
      const { segments } = await scanJournal(disk, directory);
      for (const { bytes } of segments) sizes.add(bytes);
      await world.sleep(2000);
    }
    assert.ok([...sizes].some((bytes) => bytes > 20_001));
    assert.deepEqual(
      [...sizes].filter((bytes) => bytes % batchAlignment !== 0),
      [],
    );
  }));
