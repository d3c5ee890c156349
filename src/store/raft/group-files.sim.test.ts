/**
 * The files of a Raft group beside plain values, with changes of all kinds, clean stops and power cuts. After each stop the
 * group is as it was after one of the changes: after a clean one the last, after a power cut at least the last that
 * was told to be stored.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eachSeed } from '../../base/test-support/seeds.ts';
import { silentLogger } from '../../platform/logger.ts';
import type { SimRandom } from '../../platform/sim/sim-random.ts';
import { encodeAppendEntry } from '../../raft/append-entry.ts';
import { EntryList } from '../../raft/entry-list.ts';
import { encodePeerState } from '../../raft/peer-state.ts';
import type { Committer } from '../committer.ts';
import { CommitWorld, storeDirectory } from '../test-support/commit-world.ts';
import { damagedForms } from '../test-support/damaged-forms.ts';
import { type FoundGroup, GroupFiles } from './group-files.ts';
import type { RaftGroupParts } from './raft-group-parts.ts';
import type { RaftLog } from './raft-log.ts';
import { StagedWrites } from './staged-writes.ts';

const name = 'S-R3F-abcdefgh';
const peers = { size: 1, peers: ['server_0'], extension: 0 };
const peerState = encodePeerState(peers);

interface State {
  readonly term: number;
  readonly vote: string;
  readonly snapshot: string;
  /** Of each entry behind the snapshot, its index and term. */
  readonly log: readonly string[];
}

function stateOf(found: FoundGroup): State {
  const { term, vote, snapshot, log } = found;
  return {
    term,
    vote,
    snapshot: snapshot === undefined ? '' : `${snapshot.index}:${snapshot.data}`,
    log: log.map((entry) => `${entry.previousIndex + 1}/${entry.term}`),
  };
}

/** A group and what it should have. */
class Model {
  states: State[];
  /** Of `states`: told to be stored. */
  stored = 0;
  private readonly files: GroupFiles;
  private readonly writes: StagedWrites;
  private term: number;
  private vote: string;
  private snapshot: { term: number; index: number; text: string } | undefined;
  /** Terms of the entries behind the snapshot. */
  private log: number[];

  constructor(files: GroupFiles, found: FoundGroup, writes: StagedWrites) {
    this.files = files;
    this.writes = writes;
    this.states = [stateOf(found)];
    this.term = Math.max(1, found.term);
    this.vote = found.vote;
    const { snapshot } = found;
    this.snapshot = snapshot && { ...snapshot, text: snapshot.data.toString() };
    this.log = found.log.map(({ term }) => term);
    if (found.term > 0) return;
    files.saveVote({ term: 1, vote: '' });
    this.note();
  }

  private get base(): number {
    return this.snapshot?.index ?? 0;
  }

  private termAt(index: number): number {
    return index === this.base ? (this.snapshot?.term ?? 0) : this.log[index - this.base - 1]!;
  }

  private note(): void {
    const { term, vote, snapshot, log, base } = this;
    this.states.push({
      term,
      vote,
      snapshot: snapshot ? `${snapshot.index}:${snapshot.text}` : '',
      log: log.map((one, i) => `${base + 1 + i}/${one}`),
    });
  }

  act(random: SimRandom): void {
    const kind = random.below(12);
    const last = this.base + this.log.length;
    if (kind === 0) {
      this.term++;
      this.vote = random.chance(0.5) ? 'server_1' : '';
      this.files.saveVote({ term: this.term, vote: this.vote });
    } else if (kind === 1 && this.log.length > 0) {
      const index = last - random.below(this.log.length + 1);
      this.files.log.truncate(index);
      this.log.length = index - this.base;
    } else if (kind === 2 && this.log.length > 0) {
      const index = last - random.below(this.log.length);
      const term = this.termAt(index);
      const text = `own ${index}`;
      this.files.saveSnapshot({ term, index, peerState, data: Buffer.from(text) });
      this.log.splice(0, index - this.base);
      this.snapshot = { term, index, text };
    } else if (kind === 3) {
      const index = last + 1 + random.below(5);
      const text = `from a leader ${index}`;
      const snapshot = { term: this.term, index, peerState, data: Buffer.from(text) };
      this.files.install(snapshot);
      this.log = [];
      this.snapshot = { term: this.term, index, text };
    } else {
      const entry = {
        kind: 'appendEntry' as const,
        leader: 'server_0',
        term: this.term,
        commit: 0,
        previousTerm: this.termAt(last),
        previousIndex: last,
        leaderTerm: 0,
        entries: EntryList.of([
          { type: 0, data: Buffer.alloc(random.pick([1, 30, 3000, 5000]), 'x') },
        ]),
      };
      this.files.log.append(last + 1, encodeAppendEntry(entry));
      this.log.push(this.term);
    }
    this.note();
    const count = this.states.length - 1;
    this.writes.whenStored(() => {
      this.stored = count;
    });
  }

