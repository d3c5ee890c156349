/** What the ledger makes of the files that a start finds, after the member has made a promise in its earlier run. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { AppendEntry } from '../../raft/append-entry.ts';
import type { Committer } from '../committer.ts';
import { CommitWorld, storeDirectory } from '../test-support/commit-world.ts';
import type { FoundGroup } from './group-files.ts';
import { ledgerFileName, PromiseLedger, type Promiser } from './promise-ledger.ts';
import { StagedWrites } from './staged-writes.ts';

const folder = `${storeDirectory}/a/_js_/G`;
const ledgerPath = `${storeDirectory}/a/${ledgerFileName}`;
const promised: Promiser = { term: 5, votedFor: 'server_1', lastIndex: 10, isInDoubt: false };

interface Files {
  readonly term: number;
  readonly vote: string;
  readonly snapshot?: number;
  readonly entries: number;
  readonly isInDoubt?: boolean;
}

function foundOf({ term, vote, snapshot, entries, isInDoubt = false }: Files): FoundGroup {
  const empty = Buffer.alloc(0);
  return {
    term,
    vote,
    snapshot: snapshot ? { term: 1, index: snapshot, peerState: empty, data: empty } : undefined,
    log: Array.from({ length: entries }, () => ({}) as AppendEntry),
    peers: undefined,
    commit: 0,
    isInDoubt,
    isJoining: false,
    isDamaged: false,
  };
}

async function open(world: CommitWorld): Promise<{ ledger: PromiseLedger; committer: Committer }> {
  const { disk, timers } = world.platform;
  const committer = await world.open('always');
  const writes = new StagedWrites(committer, timers);
  const parts = { disk, timers, writes, storeDir: storeDirectory, accountName: 'a' };
  return { ledger: new PromiseLedger(parts), committer };
}

/** One run of a server, with a clean shutdown. */
async function run<T>(
  world: CommitWorld,
  work: (ledger: PromiseLedger) => T | Promise<T>,
): Promise<T> {
  const { ledger, committer } = await open(world);
  const result = await work(ledger);
  ledger.close();
  await committer.settled();
  await committer.close();
  return result;
}

const outcomeOf = ({ term, vote, isInDoubt, hasForgotten }: FoundGroup): string =>
  [term, vote || 'nobody', isInDoubt && 'in doubt', hasForgotten && 'reported']
    .filter(Boolean)
    .join(', ');

/** Returns what the next run makes of these files. */
const verify = async (world: CommitWorld, files: Files): Promise<string> =>
  outcomeOf(await run(world, (ledger) => ledger.verify('G', foundOf(files))));

/** The group exists, and its member has made this promise. */
function afterPromise(
  promise: Promiser,
  work: (world: CommitWorld) => Promise<void>,
): Promise<void> {
  return new CommitWorld(1).run(async (world) => {
    await world.platform.disk.mkdir(folder, { recursive: true });
    await run(world, (ledger) => ledger.note('G', promise));
    await work(world);
  });
}

// biome-ignore format: a table
const cases: [what: string, Files, outcome: string][] = [
  ['have everything', { term: 5, vote: 'server_1', entries: 10 }, '5, server_1'],
  ['have it in a snapshot and a log', { term: 5, vote: 'server_1', snapshot: 8, entries: 2 }, '5, server_1'],
  ['have a later term without a vote', { term: 6, vote: '', entries: 12 }, '6, nobody'],
  ['have a later term with another vote', { term: 6, vote: 'server_2', entries: 10 }, '6, server_2'],
  ['have lost the vote of the same term', { term: 5, vote: '', entries: 10 }, '5, server_1, in doubt, reported'],
  ['have another vote in the same term', { term: 5, vote: 'server_2', entries: 10 }, '5, server_1, in doubt, reported'],
  ['have an earlier term', { term: 4, vote: 'server_1', entries: 10 }, '5, server_1, in doubt, reported'],
  ['have lost one entry', { term: 5, vote: 'server_1', snapshot: 8, entries: 1 }, '5, server_1, in doubt, reported'],
  ['have lost entries, and have a later vote', { term: 6, vote: 'server_2', entries: 9 }, '6, server_2, in doubt, reported'],
  ['are empty', { term: 0, vote: '', entries: 0 }, '5, server_1, in doubt, reported'],
  ['have lost entries, and say so', { term: 5, vote: 'server_1', entries: 9, isInDoubt: true }, '5, server_1, in doubt'],
];

for (const [what, files, outcome] of cases) {
  test(`after a vote in term 5 and 10 entries, the files ${what}`, () =>
    afterPromise(promised, async (world) => assert.equal(await verify(world, files), outcome)));
}

const lacksAnEntry: Files = { term: 5, vote: 'server_1', entries: 9 };

test('a vote that is newer than the ledger stays', () =>
  afterPromise({ ...promised, votedFor: '' }, async (world) => {
    assert.equal(await verify(world, { term: 5, vote: 'server_2', entries: 10 }), '5, server_2');
  }));

