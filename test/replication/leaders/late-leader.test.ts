/** A leader that comes after the other servers have stopped holding requests for it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eachSeed } from '../../../src/base/test-support/seeds.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { addStream } from '../steps/meta-steps.ts';

test('a publish is acknowledged as soon as a stream has a leader again after a long outage', async () => {
  await eachSeed(3, async (seed) => {
    const cluster = await SimJsCluster.start({ seed, servers: 3 });
    await addStream(cluster.client(), 'S', { num_replicas: 3 });
    const leader = await cluster.leaderOf('S');
    const [behind, other] = cluster.others(leader);
    const client = await cluster.connect(behind);
    // So only the servers that restart can lead, and they hold nothing themselves.
    cluster.block(leader, behind!);
    await cluster.client(leader).store('S', 'first');
    await Promise.all([leader.kill(), other!.kill()]);
    cluster.heal();
    await cluster.sleep(10_000);
    await Promise.all([leader.start(), other!.start()]);
    const { sublist } = behind!.program!.server.accounts.get('A')!;
    while (sublist.matchString('S').remoteCount === 0) await cluster.sleep(1);
    assert.equal(await client.store('S', 'second'), 2);
  });
});
