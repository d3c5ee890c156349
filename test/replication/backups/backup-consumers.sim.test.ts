/** A backup has the whole state of a consumer, whichever server leads it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withStream } from '../repair/healing-steps.ts';
import { addConsumer, backUp, restore } from '../steps/meta-steps.ts';

for (const retention of ['limits', 'interest']) {
  test(`a consumer that another server leads is restored with its pending messages: ${retention}`, async () => {
    const { cluster, n1, client } = await withStream({ retention, subjects: ['S'] });
    await addConsumer(client, 'S', 'C', { ack_wait: 3600e9 });
    while ((await cluster.leaderOf('S', 'C')) === n1)
      await client.api('CONSUMER.LEADER.STEPDOWN.S.C');
    for (let count = 0; count < 5; count++) await client.store('S');
    await client.ack((await client.fetch('S', 'C', 3))[1]!);
    const backup = await backUp(cluster, client, 'S');
    await client.api('STREAM.DELETE.S');
    await restore(cluster, client, backup);
    for (let round = 0; round < 4; round++) {
      await cluster.leaderOf('S');
      await cluster.leaderOf('S', 'C');
      const { delivered, num_ack_pending, num_pending } = await client.api('CONSUMER.INFO.S.C');
      assert.deepEqual([delivered.stream_seq, num_ack_pending, num_pending], [3, 2, 2]);
      const { state } = await client.api('STREAM.INFO.S');
      assert.equal(state.messages, retention === 'interest' ? 4 : 5);
      await client.api('CONSUMER.LEADER.STEPDOWN.S.C');
      await client.api('STREAM.LEADER.STEPDOWN.S');
      await cluster.sleep(1000);
    }
  });
}

test('a consumer with more pending messages than one response holds keeps its acknowledgements', async () => {
  const { cluster, n1, client } = await withStream({ subjects: ['S'] });
  await addConsumer(client, 'S', 'C', { ack_wait: 3600e9, max_ack_pending: -1 });
  while ((await cluster.leaderOf('S', 'C')) === n1)
    await client.api('CONSUMER.LEADER.STEPDOWN.S.C');
  const total = 10_500;
  for (let count = 1; count <= total; count++)
    if (count % 500 === 0) await client.store('S');
    else client.publish('S');
  const messages = await client.fetch('S', 'C', total, 60_000);
  for (const at of [1, 10_200]) assert.ok(await client.ack(messages[at]!));
  const backup = await backUp(cluster, client, 'S');
  await client.api('STREAM.DELETE.S');
  await restore(cluster, client, backup);
  await cluster.leaderOf('S', 'C');
  const { delivered, num_ack_pending } = await client.api('CONSUMER.INFO.S.C');
  assert.deepEqual([delivered.stream_seq, num_ack_pending], [total, total - 2]);
});

test('a restored source that had copied nothing gets the messages that were on their way', async () => {
  const { cluster, client } = await withStream({ subjects: ['S'] });
  await client.store('S', 'on its way');
  const origin = await backUp(cluster, client, 'S');
  await client.api('STREAM.DELETE.S');
  await client.api('STREAM.CREATE.S', { name: 'S' });
  const config = { name: 'COPY', subjects: ['COPY'], sources: [{ name: 'S' }], max_msgs: 1 };
  await client.api('STREAM.CREATE.COPY', config);
  await cluster.sleep(2000);
  for (let count = 0; count < 2; count++) await client.store('COPY');
  const copy = await backUp(cluster, client, 'COPY');
  for (const name of ['COPY', 'S']) await client.api(`STREAM.DELETE.${name}`);
  for (const backup of [origin, copy]) await restore(cluster, client, backup);
  await cluster.sleep(20_000);
  const { message } = await client.api('STREAM.MSG.GET.COPY', { seq: 3 });
  assert.equal(atob(message.data), 'on its way');
});
