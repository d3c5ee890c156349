/** An account has JetStream only on a leaf node, and its clients are connected to a hub that has JetStream for others. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { TargetKind } from '../../conformance/target.ts';
import { freePort } from '../../free-port.ts';
import { ProcessJsCluster } from '../harness/process-js-cluster.ts';

const accountsWith = (ofEdge: string): string => `accounts {
  A { jetstream: enabled, users: [{ user: a, password: a }] }
  EDGE { ${ofEdge} users: [{ user: edge, password: edge }] }
  SYS { users: [{ user: sys, password: sys }] }
}
system_account: SYS
default_js_domain: { EDGE: "" }
`;
const notEnabled = 10_039;
const secondResponseMs = 200;

async function play(t: TestContext, kind: TargetKind, size: number): Promise<void> {
  const accounts = accountsWith('');
  const hub = await ProcessJsCluster.prepare(t, Array<TargetKind>(size).fill(kind), { accounts });
  const ports = await Promise.all(hub.nodes.map(freePort));
  for (const [index, node] of hub.nodes.entries()) {
    if (size === 1) node.config = `${accounts}jetstream { store_dir: "${node.storeDir}" }\n`;
    node.config += `leafnodes { listen: "127.0.0.1:${ports[index]}" }`;
  }
  await hub.startAll();
  await hub.ready();
  await hub.routed('EDGE');
  // In a cluster, the meta leader knows of the leaf node only from another server.
  const entry = size === 1 ? hub.nodes[0]! : hub.others(await hub.metaLeader())[0]!;
  const client = await hub.connect(entry, 'EDGE');
  let requests = 0;
  const codesOf = async (request: string, body: object | string = ''): Promise<number[]> => {
    const inbox = `responses.${requests++}`;
    const responses = client.collect(inbox);
    client.publish(`$JS.API.${request}`, body, {}, inbox);
    // Nobody responds while the servers disagree on whether there is a leaf node.
    await hub.until('a response', () => responses.length > 0, 5000).catch(() => {});
    await hub.sleep(secondResponseMs);
    return responses
      .map(({ payload }): number => JSON.parse(`${payload}`).error?.err_code ?? 0)
      .sort((a, b) => a - b);
  };
  assert.deepEqual(await codesOf('INFO'), [notEnabled]);

  const leaf = (await ProcessJsCluster.prepare(t, [kind, kind, kind, kind])).node('n4');
  const url = `nats://edge:edge@127.0.0.1:${ports[hub.nodes.indexOf(entry)]}`;
  leaf.config = `${accountsWith('jetstream: enabled,')}jetstream { store_dir: "${leaf.storeDir}" }
    leafnodes { remotes: [{ url: "${url}", account: EDGE }] }`;
  await leaf.start();
  await hub.until('the leaf node', async () => `${await codesOf('INFO')}` === '0');
  const consumer = { stream_name: 'S', config: { durable_name: 'C', ack_policy: 'explicit' } };
  assert.deepEqual(await codesOf('STREAM.CREATE.S', { name: 'S' }), [0]);
  assert.deepEqual(await codesOf('CONSUMER.CREATE.S.C', consumer), [0]);
  const isRefused = kind === 'nats-server' && size === 1;
  assert.deepEqual(await codesOf('CONSUMER.INFO.S.C'), isRefused ? [0, notEnabled] : [0]);
  for (const request of ['STREAM.INFO.S', 'STREAM.NAMES', 'STREAM.PURGE.S', 'STREAM.DELETE.S'])
    assert.deepEqual(await codesOf(request), [0], request);

  await leaf.stop();
  await hub.until('a refusal', async () => (await codesOf('INFO')).includes(notEnabled));
}

test('a hub leaves the requests of an account without JetStream to its leaf node', async (t) => {
  for (const kind of ['nats-server', 'tnatsd'] as const)
    for (const size of [1, 3]) await t.test(`${size} of ${kind}`, (one) => play(one, kind, size));
});
