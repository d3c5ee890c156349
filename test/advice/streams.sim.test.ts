/** The advice about the limits of streams, and about mirrors and sources, followed on a simulated server. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { addConsumer, type Backup, backUp, restore } from '../replication/steps/meta-steps.ts';
import { messages, Operator } from './operator.ts';

const tenMinutesMs = 600_000;
const mirror = { subjects: [], mirror: { name: 'S' } };

/** What a backup holds, as another server restores it. */
async function contentOf(backup: Backup): Promise<string[]> {
  const other = await Operator.ofServer();
  await restore(other.cluster, other.client, backup);
  return other.stored(backup.config.name);
}

test('a full stream gets a higher limit', async () => {
  const operator = await Operator.ofServer();
  await operator.fill({ max_msgs: 5, discard: 'new' });
  await assert.rejects(operator.store(6, 6));
  await operator.reads('stream_refuses', /raise the limit/);
  await operator.updateStream('S', { max_msgs: 10 });
  await operator.seesNoFinding();
  await operator.seesWholeStream();
});

test('the publishers of a sealed stream are stopped', async () => {
  const operator = await Operator.ofServer();
  await operator.fill();
  await operator.updateStream('S', { sealed: true });
  await assert.rejects(operator.store(6, 6));
  await operator.reads(
    'stream_refuses',
    /^A sealed stream cannot be changed\. Stop its publishers/,
  );
  await operator.seesNoFinding(tenMinutesMs);
  assert.deepEqual(await operator.stored(), messages(5));
});

for (const way of ['Create its consumers', 'change its retention to limits']) {
  test(`an interest stream keeps its messages: ${way}`, async () => {
    const operator = await Operator.ofServer();
    await operator.fill({ retention: 'interest' });
    await operator.reads('stream_discards', new RegExp(way));
    if (way.endsWith('limits')) await operator.updateStream('S', { retention: 'limits' });
    else await addConsumer(operator.client, 'S', 'c');
    await operator.store(8, 6);
    assert.deepEqual(await operator.stored(), messages(8, 6));
    operator.work();
    await operator.seesNoFinding();
  });
}

test('a mirror that lags gets its origin, and then a higher limit', async () => {
  const operator = await Operator.ofServer();
  await operator.addStream('M', { ...mirror, max_msgs: 2, discard: 'new' });
  await operator.reads('mirror_lags', /^Check that the origin exists/);
  await operator.fill();
  await operator.cluster.sleep(60_000);
  await operator.reads('mirror_lags', /^Raise that limit/);
  await operator.updateStream('M', { max_msgs: 10 });
  await operator.seesNoFinding();
  assert.deepEqual(await operator.stored('M'), messages(5));
});

test('a mirror misses no more messages when the limits of its origin are raised', async () => {
  const operator = await Operator.ofCluster();
  await operator.addStream('S', { max_msgs: 3, num_replicas: 1, placement: { tags: ['n1'] } });
  await operator.addStream('M', { ...mirror, num_replicas: 1, placement: { tags: ['n3'] } });
  const storeDuringOutage = async (last: number, first: number): Promise<void> => {
    await operator.node('n3').stop();
    await operator.cluster.sleep(30_000);
    await operator.store(last, first);
    await operator.node('n3').start();
    await operator.cluster.sleep(30_000);
  };
  await operator.store(1);
  await operator.cluster.sleep(5000);
  await storeDuringOutage(6, 2);
  await operator.reads('mirror_loses_messages', /^Raise the limits of the origin/);
  await operator.updateStream('S', { max_msgs: 100 });
  await storeDuringOutage(12, 7);
  await operator.seesNoFinding(tenMinutesMs);
  assert.deepEqual(await operator.stored('M'), ['message 1', ...messages(12, 4)]);
});

test('a mirror whose origin was created again is saved and created again', async () => {
  const operator = await Operator.ofServer();
  const { client, cluster } = operator;
  await operator.fill();
  await operator.addStream('M', mirror);
  await cluster.sleep(5000);
  await client.api('STREAM.DELETE.S');
  await operator.addStream('S');
  await operator.store(7, 6);
  await operator.reads('origin_changed', /Back it up, then delete it and create it again/);
  const backup = await backUp(cluster, client, 'M');
  await client.api('STREAM.DELETE.M');
  await operator.addStream('M', mirror);
  await operator.seesNoFinding();
  assert.deepEqual([...(await contentOf(backup)), ...(await operator.stored('M'))], messages(7));
});

test('a mirror that is ahead of its restored origin is saved and created again', async () => {
  const operator = await Operator.ofServer();
  const { client, cluster } = operator;
  await operator.fill();
  await operator.addStream('M', mirror);
  const older = await backUp(cluster, client, 'S');
  await operator.store(8, 6);
  await cluster.sleep(5000);
  await client.api('STREAM.DELETE.S');
  await restore(cluster, client, older);
  await operator.reads('mirror_ahead', /back it up.*Delete a mirror and create it again/);
  const backup = await backUp(cluster, client, 'M');
  await client.api('STREAM.DELETE.M');
  await operator.addStream('M', mirror);
  await operator.store(9, 9);
  await operator.seesNoFinding();
  assert.deepEqual(await contentOf(backup), messages(8));
  assert.deepEqual(await operator.stored('M'), [...messages(5), 'message 9']);
});
