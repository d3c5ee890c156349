/** A real server, SeaweedFS behind a proxy, the official client and the `nats` CLI. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { Kvm } from '@nats-io/kv';
import { Objm } from '@nats-io/obj';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { eventually } from '../patience.ts';
import { assertNoSecret, openBucket, settingsFor } from './client.ts';
import { FaultProxy } from './fault-proxy.ts';
import { s3Error } from './loopback.ts';
import { contentOf, metadata, OffloadServer } from './offload-server.ts';
import { SeaweedFs } from './seaweedfs.ts';

const goBin = join(projectRoot, '.cache/go-bin');

test('the life of offloaded streams', async (t) => {
  const weed = await SeaweedFs.start(t);
  const proxy = await FaultProxy.start(t, weed.url);
  const server = await OffloadServer.start(t, proxy.url, { key: 'of-the-objects' });
  const nats = (...words: string[]) =>
    promisify(execFile)(
      join(goBin, 'nats'),
      ['-s', `127.0.0.1:${server.port}`, '--timeout=20s', ...words],
      { cwd: server.folder, env: { HOME: server.folder } },
    );

  await t.test('a stream leaves the disk, and is replayed after a kill', async () => {
    await nats('stream', 'add', 'S', '--subjects=S', '--defaults');
    await server.fill('S', 1400);
    await nats(
      'stream',
      'edit',
      'S',
      '-f',
      ...Object.entries(metadata).map((pair) => `--metadata=${pair.join('=')}`),
    );
    await server.untilOffloaded('S', 25e6);
    await eventually('a small store', () => server.diskBytes < 4e6);
    await server.stop('SIGKILL');
    await server.run();
    await server.assertReplay('S', 1400);
  });

  await t.test(
    'a bucket and an object store work, and an outage is an error and a finding',
    async () => {
      const kv = await new Kvm(server.nc).create('K', { metadata, timeout: 20_000 });
      const objects = await new Objm(server.nc).create('O', { metadata });
      for (let n = 0; n < 30; n++) await kv.put(`k${n}`, contentOf(n, 200_000));
      await objects.putBlob({ name: 'o' }, contentOf(0, 10e6));
      await server.untilOffloaded('KV_K', 4e6);
      await server.untilOffloaded('OBJ_O', 8e6);
      proxy.faultOf = () => ({ respond: s3Error(403, 'AccessDenied') });
      const api = (path: string) => fetch(`http://127.0.0.1:${server.apiPort}/v1/${path}`);
      assert.equal((await api('obj/O/o')).status, 503);
      assert.match(await (await api('kvm/buckets/K/keys')).text(), /"k0".*"k29"/s);
      await assert.rejects(kv.get('k1'));
      await assert.rejects(
        nats('kv', 'get', 'K', 'k1'),
        (error: Error) => !/not found/.test(error.message),
      );
      await eventually('the finding', async () =>
        /offload_failing.*AccessDenied/s.test(await server.page('/findings')),
      );
      assert.match(await server.page('/healthz'), /"ok"/);
      assert.ok((await server.metric('requests_total', 'status="403"')) > 0);
      const shown =
        server.log +
        (await server.page('/findings')) +
        (await server.page('/metrics')) +
        (await server.page('/varz'));
      assertNoSecret(shown);
      assert.doesNotMatch(shown, /of-the-objects/);
      proxy.faultOf = ({ headers }) =>
        headers.range ? { respond: s3Error(404, 'NoSuchKey') } : undefined;
      await assert.rejects(kv.get('k1'));
      await eventually('the other finding', async () =>
        /offload_missing/.test(await server.page('/findings')),
      );
      proxy.faultOf = () => undefined;
      assert.ok(proxy.closeIdleConnections('unnoticed') > 0);
      assert.ok(contentOf(1, 200_000).equals((await kv.get('k1'))!.value));
      assert.ok(contentOf(0, 10e6).equals((await objects.getBlob('o'))!));
    },
  );

  await t.test('a backup has whole messages, and its restore gets objects of its own', async () => {
    const idOf = async () =>
      (await server.ask('STREAM.INFO.S')).config.metadata['_nats.tnatsd.offload_id'];
    const id = await idOf();
    await nats('stream', 'backup', 'S', 'backup', '--no-progress');
    for (const name of ['S', 'KV_K', 'OBJ_O']) await server.ask(`STREAM.DELETE.${name}`);
    const bucket = openBucket(t, settingsFor(weed.url));
    await eventually('an empty bucket', async () => (await bucket.list('')).length === 0);
    await nats('stream', 'restore', 'backup', '--no-progress');
    await server.untilOffloaded('S', 25e6);
    assert.notEqual(await idOf(), id);
  });

  await t.test('after the way back, nats-server serves the store', async () => {
    await nats('stream', 'edit', 'S', '-f', '--metadata=tnatsd.offload=none');
    await eventually(
      'the way back',
      async () => (await server.metric('offloaded_bytes')) === 0,
      60_000,
    );
    await nats('stream', 'edit', 'S', '-f', '--metadata=offloaded=no');
    await server.stop();
    await server.run([join(goBin, 'nats-server')], ['-js']);
    await server.assertReplay('S', 1400);
  });

  await t.test('a server without the block restores that backup as a plain stream', async () => {
    await server.ask('STREAM.DELETE.S');
    await server.stop();
    await server.run(undefined, ['-js']);
    await nats('stream', 'restore', 'backup', '--no-progress');
    await server.assertReplay('S', 1400);
  });
});