for (const isInDoubt of [true, false]) {
  test(`a member that ${isInDoubt ? 'is still in doubt owes' : 'is no longer in doubt does not owe'} its old entries`, () =>
    afterPromise(promised, async (world) => {
      await run(world, async (ledger) => {
        await ledger.verify('G', foundOf(lacksAnEntry));
        ledger.note('G', { ...promised, lastIndex: 9, isInDoubt });
      });
      assert.equal((await verify(world, lacksAnEntry)).includes('in doubt'), isInDoubt);
    }));
}

const releases: Record<string, (world: CommitWorld) => unknown> = {
  'the member has left its group': (world) =>
    run(world, async (ledger) => {
      await ledger.verify('G', foundOf(lacksAnEntry));
      ledger.forget('G');
    }),
  'the folder of the group is gone': ({ platform }) => platform.disk.rmdir(folder),
  'the ledger has a flipped bit': ({ platform }) => platform.disk.flipBit(ledgerPath, 8 * 6),
  'the ledger is missing': ({ platform }) => platform.disk.unlinkSync(ledgerPath),
};

for (const [what, release] of Object.entries(releases)) {
  test(`no promise is known when ${what}`, () =>
    afterPromise(promised, async (world) => {
      await release(world);
      assert.equal(await verify(world, lacksAnEntry), '5, server_1');
    }));
}

test('a file is required from one run to the next, beside the promises, until it is released', () =>
  afterPromise(promised, async (world) => {
    const files = ['tnatsd.idx', 'copied.tnatsd'];
    const required = (ledger: PromiseLedger) =>
      Promise.all(files.map((file) => ledger.requires('G', file)));
    await run(world, async (ledger) => {
      assert.deepEqual(await required(ledger), [false, false]);
      for (const file of files) ledger.require('G', file, true);
      ledger.note('G', { ...promised, lastIndex: 11 });
    });
    await run(world, async (ledger) => {
      assert.deepEqual(await required(ledger), [true, true]);
      ledger.require('G', 'tnatsd.idx', false);
    });
    assert.deepEqual(await run(world, required), [false, true]);
    assert.equal(
      await verify(world, { ...lacksAnEntry, entries: 10 }),
      '5, server_1, in doubt, reported',
    );
  }));

test('a promise is durable after two seconds, without a clean shutdown', () =>
  afterPromise({ ...promised, lastIndex: 1 }, async (world) => {
    const { ledger } = await open(world);
    ledger.note('G', promised);
    await world.sleep(2000);
    world.kill();
    assert.equal(await verify(world, lacksAnEntry), '5, server_1, in doubt, reported');
  }));

test('a log that a leader has cut is not taken for a loss after a crash right behind the cut', () =>
  afterPromise(promised, async (world) => {
    const { ledger, committer } = await open(world);
    await ledger.verify('G', foundOf({ ...lacksAnEntry, entries: 10 }));
    ledger.note('G', { ...promised, lastIndex: 9 });
    await committer.settled();
    world.kill();
    assert.equal(await verify(world, lacksAnEntry), '5, server_1');
  }));

for (const votedFor of ['server_1', '",9]\\\u00e9']) {
  test(`further cuts change only their own index in the file, after a vote for ${votedFor}`, () =>
    afterPromise(promised, async (world) => {
      const { ledger, committer } = await open(world);
      const rows = async () => {
        await committer.settled();
        const file = await (committer.disk ?? world.platform.disk).readFile(ledgerPath);
        return JSON.parse(file.subarray(0, -8).toString());
      };
      const note = (group: string, lastIndex: number) =>
        ledger.note(group, { ...promised, votedFor, lastIndex });
      for (const group of ['FG', 'G']) note(group, 1000);
      ledger.require('G', 'tnatsd.idx', true);
      await world.sleep(2000);
      note('FG', 1001);
      for (const index of [999, 9]) {
        note('G', index);
        const G = [5, votedFor, index, 'tnatsd.idx'];
        assert.deepEqual(await rows(), { FG: [5, votedFor, 1000], G });
      }
      world.kill();
      const files = { ...lacksAnEntry, vote: votedFor };
      assert.equal(await verify(world, files), `5, ${votedFor}`);
      assert.match(await verify(world, { ...files, entries: 8 }), /in doubt/);
    }));
}

test('a ledger that the disk does not let it read is an error, and is read at the next try', () =>
  afterPromise(promised, (world) =>
    run(world, async (ledger) => {
      world.platform.disk.fail('read', 'EIO', { path: ledgerFileName });
      await assert.rejects(ledger.verify('G', foundOf(lacksAnEntry)), { code: 'EIO' });
      world.healDisk();
      assert.equal((await ledger.verify('G', foundOf(lacksAnEntry))).isInDoubt, true);
    }),
  ));
