/** The plan against an imbalance in Chromium and in the doctor, and its commands in a shell with the real CLI. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ensureTool, Site } from '../documents/runbook.ts';
import { ProcessJsCluster } from '../replication/harness/process-js-cluster.ts';
import { busiestOf } from '../replication/moves/balance-world.ts';
import { settled, tagged } from '../replication/steps/peers-world.ts';
import { openTab } from './browser.ts';
import { pageOf } from './watched-cluster.ts';

ensureTool('nats', 'github.com/nats-io/natscli/nats@v0.5.0');

test('the page and the doctor show the plan, and its commands spread the load', async (t) => {
  const site = new Site(t);
  const cluster = await ProcessJsCluster.prepare(t, ['tnatsd', 'tnatsd', 'tnatsd'], {
    hasRouteLogin: true,
    own: (index) => `${tagged.own(index)}\nmonitor_cluster: true`,
  });
  // The threads only claim to be busy, so that other tests keep their processor.
  const busy = join(site.folder, 'busy.cjs');
  writeFileSync(
    busy,
    'performance.eventLoopUtilization = () => ({ active: 0.7 * performance.now() });',
  );
  for (const node of cluster.nodes) node.under = ['env', `NODE_OPTIONS=--require=${busy}`];
  await cluster.startAll();
  await cluster.ready();
  const n1 = cluster.node('n1');
  const client = cluster.client(n1);
  const names = Array.from({ length: 8 }, (_, i) => `-it's$HOME${i}`);
  for (const name of names) {
    const config = { name, num_replicas: 2 };
    await client.api(`STREAM.CREATE.${name}`, { ...config, placement: { tags: ['odd'] } });
    await client.api(`STREAM.UPDATE.${name}`, config);
    if ((await cluster.leaderOf(name)) !== n1) await client.api(`STREAM.LEADER.STEPDOWN.${name}`);
  }
  const load = setInterval(() => {
    for (const name of names) client.publish(name);
  }, 200);
  t.after(() => clearInterval(load));
  const plan = async () =>
    (await site.shell(`tnatsd doctor http://127.0.0.1:${n1.ports.http}`)).output.match(
      /(?<=^ +)nats .*/gm,
    );
  const commands = await cluster.until('a plan', plan, 150_000, 5000);
  assert.match(commands.join(), /step-down.*STREAM\.MOVE/);

  const tab = await openTab(t, pageOf(n1));
  await tab.press('Servers');
  await tab.sees(/Balance uneven load Server n1 has 1\.\d times .* nats stream cluster step-down/);
  await tab.audit();

  for (const command of commands) {
    const user = command.endsWith('the system account') ? 'sys' : 'a';
    Object.assign(site.env, { NATS_URL: n1.url, NATS_USER: user, NATS_PASSWORD: user });
    const { ok, output } = await site.shell(command);
    assert.ok(ok && !output.includes('error'), `${command}\n${output}`);
  }
  for (const name of names) await settled(cluster, name, 2);
  assert.ok((await busiestOf(cluster, client)) <= 1.3);
});
