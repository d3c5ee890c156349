/** `tnatsd backup` with an offloaded stream. */

import assert from 'node:assert/strict';
import { appendFileSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { rangeOfKey } from '../../src/store/offload/bucket-keys.ts';
import { MockS3 } from './mock-s3.ts';
import { contentOf, metadata, OffloadServer } from './offload-server.ts';
import { loseStore, offloadIdOf, runBeside } from './restore-program.ts';

test('backups of an offloaded stream', async (t) => {
  const mock = await MockS3.start(t);
  const server = await OffloadServer.start(t, mock.url);
  const { folder } = server;
  mkdirSync(join(folder, 'nats/context'), { recursive: true });
  const context = JSON.stringify({ url: `nats://127.0.0.1:${server.port}` });
  writeFileSync(join(folder, 'nats/context/app.json'), context);
  const PATH = join(projectRoot, '.cache/go-bin');
  const env = { HOME: folder, XDG_CONFIG_HOME: folder, PATH };
  const run = (words: string) => runBeside(t, server, words, env).output;
  const pathIn = (backups: string, name: string): string =>
    join(folder, backups, readdirSync(join(folder, backups))[0]!, name);
  const manifestOf = (backups: string) =>
    JSON.parse(readFileSync(pathIn(backups, 'manifest.json'), 'utf8'));
  const next = () =>
    server.nc.request('$JS.API.CONSUMER.MSG.NEXT.S.C', '', { timeout: 20_000, noMux: true });
  const addConsumer = (config: { durable_name: string; deliver_policy?: string }) =>
    server.ask(`CONSUMER.CREATE.S.${config.durable_name}`, {
      stream_name: 'S',
      config: { ack_policy: 'explicit', ...config },
    });

  await server.ask('STREAM.CREATE.S', { name: 'S', subjects: ['S'], metadata });
  await server.fill('S', 600);
  await addConsumer({ durable_name: 'C' });
  await addConsumer({ durable_name: 'N', deliver_policy: 'new' });
  for (let n = 0; n < 3; n++) await server.nc.request((await next()).reply!);
  await next();
  await server.untilOffloaded('S', 8e6);
  const id = await offloadIdOf(server, 'S');
  const advice = `"tnatsd restore S --bucket -c <file> --id ${id}"`;

  await t.test(
    'by default the bucket gets all messages, and all say what is left out',
    async () => {
      assert.match(await run('backup create alone app'), /is complete, without.*\nexit 0$/);
      await server.ask('STREAM.CREATE.P', { name: 'P', subjects: ['P'] });
      await server.fill('P', 50);
      const created = await run('backup create nightly app');
      assert.ok([...mock.objects.keys()].some((key) => rangeOfKey(key.slice(5))?.last === 600));
      assert.deepEqual(readdirSync(pathIn('nightly', '$G/S')), ['offloaded.json']);
      assert.match(created, /is complete, without the messages of 1 offloaded stream\.\nexit 0$/);
      const verified = await run('backup verify nightly');
      assert.match(verified, /2 streams of 1 account, without the messages of 1 .*\nexit 0$/);
      const { format, streams, offloaded } = manifestOf('nightly');
      assert.deepEqual([format, streams.length, offloaded[0].offloadId], [2, 1, id]);
      for (const text of [created, verified, offloaded[0].note])
        assert.ok(
          text.includes('Its messages are not in this backup') && text.includes(advice),
          text,
        );
      appendFileSync(pathIn('alone', '$G/S/offloaded.json'), ' ');
      for (const words of ['verify alone', 'restore alone app'])
        assert.match(
          await run(`backup ${words}`),
          /offloaded\.json is missing or damaged.*exit 1$/s,
        );
    },
  );

  await t.test('a flag saves everything, in the format of earlier versions', async () => {
    assert.match(await run('backup create --include-offloaded all app'), /is complete\.\nexit 0$/);
    assert.deepEqual(Object.keys(manifestOf('all')), ['format', 'time', 'streams', 'errors']);
    assert.equal(manifestOf('all').format, 1);
    await loseStore(server);
    await server.run();
    assert.match(await run('backup restore all app'), /is finished\.\nexit 0$/);
    await server.assertReplay('S', 600);
  });

  await t.test('a restore neither creates an empty stream nor accepts one', async () => {
    await loseStore(server);
    await server.run();
    const output = await run('backup restore nightly app');
    assert.match(output, /Restored \$G > P\n.*S was not restored: it is offloaded.*exit 1$/s);
    assert.ok(output.includes(advice));
    const partial = await run('backup restore --skip-existing --partial nightly app');
    assert.match(partial, /Warning: \$G > S was not restored.*exit 0$/s);
    assert.equal((await server.ask('STREAM.INFO.S')).error.description, 'stream not found');
    await server.ask('STREAM.CREATE.S', { name: 'S', subjects: ['S'], metadata });
    await server.fill('S', 50);
    const other = await run('backup restore --skip-existing nightly app');
    assert.match(other, /is not the one that was saved.*exit 1$/s);
  });

  await t.test('after a restore from the bucket, the consumers go on', async () => {
    await loseStore(server);
    assert.match(await run(`offload restore -c server.conf -sd . --until 590 ${id}`), /exit 0$/);
    await server.run();
    const output = await run('backup restore nightly app');
    assert.match(output, /ends at sequence 590.* 600.*consumer N has the deliver.*exit 0$/s);
    assert.ok(contentOf(4).equals((await next()).data));
    assert.match(await run('backup restore --skip-existing nightly app'), /exit 0$/);
    assert.ok(contentOf(5).equals((await next()).data));
  });

  await t.test('no consumer skips new messages that have the sequences of saved ones', async () => {
    await loseStore(server);
    assert.match(await run(`offload restore -c server.conf -sd . --until 1 ${id}`), /exit 0$/);
    await server.run();
    for (const text of ['a', 'b', 'c']) await server.nc.request('S', text);
    assert.match(await run('backup restore nightly app'), /history ends at sequence 1,.*exit 0$/s);
    assert.equal((await next()).string(), 'a');
  });

  await t.test('a stream on its way back to the disk is saved with its messages', async () => {
    const config = { name: 'S', subjects: ['S'], metadata: { 'tnatsd.offload': 'none' } };
    assert.equal((await server.ask('STREAM.UPDATE.S', config)).error, undefined);
    assert.match(await run('backup create back app'), /validated \$G > S.*complete\.\nexit 0$/s);
  });
});
