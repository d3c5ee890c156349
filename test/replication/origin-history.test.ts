/** A mirror or source notices that its origin has another history than the one that it has copied. */
import assert from 'node:assert/strict';
import { dirname } from 'node:path';
import { test } from 'node:test';
import { makeDirectory } from '../../src/platform/files/replace-file.ts';
import { findingsOf } from '../dashboard/sim-findings.ts';
import { copyStore } from '../sim/replication/damage.ts';
import { SimJsCluster } from './harness/sim-js-cluster.ts';
import { backUp, restore } from './meta-steps.ts';
import { bothChanged, OriginWorld, originStories } from './origin-stories.ts';
import { create } from './stream-works.ts';

function simulated(replicas: number) {
  const cluster = new SimJsCluster({ servers: replicas + 1 });
  const hub = cluster.nodes.at(-1)!;
  const world = new OriginWorld({
    cluster,
    leafAddress: `${hub.address}:7422`,
    saveStore() {
      const files = copyStore(hub);
      return async () => {
        await hub.wipe();
        for (const [path, bytes] of files) {
          await cluster.time.drive(makeDirectory(hub.disk, dirname(path), 0o700));
          hub.disk.writeFileSync(path, bytes);
        }
      };
    },
    findingsOf: async ({ name }) => (await findingsOf(cluster, cluster.node(name))).findings,
  });
  return { cluster, hub, world };
}

for (const replicas of [1, 3]) {
  for (const [name, story] of Object.entries(originStories))
    test(`R${replicas}: ${name}`, () => story(simulated(replicas).world));

  test(`R${replicas}: a fork is found although neither side has the last copied message`, async () => {
    const { world } = simulated(replicas);
    await world.begin({ max_msgs_per_subject: 1 }, { filter_subject: 'O.*' });
    await world.publish('a');
    const goBack = await world.remember('files');
    await world.publish('bc');
    await world.expect('abc', 'abc');
    for (const name of ['M', 'C']) await world.copies.api(`STREAM.PURGE.${name}`);
    for (const node of world.leaves) await node.stop();
    await world.unseen(() => goBack().then(() => world.publish('xyy')));
    await world.expect('', 'xy', bothChanged);
  });

  test(`R${replicas}: a stopped mirror stays so after a restart, and goes on when its history is back`, async () => {
    const { cluster, world } = simulated(replicas);
    await world.begin();
    await world.publish('a');
    const older = await world.remember('backup');
    await world.publish('b');
    await world.expect('ab', 'ab');
    const whole = await world.remember('backup');
    await older();
    await world.publish('xy');
    await world.expect('ab', 'abxy', bothChanged);
    await world.unseen(async () => {});
    await world.expect('ab', 'abxy', ['M origin_changed']);
    await world.origin.api('STREAM.PURGE.O');
    await cluster.sleep(90_000);
    await world.expect('ab', 'abxy', ['M origin_changed']);
    await whole();
    await world.publish('c');
    await world.expect('abc', 'abxyc', ['C origin_changed']);
    assert.equal((await world.copies.api('STREAM.INFO.M')).mirror.error, undefined);
  });

  test(`R${replicas}: a source that is restored together with its origin gets no duplicates`, async () => {
    const { cluster, world } = simulated(replicas);
    await world.begin();
    await world.publish('abc');
    await world.expect('abc', 'abc');
    const backup = await backUp(cluster, world.copies, 'C');
    await world.publish('d');
    await world.copies.api('STREAM.DELETE.C');
    await (await world.remember('backup'))();
    await restore(cluster, world.copies, backup);
    await world.expect('abcd', 'abcd');
  });

  test(`R${replicas}: a clock that has gone back is no other history`, async () => {
    const { hub, world } = simulated(replicas);
    hub.clockOffsetMs = 3_600_000;
    await world.begin();
    await world.publish('abc');
    hub.clockOffsetMs = 0;
    await world.publish('d');
    await world.expect('abcd', 'abcd');
    hub.clockOffsetMs = -3_600_000;
    await world.unseen(() => world.publish('ef'));
    await world.expect('abcdef', 'abcdef');
  });

  for (const letters of ['x', 'wxyz']) {
    test(`R${replicas}: a new origin whose messages look older is not skipped: ${letters}`, async () => {
      const { hub, world } = simulated(replicas);
      await world.begin();
      await world.publish('ab');
      await world.expect('ab', 'ab');
      await world.unseen(async () => {
        await world.origin.api('STREAM.DELETE.O');
        hub.clockOffsetMs = -3_600_000;
        await create(world.origin, 'O', { num_replicas: 1 });
        await world.publish(letters);
      });
      await world.expect('ab', `ab${letters}`, bothChanged);
    });
  }
}

test('an origin does not report a loss when only the last copied message has expired', async () => {
  const { cluster, hub, world } = simulated(1);
  await world.begin({ max_age: 5e9 });
  await world.publish('ab');
  await world.expect('ab', 'ab');
  await world.unseen(() => cluster.sleep(20_000));
  await cluster.sleep(15_000);
  assert.deepEqual((await findingsOf(cluster, hub)).findings, []);
});

test('a durable consumer that goes back while its copy stays connected skips nothing', async () => {
  const { world } = simulated(1);
  await world.begin({ retention: 'interest' });
  const goBack = await world.remember('files');
  await world.publish('ab');
  await world.expect('ab', 'ab');
  await goBack();
  await world.publish('wxyz');
  await world.expect('ab', 'abwxyz', bothChanged);
});
