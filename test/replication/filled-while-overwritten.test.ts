/** A replica is filled from its leader while the keys of the bucket are overwritten. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withSizes } from '../../src/store/test-support/shrink-sizes.ts';
import { copiesOf, differenceOf } from '../sim/replication/replicas.ts';
import { streamReplicaOf } from './harness/replica-of.ts';
import { streamOn, withStream } from './healing-steps.ts';

const keys = 400;
const small = { cacheBytes: 4000, segmentBytes: 600, blockBytes: 5000 };

test('it serves direct gets only when it has every key, and ends equal to the others', () =>
  withSizes(small, async () => {
    const { cluster, client, n3 } = await withStream({
      max_msgs_per_subject: 1,
      allow_direct: true,
    });
    await n3.kill();
    await Promise.all(
      Array.from({ length: keys }, (_, key) => client.store(`S.${key}`, 'old'.padEnd(100))),
    );
    const { group } = streamReplicaOf(streamOn(await cluster.leaderOf('S')));
    assert.ok(await cluster.time.drive(group.snapshots.take()));
    await cluster.sleep(1000);
    await n3.start();
    const seen = { filling: 0, serving: 0 };
    for (let n = 0; seen.serving < 20; n++) {
      assert.ok(n < 5000, 'the replica has not caught up');
      await client.store(`S.${(keys * 20 - 1 - n) % keys}`, 'new');
      const stream = n3.jetstream?.accounts.get('A')?.streams.get('S');
      const { msgs = 0 } = stream?.store.state() ?? {};
      if (stream?.directGet['listening']) {
        assert.equal(msgs, keys);
        seen.serving++;
      } else if (msgs > 0 && msgs < keys) seen.filling++;
    }
    assert.ok(seen.filling > 0, 'keys were overwritten while it was filled');
    await cluster.sleep(1000);
    assert.equal(await cluster.time.drive(differenceOf(copiesOf(cluster, 'S'))), undefined);
  }));
