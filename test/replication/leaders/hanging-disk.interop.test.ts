/** A real process whose syncs hang, in a cluster with a nats-server. It needs Linux and a C compiler. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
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

test('a server whose disk hangs says so, stays alive, and keeps the others from stopping', async (t) => {
  const folder = temporaryFolder(t);
  const [library, mark] = [join(folder, 'hang.so'), join(folder, 'hangs')];
  execFileSync('cc', ['-shared', '-fPIC', '-o', library, '-xc', '-'], { input: source });
  const cluster = await ProcessJsCluster.prepare(t, ['tnatsd', 'nats-server', 'tnatsd']);
  cluster.node('n3').under = [
    'env',
    `LD_PRELOAD=${library}`,
    `HANGS_WHILE=${mark}`,
    'UV_USE_IO_URING=0',
  ];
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
