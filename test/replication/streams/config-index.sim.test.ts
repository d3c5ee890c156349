/** A replica skips the configurations in its log up to the index in `config.tnatsd`, which has no checksum in older stores. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { filesOfKind, withoutChecksum } from '../../sim/replication/damage.ts';
import { streamReplicaOf } from '../harness/replica-of.ts';
import { logged, streamOn, withStream } from '../repair/healing-steps.ts';
import { update } from '../steps/stream-works.ts';

for (const form of ['with', 'without']) {
  test(`a flipped bit that raises the index does not make a replica ignore later updates, ${form} a checksum`, async () => {
    const { cluster, client, n3 } = await withStream();
    for (let i = 0; i < 10; i++) await client.store('S.x');
    await update(client, { max_msgs: 10 });
    await cluster.sleep(1000);
    await n3.stop();
    const path = filesOfKind(n3, 'configuration index')[0]!;
    if (form === 'without')
      n3.disk.writeFileSync(path, withoutChecksum(n3.disk.readFileSync(path)));
    const firstDigit = n3.disk
      .readFileSync(path)
      .toString()
      .search(/1\d\}$/);
    assert.ok(firstDigit > 0);
    // The digit 1 becomes 9.
    n3.disk.flipBit(path, 8 * firstDigit + 3);
    await n3.start();
    await cluster.sleep(3000);
    await update(client, { max_msgs: 100 });
    for (let i = 0; i < 5; i++) await client.store('S.x');
    await cluster.sleep(60_000);
    assert.equal(streamReplicaOf(streamOn(n3)).store.config.maxMsgs, 100);
    assert.equal(streamOn(n3).store.state().msgs, 15);
    assert.deepEqual(logged(n3, /is missing messages/), []);
  });
}
