/** A test server that is given the configuration file of a real one. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer as listen } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { encodeAccount, encodeOperator, encodeUser } from '@nats-io/jwt';
import { createAccount, createOperator, createUser } from '@nats-io/nkeys';
import { jwtAuthenticator } from '@nats-io/transport-node';
import { createServer } from '../../src/index.ts';
import { startTestCluster } from '../../src/testing.ts';
import { clientFor, patient, serverFor } from './setup.ts';

function fileFor(t: TestContext, text: string) {
  const home = mkdtempSync(join(tmpdir(), 'tnatsd-real-'));
  t.after(() => rmSync(home, { recursive: true, force: true }));
  const configFile = join(home, 'n.conf');
  writeFileSync(configFile, text.replaceAll('HOME', home));
  return { home, configFile };
}

test('neither a server nor a cluster touches the files, ports and peers of the file', async (t) => {
  let dialled = 0;
  const real = listen((socket) => {
    dialled++;
    socket.destroy();
  }).listen(0, '127.0.0.1');
  t.after(() => real.close());
  await once(real, 'listening');
  const at = `127.0.0.1:${(real.address() as AddressInfo).port}`;
  const { home, configFile } = fileFor(
    t,
    `server_name: real, listen: "${at}", http: "${at}", client_advertise: "${at}", max_payload: 5000
    pid_file: "HOME/pid", log_file: "HOME/log", ports_file_dir: "HOME", server_tags: ["az:1"]
    jetstream { store_dir: "HOME/store", unique_tag: "az:" }
    websocket { listen: "${at}", no_tls: true }
    http_api { listen: "${at}", no_tls: true }
    mqtt { listen: "${at}" }
    cluster { name: real, listen: "${at}", advertise: "${at}", routes: ["nats://${at}"] }
    gateway { name: real, listen: "${at}", gateways: [{ name: far, url: "nats://${at}" }] }
    leafnodes { listen: "${at}", remotes: [{ url: "nats://${at}" }] }`,
  );
  const single = await serverFor(t, { configFile });
  const cluster = await startTestCluster({ configFile });
  t.after(() => cluster.close());
  for (const [nats, num_replicas] of [
    [single, 1],
    [cluster.servers[0]!, 3],
  ] as const) {
    const { nc, jsm } = await clientFor(t, nats.url);
    assert.equal(nc.info?.max_payload, 5000);
    assert.deepEqual(
      [nc.info.port, nc.info.connect_urls?.includes(at) ?? false],
      [nats.port, false],
    );
    await jsm.streams.add({ name: 'S', num_replicas });
    await nats.server.reload();
    await nats.restart();
    await nats.server.reload();
    await nats.clock.advance('31d', patient);
    assert.equal((await fetch(`${nats.monitoringUrl}/varz`)).status, 200);
  }
  assert.deepEqual([dialled, readdirSync(home)], [0, ['n.conf']]);
});

test('the bucket of the file is not used', async (t) => {
  const { configFile } = fileFor(
    t,
    'jetstream { offload { endpoint: "http://127.0.0.1:31499", path_style: true, bucket: real, access_key: a, secret_key: b } }',
  );
  const { server } = await serverFor(t, { configFile });
  assert.equal(server['program'].server.options.jetstream.offload, undefined);
});

test('a resolver works on a copy of its directory', async (t) => {
  const [signer, system, user] = [createOperator(), createAccount(), createUser()];
  const operator = await encodeOperator('O', signer, { system_account: system.getPublicKey() });
  const { home, configFile } = fileFor(
    t,
    `operator: "${operator}", resolver { type: full, dir: "HOME/jwt" }`,
  );
  const name = `${system.getPublicKey()}.jwt`;
  const limits = { conn: -1, subs: -1, payload: -1, data: -1 };
  mkdirSync(join(home, 'jwt'));
  writeFileSync(
    join(home, 'jwt', name),
    await encodeAccount('SYS', system, { limits }, { signer }),
  );
  const authenticator = jwtAuthenticator(await encodeUser('u', user, system), user.getSeed());
  const { nc } = await clientFor(t, (await serverFor(t, { configFile })).url, { authenticator });
  const added = await encodeAccount('A', createAccount(), {}, { signer });
  assert.match(
    (await nc.request('$SYS.REQ.CLAIMS.UPDATE', added, { ...patient })).string(),
    /jwt updated/,
  );
  assert.deepEqual(readdirSync(join(home, 'jwt')), [name]);
});

test('what the test or the program names overrides the file', async (t) => {
  const { home, configFile } = fileFor(
    t,
    'listen: "127.0.0.1:-1", jetstream { store_dir: "HOME/store" }, authorization { users: [{ user: a, password: real }] }',
  );
  const login = { user: 'a', password: 'test' };
  for (const start of [createServer, serverFor.bind(null, t)]) {
    for (const own of [
      { jetstream: { storeDir: join(home, 'own') }, authorization: { users: [login] } },
      { jetstream: true, config: `store_dir: "${home}/own"`, authorization: login },
    ]) {
      const server = await start({ configFile, ...own });
      t.after(() => server.close());
      await (await clientFor(t, server.url, { user: 'a', pass: 'test' })).jsm.streams.add({
        name: 'S',
      });
      await server.close();
      assert.deepEqual(readdirSync(home), ['n.conf', 'own']);
      rmSync(join(home, 'own'), { recursive: true });
    }
  }
});

test('declared streams of the file do without its bucket, its placement and its other servers', async (t) => {
  const { configFile } = fileFor(
    t,
    `jetstream {
      offload { endpoint: "http://127.0.0.1:1", path_style: true, bucket: logs, access_key: a, secret_key: b }
      streams: [{
        name: S, num_replicas: 3, placement: { cluster: east, tags: [ssd] }
        metadata: { owner: shop, "tnatsd.offload": s3, "tnatsd.offload.local_bytes": "1MB" }
        consumers: [{ durable_name: C, num_replicas: 3 }]
      }]
    }`,
  );
  const cluster = await startTestCluster({ configFile, servers: 3 });
  t.after(() => cluster.close());
  const single = await serverFor(t, { configFile });
  for (const [url, replicas] of [
    [single.url, 1],
    [cluster.urls[0]!, 3],
  ] as const) {
    const { jsm } = await clientFor(t, url);
    const { num_replicas, metadata = {} } = (await jsm.streams.info('S')).config;
    const keys = Object.keys(metadata).filter((key) => !key.startsWith('_nats.'));
    assert.deepEqual([num_replicas, keys], [replicas, ['owner']]);
    assert.equal((await jsm.consumers.info('S', 'C')).name, 'C');
  }
});
