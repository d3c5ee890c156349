import assert from 'node:assert/strict';
import { test } from 'node:test';
import { getJson } from '../conformance/spawned-server.ts';
import { ProcessJsCluster } from '../replication/harness/process-js-cluster.ts';

test('a member of a cluster does not replay its journal over the Raft logs of nats-server', async (t) => {
  const cluster = await ProcessJsCluster.prepare(t, ['tnatsd', 'tnatsd', 'tnatsd']);
  await cluster.startAll();
  await cluster.ready();
  const slowly = { timeoutMs: 30_000 };
  const client = cluster.client(cluster.node('n1'));
  await client.api('STREAM.CREATE.S', { name: 'S', num_replicas: 3 }, slowly);
  const leaders = [cluster.node('n1'), await cluster.leaderOf('S')];
  const node = cluster.nodes.find((one) => !leaders.includes(one))!;
  const payloads: string[] = [];
  const publish = async (): Promise<void> => {
    payloads.push(`message ${payloads.length}`);
    await client.store('S', payloads.at(-1), slowly);
    await cluster.until('the member has all messages', async () => {
      const jsz = await getJson(`http://127.0.0.1:${node.ports.http}/jsz`);
      return jsz?.messages === payloads.length;
    });
  };
  await publish();
  await node.kill();
  await node.start('nats-server');
  await publish();
  await node.stop();
  await node.start('tnatsd');
  await publish();
  assert.match(node.log.join('\n'), /another server has opened the store/);
  await cluster.until('the member leads', async () => {
    if ((await cluster.leaderOf('S')) === node) return true;
    await client.tryApi('STREAM.LEADER.STEPDOWN.S', { placement: { preferred: node.name } });
    await cluster.sleep(500);
    return false;
  });
  for (const [index, payload] of payloads.entries()) {
    const { message } = await client.api('STREAM.MSG.GET.S', { seq: index + 1 }, slowly);
    assert.equal(atob(message.data), payload);
  }
});
