/** Real processes and the official clients. `npm run bench -- maintenance` measures the pauses of the same applications. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { gatherLeaders, killLeader, plannedOperations } from './operations.ts';
import { startSite, startSiteBelowHub } from './site.ts';
import { portable, Workload } from './workload.ts';

/** It allows for a busy machine. A worker or a source that has to find out by itself takes ten seconds or more. */
const pauseMsMax = 8000;

async function assertUnnoticed(t: TestContext, workload: Workload): Promise<void> {
  for (const [title, operation] of Object.entries(plannedOperations)) {
    await t.test(title, async () => {
      const noticed = [...(await workload.measure(operation))].filter(
        ([, { errors, losses, redeliveries, pauseMs }]) =>
          errors.length + losses + redeliveries > 0 || pauseMs > pauseMsMax,
      );
      assert.ok(noticed.length === 0, noticed.map((one) => JSON.stringify(one)).join('\n'));
    });
  }
}

test('applications notice no planned change', async (t) => {
  const site = await startSite(t, 'tnatsd');
  const names = ['python-cluster', ...portable, 'letters-cluster', 'http-cluster'] as const;
  await assertUnnoticed(t, await Workload.start(site, names));
});

test('nor do those at the hub of a cluster of leaf nodes', async (t) => {
  const names = ['go-hub', 'javascript-hub', 'plain-hub', 'mqtt-cluster'] as const;
  await assertUnnoticed(t, await Workload.start(await startSiteBelowHub(t), names));
});

test('workers resume after the leader of their consumers was killed', async (t) => {
  const site = await startSite(t, 'tnatsd');
  const workload = await Workload.start(site, [
    'go-cluster',
    'python-cluster',
    'javascript-cluster',
  ]);
  await workload.measure(gatherLeaders);
  for (const [name, { losses, pauseMs }] of await workload.measure(killLeader)) {
    assert.equal(losses, 0, name);
    assert.ok(pauseMs < pauseMsMax, `${name} paused for ${pauseMs} ms`);
  }
});