  /** Every entry can be read again. */
  async check(): Promise<void> {
    for (let i = 1; i <= this.log.length; i++) {
      const [entry] = await this.files.log.read(this.base + i, Number.POSITIVE_INFINITY, 100);
      assert.ok(entry, `entry ${this.base + i}`);
    }
  }
}

function partsOf(world: CommitWorld, committer: Committer, aes: boolean): RaftGroupParts {
  const { clock, timers, random, disk } = world.platform;
  const path = `$SYS/_js_/${name}`;
  return {
    clock,
    random,
    disk: committer.disk ?? disk,
    name,
    path,
    writes: new StagedWrites(committer, timers),
    directory: `${storeDirectory}/${path}`,
    quarantine: '/quarantine',
    encryption: aes ? { key: 'k', cipher: 'aes', account: name } : undefined,
    blockBytesMax: 5000,
  };
}

async function live(world: CommitWorld): Promise<void> {
  const { random } = world;
  const aes = random.chance(0.3);
  let before: Model | undefined;
  let isCut = false;
  for (let life = 0; life < 6; life++) {
    const committer = await world.open('always', { segmentBytes: 16_384, journalBytesMax: 40_000 });
    const parts = partsOf(world, committer, aes);
    const { files, found } = await GroupFiles.open(parts);
    if (before !== undefined) {
      const possible = before.states.slice(isCut ? before.stored : -1);
      const is = JSON.stringify(stateOf(found));
      const fits = possible.some((state) => JSON.stringify(state) === is);
      assert.ok(fits, `${is} is none of ${JSON.stringify(possible, null, 1)}`);
      assert.equal(found.isInDoubt, false);
    }
    const model = new Model(files, found, parts.writes);
    for (let step = random.below(60); step > 0; step--) {
      model.act(random);
      if (random.chance(0.4)) await world.sleep(random.fraction() * 5);
    }
    isCut = random.chance(0.6);
    if (isCut) world.crash();
    else {
      await model.check();
      await committer.close();
      world.kill();
    }
    before = model;
  }
}

test('a group is after a stop or a power cut as it was after one of its last changes', async () => {
  await eachSeed(60, (seed) => new CommitWorld(seed).run(live));
});

test('a damaged block or snapshot is kept aside, and the member does not vouch for its log', async () => {
  for (const what of ['msgs/1.blk', 'snapshots/snap.1.2']) {
    await new CommitWorld(1).run(async (world) => {
      let committer = await world.open('always');
      let parts = partsOf(world, committer, false);
      const { files } = await GroupFiles.open(parts);
      const head = { kind: 'appendEntry' as const, leader: 'server_0', term: 1, commit: 0 };
      const entries = EntryList.of([{ type: 0, data: Buffer.from('text') }]);
      for (let index = 1; index <= 4; index++) {
        const previous = { previousTerm: index > 1 ? 1 : 0, previousIndex: index - 1 };
        const entry = { ...head, ...previous, entries, leaderTerm: 0 };
        files.log.append(index, encodeAppendEntry(entry));
      }
      files.saveSnapshot({ term: 1, index: 2, peerState, data: Buffer.from('state') });
      await committer.settled();
      await committer.close();
      const path = `${parts.directory}/${what}`;
      const bytes = world.platform.disk.readFileSync(path);
      bytes[bytes.length - 9]! ^= 1;
      const handle = await world.platform.disk.open(path, 'r+');
      await handle.write(bytes, 0, bytes.length, 0);
      await handle.close();
      committer = await world.open('always');
      parts = partsOf(world, committer, false);
      const { found } = await GroupFiles.open(parts);
      assert.equal(found.isInDoubt, true);
      assert.equal(found.log.length, what.startsWith('msgs') ? 1 : 0);
      const kept = what.startsWith('msgs') ? ['1.blk'] : ['1.blk', 'snap.1.2'];
      assert.deepEqual(
        world.platform.disk.namesSync('/quarantine').sort(),
        kept.map((one) => `${name}-${one}`),
      );
    });
  }
});

