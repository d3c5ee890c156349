import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';

test('a get of the last message on ">" finds the last one that is left', async () => {
  const client = (await SimJsCluster.alone()).client();
  for (const storage of ['file', 'memory']) {
    await client.api(`STREAM.CREATE.${storage}`, { name: storage, storage, allow_direct: true });
    for (const text of ['left', 'deleted']) await client.store(storage, text);
    await client.api(`STREAM.MSG.DELETE.${storage}`, { seq: 2 });
    const last = { last_by_subj: '>' };
    assert.equal((await client.api(`STREAM.MSG.GET.${storage}`, last)).message.seq, 1);
    const direct = await client.request(`$JS.API.DIRECT.GET.${storage}`, last);
    assert.equal(String(direct?.payload), 'left');
  }
});
