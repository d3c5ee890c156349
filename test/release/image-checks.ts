/** The container image, used as the official one is. */
import assert from 'node:assert/strict';
import { chmodSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { connect } from '@nats-io/transport-node';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { type Image, startContainer } from './container.ts';
import { start } from './programs.ts';

export async function checkDefaultStart(t: TestContext, image: Image): Promise<void> {
  assert.deepEqual(Object.keys(image.config.ExposedPorts), ['4222/tcp', '6222/tcp', '8222/tcp']);
  const container = await startContainer(t, image);
  await container.logs(/^\[1\] .*Listening for client connections on 0.0.0.0:4222/m);
  await container.talk('SUB a 1\r\nPUB a 2\r\nhi\r\n').logs(/MSG a 1 2\r\nhi/);
  const { cluster, jetstream } = container.get('/varz');
  assert.deepEqual([cluster, jetstream], [{}, {}]);
  assert.match(container.exec('wget', '-qO-', 'http://127.0.0.1:8222/ui'), /<script/);
  assert.match(container.exec('id'), /^uid=1000\(nats\) gid=1000\(nats\)/);
  assert.throws(() => container.exec('mkdir', '/tmp/x'), /Read-only file system/);
  assert.match(container.exec('/nats-server', '-v'), /^nats-server: v2\./);
  assert.match(container.exec(...image.config.Entrypoint, 'tnatsd', '-v'), /^tnatsd: /);
  assert.match(container.exec('tnatsd', 'reload'), /\(process 1\) has reloaded/);
  process.kill(container.pid, 'SIGTERM');
  assert.equal(await container.exit, 0);
}

export async function checkDataVolume(t: TestContext, image: Image): Promise<void> {
  // A new volume has the owner that the folder has in the image.
  const volumes = { '/data': join(image.root, 'data') };
  const first = await startContainer(t, image, { volumes, args: ['-js'] });
  await first
    .talk('SUB r 1\r\nPUB $JS.API.STREAM.CREATE.S r 12\r\n{"name":"S"}\r\n')
    .logs(/"did_create":true/);
  await first.talk('SUB r 1\r\nPUB S r 2\r\nhi\r\n').logs(/"seq": ?1/);
  process.kill(first.pid, 'SIGKILL');
  await first.exit;
  const second = await startContainer(t, image, { volumes, args: [...image.config.Cmd, '-js'] });
  assert.equal(second.get('/jsz').messages, 1);
  process.kill(second.pid, 'SIGKILL');
  await second.exit;

  // A store in the temporary folder is still found, and a volume there is still used.
  rmSync(join(volumes['/data'], 'jetstream'), { recursive: true });
  const temporary = temporaryFolder(t);
  chmodSync(temporary, 0o777);
  for (const mounted of [{ '/tmp': temporary }, { ...volumes, '/tmp': temporary }]) {
    const next = await startContainer(t, image, { volumes: mounted, args: ['-js', '-m', '8222'] });
    assert.equal(next.get('/jsz').config.store_dir, '/tmp/nats/jetstream');
    process.kill(next.pid, 'SIGTERM');
    await next.exit;
  }
}

/** With the libraries of the image. */
export async function checkEmulated(
  t: TestContext,
  { root }: Image,
  emulator: string,
): Promise<void> {
  const removals: (() => unknown)[] = [];
  const store = temporaryFolder({ after: (remove) => void removals.push(remove) });
  const flags = ['-a', '127.0.0.1', '-p', '-1', '-js', '-sd', store];
  const server = start(t, [emulator, '-L', root, join(root, 'nats-server'), ...flags], {
    PATH: process.env.PATH,
  });
  // After the end of the server, which may still be writing there.
  for (const remove of removals) t.after(remove);
  const [, port] = await server.logs(/client connections on \S+:(\d+)\n/);
  const client = await connect({ port: Number(port), reconnect: false });
  await client.request('$JS.API.STREAM.CREATE.S', '{"name":"S"}', { timeout: 60_000 });
  const ack = await client.request('S', 'hi', { timeout: 60_000 });
  assert.deepEqual(ack.json(), { stream: 'S', seq: 1 });
  await client.close();
}
