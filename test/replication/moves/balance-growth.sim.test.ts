import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Json } from '../harness/js-client.ts';
import { assertWhole, serversOf } from '../steps/peers-world.ts';
import {
  busiestOf,
  busyCluster,
  grow,
  logged,
  onMachines,
  plainStreams,
  steadyLoad,
} from './balance-world.ts';

test('three loaded servers grow to twelve, are balanced within five minutes, and then rest', async (t) => {
  const jetstream = `${onMachines.jetstream}\nbalance: auto`;
  const { cluster, client, names } = await busyCluster(plainStreams(24), {
    ...onMachines,
    jetstream,
  });
  const endLoad = steadyLoad(cluster, names);
  await grow(cluster, 12);
  const system = cluster.client(undefined, 'SYS');
  const reports = system.collect('$SYS.JSC.STREAM.ASSIGNMENT.RECONCILE');
  const beganMs = cluster.time.nowMs();
  let [mostMoving, lastMs] = [0, 0];
  while (cluster.time.nowMs() - beganMs < 300_000) {
    await cluster.sleep(250);
    if (reports.splice(0).length === 0) continue;
    const { streams } = await client.api('STREAM.LIST');
    mostMoving = Math.max(mostMoving, streams.filter((one: Json) => one.cluster?.desired).length);
    lastMs = cluster.time.nowMs() - beganMs;
  }
  assert.equal(mostMoving, 4);
  const busiest = await busiestOf(cluster, client);
  assert.ok(busiest <= 1.3, `${busiest}`);
  const { streams } = await client.api('STREAM.LIST');
  const ledByOld = streams.filter((one: Json) => /^n[123]$/.test(one.cluster.leader)).length;
  assert.ok(ledByOld >= 5, `the old servers lead ${ledByOld}, and their share is 6`);
  const steps = logged(cluster, /Balancer moves/);
  for (const line of steps) assert.match(line, /because n\d+ has \d\.\d\d times the average load$/);

  const elections = client.collect('$JS.EVENT.ADVISORY.*.LEADER_ELECTED.>');
  await cluster.sleep(600_000);
  assert.deepEqual([logged(cluster, /Balancer moves/), elections, reports], [steps, [], []]);
  const longestMs = await endLoad();
  t.diagnostic(JSON.stringify({ steps: steps.length, lastMs, busiest, longestMs }));
  assert.ok(longestMs < 2000);
  for (const name of names) {
    const servers = serversOf(await assertWhole(cluster, name, 3));
    assert.equal(new Set(servers.map((one) => Number(one.slice(1)) % 3)).size, 3);
  }
});
