/** The official client uses the JetStream of another account through an imported API, and gets what it gets from nats-server. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { jetstream, jetstreamManager } from '@nats-io/jetstream';
import { Kvm } from '@nats-io/kv';
import { connect, createInbox, type NatsConnection } from '@nats-io/transport-node';
import { ProcessJsCluster } from '../replication/harness/process-js-cluster.ts';

const accounts = `accounts {
  A {
    jetstream: enabled, users: [{ user: a, password: a }]
    exports: [{ service: "$JS.API.>", response_type: stream }, { service: "$KV.>" }, { service: "$JS.ACK.>" }]
  }
  B {
    users: [{ user: b, password: b }]
    imports: [
      { service: { account: A, subject: "$JS.API.>" }, to: "there.>" }
      { service: { account: A, subject: "$KV.>" }, to: "there.$KV.>" }
      { service: { account: A, subject: "$JS.ACK.>" } }
    ]
  }
  SYS { users: [{ user: sys, password: sys }] }
}
system_account: SYS`;

/** The payloads of a batch. Each answer has to come on the subject that the request named. */
async function directBatch(guest: NatsConnection, request: object): Promise<string[]> {
  const reply = createInbox();
  const answers = guest.subscribe(reply, { timeout: 10_000 });
  guest.publish('there.DIRECT.GET.KV_B', JSON.stringify(request), { reply });
  const payloads: string[] = [];
  for await (const answer of answers) {
    assert.equal(answer.subject, reply);
    if (answer.headers?.code) break;
    payloads.push(answer.string());
  }
  return payloads;
}

async function askEverything(guest: NatsConnection): Promise<unknown[]> {
  const options = { apiPrefix: 'there', timeout: 10_000 };
  const js = jetstream(guest, options);
  const jsm = await jetstreamManager(guest, options);
  const bucket = await new Kvm(js).open('B', { allow_direct: true });
  await jsm.consumers.add('KV_B', { durable_name: 'reader', ack_policy: 'explicit' });
  const next = await (await js.consumers.get('KV_B', 'reader')).next();
  const results = [
    (await bucket.get('one'))?.string(),
    (await bucket.get('two', { revision: 2 }))?.string(),
    await bucket.get('none'),
    (await jsm.direct.getMessage('KV_B', { seq: 1 }))?.string(),
    (await jsm.direct.getMessage('KV_B', { last_by_subj: '$KV.B.two' }))?.string(),
    (await jsm.streams.getMessage('KV_B', { seq: 2 }))?.string(),
    await directBatch(guest, { seq: 1, batch: 5 }),
    await directBatch(guest, { multi_last: ['$KV.B.>'] }),
    (await jsm.streams.info('KV_B')).state.messages,
    await jsm.streams.names().next(),
    next?.string(),
    await next?.ackAck(),
  ];
  await jsm.consumers.delete('KV_B', 'reader');
  return results;
}

for (const kind of ['nats-server', 'tnatsd'] as const) {
  test(`${kind}: reads, batches and pulls work through an import, on the stream's server and on others`, async (t) => {
    const cluster = await ProcessJsCluster.start(t, [kind, kind, kind], { accounts });
    const login = async (url: string, user: string): Promise<NatsConnection> => {
      const connection = await connect({ servers: url, user, pass: user });
      t.after(() => connection.close());
      return connection;
    };
    const made = await new Kvm(await login(cluster.nodes[0]!.url, 'a')).create('B');
    // nats-server may confirm a new stream before the other servers know its subjects.
    const leader = cluster.node((await made.status()).streamInfo.cluster!.leader!);
    const bucket = await new Kvm(await login(leader.url, 'a')).open('B');
    await bucket.put('one', '1');
    await bucket.put('two', '2');
    for (const { url } of cluster.nodes) {
      const both = ['1', '2'];
      assert.deepEqual(await askEverything(await login(url, 'b')), [
        '1',
        '2',
        null,
        '1',
        '2',
        '2',
        both,
        both,
        2,
        ['KV_B'],
        '1',
        true,
      ]);
    }
  });
}
