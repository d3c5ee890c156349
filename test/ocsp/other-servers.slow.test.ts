/** What protects the connections between servers: OCSP, pinned keys, and the rate of handshakes. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { LineClient } from '../cluster/line-client.ts';
import { freePort } from '../free-port.ts';
import { until } from '../patience.ts';
import { makeTrust } from '../resolver/world.ts';
import {
  leafConfigs,
  leafCount,
  linkConfigs,
  linkCount,
  logs,
  monitored,
  scenarios,
  setScene,
  start,
} from './other-servers.ts';

for (const [name, play] of scenarios) test(name, (t) => play(t, 'tnatsd'));

const checks = 'ocsp_peer: true';
const uncached = 'ocsp_cache: false\n';

for (const judge of ['hub', 'leaf node']) {
  test(`a reload switches the check of the ${judge} on and off, and another one keeps it`, async (t) => {
    const scene = await setScene(t);
    scene.revoked.add('a').add('b');
    const configs = await leafConfigs(scene, 'TLS');
    const [own, other] =
      judge === 'hub' ? [configs.hub, configs.leaf] : [configs.leaf, configs.hub];
    const server = await start(t, 'tnatsd', own());
    await server.reload(monitored + own(checks));
    await server.reload(`${monitored}${own(checks)}debug: true`);
    await start(t, 'tnatsd', other());
    await logs(server, /cache hit.*not OCSP valid/s);
    assert.equal(await leafCount(server), 0);
    await server.reload(monitored + own());
    await until(() => leafCount(server));
  });
}

test('a leaf node waits for a responder that takes longer than the hub may for its INFO', async (t) => {
  const scene = await setScene(t);
  scene.mood.delayMs = 1500;
  const configs = await leafConfigs(scene, 'TLS');
  const hub = await start(t, 'tnatsd', configs.hub());
  await start(t, 'tnatsd', configs.leaf('ocsp_peer { verify: true, ca_timeout: 9 }') + uncached);
  await until(() => leafCount(hub));
});

test('the first connection after a start knows the revocations of the cache file', async (t) => {
  const scene = await setScene(t);
  scene.revoked.add('a');
  const configs = await leafConfigs(scene, 'TLS');
  const hub = await start(t, 'tnatsd', configs.hub());
  const lenient = configs.leaf('ocsp_peer { verify: true, allow_when_ca_unreachable: true }');
  // The cluster port opens after the remote is dialled, and the cache after that.
  const text = `${lenient}ocsp_cache { type: local, local_store: "${scene.folder}/cache" }
    cluster { name: C, listen: "127.0.0.1:-1" }`;
  const before = await start(t, 'tnatsd', text);
  await logs(before, /server not OCSP valid/);
  before.signal('SIGTERM');
  await before.exited;
  scene.mood.isDown = true;
  await logs(await start(t, 'tnatsd', text), /server not OCSP valid/);
  assert.equal(await leafCount(hub), 0);
});

for (const kind of ['route', 'gateway'] as const) {
  test(`ocsp_peer refuses a ${kind} of a revoked server, whoever dials`, async (t) => {
    const scene = await setScene(t);
    scene.revoked.add('b');
    const text = await linkConfigs(kind);
    const a = await start(t, 'tnatsd', text('a', scene.tls('a', checks)) + uncached);
    await start(t, 'tnatsd', text('b', scene.tls('b')));
    await logs(a, /client not OCSP valid/);
    await logs(a, /server not OCSP valid/);
    assert.equal(await linkCount(a), 0);
    scene.revoked.clear();
    await until(() => linkCount(a));
  });
}

test('an entry of gateways with its own tls block inherits ocsp_peer, unless it switches it off', async (t) => {
  const scene = await setScene(t);
  scene.revoked.add('b');
  const text = await linkConfigs('gateway');
  const withEntry = (extra = ''): string =>
    text('a', scene.tls('a', checks), scene.tls('a', extra)) + uncached;
  await start(t, 'tnatsd', text('b', scene.tls('b')));
  const a = await start(t, 'tnatsd', withEntry());
  await logs(a, /server not OCSP valid/);
  assert.equal(await linkCount(a), 0);
  await a.reload(monitored + withEntry('ocsp_peer: false'));
  await until(() => linkCount(a));
});

test('where the responder is asked in the place of a staple, its silence does not split the cluster', async (t) => {
  const scene = await setScene(t, true);
  scene.mood.isDown = true;
  const text = await linkConfigs('route');
  const a = await start(t, 'tnatsd', text('a', scene.tls('a')));
  await start(t, 'tnatsd', text('b', scene.tls('b')));
  await until(() => linkCount(a));
  assert.match(a.log(), /\[WRN\] Failed to obtain OCSP CA response/);
});

test('pinned_certs of a remote and of a single gateway hold, also after a reload', async (t) => {
  const scene = await setScene(t);
  const pinned = (name: 'a' | 'b'): string => `pinned_certs: ["${scene.pin(name)}"]`;
  const [configs, gateway] = [await leafConfigs(scene, 'TLS'), await linkConfigs('gateway')];
  await start(t, 'tnatsd', configs.hub());
  await start(t, 'tnatsd', gateway('a', scene.tls('a')));
  const dialling = [
    (name: 'a' | 'b') => configs.leaf(pinned(name)),
    (name: 'a' | 'b') => gateway('b', scene.tls('b'), scene.tls('b', pinned(name))),
  ];
  for (const text of dialling) {
    const server = await start(t, 'tnatsd', text('a'));
    await until(
      async () =>
        (await leafCount(server)) > 0 || /Outbound gateway .* registered/.test(server.log()),
    );
    await server.reload(monitored + text('b'));
    await logs(server, /Disconnect 1 clients due to pinned certs.*certificate not pinned/s);
    await server.stop();
  }
});

test('pinned_certs and ocsp_peer of resolver_tls hold before a request is sent', async (t) => {
  const [scene, trust] = [await setScene(t), await makeTrust()];
  let requests = 0;
  const { certPem: cert, keyPem: key } = scene.holders.a;
  const resolver = createServer({ cert, key }, (_request, response) => {
    requests++;
    response.end(trust.systemJwt);
  }).listen(0, '127.0.0.1');
  await once(resolver, 'listening');
  t.after(() => resolver.close().closeAllConnections());
  const { port } = resolver.address() as AddressInfo;
  const startWith = (extra: string) =>
    start(
      t,
      'tnatsd',
      `operator: ${trust.operatorJwt}, resolver: URL("https://127.0.0.1:${port}/")
      resolver_tls { ca_file: "${scene.folder}/ca.pem", ${extra} }\n${uncached}`,
    );
  await assert.rejects(startWith(`pinned_certs: ["${scene.pin('b')}"]`), /certificate not pinned/);
  scene.revoked.add('a');
  await assert.rejects(startWith(checks), /server not OCSP valid/);
  assert.equal(requests, 0);
  scene.revoked.clear();
  await startWith(`pinned_certs: ["${scene.pin('a')}"], ${checks}`);
  assert.ok(requests > 0);
});

test('connection_rate_limit holds on every listener', async (t) => {
  const tls = (await setScene(t)).tls('a', 'connection_rate_limit: 1');
  const blocks = [
    'websocket {',
    'mqtt {',
    'leafnodes {',
    'cluster { name: C,',
    'gateway { name: C,',
  ];
  for (const block of blocks) {
    const port = await freePort();
    const more = block === 'mqtt {' ? 'server_name: n, jetstream { store_dir: "@DIR@" }' : '';
    const server = await start(
      t,
      'tnatsd',
      `${block} listen: "127.0.0.1:${port}", ${tls} }\n${more}`,
    );
    const clients = await Promise.all([1, 2, 3, 4].map(() => LineClient.open(port)));
    await logs(server, /\[WRN\] Rejecting connections to \S+ due to TLS rate limiting/);
    await until(() => clients.some(({ closed }) => closed));
    assert.ok(
      clients.some(({ closed }) => !closed),
      block,
    );
    await server.stop();
  }
});
