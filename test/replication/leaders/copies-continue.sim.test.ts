/** Mirrors and sources continue within a second after a planned change of their origin or of themselves. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { firstSeed as seed } from '../../../src/base/test-support/seeds.ts';
import type { Json } from '../harness/js-client.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { PlannedChanges } from '../steps/planned-changes.ts';

const placed = { num_replicas: 3, placement: { tags: ['data'] } };
const elected = '$JS.EVENT.ADVISORY.STREAM.LEADER_ELECTED.O';

/** No advisory reaches it. */
async function addLeaf(cluster: SimJsCluster): Promise<SimJsNode> {
  const leaf = cluster.add();
  const url = `nats://a:a@${cluster.node('n1').address}:7422`;
  leaf.config = leaf.config
    .replace(/^cluster \{[^}]*\}/m, '')
    .replace('domain: hub', 'domain: edge')
    .concat(
      `leafnodes { remotes: [{ url: "${url}", account: A, deny_imports: ["$JS.EVENT.>"] }] }`,
    );
  await leaf.start();
  cluster.nodes.pop();
  await cluster.sleep(1000);
  return leaf;
}

/** The origin O and its copy K. The server n1 has no replica, and stays up. */
async function started(kind: string, retention: string, isAfar = false) {
  const own = (index: number) => (index > 0 ? 'server_tags: [data]' : 'leafnodes { port: 7422 }');
  const cluster = await SimJsCluster.start({ seed, servers: 5, own, jetstream: 'domain: hub' });
  const client = cluster.client();
  const reader = isAfar ? cluster.client(await addLeaf(cluster)) : client;
  const origin = { name: 'O', external: isAfar ? { api: '$JS.hub.API' } : undefined };
  const link = kind === 'mirror' ? { mirror: origin } : { sources: [origin] };
  await client.api('STREAM.CREATE.O', { name: 'O', retention, ...placed });
  await reader.api('STREAM.CREATE.K', { name: 'K', ...link, ...(isAfar ? {} : placed) });
  await cluster.sleep(1000);
  const stateOfCopy = async (): Promise<Json> =>
    (await reader.tryApi('STREAM.INFO.K', '', { timeoutMs: 100 }))?.state;

  /** Each message that the origin acknowledges during and after the change is in the copy within `limitMs`, and only once. */
  async function during(
    what: string,
    change: () => Promise<unknown>,
    limitMs = 1000,
  ): Promise<void> {
    let left = Number.POSITIVE_INFINITY;
    const publish = async (): Promise<void> => {
      while (left > 0) {
        const { seq } = (await client.ask('O', '', { timeoutMs: 300 })) ?? {};
        if (seq > 0) {
          left--;
          await cluster.until(
            `the copy after ${what}`,
            async () => (await stateOfCopy())?.messages >= seq,
            limitMs,
          );
        }
        await cluster.sleep(100);
      }
    };
    await Promise.all([publish(), change().finally(() => (left = 4))]);
    const { state } = await client.api('STREAM.INFO.O');
    assert.equal((await stateOfCopy()).messages, state.last_seq, what);
  }

  return { cluster, client, during };
}

for (const kind of ['mirror', 'source']) {
  for (const retention of ['limits', 'workqueue']) {
    for (const [name, stream, isAfar] of [
      ['its origin', 'O', false],
      ['its origin behind a leaf node', 'O', true],
      ['itself', 'K', false],
    ] as const) {
      test(`a ${kind} of a ${retention} stream continues after changes of ${name}`, async () => {
        const { cluster, during } = await started(kind, retention, isAfar);
        const changes = new PlannedChanges(cluster, stream);
        await during('a step-down', () => changes.stepDown());
        await during('a move', () => changes.move());
        await during('a shutdown', async () => changes.restart(await changes.leader()));
        await during('lame duck mode', async () => {
          const leader = await cluster.leaderOf(stream);
          leader.program!.lameDuck();
          await cluster.sleep(1000);
          await changes.restart(leader);
        });
        await during('scaling down', () => changes.scale(1));
        await during('a move with one replica', () => changes.move());
        if (stream === 'O')
          await during('a restart of the only replica', async () =>
            changes.restart(await changes.leader()),
          );
        await during('scaling up', () => changes.scale(3));
      });
    }

    test(`a ${kind} of a ${retention} stream continues soon after a leader was killed`, async () => {
      const { cluster, during } = await started(kind, retention);
      for (const stream of ['O', 'K']) {
        const changes = new PlannedChanges(cluster, stream);
        const leader = await changes.leader();
        await during(
          `a crash in ${stream}`,
          () => cluster.sleep(300).then(() => leader.kill()),
          2000,
        );
        await changes.restart(leader);
      }
    });
  }
}

test('forged advisories do not disturb a busy link', async () => {
  const { cluster, client, during } = await started('mirror', 'limits');
  const requests = client.collect('$JS.API.CONSUMER.CREATE.>');
  await during('advisories', async () => {
    for (let count = 0; count < 100; count++) {
      client.publish(elected, '{}');
      await cluster.sleep(10);
    }
  });
  assert.equal(requests.length, 0);
});

test('a copy asks less and less often for an origin that stays away', async () => {
  const { cluster, client } = await started('mirror', 'limits', true);
  const changes = new PlannedChanges(cluster, 'O');
  await changes.scale(1);
  const requests = client.collect('$JS.API.CONSUMER.CREATE.>');
  await (await changes.leader()).stop();
  await cluster.sleep(20_000);
  const early = requests.splice(0).length;
  assert.ok(early > 3 && early < 50, `${early} requests`);
  await cluster.sleep(20_000);
  assert.ok(requests.length < 5, `${requests.length} requests`);
});
