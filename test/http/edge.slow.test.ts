/** JetStream of another domain or account, and mirrors of buckets. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { jetstreamManager } from '@nats-io/jetstream';
import { Kvm } from '@nats-io/kv';
import { eventually } from '../patience.ts';
import { tryEdge, tryJetStream } from './across.ts';
import { collect, jetStream, nats, startApi } from './api.ts';

test('a leaf node reaches the domain of its hub, and reads a mirror of its bucket', (t) =>
  tryEdge(t, 'tnatsd'));

test('JetStream of another account is reached under the prefix of its import', async (t) => {
  const { api } = await startApi(
    t,
    `${jetStream}accounts {
      A {
        jetstream: enabled
        users: [{ user: a, password: p }]
        exports: [{ service: "$JS.API.>", response_type: stream }, { service: "$KV.>" }]
      }
      B {
        users: [{ user: b, password: p }]
        imports: [
          { service: { account: A, subject: "$JS.API.>" }, to: "a.api.>" }
          { service: { account: A, subject: "$KV.>" }, to: "a.api.$KV.>" }
        ]
      }
    }`,
  );
  await tryJetStream(t, api.as('a'), api.as('a'));
  const b = api.as('b');
  assert.equal(await b.text('PUT /kv/b/k?apiPrefix=a.api', 'from b'), '2');
  assert.equal(await b.text('GET /kv/b/k?apiPrefix=a.api'), 'from b');
  assert.deepEqual(await b.json('GET /kvm/buckets/b/keys?apiPrefix=a.api'), ['k']);
  const events = await b.events(t, '/js/streams/KV_b/events?apiPrefix=a.api');
  assert.deepEqual(await events.texts(2), ['v', 'from b']);
});

test('a mirror works with the permissions of the manual, and while somebody listens to all keys', async (t) => {
  const allowed = [
    '$JS.API.STREAM.INFO.KV_m',
    '$KV.b.k',
    '$JS.API.DIRECT.GET.KV_m.$KV.b.k',
    '$JS.API.CONSUMER.CREATE.KV_m.*.$KV.b.>',
  ];
  const users = `authorization { users: [{ user: a, password: p }, { user: u, password: p, permissions: { publish: ${JSON.stringify(allowed)} } }] }`;
  const { node, api } = await startApi(t, jetStream + users);
  const nc = await nats(t, node.port, 'a');
  await new Kvm(nc).create('b');
  await (await jetstreamManager(nc)).streams.add({
    name: 'KV_m',
    mirror: { name: 'KV_b' },
    allow_direct: true,
  });
  await collect(nc, '$KV.>');
  assert.equal(await api.as('a').text('PUT /kv/m/k?timeout=2000', 'one'), '1');
  const user = api.as('u');
  assert.equal(await user.text('PUT /kv/m/k', 'two'), '2');
  await eventually('the copy', async () => (await user.send('GET /kv/m/k')).text === 'two');
  assert.deepEqual(await user.json('GET /kvm/buckets/m/keys'), ['k']);
  assert.equal(await user.status('GET /kv/m/other'), 403);
});
