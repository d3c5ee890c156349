/** `tnatsd offload list` and `tnatsd offload restore` as processes. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { test } from 'node:test';
import { eventually } from '../patience.ts';
import { configOf, runProgram, settingsFor } from './client.ts';
import { FaultProxy } from './fault-proxy.ts';
import { MockS3 } from './mock-s3.ts';
import { metadata, OffloadServer } from './offload-server.ts';
import { loseStore, offloadIdOf, runBeside } from './restore-program.ts';

test('a restore survives Ctrl-C and a kill, and never has the whole stream on disk', async (t) => {
  const mock = await MockS3.start(t);
  const proxy = await FaultProxy.start(t, mock.url);
  const server = await OffloadServer.start(t, proxy.url);
  await server.ask('STREAM.CREATE.S', { name: 'S', subjects: ['S'], metadata });
  await server.fill('S', 6000);
  const id = await offloadIdOf(server, 'S');
  const restore = () => runBeside(t, server, `offload restore -c server.conf -sd . ${id}`);
  assert.match(await restore().output, /in use|another server.*exit 1$/s);
  await loseStore(server);
  const old = new Map(mock.objects);
  assert.match(
    await runBeside(t, server, 'offload list -c server.conf').output,
    new RegExp(
      `^ID .*\n${id} +\\$G +S +\\S+ +1 +6000 +\\d+ +11\\d\\.?\\d? MiB\n +last used at .*\nexit 0$`,
    ),
  );

  // While no upload ends, the copying must come to a halt.
  const reads = (): number => proxy.requests.filter(({ headers }) => headers.range).length;
  proxy.faultOf = ({ method }) =>
    method === 'PUT' ? { holdUntil: new Promise(() => {}) } : undefined;
  proxy.requests.length = 0;
  const first = restore();
  await eventually(
    'an upload',
    () => proxy.requests.some(({ method }) => method === 'PUT'),
    60_000,
  );
  let [seen, sinceMs] = [0, 0];
  await eventually(
    'a halt',
    () => {
      if (seen !== reads()) [seen, sinceMs] = [reads(), Date.now()];
      return Date.now() - sinceMs > 3000;
    },
    60_000,
  );
  first.child.kill('SIGINT');
  assert.match(await first.output, /was interrupted: repeat the command.*\nexit 1$/);

  proxy.faultOf = ({ method }) => {
    if (method === 'PUT') second.child.kill('SIGKILL');
    return undefined;
  };
  const second = restore();
  const [, through] = /Continuing .* after sequence (\d+).*exit SIGKILL$/s.exec(
    await second.output,
  )!;
  assert.ok(Number(through) > 3000 && Number(through) < 4500, through);
  proxy.faultOf = () => undefined;
  await server.run();
  assert.equal((await server.ask('STREAM.INFO.S')).error.description, 'stream not found');
  await server.stop();

  assert.match(await restore().output, /Continuing.*checked '\$G > S': 6,000 messages.*exit 0$/s);
  assert.deepEqual(readdirSync(server.folder).sort(), ['jetstream', 'server.conf']);
  assert.ok(server.diskBytes < 12e6, `${server.diskBytes}`);
  await server.run();
  await server.assertReplay('S', 6000);
  for (const [key, bytes] of old) assert.ok(mock.objects.get(key) === bytes, key);
});

test('a wrong command is explained, and so is a bucket that refuses', async (t) => {
  const mock = await MockS3.start(t);
  const run = (words: string) =>
    runProgram(t, ['offload', ...words.split(' ')], configOf(settingsFor(mock.url))).output;
  const id = 'a'.repeat(32);
  assert.match(await run('list'), /^The bucket has no offloaded streams.*\nexit 0$/);
  assert.match(await run('restore'), /^Usage:.*takes one id\nexit 2$/s);
  assert.match(await run('restore LOGS'), /"LOGS" is not an id.*\nexit 2$/);
  assert.match(await run(`restore --until 0 ${id}`), /--until takes a sequence.*\nexit 2$/);
  assert.match(await run(`restore ${id}`), /no store_dir.*-sd <dir>\nexit 1$/);
  mock.denied.add('ListBucket');
  assert.match(await run('list'), /403 AccessDenied\n.*s3:ListBucket.*\nexit 1$/);
});
