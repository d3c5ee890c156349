/** A list of keys, and the first values of a watch, while the keys are overwritten. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { firstValuesIdleMs } from '../../src/jetstream/consumer/first-values.ts';
import type { Json, Received } from '../replication/harness/js-client.ts';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';
import { addConsumer, serversOf } from '../replication/steps/peers-world.ts';

const keys = ['a', 'b', 'c', 'd', 'e'];
const shown = ({ subject, payload, reply }: Received): string =>
  `${subject.slice(2)}=${payload} ${reply.split('.').at(-1)}`;

/** The list has delivered its first key. */
async function begun(stream: Json) {
  const cluster = await (stream.num_replicas ? SimJsCluster.start() : SimJsCluster.alone());
  const client = cluster.client();
  const config = { name: 'S', subjects: ['S.*', 'T'], max_msgs_per_subject: 1, ...stream };
  await client.api('STREAM.CREATE.S', config);
  await client.store('T');
  for (const key of keys) await client.store(`S.${key}`, 'old');
  await addConsumer(client, 'S', {
    name: 'L',
    ack_policy: 'none',
    deliver_policy: 'last_per_subject',
    filter_subject: 'S.*',
    inactive_threshold: 300e9,
  });
  const fetch = async (batch = 20) => (await client.fetch('S', 'L', batch, 100)).map(shown);
  assert.deepEqual(await fetch(1), ['a=old 4']);
  return { cluster, client, fetch };
}

for (const stream of [{}, { storage: 'memory' }, { num_replicas: 3 }]) {
  test(`a list has the keys that are overwritten before their turn: ${JSON.stringify(stream)}`, async () => {
    const { cluster, client, fetch } = await begun(stream);
    for (const key of ['e', 'c', 'b']) await client.store(`S.${key}`, 'new');
    await client.store('T');
    await cluster.sleep(100);
    assert.equal((await client.api('CONSUMER.INFO.S.L')).num_pending, 7);
    const first = ['b=old 6', 'c=old 5', 'd=old 4', 'e=old 3'];
    assert.deepEqual(await fetch(), [...first, 'e=new 2', 'c=new 1', 'b=new 0']);
  });
}

test('a list has a key whose whole history is overwritten before its turn', async () => {
  const { client, fetch } = await begun({ max_msgs_per_subject: 2 });
  for (const value of ['new', 'newer']) await client.store('S.c', value);
  const first = ['b=old 5', 'c=old 4', 'd=old 3', 'e=old 2'];
  assert.deepEqual(await fetch(), [...first, 'c=new 1', 'c=newer 0']);
});

test('a list does not have what is deleted or purged', async () => {
  const { client, fetch } = await begun({});
  await client.api('STREAM.MSG.DELETE.S', { seq: 3, no_erase: true });
  await client.api('STREAM.PURGE.S', { filter: 'S.c' });
  assert.deepEqual(await fetch(1), ['d=old 1']);
  await client.store('S.e', 'new');
  await client.api('STREAM.PURGE.S');
  await client.store('S.a', 'new');
  assert.deepEqual(await fetch(), ['a=new 0']);
});

test('a list that nobody reads lets go of overwritten values', async () => {
  const { cluster, client, fetch } = await begun({});
  await client.store('S.b', 'new');
  await cluster.sleep(2 * firstValuesIdleMs);
  assert.deepEqual(await fetch(), ['c=old 3', 'd=old 2', 'e=old 1', 'b=new 0']);
});

/** Flow control stops the list after three keys, until `goOn`. The client's server has no replica. */
async function stalled() {
  const cluster = await SimJsCluster.start({ servers: 4 });
  const config = { name: 'S', subjects: ['S.*'], max_msgs_per_subject: 1, num_replicas: 3 };
  const members = serversOf(await cluster.client().api('STREAM.CREATE.S', config));
  const client = cluster.client(cluster.nodes.find(({ name }) => !members.includes(name)));
  for (const key of keys) await client.store(`S.${key}`, Buffer.alloc(900_000));
  const got = client.collect('to');
  await addConsumer(client, 'S', {
    name: 'L',
    ack_policy: 'none',
    deliver_policy: 'last_per_subject',
    filter_subject: 'S.*',
    deliver_subject: 'to',
    flow_control: true,
    idle_heartbeat: 600e9,
  });
  await cluster.sleep(100);
  for (const key of ['a', 'e']) await client.store(`S.${key}`, 'new');
  /** Resolves with as many keys as were pending at the beginning, which is where Go's client ends its list. */
  const goOn = async (): Promise<string[]> => {
    client.publish(got.find(({ reply }) => reply.startsWith('$JS.FC.'))!.reply);
    await cluster.sleep(1000);
    const listed = got.filter(({ subject }) => subject.startsWith('S.'));
    return listed.slice(0, keys.length).map(({ subject }) => subject.slice(2));
  };
  return { cluster, goOn };
}

test('a slow client keeps its list complete', async () => {
  const slow = await stalled();
  await slow.cluster.sleep(3 * firstValuesIdleMs);
  assert.deepEqual(await slow.goOn(), keys);
});

test('a server that stops lets a list end before its reader moves', async () => {
  const { cluster, goOn } = await stalled();
  const leader = await cluster.leaderOf('S');
  const stopped = leader.program!.shutdown();
  await cluster.sleep(2000);
  assert.deepEqual(await goOn(), keys);
  await cluster.time.drive(stopped);
});
