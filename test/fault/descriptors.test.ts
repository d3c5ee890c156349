import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import { freePort } from '../free-port.ts';
import { eventually, hello, RawClient } from './raw-client.ts';

/** `sh` has `ulimit`. */
const skip = process.platform === 'win32';

test('a server that runs out of file descriptors says so, once, and goes on', {
  skip,
}, async (t) => {
  const port = await freePort();
  const program = join(builtRoot, 'bin', 'nats-server.cjs');
  const command = `ulimit -n 64; exec '${process.execPath}' '${program}' -a 127.0.0.1 -p ${port}`;
  const child = spawn('sh', ['-c', command], { stdio: ['ignore', 'ignore', 'pipe'] });
  t.after(() => child.kill('SIGKILL'));
  let log = '';
  child.stderr.on('data', (chunk: Buffer) => {
    log += chunk.toString();
  });
  await eventually('the start', () => log.includes('Server is ready'));
  const clients: RawClient[] = [];
  for (let i = 0; i < 100; i++) clients.push(await RawClient.open(port, hello));
  await eventually('the line', () => log.includes('too many open files'));
  for (const client of clients) client.end();
  await eventually('there is room again', async () => {
    const client = await RawClient.open(port, `${hello}PING\r\n`);
    await eventually('an answer', () => client.closed || client.text.includes('PONG'));
    client.end();
    return client.text.includes('PONG');
  });
  const said = log.match(/\[ERR\] .*/g) ?? [];
  assert.equal(said.length, 1, log);
  assert.match(said[0]!, /accept tcp 127\.0\.0\.1:\d+: too many open files.*ulimit -n/);
});
