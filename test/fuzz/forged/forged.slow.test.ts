/** Whatever a server reads from a subject may come from a client. It checks the shape before it uses any of it. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sampleCount } from '../../../src/base/test-support/sample.ts';
import { eachSeed } from '../../../src/base/test-support/seeds.ts';
import type { SimJsCluster } from '../../replication/harness/sim-js-cluster.ts';
import { Forger } from './forger.ts';
import { type Tour, tours } from './tours.ts';

/** Mostly texts of V8 and Node: a value was used unchecked, and something further on has stumbled over it. */
const stumbled =
  /is not a function|is not iterable|Cannot (read|convert|destructure|mix|use)|Maximum call stack|Invalid (array|string|typed array) length|must be of type|cannot be converted to a BigInt|is out of range\. It must|could not validate|rid:.*maximum control line/;

/** Who may write Raft's messages is believed like a member. A group stops at an entry that it cannot read, the server goes on. */
const isRaft = (reader: string): boolean => /^\$NRG\.(?!P\.)/.test(reader);
const stopsGroup = /^\[ERR\] Raft group \S+ has stopped applying/;

async function sendStrangers(cluster: SimJsCluster, forger: Forger, tour: Tour): Promise<void> {
  for (const account of tour.accounts) {
    const client = cluster.client(undefined, account);
    for (const [subject, payload] of forger.strangers(account))
      client.publish(subject, payload, {}, 'r');
    await client.flush();
  }
}

/** Resolves with the readers that got real messages. */
async function play(tour: Tour, seed: number): Promise<string[]> {
  const ofRaft = tour === tours.raft;
  const spares = (reader: string) => isRaft(reader) !== ofRaft || tour.only?.test(reader) === false;
  const forger = new Forger(seed, tour.oneIn, spares);
  try {
    const cluster = await tour.start(seed);
    const answers: string[] = [];
    forger.isOn = true;
    await tour.play(cluster, answers);
    forger.isOn = false;
    await sendStrangers(cluster, forger, tour);
    await cluster.sleep(5000);
    const logs = cluster.nodes
      .flatMap(({ log }) => log)
      .filter((line) => !(ofRaft && stopsGroup.test(line)));
    const short = (texts: string[]) => [
      ...new Set(texts.map((text) => text.replace(/(.)\1{50,}/g, '$1…').slice(0, 600))),
    ];
    assert.deepEqual(short([...logs, ...answers].filter((text) => stumbled.test(text))), []);
    assert.deepEqual(short(forger.injected), []);
    assert.equal(cluster.running.length, cluster.nodes.length);
    return [...forger.heard];
  } catch (error) {
    (error as Error).message += `\nforged last: ${forger.last}`;
    throw error;
  } finally {
    forger.close();
  }
}

const ofEveryServer = [
  ...['$JS.ACK.*', '$JS.FC.*', '$JS.M.*', '$JS.S.*', '$JSC.R.*', '$JS.SNAPSHOT.RESTORE.*'],
  ...['$JS.API.CONSUMER.CREATE.*', '$JS.API.CONSUMER.MSG.NEXT.*', '$JS.API.DIRECT.GET.*'],
  ...['$MQTT.*', '$MQTT.JSA.*.ML.*', '$MQTT.JSA.*.SP.*', '$MQTT.JSA.*.CC.*', '$MQTT.JSA.*.SL.*'],
];
const ofClusters = [
  ...[
    '$JSC.SI.A.*',
    '$JSC.CI.A.*',
    '$JSC.SYNC.*',
    '$JSC.ARU.A.*',
    '$JSC.CHECK.*',
    '$SYS.LATENCY.M2.*',
  ],
  '$SYS.JSC.STREAM.ASSIGNMENT.RECONCILE',
  ...['$SYS.SERVER.*.STATSZ', '$SYS.SERVER.ACCOUNT.*.CONNS', '$JS.API.META.LEADER.STEPDOWN'],
];

const ofFeatures = ['$JSC.R.*', '$JS.ACK.*', '$JS.API.DIRECT.GET.*'];
/** Only between servers does a dead letter travel on a subject. */
const ofLetters = ['$JSC.DL.*', '$JSC.TNATSD.LETTER.*.A.*'];

/** `reaches`: readers that the tour has to give real messages, or it would show little. */
const runs: Record<keyof typeof tours, { seeds: number; reaches: readonly string[] }> = {
  rights: { seeds: 6, reaches: ['$JSC.R.*', '_INBOX.*'] },
  server: { seeds: 20, reaches: ofEveryServer },
  cluster: { seeds: 18, reaches: [...ofEveryServer, ...ofClusters] },
  raft: { seeds: 3, reaches: ['$NRG.AE.*', '$NRG.V.*', '$NRG.R.*', '$NRG.CR.*'] },
  restores: { seeds: 8, reaches: ['$SYS.JSC.CONSUMER.ASSIGNMENT.CREATE'] },
  balance: { seeds: 4, reaches: ['$JSC.TNATSD.LOAD.*', '$JSC.TNATSD.LEAD.*', '$JSC.R.*'] },
  moves: { seeds: 4, reaches: ['$JSC.TNATSD.LEAVE', '$JSC.TNATSD.RESTART'] },
  losses: {
    seeds: 4,
    reaches: ['$JSC.TNATSD.PROGRESS.*', '$JSC.TNATSD.CREATION', '$SYS.JSC.TNATSD.DISMISS_LOSSES'],
  },
  offloading: { seeds: 4, reaches: ['$JSC.TNATSD.OFFLOAD.*', '$JSC.TNATSD.HOLD.ALL'] },
  hub: { seeds: 4, reaches: ['$JSC.TNATSD.LEAFHOLD.*'] },
  watchers: { seeds: 4, reaches: ['$JSC.R.*'] },
  origins: { seeds: 4, reaches: ['$JSC.R.*', '$JS.M.*', '$JS.S.*'] },
  features: { seeds: 10, reaches: ofFeatures },
  replicatedFeatures: { seeds: 3, reaches: [...ofFeatures, ...ofLetters] },
  callouts: { seeds: 8, reaches: ['$SYS._INBOX.*'] },
  resolvers: {
    seeds: 8,
    reaches: ['$SYS._INBOX.*', '$SYS.REQ.CLAIMS.UPDATE', '$SYS.REQ.CLAIMS.DELETE'],
  },
};

for (const [name, { seeds, reaches }] of Object.entries(runs)) {
  test(`${name}: messages of other shapes harm nobody`, async () => {
    const tour = tours[name as keyof typeof tours];
    const count = sampleCount(Math.max(3, Math.ceil(seeds / 3)), seeds);
    const reached = new Set((await eachSeed(count, (seed) => play(tour, seed))).flat());
    assert.deepEqual(
      reaches.filter((reader) => !reached.has(reader)),
      [],
    );
  });
}
