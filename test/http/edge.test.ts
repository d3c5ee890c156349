/** JetStream of another domain or account, and mirrors of buckets. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { tryEdge, tryJetStream } from './across.ts';
import { jetStream, startApi } from './api.ts';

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
