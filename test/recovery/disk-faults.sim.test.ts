/** Repairs and undeletes on simulated disks that fail, or lose power. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sampleCount } from '../../src/base/test-support/sample.ts';
import {
  fill,
  messagesOf,
  quarantined,
  store,
  tagged,
} from '../replication/meta/reconcile-world.ts';
import {
  healthErrorOf,
  logged,
  streamOn,
  untilHealthy,
  withStream,
} from '../replication/repair/healing-steps.ts';
import { copiesOf, differenceOf } from '../sim/replication/replicas.ts';

const always = Number.POSITIVE_INFINITY;
const faults = [
  ['damaged', 'syncDirectory', 'streams/S', 2000],
  ['damaged', 'syncDirectory', 'streams/S', 60_000],
  ['damaged', 'read', 'streams/S', 2000],
  ['outvoted', 'mkdir', 'quarantine', 5000],
  ['outvoted', 'open', 'quarantine', 5000],
  ['outvoted', 'mkdir', 'streams/S', 5000],
] as const;

for (const [fault, operation, path, lastsMs] of faults) {
  test(`a replica that is ${fault} is repaired after ${operation} in ${path} has failed for ${lastsMs} ms`, async () => {
    const { cluster, client, n3 } = await withStream();
    for (let n = 0; n < 20; n++) await client.store('S.x', `${n}`);
    await cluster.sleep(1000);
    n3.disk.fail(operation, 'EIO', { path, times: always });
    streamOn(n3).replica?.fault.raise(fault);
    await cluster.sleep(lastsMs);
    assert.match(healthErrorOf(n3) ?? '', /the repair fails: .*EIO/);
    await client.store('S.x', 'meanwhile');
    n3.disk.clearFaults();
    await untilHealthy(cluster, n3);
    await cluster.sleep(1000);
    assert.equal(messagesOf(n3, 'S'), 21);
    assert.equal(await cluster.time.drive(differenceOf(copiesOf(cluster, 'S'))), undefined);
    if (fault === 'outvoted') assert.deepEqual(await quarantined(cluster, n3), ['stream S']);
  });
}

test('a server stops while its repair keeps failing, and the next start repairs it', async () => {
  const { cluster, client, n3 } = await withStream();
  await client.store('S.x');
  await cluster.sleep(1000);
  n3.disk.fail('mkdir', 'EIO', { path: 'quarantine', times: always });
  streamOn(n3).replica?.fault.raise('outvoted');
  await cluster.until('a failure', () => logged(n3, /will be tried again/).length > 0);
  await n3.stop();
  n3.disk.clearFaults();
  await n3.start();
  await cluster.until('the repair', () => logged(n3, /was repaired/).length > 0);
});

test('a power cut at any moment of an undelete leaves the stream in quarantine or in the cluster', async () => {
  for (let afterMs = 0, isOver = false; !isOver; afterMs += sampleCount(5, 1)) {
    const cluster = await tagged({ jetstream: 'keep_deleted: 1h' });
    const leader = await cluster.metaLeader();
    const [client, node] = [cluster.client(leader), cluster.others(leader)[0]!];
    const ask = (action: string, entry = '') =>
      client.tryApi('STREAM.RESTORE.S', { tnatsd_recovery: { action, entry, server: node.name } });
    await fill(client, 'S');
    await client.api('STREAM.DELETE.S');
    await cluster.sleep(1000);
    const [{ entry }] = (await ask('copies')).copies;
    client.publish(
      '$JS.API.STREAM.RESTORE.S',
      JSON.stringify({ tnatsd_recovery: { action: 'take', entry, server: node.name } }),
    );
    await cluster.sleep(afterMs);
    isOver = streamOn(node)?.leads === true;
    node.powerCut();
    await node.start();
    await cluster.sleep(5000);
    if (!node.disk.existsSync(`${store}/A/streams/S`))
      assert.equal((await ask('take', entry)).error, undefined, `after ${afterMs} ms`);
    await cluster.leaderOf('S', 'C');
    const { config } = await client.api('STREAM.INFO.S');
    assert.equal(config.metadata['_tnatsd.restore_replicas'], '3', `after ${afterMs} ms`);
    assert.equal((await client.fetch('S', 'C'))[0]?.payload.toString(), 'old-S');
  }
});
