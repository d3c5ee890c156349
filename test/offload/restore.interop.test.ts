/** A server loses its disk, and its streams come back from SeaweedFS. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Kvm } from '@nats-io/kv';
import { Objm } from '@nats-io/obj';
import { contentOf, metadata, OffloadServer } from './offload-server.ts';
import { loseStore, runBeside } from './restore-program.ts';
import { SeaweedFs } from './seaweedfs.ts';

test('a stream, a bucket and an object store are restored into an encrypted store', async (t) => {
  const weed = await SeaweedFs.start(t);
  const server = await OffloadServer.start(t, weed.url, { key: 'former' });
  await server.ask('STREAM.CREATE.S', { name: 'S', subjects: ['S'], metadata });
  await server.fill('S', 1000);
  const written = await new Kvm(server.nc).create('K', { metadata, history: 2, timeout: 20_000 });
  for (let n = 0; n < 60; n++) await written.put(`k${n % 20}`, contentOf(n, 100_000));
  await written.purge('k1');
  await written.delete('k2');
  const objects = await new Objm(server.nc).create('O', { metadata });
  await objects.putBlob({ name: 'o' }, contentOf(0, 1e6));
  await objects.putBlob({ name: 'o' }, contentOf(1, 10e6));
  await loseStore(server);

  server.configure(weed.url, { key: 'new', oldKeys: ['former'] }, 'key: "of the store"');
  const listed = await runBeside(t, server, 'offload list -c server.conf').output;
  const rows = [...listed.matchAll(/^(\w{32}) +\$G +(\w+)/gm)];
  assert.deepEqual(
    rows.map(([, , name]) => name),
    ['KV_K', 'OBJ_O', 'S'],
  );
  for (const [, id] of rows) {
    const words = `offload restore -c server.conf -sd . --allow-gaps ${id}`;
    assert.match(await runBeside(t, server, words).output, /Restored and checked.*exit 0$/s);
  }

  server.configure(weed.url, { key: 'new' }, 'key: "of the store"');
  await server.run();
  await server.assertReplay('S', 1000);
  const kv = await new Kvm(server.nc).open('K');
  assert.ok(contentOf(59, 100_000).equals((await kv.get('k19'))!.value));
  assert.equal((await kv.get('k2'))!.operation, 'DEL');
  assert.equal((await server.ask('STREAM.INFO.KV_K')).state.messages, 39);
  assert.ok(contentOf(1, 10e6).equals((await (await new Objm(server.nc).open('O')).getBlob('o'))!));
});
