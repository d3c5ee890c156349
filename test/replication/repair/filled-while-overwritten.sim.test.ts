/** A replica is filled from its leader while the keys of the bucket are overwritten. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MessageRun } from '../../../src/jetstream/replication/stream/message-run.ts';
import { StreamApplier } from '../../../src/jetstream/replication/stream/stream-applier.ts';
import { withSizes } from '../../../src/store/test-support/shrink-sizes.ts';
import { copiesOf, differenceOf } from '../../sim/replication/replicas.ts';
import { streamReplicaOf } from '../harness/replica-of.ts';
import { patchesOf, streamOn, withStream } from './healing-steps.ts';

const keys = 400;
const small = { cacheBytes: 4000, segmentBytes: 600, blockBytes: 5000 };

test('it serves direct gets only when it has every key, and ends equal to the others', (t) =>
  withSizes(small, async () => {
    const { cluster, client, n3 } = await withStream({
      max_msgs_per_subject: 1,
      allow_direct: true,
    });
    // A long log, beside which the entries that the replica lacks are few.
    for (let n = 0; n < 100; n++) await client.store('S.0', 'older');
    await n3.kill();
    await Promise.all(
      Array.from({ length: keys }, (_, key) => client.store(`S.${key}`, 'old'.padEnd(100))),
    );
    const { group } = streamReplicaOf(streamOn(await cluster.leaderOf('S')));
    assert.ok(await cluster.time.drive(group.snapshots.take()));
    await cluster.sleep(1000);
    const replica = () => n3.jetstream?.account('A')?.streams.get('S');
    const count = (): number => replica()?.store.state().msgs ?? 0;
    let resume = (): void => {};
    const resumed = new Promise<void>((resolve) => (resume = resolve));
    patchesOf(t).around(StreamApplier, 'apply', (applier, apply) => {
      const isFilled = applier['host'].stream === replica() && applier.correction.isDue;
      return isFilled ? resumed.then(() => apply()) : apply();
    });
    let send = (): void => {};
    const maySend = new Promise<void>((resolve) => (send = resolve));
    patchesOf(t).around(MessageRun, 'sendAll', (_run, sendAll) => maySend.then(() => sendAll()));
    await n3.start();
    while ((replica()?.replica?.lag ?? 0) === 0) await cluster.sleep(10);
    await Promise.all([1, 2, 3].map((n) => client.store(`S.${keys - n}`, 'new')));
    send();
    await cluster.sleep(4000);
    assert.equal(count(), keys - 3, 'the old values were gone before they could be sent');
    assert.equal(replica()?.directGet['listening'], '');
    resume();
    await cluster.sleep(4000);
    assert.deepEqual([count(), replica()?.directGet['listening']], [keys, 'S']);
    assert.equal(await cluster.time.drive(differenceOf(copiesOf(cluster, 'S'))), undefined);
  }));
