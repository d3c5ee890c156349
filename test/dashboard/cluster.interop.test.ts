import { type TestContext, test } from 'node:test';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { type CreateServerOptions, startTestCluster, startTestServer } from '../../src/testing.ts';
import { freePort } from '../free-port.ts';
import { until } from '../patience.ts';
import { openTab } from './browser.ts';

async function connected(t: TestContext, servers: string) {
  const client = await connect({ servers });
  t.after(() => client.close());
  return client;
}

test('a JetStream cluster: leaders, the lag that a follower counts, and a server that is lost', async (t) => {
  const cluster = await startTestCluster({ jetstream: true, http: -1 });
  t.after(cluster.close);
  const jsm = await jetstreamManager(await connected(t, cluster.urls[0]!), { timeout: 20_000 });
  await jsm.streams.add({ name: 'ORDERS', subjects: ['orders.*'], num_replicas: 3 });
  const info = await jsm.consumers.add('ORDERS', {
    durable_name: 'eu',
    filter_subject: 'orders.eu',
    ack_policy: 'explicit',
  });
  for (const region of ['eu', 'us', 'eu', 'us', 'us'])
    await jsm.jetstream().publish(`orders.${region}`);
  const leader = info.cluster?.leader;
  const [watched, lost] = cluster.servers.filter(({ server }) => server.name !== leader);
  const tab = await openTab(t, `${watched!.server.monitoringUrl}/ui`);
  await tab.press('Streams');
  await tab.sees(/ORDERS \$G orders.\* 5 .* n\d leader ?n\d ?n\d/);
  await tab.press('ORDERS');
  await tab.turnTo('Consumers');
  await tab.sees(new RegExp(`eu ORDERS \\$G follower 2 [\\d -]+:\\d\\d:.* ${leader} leader`));
  await lost!.stop();
  const { name } = lost!.server;
  await tab.sees(new RegExp(`server ${name} is offline: .* eu .*${name} offline`));
  await tab.turnTo('Summary');
  await tab.sees(new RegExp(`server ${name} is offline: .* Replicas .*${name} offline`));
  await tab.audit();
  await tab.picture('replicas');
  await tab.press('Servers');
  await tab.sees(`${name} route offline`, 'table');
});

test('the map has routes, gateways and leaf nodes, and they are among the listeners', async (t) => {
  const [route, gateway, leaf] = [await freePort(), await freePort(), await freePort()];
  const start = async (serverName: string, config: string, more: CreateServerOptions = {}) => {
    const started = await startTestServer({ serverName, config, ...more });
    t.after(started.close);
    (await connected(t, started.url)).subscribe('news');
    return started;
  };
  const europe = (routePort: number, gatewayPort: number) => `
    cluster { name: europe, listen: "127.0.0.1:${routePort}", routes: ["nats://127.0.0.1:${route}"] }
    gateway { name: europe, listen: "127.0.0.1:${gatewayPort}" }`;
  const system = 'accounts { SYS {} }, system_account: SYS';
  const { server, url } = await start(
    'eu-1',
    `${system}${europe(route, gateway)}\nleafnodes { listen: "127.0.0.1:${leaf}" }`,
    { http: -1 },
  );
  for (const name of ['eu-2', 'eu-3']) await start(name, system + europe(-1, -1));
  await start(
    'us-1',
    `${system}\ngateway { name: america, listen: "127.0.0.1:-1", gateways: [{ name: europe, url: "nats://127.0.0.1:${gateway}" }] }`,
  );
  for (const name of ['store-lyon', 'store-oslo'])
    await start(name, `leafnodes { remotes: [{ url: "nats://127.0.0.1:${leaf}" }] }`);
  const client = await connected(t, url);
  const timer = setInterval(() => client.isClosed() || client.publish('news'), 50).unref();
  t.after(() => clearInterval(timer));
  const tab = await openTab(t, `${server.monitoringUrl}/ui`);
  await tab.go('subjects?subject=news');
  for (const listener of ['eu-2 Router', 'america Gateway', 'store-oslo Leafnode'])
    await tab.sees(listener);
  await tab.press('Servers');
  await tab.sees(
    /eu-2 route .* eu-3 route .* america gateway .* store-oslo leaf node .* [1-9][\d.]*\/s out eu-1 this server/,
    '[aria-label=Map]',
  );
  await tab.audit();
  await tab.picture('servers');
  await tab.page.setViewportSize({ width: 390, height: 720 });
  // Every box is in sight, and large enough to be read.
  await until(
    () =>
      tab.page.evaluate<number[][]>(
        `[...document.querySelectorAll('.map rect')].map((box) => box.getBoundingClientRect()).map(({ left, right }) => [left, right])`,
      ),
    (boxes) =>
      boxes.length === 6 &&
      boxes.every(([left = 0, right = 0]) => left >= 0 && right <= 390 && right - left > 140),
  );
  await tab.picture('servers-phone');
});
