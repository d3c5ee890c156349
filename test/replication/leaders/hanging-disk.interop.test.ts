/** A real process whose writes hang. It needs Linux and a C compiler. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { temporaryFolder } from '../../conformance/spawned-server.ts';
import { Issuer, logIn, startServer, whoIs } from '../../oidc/issuer.ts';
import { eventually } from '../../patience.ts';
import { ProcessJsCluster } from '../harness/process-js-cluster.ts';
import { addConsumer, addStream } from '../steps/meta-steps.ts';

const source = `#define _GNU_SOURCE
#include <fcntl.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>
static void hang(int fd) {
  int isSynced = (fcntl(fd, F_GETFL) & O_DSYNC) != 0;
  while (isSynced == SYNCED && access(getenv("HANGS_WHILE"), F_OK) == 0) usleep(50000);
}
ssize_t pwrite64(int fd, const void *bytes, size_t count, off64_t at) {
  hang(fd);
  return syscall(SYS_pwrite64, fd, bytes, count, at);
}
ssize_t pwritev64(int fd, const struct iovec *parts, int count, off64_t at) {
  hang(fd);
  return syscall(SYS_pwritev, fd, parts, count, at, 0);
}`;

type Writes = 'synced' | 'unsynced';

/** These writes of a process that is started under this command hang while the file `mark` exists. */
function hangingDisk(t: TestContext, writes: Writes = 'synced') {
  const folder = temporaryFolder(t);
  const [library, mark] = [join(folder, 'hang.so'), join(folder, 'hangs')];
  execFileSync(
    'cc',
    [`-DSYNCED=${Number(writes === 'synced')}`, '-shared', '-fPIC', '-o', library, '-xc', '-'],
    { input: source },
  );
  const env = { LD_PRELOAD: library, HANGS_WHILE: mark, UV_USE_IO_URING: '0' };
  const under = ['env', ...Object.entries(env).map((pair) => pair.join('='))];
  return { mark, under, env };
}

async function start(t: TestContext, writes: Writes, num_replicas: number) {
  const { mark, under } = hangingDisk(t, writes);
  const cluster = await ProcessJsCluster.prepare(t, ['tnatsd', 'tnatsd', 'tnatsd']);
  for (const node of cluster.nodes) node.under = under;
  await cluster.startAll();
  await cluster.ready();
  await addStream(cluster.client(), 'S', { num_replicas });
  const leader = await cluster.leaderOf('S');
  const [client, other] = [cluster.client(leader), cluster.client(leader)];
  const received = other.collect('core');

  /** Checks that core messages pass while `work` waits for the disk, and resolves with its result when the disk is back. */
  async function hangDuring<T>(work: () => Promise<T>): Promise<T> {
    writeFileSync(mark, '');
    let isDone = false;
    const done = work().finally(() => (isDone = true));
    for (let i = 0; i < 20; i++) {
      other.publish('core');
      await cluster.until('a core message', () => received.length > i);
    }
    assert.equal(received.length, 20);
    assert.equal(isDone, false);
    rmSync(mark);
    return done;
  }
  return { client, hangDuring };
}

// After many messages, the journal has a thread of its own.
for (const before of [10, 2000]) {
  for (const writes of ['synced', 'unsynced'] as const) {
    test(`core messages pass when ${writes} writes begin to hang after ${before} messages`, async (t) => {
      const { client, hangDuring } = await start(t, writes, 1);
      for (let i = 0; i < before; i++) await client.store('S', 'x');
      const sequence = await hangDuring(() => client.store('S', 'x', { timeoutMs: 30_000 }));
      assert.equal(sequence, before + 1);
    });
  }
}

