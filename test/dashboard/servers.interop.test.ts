/** The page "Servers" in Chromium: load, storage, replicas and moves. */
import { test } from 'node:test';
import { ProcessJsCluster } from '../replication/harness/process-js-cluster.ts';
import { tagged } from '../replication/steps/peers-world.ts';
import { openTab } from './browser.ts';
import { pageOf } from './watched-cluster.ts';

const [loads, moves] = ['Load and storage', 'Moves in progress'].map(
  (title) => `section:has(h2:has-text("${title}"))`,
);

test('the page shows what each server does and holds, and a move for as long as it lasts', async (t) => {
  const cluster = await ProcessJsCluster.prepare(t, ['tnatsd', 'tnatsd', 'tnatsd'], {
    hasRouteLogin: true,
    jetstream: 'max_file_store: 1GB\nmax_memory_store: 64MB',
    own: (index) => `${tagged.own(index)}\nmonitor_cluster: ${index === 0}`,
  });
  await cluster.startAll();
  await cluster.ready();
  const [client, system] = [cluster.client(), cluster.client(undefined, 'SYS')];
  await system.tryApi('META.LEADER.STEPDOWN', { placement: { preferred: 'n1' } });
  await cluster.metaLeader();
  await client.api('STREAM.CREATE.IDLE', { name: 'IDLE', num_replicas: 3 });
  await client.api('STREAM.CREATE.BUSY', { name: 'BUSY', placement: { tags: ['n1'] } });
  const load = setInterval(() => client.publish('BUSY', 'x'.repeat(100)), 50);
  t.after(() => clearInterval(load));

  const tab = await openTab(t, pageOf(cluster.node('n1')));
  await tab.press('Servers');
  await tab.sees(
    /n1 [1-9][\d.]* \d+ % 2 [\d.]+ KiB of 1 GiB 0 B of 64 MiB n2 0 \d+ % 1 0 B of 1 GiB/,
    loads,
  );
  await tab.sees('Nothing is moving.', moves);

  cluster.node('n3').pause();
  await client.api('STREAM.UPDATE.BUSY', { name: 'BUSY', placement: { tags: ['n3'] } });
  await tab.sees(/BUSY A n1 n3 copying [\d.]+ KiB \d+s ago/, moves);
  await tab.audit();

  // A server that shows only itself does not name the streams of others.
  const own = await openTab(t, pageOf(cluster.node('n2')));
  await own.press('Servers');
  await own.sees('Nothing is moving.', moves);

  cluster.node('n3').resume();
  await tab.sees('Nothing is moving.', moves);
  await tab.sees(/n1 0 \d+ % 1 0 B .* n3 [1-9][\d.]* \d+ % 2 /, loads);
});
