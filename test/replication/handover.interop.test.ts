/** A consumer with a waiting pull request moves to a server that does not know pull requests that are handed over. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { buildRelease, hasHistory, releaseWithoutChecksums } from '../earlier-release.ts';
import { ProcessJsCluster } from './harness/process-js-cluster.ts';
import { addConsumer, settled } from './peers-world.ts';

for (const successor of ['tnatsd 0.7.0', 'nats-server']) {
  const kind = successor === 'nats-server' ? 'nats-server' : 'tnatsd';

  test(`a client is told to ask again when its consumer has moved to ${successor}`, {
    skip: kind === 'tnatsd' && !hasHistory,
  }, async (t) => {
    const own = (index: number): string => `server_tags: [n${index + 1}]`;
    const cluster = await ProcessJsCluster.prepare(t, ['tnatsd', 'tnatsd', kind], { own });
    if (kind === 'tnatsd') cluster.node('n3').under = buildRelease(t, releaseWithoutChecksums);
    await cluster.startAll();
    await cluster.ready();
    const client = await cluster.connect(cluster.node('n2'));
    await client.api('STREAM.CREATE.S', { name: 'S', placement: { tags: ['n1'] } });
    await addConsumer(client, 'S', { durable_name: 'P', ack_wait: 600e9 });
    await client.store('S', 'before');
    const responses = client.collect('pulled');
    const carried = client.collect('_tnatsd.pull.>');
    client.publish('$JS.API.CONSUMER.MSG.NEXT.S.P', { batch: 3 }, {}, 'pulled');
    await cluster.until('the first message', () => responses.length === 1);

    await client.api('STREAM.UPDATE.S', { name: 'S', placement: { tags: ['n3'] } });
    await settled(cluster, 'S', ['n3']);
    await settled(cluster, 'S.P', ['n3']);
    await cluster.until('the status', () => responses.length > 1);
    assert.match(responses[1]!.header, /409 Leadership Change/);
    await cluster.until('the status for the request in the log', () => carried.length > 0);

    // At the end of the move, the only replica leaves its Raft group. It has no responders for that moment.
    const ack = await cluster.until('the stream', () => client.ask('S', 'after'));
    assert.equal(ack.seq, 2);
    const next = await cluster.until('the consumer', async () => (await client.fetch('S', 'P'))[0]);
    assert.equal(`${next.payload}`, 'after');
  });
}
