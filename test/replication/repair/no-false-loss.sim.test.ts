/** A crash at any moment of a change loses nothing, so it must neither raise a finding nor leave a group waiting. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sampleCount } from '../../../src/base/test-support/sample.ts';
import { eachSeed } from '../../../src/base/test-support/seeds.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { untilHealthy } from './healing-steps.ts';
import { lossFindings } from './loss-steps.ts';

type Step = readonly [subject: string, body: string];

/** The replicas of a stream at first and in the end. With 0 it is deleted. */
const changes = [
  [1, 3],
  [3, 1],
  [1, 2],
  [2, 3],
  [3, 0],
  [1, 0],
] as const;
const stepMs = 150;
/** The rounds in which streams begin, so that the crash finds them at different steps. */
const firstRounds = [0, 3, 4, 7, 8, 9];

function lifeOf(name: string, first: number, last: number): Step[] {
  const api = (what: string, body?: object): Step => [
    `$JS.API.${what}`,
    body === undefined ? '' : JSON.stringify(body),
  ];
  const consumer = (durable_name: string, num_replicas: number): Step =>
    api(`CONSUMER.CREATE.${name}.${durable_name}`, {
      stream_name: name,
      config: { durable_name, ack_policy: 'explicit', num_replicas },
    });
  return [
    api(`STREAM.CREATE.${name}`, { name, num_replicas: first }),
    consumer('shared', 0),
    consumer('single', 1),
    [name, 'x'],
    [name, 'x'],
    last === 0
      ? api(`STREAM.DELETE.${name}`)
      : api(`STREAM.UPDATE.${name}`, { name, num_replicas: last }),
    [name, 'x'],
  ];
}

async function crashDuringChanges(cluster: SimJsCluster, seed: number): Promise<void> {
  for (const { disk } of cluster.nodes) disk.costMs = { read: 0, sync: 3 + ((seed * 7) % 20) };
  const client = cluster.client(cluster.node('n1'));
  for (let round = 0; round <= firstRounds.at(-1)!; round++) {
    await cluster.sleep(stepMs);
    for (const [first, last] of changes) {
      for (const began of firstRounds) {
        const step = lifeOf(`S${first}${last}-${began}`, first, last)[round - began];
        if (step !== undefined) client.publish(...step, {}, 'ignored');
      }
    }
  }
  await cluster.sleep((seed * 13) % stepMs);
  for (const node of cluster.running) node.powerCut();
  await cluster.startAll();
  await cluster.sleep(20_000);
  assert.deepEqual(
    (await lossFindings(cluster)).map(({ cause }) => cause),
    [],
  );
  for (const node of cluster.nodes) await untilHealthy(cluster, node);
}

test('all servers lose power while streams and consumers are created, scaled and deleted', () =>
  eachSeed(sampleCount(1, 8), async (seed) =>
    crashDuringChanges(await SimJsCluster.start({ seed }), seed),
  ).then(() => {}));

test('one of them was down already, and has missed the streams and consumers that it was given', () =>
  eachSeed(sampleCount(1, 8), async (seed) => {
    const cluster = await SimJsCluster.start({ seed });
    await cluster.node('n3').kill();
    await cluster.metaLeader();
    await crashDuringChanges(cluster, seed);
  }).then(() => {}));
