/** Single inputs with which one client could stop a server, its store or its routes. test/fuzz/forged/ looks for more. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { JsClient } from '../replication/harness/js-client.ts';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';
import { leafListener, rawLeafAt } from '../security/internal-subjects/sim-hub.ts';

const long = 'x'.repeat(70_000);
const far = (name = 'O') => ({ name: 'M', mirror: { name, external: { api: 'far' } } });
const mirrorError = async (client: JsClient) =>
  (await client.api('STREAM.INFO.M')).mirror.error?.err_code;

const answers = {
  null: 10_029,
  '{"config":null}': 10_029,
  '{"error":null}': 10_029,
  '{"config":{}}': 10_029,
  '{"config":{"deliver_subject":"a b"}}': 10_029,
  '{"config":{"deliver_subject":">"}}': 10_029,
  '{"config":{"deliver_subject":"d"},"delivered":{"stream_seq":18446744073709551615}}': 10_029,
  '{"config":{"deliver_subject":"d"},"delivered":{"stream_seq":-1}}': 10_025,
  '{"config":{"deliver_subject":1}}': 10_025,
  '{"error":{"description":{"toString":1}}}': 10_025,
  '[]': 10_025,
};

test('a mirror shows an error for an answer of another shape, and stays empty', async () => {
  const cluster = await SimJsCluster.alone({ own: () => leafListener });
  const client = cluster.client();
  const origin = rawLeafAt(cluster, cluster.node('n1'));
  for (const [answer, code] of Object.entries(answers)) {
    const end = origin.subscribe('far.CONSUMER.CREATE.O', ({ reply }) =>
      origin.publish(reply, answer),
    );
    await client.api('STREAM.CREATE.M', far());
    await cluster.sleep(500);
    assert.equal(await mirrorError(client), code, answer);
    assert.equal((await client.api('STREAM.INFO.M')).state.last_seq, 0);
    await client.api('STREAM.DELETE.M');
    end();
  }
});

test('a heartbeat cannot make a mirror publish anywhere but to flow control', async () => {
  const cluster = await SimJsCluster.alone({ own: () => leafListener });
  const client = cluster.client();
  const origin = rawLeafAt(cluster, cluster.node('n1'));
  const answer = { name: 'C', config: { deliver_subject: 'd' } };
  origin.subscribe('far.CONSUMER.CREATE.O', ({ reply }) => origin.publish(reply, answer));
  await client.api('STREAM.CREATE.VICTIM', { name: 'VICTIM' });
  await client.api('STREAM.CREATE.M', far());
  const heard = client.collect('$JS.FC.>');
  await cluster.sleep(500);
  for (const subject of ['$JS.API.STREAM.DELETE.VICTIM', '$JS.FC.a b', '$JS.FC.a']) {
    const header = `NATS/1.0 100 Idle Heartbeat\r\nNats-Consumer-Stalled: ${subject}\r\n\r\n`;
    client.peer.send(`HPUB d ${header.length} ${header.length}\r\n${header}\r\n`);
  }
  await cluster.sleep(500);
  await client.api('STREAM.INFO.VICTIM');
  assert.deepEqual(
    heard.map(({ subject }) => subject),
    ['$JS.FC.a'],
  );
});

test('the name of a stream elsewhere puts no line into the protocol', async () => {
  for (const name of ['a\r\nPING\r\n', 'a b', 'a..', '>.a']) {
    const cluster = await SimJsCluster.start();
    const client = cluster.client();
    const heard = client.collect('far.CONSUMER.CREATE.*');
    await cluster.sleep(3000);
    for (const { log } of cluster.nodes) log.length = 0;
    await client.api('STREAM.CREATE.M', far(name));
    await cluster.sleep(15_000);
    assert.deepEqual([heard, await mirrorError(client), client.peer.problems], [[], 10_029, []]);
    assert.doesNotMatch(cluster.lastLines, /Router connection closed/);
  }
});

test('an acknowledgement by flow control of what is no sequence acknowledges nothing', async () => {
  const cluster = await SimJsCluster.alone();
  const client = cluster.client();
  await client.api('STREAM.CREATE.S', { name: 'S', retention: 'interest' });
  const config = {
    durable_name: 'C',
    deliver_subject: 'd',
    ack_policy: 'flow_control',
    max_ack_pending: 1,
  };
  await client.api('CONSUMER.CREATE.S.C', { stream_name: 'S', config });
  let answered = 0;
  client.subscribe('d', ({ reply }) => {
    const value = ['Infinity', '1e30', '1.5'][answered];
    if (!reply.startsWith('$JS.FC.') || value === undefined) return;
    answered++;
    client.publish(reply, '', {
      headers: { 'Nats-Last-Stream': value, 'Nats-Last-Consumer': value },
    });
  });
  await client.store('S');
  await cluster.sleep(20_000);
  assert.ok(answered > 0);
  assert.equal((await client.api('CONSUMER.INFO.S.C')).num_ack_pending, 1);
});

test('the name of a consumer has 255 bytes at most, durable or not', async () => {
  const client = (await SimJsCluster.alone()).client();
  await client.api('STREAM.CREATE.S', { name: 'S' });
  const create = (name: string, mem_storage: boolean) =>
    client.tryApi('CONSUMER.CREATE.S', { stream_name: 'S', config: { name, mem_storage } });
  for (const inMemory of [false, true]) {
    assert.equal((await create(long, inMemory)).error.err_code, 10_102);
    assert.equal((await create('x'.repeat(256), inMemory)).error.err_code, 10_102);
  }
  assert.equal((await create('x'.repeat(255), false)).error, undefined);
});

test('subjects too long for the lines of servers stay on their server, and close no route', async () => {
  const cluster = await SimJsCluster.start();
  const client = cluster.client();
  const heard = cluster.nodes.map((node) => cluster.client(node).collect('out.>'));
  const republish = { src: 'in', dest: `out.${long}` };
  await client.api('STREAM.CREATE.S', {
    name: 'S',
    num_replicas: 3,
    subjects: ['in', long],
    republish,
  });
  await client.store('in');
  await cluster.sleep(5000);
  assert.deepEqual(heard.map(({ length }) => length).sort(), [0, 0, 1]);
  assert.deepEqual(
    cluster.nodes.flatMap(({ log }) => log.filter((line) => /control line/.test(line))),
    [],
  );
});
