/** Publishers and consumers beside a purge or a lowered limit that takes many seconds. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { ChangeLine } from '../../../src/store/changes/change-line.ts';
import { withSizes } from '../../../src/store/test-support/shrink-sizes.ts';
import { copiesOf, differenceOf } from '../../sim/replication/replicas.ts';
import { streamReplicaOf } from '../harness/replica-of.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { patchesOf, streamOn } from '../repair/healing-steps.ts';

const sizes = { removalsPerPiece: 10, blockBytes: 5000, indexedBytesMin: 1, cutMsgsMin: 20 };

/** The stream has 40 messages on each of the subjects S.a.0 to S.a.9 and S.b.0 to S.b.9, in turns. */
async function filled(more: object) {
  const cluster = await SimJsCluster.start();
  const client = cluster.client();
  const config = { name: 'S', subjects: ['S.>'], allow_rollup_hdrs: true, ...more };
  await client.api('STREAM.CREATE.S', config);
  await cluster.leaderOf('S');
  await Promise.all(
    Array.from({ length: 800 }, (_, n) => client.store(`S.${'ab'[n % 2]}.${(n >> 1) % 10}`, 'x')),
  );
  const messages = async (): Promise<number> =>
    (await cluster.client().api('STREAM.INFO.S')).state.messages;
  return { cluster, client, config, messages };
}

/** Each piece of ten removals takes 150 ms. */
function slowDown(t: TestContext, { time }: SimJsCluster): void {
  const pause = () => new Promise<void>((resolve) => time.after(150, resolve));
  patchesOf(t).around(ChangeLine, 'spend', (_line, spend) => spend()?.then(pause));
}

const changes = {
  'a lowered limit': {
    api: 'UPDATE',
    body: (config: object) => ({ ...config, max_msgs_per_subject: 5 }),
    left: 96,
  },
  'a purge': { api: 'PURGE', body: () => ({ filter: 'S.a.*' }), left: 361 },
};

for (const [name, { api, body, left }] of Object.entries(changes)) {
  for (const replicas of [1, 3]) {
    for (const isKilled of [false, true]) {
      test(`${name} holds up no publisher: ${replicas} replicas, killed: ${isKilled}`, (t) =>
        withSizes(sizes, async () => {
          const { cluster, client, config, messages } = await filled({
            num_replicas: replicas,
            max_msgs_per_subject: 40,
          });
          slowDown(t, cluster);
          const response = client.request(`$JS.API.STREAM.${api}.S`, body(config), {
            timeoutMs: 20_000,
          });
          await cluster.sleep(100);
          const store = (subject: string, headers = {}) =>
            client.store(subject, 'new', { headers, timeoutMs: 500 });
          for (let n = 0; n < 20; n++) await store('S.b.1');
          await store('S.b.9', { 'Nats-Expected-Last-Subject-Sequence': '800' });
          await store('S.b.2', { 'Nats-Rollup': 'sub' });
          assert.ok((await messages()) > 500, 'the change is still under way');
          if (isKilled) {
            for (const node of cluster.nodes) await node.kill();
            await cluster.startAll();
          }
          await cluster.sleep(25_000);
          await response.catch(() => assert.ok(isKilled));
          assert.equal(await messages(), left);
          assert.equal(await cluster.time.drive(differenceOf(copiesOf(cluster, 'S'))), undefined);
        }));
    }
  }
}

for (const replicas of [1, 3]) {
  test(`consumers follow a removal of whole blocks: ${replicas} replicas`, () =>
    withSizes(sizes, async () => {
      const { cluster, client, config } = await filled({ num_replicas: replicas });
      const terminated = client.collect('$JS.EVENT.ADVISORY.CONSUMER.MSG_TERMINATED.>');
      const filters = { all: '', half: 'S.a.*' };
      for (const [name, filter_subject] of Object.entries(filters)) {
        const consumer = { durable_name: name, ack_policy: 'explicit', filter_subject };
        await client.api(`CONSUMER.CREATE.S.${name}`, { stream_name: 'S', config: consumer });
      }
      const after = async (subject: string, body: object): Promise<number[]> => {
        for (const name of Object.keys(filters)) await client.fetch('S', name, 3);
        await client.api(subject, body);
        await cluster.sleep(500);
        const infos = await Promise.all(
          Object.keys(filters).map((name) => client.api(`CONSUMER.INFO.S.${name}`)),
        );
        return [
          ...infos.flatMap((info) => [info.num_pending, info.num_ack_pending]),
          terminated.length,
        ];
      };
      assert.deepEqual(await after('STREAM.PURGE.S', { seq: 301 }), [500, 0, 250, 0, 0]);
      assert.deepEqual(
        await after('STREAM.UPDATE.S', { ...config, max_msgs: 100 }),
        [100, 0, 50, 0, 6],
      );
    }));
}

for (const replicas of [1, 3]) {
  test(`last_per_subject counts all that it will deliver after such a removal: ${replicas} replicas`, () =>
    withSizes(sizes, async () => {
      const { cluster, client } = await filled({ num_replicas: replicas });
      const store = async (count: number): Promise<void> => {
        for (let n = 0; n < count; n++) await client.store('S.b.9');
      };
      const purge = async (seq: number): Promise<number> => {
        await client.api('STREAM.PURGE.S', { seq });
        // The consumer may be led by a follower of the stream, which applies the purge after the response.
        await cluster.sleep(500);
        return (await client.api('CONSUMER.INFO.S.C')).num_pending;
      };
      const config = { deliver_policy: 'last_per_subject', filter_subject: 'S.b.*' };
      await client.api('CONSUMER.CREATE.S.C', {
        stream_name: 'S',
        config: { ...config, durable_name: 'C', ack_policy: 'none' },
      });
      // It begins with the even sequences from 782 to 800.
      await store(60);
      await client.api('STREAM.MSG.DELETE.S', { seq: 796 });
      assert.equal(await purge(785), 7 + 60);
      const first = await client.fetch('S', 'C', 10);
      assert.equal(first.at(-1)!.reply.split('.').at(-1), '57');
      assert.equal(await purge(851), 10);
      assert.equal((await client.fetch('S', 'C', 100)).length, 10);
    }));
}

for (const [name, { api, body }] of Object.entries(changes)) {
  test(`messages that expire right behind ${name} hold up no publisher`, (t) =>
    withSizes(sizes, async () => {
      const { cluster, client, config } = await filled({ num_replicas: 3, allow_msg_ttl: true });
      slowDown(t, cluster);
      for (let n = 0; n < 60; n++) {
        if (n === 30) client.publish(`$JS.API.STREAM.${api}.S`, body(config), {}, 'unheard');
        await client.store('S.short', 'x', { headers: { 'Nats-TTL': '1s' }, timeoutMs: 500 });
        await cluster.sleep(50);
      }
      assert.ok(streamOn(await cluster.leaderOf('S')).store.isLagging);
    }));
}

test('a purge that waits behind a long change does not report success after a failover', (t) =>
  withSizes(sizes, async () => {
    const { cluster, client, config } = await filled({ num_replicas: 3 });
    const { group } = streamReplicaOf(streamOn(await cluster.leaderOf('S')));
    slowDown(t, cluster);
    await client.api('STREAM.UPDATE.S', { ...config, max_msgs_per_subject: 5 });
    cluster.time.after(500, () => void group.stepDown());
    await assert.rejects(client.api('STREAM.PURGE.S', {}, { timeoutMs: 20_000 }));
  }));
