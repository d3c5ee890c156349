/** Options keep their effects when something changes while a consumer is at work. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { JsClient, Received } from '../../replication/harness/js-client.ts';
import { SimJsCluster } from '../../replication/harness/sim-js-cluster.ts';
import { withStream } from '../../replication/repair/healing-steps.ts';

const sequencesOf = (messages: Received[]): number[] =>
  messages.map(({ reply }) => Number(reply.split('.').at(-4)));

const putConsumer = (client: JsClient, options: object): Promise<unknown> =>
  client.api('CONSUMER.CREATE.S.C', {
    stream_name: 'S',
    config: { durable_name: 'C', ack_policy: 'explicit', ...options },
  });

/** A consumer of three messages of 1,000 bytes that were stored ten seconds apart. The account's largest message has 1,100. */
async function withConsumer(options: object) {
  const cluster = await SimJsCluster.alone({
    accounts:
      'accounts { A { jetstream: enabled, limits { max_payload: 1100 }, users: [{ user: a, password: a }] } }',
  });
  const client = cluster.client();
  await client.api('STREAM.CREATE.S', { name: 'S' });
  for (let n = 0; n < 3; n++) {
    await client.store('S', 'x'.repeat(1000));
    await cluster.sleep(10_000);
  }
  await putConsumer(client, options);
  const fetch = async (ms: number): Promise<number[]> =>
    sequencesOf(await client.fetch('S', 'C', 9, ms));
  return { cluster, client, fetch };
}

const original = { replay_policy: 'original' };

test('a replay keeps its pace across requests that expire, and across redeliveries', async () => {
  const { fetch } = await withConsumer({ ...original, ack_wait: 14e9 });
  const batches = [];
  for (let n = 0; n < 7; n++) batches.push(await fetch(3000));
  assert.deepEqual(batches, [[1], [], [], [2], [1], [], [3]]);
});

test('the expiry of another request does not end one that does not wait, in a replay', async () => {
  const { cluster, client, fetch } = await withConsumer(original);
  await fetch(100);
  const got = client.collect('to');
  client.publish('$JS.API.CONSUMER.MSG.NEXT.S.C', { batch: 1, no_wait: true }, {}, 'to');
  await fetch(100);
  await cluster.sleep(10_000);
  assert.deepEqual(sequencesOf(got), [2]);
});

test('a reset or a purge ends the wait of a replay', async () => {
  const { client, fetch } = await withConsumer(original);
  assert.deepEqual(await fetch(1000), [1]);
  await client.api('CONSUMER.RESET.S.C');
  assert.deepEqual(await fetch(1000), [1]);
  await client.api('STREAM.PURGE.S');
  await client.store('S');
  assert.deepEqual(await fetch(1000), [4]);
});

test("a new rate limit applies to the waiting message, and the burst is the account's largest message", async () => {
  const { cluster, client } = await withConsumer({ deliver_subject: 'to', rate_limit_bps: 8 });
  const got = client.collect('to');
  const counts = [];
  for (const rate_limit_bps of [8, 8000, 8000]) {
    await putConsumer(client, { deliver_subject: 'to', rate_limit_bps });
    await cluster.sleep(1500);
    counts.push(got.length);
  }
  assert.deepEqual(counts, [1, 2, 3]);
});

test('a mirror does not reset a durable consumer that has a long heartbeat', async () => {
  const { cluster, client } = await withConsumer({
    deliver_subject: 'to',
    ack_policy: 'flow_control',
    idle_heartbeat: 30e9,
  });
  const mirror = { name: 'S', consumer: { name: 'C', deliver_subject: 'to' } };
  const resets = client.collect('$JS.API.CONSUMER.RESET.S.C');
  await client.api('STREAM.CREATE.M', { name: 'M', mirror });
  await cluster.sleep(120_000);
  assert.equal(resets.length, 1);
  assert.equal((await client.api('STREAM.INFO.M')).state.messages, 3);
});

test('last_per_subject goes on after a failover', async () => {
  // A server that was down at the creation must not skip the messages that came since.
  for (const isLate of [false, true]) {
    const { cluster, client, n3 } = await withStream();
    for (const token of 'abbcc') await client.store(`S.${token}`);
    if (isLate) await n3.stop();
    await cluster.metaLeader();
    await putConsumer(client, { deliver_policy: 'last_per_subject', filter_subject: 'S.*' });
    await client.ack((await client.fetch('S', 'C'))[0]!);
    for (const token of 'dd') await client.store(`S.${token}`);
    await cluster.startAll();
    const old = await cluster.leaderOf('S', 'C');
    await client.api(
      'CONSUMER.LEADER.STEPDOWN.S.C',
      isLate ? { placement: { preferred: 'n3' } } : '',
    );
    await cluster.until('a new leader', async () => (await cluster.leaderOf('S', 'C')) !== old);
    assert.deepEqual(sequencesOf(await client.fetch('S', 'C', 9)), [3, 5, 6, 7]);
  }
});
