/** A follower has confirmed an entry, has not heard that it is committed, and loses the end of its log. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { logged, streamOn, untilHealthy, withStream } from './healing-steps.ts';

for (const durability of ['synced', 'replicated']) {
  test(`it elects no leader together with a member that was down, durability ${durability}`, async () => {
    const { cluster, client, n1, n2, n3 } = await withStream(
      {},
      { jetstream: `durability: ${durability}` },
    );
    await client.store('S.x', 'old');
    await cluster.sleep(1500);
    await n3.stop();
    await client.store('S.x', 'without n3');
    await cluster.sleep(1500);
    const { core, name } = streamOn(n2).replica!.group;
    const before = core.lastIndex;
    const stored = client.store('S.x', 'new');
    await cluster.until('n2 has the entry', () => core.lastIndex > before, 1000, 0.05);
    cluster.block(n1, n2);
    assert.equal(await stored, 3);
    await n1.kill();
    assert.ok(core.commitIndex < core.lastIndex);
    await n2.stop();
    const blocks = n2.disk.filesBelow('/data').filter((path) => path.includes(`${name}/msgs/`));
    assert.ok(blocks.length > 0);
    for (const path of blocks) n2.disk.writeFileSync(path, Buffer.alloc(0));
    cluster.heal();
    await Promise.all([n2.start(), n3.start()]);
    await cluster.sleep(30_000);
    assert.equal(logged(n2, /has lost entries or a vote/).length, 1);
    assert.deepEqual([streamOn(n2).leads, streamOn(n3).leads], [false, false]);
    await n1.start();
    for (const node of cluster.nodes) await untilHealthy(cluster, node);
    await cluster.sleep(1500);
    assert.deepEqual(
      cluster.nodes.map((node) => streamOn(node).store.state().msgs),
      [3, 3, 3],
    );
  });
}
