import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';

test('a get of the last message on ">" finds only the one with the last sequence, as on nats-server', async () => {
  const client = (await SimJsCluster.alone()).client();
  for (const storage of ['file', 'memory']) {
    await client.api(`STREAM.CREATE.${storage}`, { name: storage, storage, allow_direct: true });
    for (const text of ['left', 'deleted']) await client.store(storage, text);
    const last = { last_by_subj: '>' };
    const direct = () => client.request(`$JS.API.DIRECT.GET.${storage}`, last);
    assert.equal(String((await direct())?.payload), 'deleted');
    await client.api(`STREAM.MSG.DELETE.${storage}`, { seq: 2 });
    assert.equal((await client.tryApi(`STREAM.MSG.GET.${storage}`, last)).error.code, 404);
    assert.match((await direct())!.header, /404/);
  }
});