test('damaged members of a group are reported, and never used', () =>
  new CommitWorld(1).run(async (world) => {
    const { disk } = world.platform;
    const errors: string[] = [];
    const logger = { ...silentLogger, error: (line: string) => void errors.push(line) };
    const parts = { ...partsOf(world, await world.open('always'), false), logger };
    (await GroupFiles.open(parts)).files.savePeers(peers);
    await world.sleep(20_000);
    const path = `${parts.directory}/peers.idx`;
    for (const file of damagedForms(disk.readFileSync(path))) {
      disk.writeFileSync(path, file);
      const { found } = await GroupFiles.open(parts);
      // The oldest nats-servers end the file before its last field.
      const isWhole = file.equals(peerState) || file.equals(peerState.subarray(0, -2));
      assert.deepEqual(
        [found.peers, errors.splice(0).length],
        isWhole ? [peers, 0] : [undefined, 1],
      );
    }
  }));

const snapshotAt = (index: number) => ({ term: 1, index, peerState, data: Buffer.from('state') });

/** Each entry gets a block of its own. */
function appendEntries(files: GroupFiles, count: number): void {
  const entries = EntryList.of([{ type: 0, data: Buffer.alloc(3000) }]);
  const head = {
    kind: 'appendEntry' as const,
    leader: 'server_0',
    term: 1,
    commit: 0,
    leaderTerm: 0,
  };
  for (let previousIndex = 0; previousIndex < count; previousIndex++) {
    const previousTerm = Math.min(1, previousIndex);
    files.log.append(
      previousIndex + 1,
      encodeAppendEntry({ ...head, previousTerm, previousIndex, entries }),
    );
  }
}

/** Resolves with what a start finds after `change` to a log of four entries with a snapshot of two. */
function logAfter(change: (files: GroupFiles) => void): Promise<readonly string[]> {
  return new CommitWorld(1).run(async (world) => {
    const open = async () => GroupFiles.open(partsOf(world, await world.open('always'), false));
    const { files } = await open();
    appendEntries(files, 4);
    files.saveSnapshot(snapshotAt(2));
    change(files);
    await world.sleep(1000);
    world.crash();
    return stateOf((await open()).found).log;
  });
}

const wrongCuts: Record<string, (files: GroupFiles) => void> = {
  'the end of a log is not cut into its snapshot': (files) => files.log.truncate(1),
  'the front of a log is cut only as far as its snapshot': (files) => files.log.compact(3),
  'a snapshot does not replace a newer one': (files) => files.saveSnapshot(snapshotAt(1)),
  'a snapshot ends within its log': (files) => files.saveSnapshot(snapshotAt(5)),
  'the rest of a log continues its snapshot': ({ log }) => {
    const third = (log as RaftLog)['blocks'][2]!;
    third.first--;
    try {
      log.compact(2);
    } finally {
      third.first++;
    }
  },
};

for (const [rule, cut] of Object.entries(wrongCuts)) {
  test(`a failed assertion keeps the log: ${rule}`, async () => {
    const log = await logAfter((files) => assert.throws(() => cut(files), new RegExp(rule)));
    assert.deepEqual(log, ['3/1', '4/1']);
  });
}

test('a snapshot that is still being written does not cut a log that has begun again', async () => {
  const log = await logAfter((files) => {
    files.clear();
    appendEntries(files, 2);
  });
  assert.deepEqual(log, ['1/1', '2/1']);
});
