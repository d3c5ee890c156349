/** What is created just after a crash avoids the dead server. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { firstSeed as seed } from '../../../src/base/test-support/seeds.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { ConsumedStream } from '../steps/consumed-stream.ts';

const names = Array.from({ length: 12 }, (_, index) => `N${index}`);

async function afterCrash() {
  const cluster = await SimJsCluster.start({ seed });
  const s = await new ConsumedStream(cluster, 'S').create();
  const meta = await cluster.metaLeader();
  const [dead] = cluster.others(meta, await s.leader(''));
  s.use(meta);
  await dead!.kill();
  await cluster.sleep(100);
  return s;
}

for (const num_replicas of [1, 3]) {
  test(`streams with ${num_replicas} replicas are created at once after a crash`, async () => {
    const { client, cluster } = await afterCrash();
    const beginMs = cluster.time.nowMs();
    for (const name of names) {
      await client.api(`STREAM.CREATE.${name}`, { name, num_replicas });
      assert.equal(await client.store(name), 1);
    }
    assert.ok(cluster.time.nowMs() - beginMs < 1000);
  });

  test(`consumers with ${num_replicas} replicas are created at once after a crash`, async () => {
    const s = await afterCrash();
    await s.store(1);
    const beginMs = s.cluster.time.nowMs();
    for (const name of names) {
      await s.configure({ num_replicas }, name);
      assert.equal((await s.fetch(1, 500, name)).length, 1);
    }
    assert.ok(s.cluster.time.nowMs() - beginMs < 1000);
  });
}
