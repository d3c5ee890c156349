/** More findings in Chromium, as in findings.interop.test.ts: limits, links, the disk, and work that a client or mirror does not take. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { startTestServer } from '../../src/testing.ts';
import { freePort } from '../free-port.ts';
import { ProcessJsCluster } from '../replication/harness/process-js-cluster.ts';
import { openTab } from './browser.ts';
import { isWell, on, open, overflow, pageOf, seesAll } from './watched-cluster.ts';

const kinds = ['tnatsd', 'tnatsd', 'tnatsd'] as const;
const canMount = spawnSync('unshare', ['--mount', 'true']).status === 0;

test('three servers with JetStream', async (t) => {
  const { cluster, n1, n2, n3, a, tab, stream, consumer, work } = await open(t, [...kinds]);

  await t.test('consumers that deliver nothing although a client asks', async () => {
    await stream('JOBS', on('n2'));
    await consumer('JOBS', 'spare', overflow);
    await consumer('JOBS', 'narrow', { max_bytes: 10_000 });
    for (let i = 0; i < 3; i++) await a.store('JOBS.x', Buffer.alloc(2000));
    work('JOBS', 'spare', () => '+ACK', a, { group: 'g', min_pending: 1000 });
    // Each is refused at once, so none ever waits.
    const large = { batch: 1, max_bytes: 20_000 };
    const pulls = setInterval(
      () => a.publish('$JS.API.CONSUMER.MSG.NEXT.JOBS.narrow', large, {}, 'refused'),
      100,
    );
    a.subscribe('refused', () => {});
    await seesAll(tab, [
      /A > JOBS > spare has delivered none of 3 messages for \d+ seconds, although a client is waiting\. Check .* priority group/,
      /A > JOBS > narrow has delivered none of 3 messages for \d+ seconds, although a client is waiting\. Check .* max_bytes/,
    ]).finally(() => clearInterval(pulls));
    work('JOBS', 'spare', () => '+ACK', a, { group: 'g' });
    work('JOBS', 'narrow', () => '+ACK');
    await isWell(tab);
  });

  await t.test('a mirror and a source that are connected, and lag', async () => {
    const full = { subjects: [], discard: 'new', ...on('n3') };
    const copies = {
      MIRROR: { ...full, mirror: { name: 'LOG' }, max_msgs: 2 },
      SOURCE: { ...full, sources: [{ name: 'LOG' }], max_msgs: 7 },
    };
    await stream('LOG', on('n2'));
    for (let i = 0; i < 8; i++) await a.store('LOG.x');
    for (const [name, config] of Object.entries(copies)) await stream(name, config);
    await seesAll(tab, [
      /A > MIRROR is 6 messages behind its origin LOG, and refuses the next message: maximum messages exceeded\. Raise/,
      /A > SOURCE is 1 message behind its origin LOG, and refuses the next message: maximum messages exceeded\. Raise/,
    ]);
    await tab.press('Open the stream', tab.page.locator('li', { hasText: 'MIRROR' }));
    await tab.sees('Copies from LOG (lag 6)');
    await tab.picture('mirror');
    for (const [name, config] of Object.entries(copies))
      await a.api(`STREAM.UPDATE.${name}`, { name, ...config, max_msgs: -1 });
    // The finding ends with the refusal, which can be before the next attempt to copy.
    for (const name of Object.keys(copies)) {
      const isComplete = async () => (await a.api(`STREAM.INFO.${name}`)).state.messages === 8;
      await cluster.until(`all messages in ${name}`, isComplete);
    }
    await isWell(tab);
    for (const name of Object.keys(copies)) await a.api(`STREAM.DELETE.${name}`);
  });

  await t.test(
    'an account near its limits of connections, on all servers, and of memory',
    async () => {
      const clients = await Promise.all(
        [n1, n2, n3].flatMap((node) => [1, 2, 3].map(() => cluster.connect(node, 'FEW'))),
      );
      const few = clients[0]!;
      await stream('CACHE', { storage: 'memory' }, few);
      await few.store('CACHE.x', Buffer.alloc(95_000));
      await seesAll(tab, [
        /The account FEW uses 90 % of its max_connections: 9 of 10\. Raise the limit, or look for clients/,
        /The account FEW uses 92 % of its max_memory: 92.8 KiB of 100 KiB\. Raise/,
      ]);
      await tab.press('Show connections');
      await tab.sees('FEW / few');
      await few.api('STREAM.DELETE.CACHE');
      clients.pop()!.close();
      await isWell(tab);
      for (const client of clients) client.close();
    },
  );

  await t.test('a server whose report does not come', async () => {
    const { config } = n3;
    const deny = '{ deny: "$SYS.REQ.SERVER.*.JSZ" }';
    n3.config = config.replace('name: C', `name: C\npermissions { import ${deny} }`);
    await n3.reload();
    await seesAll(tab, [
      /The streams and consumers on n3 were not examined: it cannot be reached in the system account\. Check/,
    ]);
    n3.config = config;
    await n3.reload();
    await isWell(tab);
  });

  await t.test(
    'a consumer is offline with its crashed server; lame duck mode is a warning',
    async () => {
      await stream('WIDE', { num_replicas: 3 });
      // Its server is chosen by chance.
      await cluster.until('a consumer on n3', async () => {
        const { cluster: group } = await consumer('WIDE', 'single', { num_replicas: 1 });
        return group.leader === 'n3' || !(await a.api('CONSUMER.DELETE.WIDE.single'));
      });
      await n3.kill();
      await seesAll(tab, [
        /The server n3 is offline: .* As a result, 0 streams and 1 consumer are unavailable\./,
        /Unhealthy .* The consumer A > WIDE > single is offline: its only copy is on n3\. Start/,
      ]);
      await n3.start();
      await isWell(tab);
      await cluster.connect(n3);
      n3.target!.signal('SIGUSR2');
      await seesAll(tab, [
        /Needs attention .* The server n3 is in lame duck mode, and is closing its client connections\. Start/,
      ]);
      await n3.stop();
      await n3.start();
      await isWell(tab);
    },
  );

  await t.test('a server near its limits of connections and of files', async () => {
    const { config } = n2;
    await n2.stop();
    n2.config = `${config.replace('max_memory_store', 'max_file_store: 1MB, max_memory_store')}max_connections: 10\n`;
    await n2.start();
    await cluster.until('a place on n2', () => stream('FILES', on('n2')).catch(() => false));
    await isWell(tab);
    await a.store('FILES.x', Buffer.alloc(950_000));
    const clients = await Promise.all(Array.from({ length: 9 }, () => cluster.connect(n2)));
    await seesAll(tab, [
      /The server n2 uses 90 % of its max_connections: 9 of 10\. Raise/,
      /The server n2 uses 91 % of its max_file_store: [\d.]+ KiB of 1 MiB\. Raise/,
    ]);
    await a.api('STREAM.DELETE.FILES');
    for (const client of clients) client.close();
    await isWell(tab);
  });

  await t.test(
    'a disk that others fill, until its server is unhealthy',
    { skip: !canMount },
    async () => {
      // A small disk that only the server sees, and that ends with it. It has room for the reserve too.
      const disk = `${n3.storeDir}-small`;
      const mount = `mkdir ${disk} && mount -t tmpfs -o size=170m tmpfs ${disk} && cp -a ${n3.storeDir}/. ${disk} && exec "$@"`;
      await n3.stop();
      n3.under = ['unshare', '--mount', 'sh', '-c', mount, 'sh'];
      n3.config = n3.config.replace(n3.storeDir, disk);
      await n3.start();
      await cluster.until('a place on n3', () => stream('DISK', on('n3')).catch(() => false));
      await a.store('DISK.x', Buffer.alloc(100_000));
      await isWell(tab);
      const other = `/proc/${n3.target!.pid}/root${disk}/other`;
      writeFileSync(other, Buffer.alloc(70 * 2 ** 20));
      await seesAll(tab, [
        /The disk of n3 has \d\d(\.\d)? MiB of free space, and its streams use 97.7 KiB\. Enlarge/,
      ]);
      assert.throws(() => writeFileSync(other, Buffer.alloc(170 * 2 ** 20)), /ENOSPC/);
      const isStored = () => a.store('DISK.x', Buffer.alloc(900_000)).catch(() => false);
      await cluster.until('a full disk', async () => !(await isStored()));
      await tab.sees(/Unhealthy .* The server n3 fails its health check: .*no space/i);
      await tab.picture('disk');
      rmSync(other);
      await cluster.until('room', isStored);
      await isWell(tab);
    },
  );
});

test('without JetStream: a route that was never there, and a gateway that is lost', async (t) => {
  const [westPort, ...ports] = [
    await freePort(),
    await freePort(),
    await freePort(),
    await freePort(),
  ];
  const accounts =
    'accounts { A { users: [{ user: a, password: a }] }, SYS {} }, system_account: SYS';
  const gateway = (name: string, port: number, more = '') =>
    `gateway { name: ${name}, listen: "127.0.0.1:${port}", authorization { user: gate, password: secret }\n${more} }`;
  const toWest = `gateways: [{ name: west, url: "nats://gate:secret@127.0.0.1:${westPort}" }]`;
  const startWest = async () => {
    const west = await startTestServer({ config: `${accounts}\n${gateway('west', westPort)}` });
    t.after(west.close);
    return west;
  };
  const west = await startWest();
  const cluster = await ProcessJsCluster.prepare(t, kinds, {
    accounts,
    hasRouteLogin: true,
    own: (index) =>
      `monitor_cluster: true, stalled_after: 2s\n${gateway('C', ports[index]!, toWest)}`,
  });
  for (const node of cluster.nodes) node.config = node.config.replace(/^jetstream \{[^}]*\}/m, '');
  const [n1, n2, n3] = [cluster.node('n1'), cluster.node('n2'), cluster.node('n3')];
  await Promise.all([n1.start(), n2.start()]);
  const tab = await openTab(t, pageOf(n1));
  await tab.press('Findings');
  await tab.sees(`The server n1 has no route to 127.0.0.1:${n3.ports.route}. Start the server`);
  await n3.start();
  await isWell(tab);
  await west.close();
  await seesAll(
    tab,
    cluster.nodes.map(
      ({ name }) => new RegExp(`The server ${name} has no gateway to the cluster west\\. Check`),
    ),
  );
  await startWest();
  await isWell(tab);
});
