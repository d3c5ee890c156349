/** Clients that are neither on the server of their consumer, nor in its account or cluster. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { ConsumedStream, shown } from '../steps/consumed-stream.ts';

const accounts = `accounts {
  A { jetstream: enabled, users: [{ user: a, password: a }]
      exports: [{ service: "$JS.API.>", response_type: stream }, { service: "$JS.ACK.>" }] }
  B { users: [{ user: b, password: b }]
      imports: [{ service: { account: A, subject: "$JS.API.>" } }, { service: { account: A, subject: "$JS.ACK.>" } }] }
  SYS { users: [{ user: sys, password: sys }] }
}
system_account: SYS`;

test('another account pulls through its import, on every server', async () => {
  const cluster = await SimJsCluster.start({ accounts });
  const s = await new ConsumedStream(cluster, 'S').create();
  const sent = ['', 'small', 'large'.repeat(2000)];
  for (const node of cluster.nodes) {
    for (const body of sent) await s.client.store('S.a', body, body ? { headers: { K: 'v' } } : {});
    const client = cluster.client(node, 'B');
    const got = await client.fetch('S', 'C', 3);
    assert.deepEqual(
      got.map(({ subject, header, payload }) => [
        subject,
        header.includes('K: v'),
        String(payload),
      ]),
      sent.map((body) => ['S.a', body !== '', body]),
    );
    for (const message of got) assert.ok(await client.ack(message));
  }
});

test('a client behind a gateway pulls and is pushed to, as long as it listens', async () => {
  const cluster = new SimJsCluster();
  const far = cluster.add();
  for (const node of cluster.others(far))
    node.config += `gateway { name: C, listen: "${node.address}:7222" }`;
  far.config = `${far.config.replace(/^(jetstream|cluster) \{[^}]*\}/gm, '')}
    gateway { name: D, listen: "${far.address}:7222", gateways: [{ name: C, url: "nats://10.0.0.1:7222" }] }`;
  await cluster.startAll();
  await cluster.sleep(15_000);
  const s = await new ConsumedStream(cluster, 'S').create();
  await s.configure({ deliver_subject: 'to' }, 'P');
  s.use(far);
  const [pulled, pushed] = [s.pull({ batch: 5 }), s.client.collect('to')];
  await cluster.sleep(10_000);
  await s.store(2);
  await cluster.sleep(500);
  assert.deepEqual([...pulled, ...pushed].map(shown), ['1', '2', '1', '2']);
  await s.ack(...pulled, ...pushed);
  s.client.close();
  await cluster.sleep(3000);
  s.use();
  assert.equal((await s.info()).num_waiting, 0);
  assert.equal((await s.client.api('CONSUMER.INFO.S.P')).push_bound, undefined);
});
