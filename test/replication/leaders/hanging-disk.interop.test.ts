/** A real process whose syncs hang. It needs Linux and a C compiler. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { temporaryFolder } from '../../conformance/spawned-server.ts';
import { ProcessJsCluster } from '../harness/process-js-cluster.ts';
import { addStream } from '../steps/meta-steps.ts';

const source = `#define _GNU_SOURCE
#include <fcntl.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>
ssize_t pwrite64(int fd, const void *bytes, size_t count, off64_t at) {
  while ((fcntl(fd, F_GETFL) & O_DSYNC) && access(getenv("HANGS_WHILE"), F_OK) == 0) usleep(50000);
  return syscall(SYS_pwrite64, fd, bytes, count, at);
}`;

/** The syncs of a process that is started under this command hang while the file `mark` exists. */
function hangingDisk(t: TestContext) {
  const folder = temporaryFolder(t);
  const [library, mark] = [join(folder, 'hang.so'), join(folder, 'hangs')];
  execFileSync('cc', ['-shared', '-fPIC', '-o', library, '-xc', '-'], { input: source });
  const under = ['env', `LD_PRELOAD=${library}`, `HANGS_WHILE=${mark}`, 'UV_USE_IO_URING=0'];
  return { mark, under };
}

test('core messages pass when the disk begins to hang under a busy publisher', async (t) => {
  const { mark, under } = hangingDisk(t);
  const cluster = await ProcessJsCluster.prepare(t, ['tnatsd', 'tnatsd', 'tnatsd']);
  for (const node of cluster.nodes) node.under = under;
  await cluster.startAll();
  await cluster.ready();
  await addStream(cluster.client(), 'S', { num_replicas: 1 });
  const leader = await cluster.leaderOf('S');
  const [publisher, other] = [cluster.client(leader), cluster.client(leader)];
  const received = other.collect('core');
  for (let i = 0; i < 2000; i++) await publisher.store('S', 'x');

  writeFileSync(mark, '');
  let isStored = false;
  const stored = publisher.store('S', 'x', { timeoutMs: 30_000 }).finally(() => (isStored = true));
  for (let i = 0; i < 20; i++) {
    other.publish('core');
    await other.flush();
  }
  assert.equal(received.length, 20);
  assert.equal(isStored, false);

  rmSync(mark);
  assert.equal(await stored, 2001);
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
