/** A pull with `no_wait` sees every message that was acknowledged before it. In simulated time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { JsClient } from '../harness/js-client.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { streamOf } from '../meta/reconcile-world.ts';
import { addConsumer } from '../steps/meta-steps.ts';
import { create, lead } from '../steps/stream-works.ts';

/** The payloads that come, and then the status. */
async function pull(client: JsClient, batch = 10): Promise<string[]> {
  const answers = await client.requestMany(
    '$JS.API.CONSUMER.MSG.NEXT.S.C',
    { batch, no_wait: true },
    ({ reply }, count) => reply === '' || count === batch,
  );
  return answers.map(({ reply, payload, header }) =>
    reply === '' ? /\d{3}/.exec(header)![0] : payload.toString(),
  );
}

/** The consumer is led by `reader`, which leads the stream too. */
async function start(consumer: object = {}) {
  const cluster = await SimJsCluster.start();
  await create(cluster.client(), 'S');
  await addConsumer(cluster.client(), 'S', 'C', consumer);
  const reader = await cluster.leaderOf('S', 'C');
  const worker = await lead(cluster, 'S', reader);
  return { cluster, reader, worker, other: cluster.others(reader)[0]! };
}

for (const num_replicas of [1, 3]) {
  test(`a consumer with ${num_replicas} replicas on a follower waits for messages that have not reached it`, async () => {
    const { cluster, reader, worker, other } = await start({ num_replicas });
    const publisher = await lead(cluster, 'S', other);
    const storeUnseen = async (body: string): Promise<void> => {
      cluster.block(other, reader);
      await publisher.store('S.x', body);
      cluster.time.after(50, () => cluster.heal());
    };
    await storeUnseen('a');
    assert.deepEqual((await pull(worker)).slice(0, -1), ['a']);
    await publisher.store('S.x', 'b');
    await cluster.sleep(100);
    await storeUnseen('c');
    assert.deepEqual((await pull(worker)).slice(0, -1), ['b', 'c']);
    assert.deepEqual(await pull(worker), ['404']);
  });
}

test('a leader that is cut off lets the pull time out, and does not say that there are no messages', async () => {
  const { cluster, reader, worker } = await start({ num_replicas: 1 });
  await worker.store('S.x', 'a');
  cluster.partition(reader);
  assert.deepEqual(await pull(worker), ['a', '408']);
  assert.deepEqual(await pull(worker), ['408']);
});

test('a pull that is filled asks nobody, and polling an empty consumer writes nothing', async (t) => {
  const { cluster, reader, worker } = await start();
  const stream = streamOf(reader, 'S')!;
  const { mock } = t.mock.method(stream.replica!, 'whenAcknowledgedAreHere');
  await worker.store('S.x', 'a');
  assert.deepEqual([await pull(worker, 1), mock.callCount()], [['a'], 0]);
  await cluster.sleep(100);
  const { core } = stream.consumers.get('C')!.replica!.group;
  const before = core.lastIndex;
  for (let i = 0; i < 10; i++) assert.deepEqual(await pull(worker), ['404']);
  await cluster.sleep(100);
  assert.equal(core.lastIndex, before);
});
