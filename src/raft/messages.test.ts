import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { type Recorded, readRecording, recordings } from '../../test/sim/raft/recorded.ts';
import { projectRoot } from '../base/test-support/project-root.ts';
import { eachSeed } from '../base/test-support/seeds.ts';
import { HighwayKey } from '../codec/highway-hash.ts';
import { SimRandom } from '../platform/sim/sim-random.ts';
import {
  type AppendEntry,
  decodeAppendEntry,
  encodeAppendEntry,
  withLeaderTerm,
} from './append-entry.ts';
import { EntryList, entryTypes } from './entry-list.ts';
import {
  decodeAppendEntryResponse,
  decodePeer,
  decodeVoteRequest,
  decodeVoteResponse,
  encodeAppendEntryResponse,
  encodePeer,
  encodeVoteRequest,
  encodeVoteResponse,
} from './messages.ts';
import { decodePeerState, encodePeerState } from './peer-state.ts';
import { decodeSnapshot, encodeSnapshot } from './snapshot-file.ts';
import { RaftFormatError } from './words.ts';

type Again = (bytes: Buffer) => Buffer;

const kinds: Readonly<Record<string, Again>> = {
  voteRequest: (bytes) => encodeVoteRequest(decodeVoteRequest(bytes)),
  voteResponse: (bytes) => encodeVoteResponse(decodeVoteResponse(bytes)),
  appendEntryResponse: (bytes) => encodeAppendEntryResponse(decodeAppendEntryResponse(bytes)),
  peer: (bytes) => encodePeer(decodePeer(bytes)),
  peerState: (bytes) => encodePeerState(decodePeerState(bytes)),
  appendEntry: (bytes) => encodeAppendEntry(decodeAppendEntry(bytes)),
};

function kindOf({ subject, bytes }: Recorded): string {
  const area = subject.split('.')[1]!;
  if (area === 'R') return bytes.length === 17 ? 'voteResponse' : 'appendEntryResponse';
  return { V: 'voteRequest', CP: 'appendEntryResponse', RP: 'peer' }[area] ?? 'appendEntry';
}

/** `22-follower-rules-by-hand` ends with it: sent by hand, to see what the server does. */
const isBroken = ({ bytes }: Recorded): boolean => bytes.toString() === 'abc';

for (const name of recordings) {
  test(`${name}: every message decodes and encodes to the same bytes`, () => {
    const recorded = readRecording(name);
    assert.ok(recorded.length > 0);
    for (const message of recorded) {
      if (isBroken(message)) {
        assert.throws(() => decodeAppendEntry(message.bytes), RaftFormatError);
        continue;
      }
      const again = kinds[kindOf(message)]!(message.bytes);
      assert.equal(again.toString('hex'), message.bytes.toString('hex'), message.where);
      if (kindOf(message) !== 'appendEntry') continue;
      for (const { type, data } of decodeAppendEntry(message.bytes).entries) {
        if (type === entryTypes.peerState) assert.deepEqual(kinds['peerState']!(data), data);
      }
    }
  });
}

test('fields have the meaning that they have in nats-server', () => {
  const [request, vote] = readRecording('01-cluster-birth.txt');
  assert.deepEqual(decodeVoteRequest(request!.bytes), {
    kind: 'voteRequest',
    term: 1,
    lastTerm: 0,
    lastIndex: 0,
    candidate: 'fjFyEjc1',
  });
  assert.deepEqual(decodeVoteResponse(vote!.bytes), {
    kind: 'voteResponse',
    term: 1,
    voter: '44jzkV9D',
    granted: true,
    empty: true,
  });
  const entries = readRecording('07-catchup-from-log.txt').filter((m) =>
    m.subject.startsWith('$NRG.CR'),
  );
  const { encoded, entries: inside, ...first } = decodeAppendEntry(entries[0]!.bytes);
  assert.equal(encoded, entries[0]!.bytes);
  assert.ok(inside.length > 0);
  assert.ok(first.leaderTerm >= first.term && first.term > 0);
  assert.ok(first.previousIndex >= first.commit, 'the commit of its first sending');
});

const contentOf = ({ encoded: _, entries, ...head }: AppendEntry) => ({
  ...head,
  entries: [...entries],
});

