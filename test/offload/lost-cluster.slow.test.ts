/** A cluster loses all its disks, and gets its stream back from the bucket. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gapEndMin } from '../../src/jetstream/stream/sequence-gap.ts';
import { runProgram } from './client.ts';
import { MockS3 } from './mock-s3.ts';
import { blockOf, OffloadProcesses } from './offload-processes.ts';
import { metadata } from './offload-server.ts';
import { upTo } from './offload-world.ts';
import { runBeside } from './restore-program.ts';
import { isBookkeeping } from './sim-s3.ts';

test('every uploaded message is restored into one store, adopted and replicated', async (t) => {
  const s3 = await MockS3.start(t);
  const world = await OffloadProcesses.prepare(t, blockOf(s3.url));
  const { cluster } = world;
  await cluster.startAll();
  await cluster.ready();
  assert.equal(await world.configure('CREATE', { metadata }), undefined);
  await world.publish(300);
  await (await cluster.leaderOf('S')).kill();
  await world.publish(300);
  const leader = await cluster.leaderOf('S');
  await cluster.until(
    'the uploads',
    async () => (await world.metric(leader, 'waiting_bytes')) === 0,
  );
  for (const node of cluster.nodes) await node.wipe();
  const old = new Map([...s3.objects].filter(([key]) => !isBookkeeping(key)));

  const { config, storeDir } = cluster.node('n2');
  const named = `server_name: n2\n${config}`;
  const [id] = /^\w{32}(?= +A +S )/m.exec(await runProgram(t, ['offload', 'list'], named).output)!;
  assert.match(
    await runProgram(t, ['offload', 'restore', id], named).output,
    /Restored and checked 'A > S': 600 messages.*exit 0$/s,
  );
  assert.match(
    await runBeside(t, { folder: storeDir }, 'store adopt -sd .').output,
    /A > S.*exit 0$/s,
  );

  await cluster.startAll();
  await cluster.ready();
  await cluster.leaderOf('S');
  await cluster.until('the update', async () => !(await world.configure('UPDATE', { metadata })));
  for (const node of cluster.nodes)
    await cluster.until('stubs', async () => (await world.metric(node, 'offloaded_bytes')) > 8e6);
  assert.ok((await world.client.store('S')) > gapEndMin);
  await world.assertMessages(upTo(600));
  await world.client.api('STREAM.DELETE.S');
  await cluster.until('the deletion', () =>
    [...s3.objects.keys()].every((key) => key.includes(id)),
  );
  assert.deepEqual(new Map([...s3.objects].filter(([key]) => !isBookkeeping(key))), old);
});

test('the archive of a lost disk is restored into its running cluster', async (t) => {
  const s3 = await MockS3.start(t);
  const world = await OffloadProcesses.prepare(t, blockOf(s3.url));
  const { cluster } = world;
  await cluster.startAll();
  await cluster.ready();
  await world.client.api('STREAM.CREATE.OTHER', { name: 'OTHER', num_replicas: 3 });
  assert.equal(await world.configure('CREATE', { metadata, num_replicas: 1 }), undefined);
  await world.publish(500);
  const holder = await cluster.leaderOf('S');
  const { history } = await cluster.until('the uploads', async () => {
    const response = await world.client.api('STREAM.SNAPSHOT.S', { tnatsd_upload_through: 500 });
    return response.uploaded && response;
  });
  await holder.wipe();
  await holder.start();
  await cluster.until('the loss', () =>
    holder.log.some((line) => line.includes('only replica are missing')),
  );
  await world.client.api('STREAM.DELETE.S');
  await world.untilHealthy();
  await holder.stop();
  const restoring = runProgram(
    t,
    ['offload', 'restore', history],
    `server_name: n\n${holder.config}`,
  );
  assert.match(await restoring.output, /500 messages.*the cluster adopts.*exit 0$/s);
  await holder.start();
  await cluster.leaderOf('S');
  await cluster.until('the update', async () => !(await world.configure('UPDATE', { metadata })));
  await world.assertMessages([1, 500]);
  for (const node of cluster.nodes) await node.stop();
  await cluster.startAll();
  await world.untilHealthy();
  await world.assertMessages(upTo(500));
});
