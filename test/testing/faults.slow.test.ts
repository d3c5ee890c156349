import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { AckPolicy } from '@nats-io/jetstream';
import { eventually } from '../patience.ts';
import { clientFor, clusterFor, patient, serverFor } from './setup.ts';

test('a kill under load is a crash, and the restart has all that was acknowledged, on the same ports', async (t) => {
  const websocket = { port: -1, noTls: true };
  const nats = await serverFor(t, { config: 'jetstream {}', http: -1, websocket });
  const { ports } = nats.server;
  await (await clientFor(t, nats.url)).jsm.streams.add({ name: 'S', subjects: ['s'] });
  let acknowledged = 0;
  const openFiles: number[] = [];
  for (let round = 1; round <= 4; round++) {
    const { js, nc } = await clientFor(t, nats.url);
    const publish = async (): Promise<void> => {
      for (;;) acknowledged = Math.max(acknowledged, (await js.publish('s', 'x')).seq);
    };
    const publishers = Promise.allSettled([publish(), publish(), publish()]);
    const goal = acknowledged + 20;
    await eventually('messages are stored', () => acknowledged >= goal);
    const pipeClosed = once(nats.server.connect().resume(), 'close');
    await nats.kill();
    await Promise.all([nc.closed(), publishers, pipeClosed]);
    assert.equal(nats.server.url, '');
    await assert.rejects(fetch(`${nats.monitoringUrl}/healthz`));
    if (process.platform === 'linux') openFiles.push(readdirSync('/proc/self/fd').length);
    await nats.restart();
    assert.deepEqual(nats.server.ports, ports);
    const { state } = await (await clientFor(t, nats.url)).jsm.streams.info('S');
    assert.ok(state.messages >= acknowledged, `${state.messages} of ${acknowledged}`);
  }
  assert.ok((openFiles.at(-1) ?? 0) - (openFiles[1] ?? 0) < 6, `open files: ${openFiles}`);
  assert.equal(nats.websocketUrl, nats.server.websocketUrl);
  assert.deepEqual(
    nats.log.filter((line) => /Shutdown/.test(line)),
    [],
  );
  await nats.kill();
  await nats.server.close();
});

test('a server with I/O workers refuses a kill, and still stops', async (t) => {
  const nats = await serverFor(t, { ioWorkers: 1 });
  await (await clientFor(t, nats.url)).nc.flush();
  await assert.rejects(nats.kill(), /I\/O workers/);
});

async function ordersFor(t: TestContext) {
  const cluster = await clusterFor(t);
  const { js, jsm } = await clientFor(t, cluster.urls[0]!);
  await jsm.streams.add({ name: 'ORDERS', subjects: ['orders'], num_replicas: 3 });
  await jsm.streams.add({ name: 'ONE' });
  await jsm.consumers.add('ORDERS', { durable_name: 'worker', ack_policy: AckPolicy.Explicit });
  await js.publish('orders');
  const publishAt = async ({ url }: { url: string }) =>
    (await (await clientFor(t, url)).js.publish('orders')).seq;
  return { cluster, js, publishAt };
}

test('leaders step down, and one that is killed is replaced before the clock moves', async (t) => {
  const { cluster, js, publishAt } = await ordersFor(t);
  for (const names of [[], ['ORDERS'], ['ORDERS', 'worker']] as [string?, string?][]) {
    const old = await cluster.leaderOf(...names);
    const next = await cluster.stepDown(...names);
    assert.notEqual(next, old);
    assert.equal(await cluster.leaderOf(...names), next);
  }
  await assert.rejects(cluster.stepDown('ONE'), /has one replica/);
  await assert.rejects(
    cluster.leaderOf('ODRERS', undefined, { timeout: 20 }),
    /no stream ODRERS.*ORDERS/,
  );
  assert.throws(() => cluster.isolate('n4'), /n1, n2, n3/);

  await (await js.consumers.get('ORDERS', 'worker')).next();
  const leader = await cluster.leaderOf('ORDERS', 'worker');
  await leader.kill();
  await cluster.clock.advance('31s', patient);
  const { url } = await cluster.leaderOf('ORDERS', 'worker');
  const again = await (await (await clientFor(t, url)).js.consumers.get('ORDERS', 'worker')).next();
  assert.equal(again?.info.deliveryCount, 2);
  again.ack();
  await cluster.drained('ORDERS', 'worker', patient);
  await leader.restart();
  await cluster.ready();
  assert.equal(await publishAt(await cluster.leaderOf('ORDERS')), 2);
});

test('with one server killed, a mirror and a worker go on, leaders step down, and a stream without a majority does not hold the clock', async (t) => {
  const { cluster, publishAt } = await ordersFor(t);
  const victim = await cluster.leaderOf('ORDERS');
  const survivor = cluster.servers.find((server) => server !== victim)!;
  const { js, jsm } = await clientFor(t, survivor.url);
  await jsm.streams.add({ name: 'COPY', mirror: { name: 'ORDERS' }, num_replicas: 3 });
  for (const name of ['A', 'B', 'C']) await jsm.streams.add({ name, num_replicas: 2 });
  await jsm.consumers.add('COPY', { durable_name: 'reader', ack_policy: AckPolicy.Explicit });
  const reader = await js.consumers.get('COPY', 'reader');
  const reading = await reader.consume({ expires: 1000, callback: (msg) => msg.ack() });
  await cluster.drained('COPY', 'reader', patient);

  await victim.kill();
  await cluster.ready();
  const old = await cluster.leaderOf('COPY', 'reader');
  assert.notEqual(await cluster.stepDown('COPY', 'reader'), old);
  await publishAt(survivor);
  await cluster.clock.advance('1s', patient);
  assert.equal((await jsm.streams.info('COPY')).state.messages, 2);
  await cluster.drained('COPY', 'reader', { timeout: '1m' });
  reading.stop();
});

for (const silent of [false, true]) {
  test(`a leader that is isolated ${silent ? 'silently' : 'openly'} keeps its clients, stores nothing, and comes back`, async (t) => {
    const { cluster, publishAt } = await ordersFor(t);
    const old = await cluster.leaderOf('ORDERS');
    const { nc, js } = await clientFor(t, old.url);
    const routesClosed = () =>
      old.log.filter((line) => /Router connection closed: (?!Duplicate)/.test(line)).length;
    const closedBefore = routesClosed();
    cluster.isolate(old, { silent });
    await assert.rejects(js.publish('orders', '', { timeout: 200, retries: 1 }));
    const next = await cluster.leaderOf('ORDERS', undefined, { timeout: '1m' });
    assert.equal(await publishAt(next), 2);
    assert.equal(routesClosed() === closedBefore, silent);

    let isHeard = false;
    nc.subscribe('news', { callback: () => void (isHeard = true) });
    await nc.flush();
    await assert.rejects(cluster.subscribed('news', { timeout: 20 }), /no client/);
    await cluster.heal();
    await cluster.subscribed('news', patient);
    (await clientFor(t, next.url)).nc.publish('news');
    await eventually('the message arrives', () => isHeard);
    assert.equal(await publishAt(await cluster.leaderOf('ORDERS')), 3);
  });
}