test('a stored append entry is served with the term of who leads now', () => {
  const served = readRecording('07-catchup-from-log.txt').find((m) =>
    m.subject.startsWith('$NRG.CR'),
  )!;
  const before = decodeAppendEntry(served.bytes);
  const after = decodeAppendEntry(withLeaderTerm(served.bytes, 300));
  assert.deepEqual(contentOf(after), { ...contentOf(before), leaderTerm: 300 });
  assert.deepEqual(
    withLeaderTerm(withLeaderTerm(served.bytes, 300), before.leaderTerm),
    served.bytes,
  );
});

test('large numbers and entries survive', () => {
  const large = Number.MAX_SAFE_INTEGER;
  const entry = {
    ...({ kind: 'appendEntry', leader: 'ABCDEFGH', term: large, commit: 2 ** 32 } as const),
    previousTerm: 2 ** 32 - 1,
    previousIndex: large - 1,
    leaderTerm: large,
    entries: EntryList.of([
      { type: entryTypes.addPeer, data: Buffer.from('12345678') },
      { type: entryTypes.normal, data: Buffer.alloc(0) },
      { type: 200, data: Buffer.alloc(70_000, 7) },
    ]),
  };
  const again = contentOf(decodeAppendEntry(encodeAppendEntry(entry)));
  assert.deepEqual(again, contentOf(entry));
  assert.deepEqual(
    again.entries.map(({ data }) => data.length),
    [8, 0, 70_000],
  );
  assert.equal(decodePeer(again.entries[0]!.data), '12345678');
  assert.throws(() => decodePeer(again.entries[1]!.data), RaftFormatError);
  assert.throws(() => encodePeer('short'), RangeError);
});

const snapshots = {
  _meta_: 'snap.1.6',
  'S-R3F-a8cgJYqQ': 'snap.1.7',
  'S-R3F-spY1s0Lt': 'snap.1.49',
};

for (const [group, name] of Object.entries(snapshots)) {
  test(`the snapshot ${name} of ${group} decodes and encodes to the same bytes`, () => {
    const path = `test/fixtures/store/raft/SYS/_js_/${group}/snapshots/${name}`;
    const file = readFileSync(join(projectRoot, path));
    const key = HighwayKey.from(group);
    const snapshot = decodeSnapshot(key, file);
    assert.equal(`snap.${snapshot.term}.${snapshot.index}`, name);
    assert.equal(decodePeerState(snapshot.peerState).peers.length, 3);
    assert.deepEqual(encodeSnapshot(key, snapshot), file);
    for (let at = 0; at < file.length; at += 11) {
      const damaged = Buffer.from(file);
      damaged[at]! ^= 0x10;
      assert.throws(() => decodeSnapshot(key, damaged), RaftFormatError);
      assert.throws(() => decodeSnapshot(key, file.subarray(0, at)), RaftFormatError);
    }
  });
}

test('whatever comes decodes or is refused with one kind of error', async () => {
  const all = recordings.flatMap(readRecording).filter((message) => !isBroken(message));
  const tryAll = (bytes: Buffer): void => {
    for (const again of Object.values(kinds)) {
      try {
        again(bytes);
      } catch (error) {
        assert.ok(error instanceof RaftFormatError, `${(error as Error).stack}`);
      }
    }
  };
  await eachSeed(1, (seed) => {
    const random = new SimRandom(seed);
    for (let i = 0; i < 3000; i++) {
      const bytes = Buffer.from(random.pick(all).bytes);
      for (let changes = random.below(4); changes > 0; changes--) {
        bytes[random.below(bytes.length)] = random.pick([
          0,
          1,
          0x7f,
          0x80,
          0xff,
          random.below(256),
        ]);
      }
      tryAll(bytes.subarray(0, random.chance(0.5) ? bytes.length : random.below(bytes.length + 1)));
    }
  });
});

test('a length that is only claimed reserves nothing', () => {
  const peers = Buffer.alloc(16);
  peers.writeUInt32LE(0xffffffff, 4);
  assert.throws(() => decodePeerState(peers), /says it has 4294967295 peers/);
  const entries = Buffer.alloc(50);
  entries.writeUInt16LE(0xffff, 40);
  entries.writeUInt32LE(0xfffffff0, 42);
  assert.throws(
    () => decodeAppendEntry(entries),
    /entry 0 says it has 4294967280 bytes, 4 are there/,
  );
});
