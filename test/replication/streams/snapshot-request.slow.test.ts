import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InternalClient } from '../../../src/deliver/internal-client.ts';
import { decodeAppendEntry } from '../../../src/raft/append-entry.ts';
import { entryTypes } from '../../../src/raft/entry-list.ts';
import { until } from '../../patience.ts';
import { clientFor, clusterFor, patient } from '../../testing/setup.ts';

test('a leader sends a newer snapshot to a follower that asks as nats-server 2.15.4 does', async (t) => {
  const cluster = await clusterFor(t);
  await (await clientFor(t, cluster.urls[0]!)).jsm.streams.add({ name: 'S', num_replicas: 3 });
  // A clean stop takes a snapshot.
  for (const one of cluster.servers) {
    await one.restart();
    await cluster.ready();
  }
  const leader = await cluster.leaderOf();
  const { server } = cluster.servers.find((one) => one !== leader)!.server['program'];
  const client = new InternalClient(server.deliverer, server.systemAccount);
  const heard = { reply: '', term: 0 };
  const responses: Buffer[] = [];
  client.subscribe(
    '$NRG.AE._meta_',
    (_subject, reply, _header, bytes) =>
      void Object.assign(heard, { reply, term: decodeAppendEntry(bytes).term }),
  );
  client.subscribe(
    '$NRG.R.paused',
    (_subject, _reply, _header, bytes) => void responses.push(Buffer.from(bytes)),
  );
  await (await clientFor(t, leader.url)).jsm.streams.add({ name: 'T' });
  await until(
    () => heard.reply,
    (reply) => reply !== '',
  );
  const ask = async (term: number, index: number): Promise<number> => {
    const request = Buffer.alloc(24);
    request.writeUInt32LE(term, 0);
    request.writeUInt32LE(index, 8);
    request.write(server.serverHash, 16);
    client.publishForRaft(heard.reply, request, '$NRG.R.paused');
    await cluster.clock.advance(0, patient);
    return responses.length;
  };
  assert.equal(await ask(heard.term + 1, 0), 0);
  assert.equal(await ask(heard.term, 0), 1);
  const { entries, previousIndex } = decodeAppendEntry(responses[0]!);
  assert.deepEqual(
    [...entries].map(({ type }) => type),
    [entryTypes.snapshot, entryTypes.peerState],
  );
  assert.equal(await ask(heard.term, previousIndex), 1);
});
