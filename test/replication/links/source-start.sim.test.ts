/** A source that has copied nothing yet misses no message, although its stream goes on meanwhile. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { firstSeed as seed } from '../../../src/base/test-support/seeds.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';

const starts = {
  'by default': {},
  'with a start time': { opt_start_time: '2000-01-01T00:00:00Z' },
};

for (const num_replicas of [1, 3]) {
  for (const [how, start] of Object.entries(starts)) {
    for (const crashes of [false, true]) {
      const variant = `${how}, ${num_replicas} replicas${crashes ? ', after a crash' : ''}`;
      test(`an origin that was away is copied from its first message: ${variant}`, async () => {
        const own = (index: number) => `server_tags: [${index === 3 ? 'away' : 'here'}]`;
        const cluster = await SimJsCluster.start({ seed, servers: 4, own });
        const client = cluster.client();
        await client.api('STREAM.CREATE.O', { name: 'O', placement: { tags: ['away'] } });
        await client.store('O');
        await cluster.node('n4').stop();
        await cluster.sleep(10_000);
        await client.api('STREAM.CREATE.K', {
          name: 'K',
          subjects: ['K'],
          num_replicas,
          placement: { tags: ['here'] },
          sources: [{ name: 'O', ...start }],
        });
        await client.store('K');
        await client.api('STREAM.PURGE.K');
        await client.store('K');
        await cluster.sleep(1000);
        if (crashes) for (const node of cluster.running) await node.kill();
        for (const node of crashes ? cluster.nodes : [cluster.node('n4')]) await node.start();
        await cluster.sleep(60_000);
        assert.equal((await cluster.client().api('STREAM.INFO.K')).state.messages, 2);
      });
    }
  }
}