test('core messages pass while the receipt of a delivery cannot be written', async (t) => {
  const { client, hangDuring } = await start(t, 'unsynced', 3);
  await addConsumer(client, 'S', 'C');
  for (let i = 0; i <= 50; i++) await client.store('S', `job ${i}`);
  for (let i = 0; i < 50; i++) await client.ack((await client.fetch('S', 'C'))[0]!);
  const [last] = await hangDuring(() => client.fetch('S', 'C', 1, 30_000));
  assert.equal(`${last!.payload}`, 'job 50');
});

test('logins and reloads work while the writes of many streams hang', async (t) => {
  const { mark, env } = hangingDisk(t, 'unsynced');
  const issuer = await Issuer.start(t);
  const text = `jetstream { store_dir: "${temporaryFolder(t)}" }\n${issuer.config()}`;
  const server = await startServer(t, { text, env });
  const nc = await logIn(t, server, { token: issuer.token() });
  const names = Array.from({ length: 20 }, (_, n) => `S${n}`);
  const api = (verb: string, name: string) =>
    nc.request(`$JS.API.STREAM.${verb}.${name}`, JSON.stringify({ name }), { timeout: 60_000 });
  for (const name of names) {
    await api('CREATE', name);
    await nc.request(name, 'x', { timeout: 60_000 });
  }
  writeFileSync(mark, '');
  try {
    // Erasures and new streams write many files at once.
    for (const name of names)
      nc.publish(`$JS.API.STREAM.MSG.DELETE.${name}`, '{"seq":1}', { reply: 'x' });
    for (const name of names)
      nc.publish(`$JS.API.STREAM.CREATE.N${name}`, `{"name":"N${name}"}`, { reply: 'x' });
    await sleep(2000);
    const other = await logIn(t, server, { token: issuer.token({ sub: 'bob' }), timeout: 5000 });
    assert.match(await whoIs(other), /^bob@/);
    // The second reload would wait behind the first, which declares a stream.
    const declaring = text.replace('jetstream {', 'jetstream { streams: [{ name: D }]\n');
    server.rewriteConfig(declaring);
    server.signal('SIGHUP');
    await eventually('the reload', () => server.log().includes('Reloaded server conf'), 60_000);
    assert.match(
      await server.reload(`${declaring}\nmax_connections: 1000`),
      /Reloaded server conf/,
    );
  } finally {
    rmSync(mark);
  }
  const info = () => nc.request('$JS.API.STREAM.INFO.D', '', { timeout: 60_000 });
  await eventually('the stream', async () => 'config' in (await info()).json<object>(), 60_000);
});

test('a server whose disk hangs says so, stays alive, and keeps the others from stopping', async (t) => {
  const { mark, under } = hangingDisk(t);
  const cluster = await ProcessJsCluster.prepare(t, ['tnatsd', 'nats-server', 'tnatsd']);
  cluster.node('n3').under = under;
  await cluster.startAll();
  await cluster.ready();
  const client = cluster.client();
  await addStream(client, 'S');
  await cluster.until('nats-server as the leader', async () => {
    if ((await cluster.leaderOf('S')).name === 'n2') return true;
    await client.tryApi('STREAM.LEADER.STEPDOWN.S', { placement: { preferred: 'n2' } });
    return false;
  });
  const get = (name: string, page: string) =>
    fetch(`http://127.0.0.1:${cluster.node(name).ports.http}/${page}`, {
      signal: AbortSignal.timeout(30_000),
    });
  const untilSafe = () => cluster.until('a safe stop', async () => (await get('n1', 'stopz')).ok);
  await untilSafe();

  writeFileSync(mark, '');
  assert.match(await (await get('n1', 'stopz')).text(), /"safe": false[\s\S]*its disk/);
  await client.store('S', 'x');
  await cluster.until('the finding', async () =>
    (await (await get('n3', 'findings')).text()).includes('disk_hangs'),
  );
  assert.match(await (await get('n3', 'healthz')).text(), /disk hangs/);
  assert.equal((await get('n3', 'healthz?js-enabled-only=true')).status, 200);

  rmSync(mark);
  await untilSafe();
});
