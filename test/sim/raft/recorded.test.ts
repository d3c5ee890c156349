import assert from 'node:assert/strict';
import { test } from 'node:test';
import { followRecording, type Part } from './follow-recording.ts';

const ids = ['6DVFpukC', 'fjFyEjc1', '44jzkV9D'];
const peers = { size: 3, peers: ids, extension: 0 };
const birth = { recording: '01-cluster-birth.txt', group: '_meta_', vote: '' };

/** All parts in the recordings of members that only follow, from what is known of their logs. */
const parts: Record<string, Part> = {
  ...Object.fromEntries(
    ['44jzkV9D', '6DVFpukC'].map((peer) => [
      `the birth of a cluster, as ${peer}`,
      { ...birth, peer, peers: { ...peers, peers: [peer] }, log: { term: 0, index: 0 } },
    ]),
  ),
  'what comes while it was away, from the log': {
    recording: '07-catchup-from-log.txt',
    group: 'S-R3F-P8GT9uJT',
    peer: '6DVFpukC',
    peers,
    log: { term: 3, index: 16 },
    vote: 'somebody',
    fromSeconds: 0.9,
  },
  'what comes while it was away, with a snapshot': {
    recording: '08-catchup-with-snapshot.txt',
    group: 'S-R3F-P8GT9uJT',
    peer: '6DVFpukC',
    peers,
    log: { term: 2, index: 10 },
    vote: 'somebody',
    fromSeconds: 1.7,
  },
  'vote requests of all kinds': {
    recording: '21-votes-by-hand.txt',
    group: 'S-R3F-PvKMMmPv',
    peer: '44jzkV9D',
    peers,
    log: { term: 1, index: 6 },
    vote: 'somebody',
  },
  'append entries of all kinds': {
    recording: '22-follower-rules-by-hand.txt',
    group: 'S-R3F-mhKOXRPG',
    peer: '6DVFpukC',
    peers,
    log: { term: 1, index: 7 },
    vote: 'somebody',
  },
};

for (const [what, part] of Object.entries(parts)) {
  test(`answers byte for byte what nats-server answered: ${what}`, () => {
    const { answers, expected } = followRecording(part);
    assert.ok(expected.length >= 3);
    assert.deepEqual(answers, expected);
  });
}
