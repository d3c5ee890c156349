/** A request that creates or changes something gets a response, also if a delete comes before the change has been made. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { create } from '../steps/stream-works.ts';

const stream = (num_replicas: number) => ({ name: 'S', subjects: ['S.>'], num_replicas });
const consumer = { stream_name: 'S', config: { durable_name: 'C', ack_policy: 'explicit' } };

const cases: [before: number, request: string, body: object, overtaker: string][] = [
  [0, 'STREAM.CREATE.S', stream(3), 'STREAM.DELETE.S'],
  [0, 'STREAM.CREATE.S', stream(1), 'STREAM.DELETE.S'],
  [1, 'STREAM.UPDATE.S', stream(3), 'STREAM.DELETE.S'],
  [3, 'STREAM.UPDATE.S', stream(1), 'STREAM.DELETE.S'],
  [3, 'STREAM.UPDATE.S', { ...stream(3), max_msgs: 5 }, 'STREAM.DELETE.S'],
  [3, 'CONSUMER.CREATE.S.C', consumer, 'CONSUMER.DELETE.S.C'],
  [3, 'CONSUMER.CREATE.S.C', consumer, 'STREAM.DELETE.S'],
  [1, 'CONSUMER.CREATE.S.C', consumer, 'STREAM.DELETE.S'],
];

for (const [before, request, body, overtaker] of cases)
  test(`${request} ${JSON.stringify(body)} with ${before} replicas before, and then ${overtaker}`, async () => {
    const cluster = await SimJsCluster.start();
    const client = cluster.client();
    for (const { disk } of cluster.nodes) disk.costMs = { read: 0, sync: 2 };
    for (const delayMs of [0, 2, 5, 10, 20]) {
      if (before > 0) await create(client, 'S', { num_replicas: before });
      const asked = client.request(`$JS.API.${request}`, JSON.stringify(body), { timeoutMs: 1000 });
      await cluster.sleep(delayMs);
      await client.tryApi(overtaker);
      const response = await asked;
      assert.ok(response, `there is no response with a delay of ${delayMs} ms`);
      const { error } = JSON.parse(`${response.payload}`);
      if (error) assert.match(error.description, /^(stream|consumer) not found$/);
      await client.tryApi('STREAM.DELETE.S');
    }
  });

for (const [kind, name, body] of [
  ['STREAM', 'S', stream(3)],
  ['CONSUMER', 'S.C', consumer],
] as const)
  test(`${kind}.CREATE that changes nothing, and waits for a silent leader, does not undo a later delete`, async () => {
    const cluster = await SimJsCluster.start();
    await cluster.client().api('STREAM.CREATE.S', stream(3));
    await cluster.client().api('CONSUMER.CREATE.S.C', consumer);
    await cluster.sleep(1000);
    const silent = cluster.node(
      (await cluster.client().api(`${kind}.INFO.${name}`)).cluster.leader,
    );
    if ((await cluster.metaLeader()) === silent)
      await cluster.client(silent, 'SYS').api('META.LEADER.STEPDOWN');
    await cluster.sleep(1000);
    const client = cluster.client(await cluster.metaLeader());
    silent.pause();
    const creating = client.tryApi(`${kind}.CREATE.${name}`, body);
    await cluster.sleep(50);
    const deleting = client.tryApi(`${kind}.DELETE.${name}`);
    await cluster.sleep(500);
    silent.resume();
    assert.equal((await deleting)?.success, true);
    assert.equal((await creating)?.error?.code, 503);
    assert.equal((await client.tryApi(`${kind}.INFO.${name}`))?.error?.code, 404);
  });
