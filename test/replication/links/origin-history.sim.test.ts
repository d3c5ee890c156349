/** A mirror or source notices that its origin has another history than the one that it has copied. */
import assert from 'node:assert/strict';
import { dirname } from 'node:path';
import { test } from 'node:test';
import { makeDirectory } from '../../../src/platform/files/replace-file.ts';
import { findingsOf } from '../../dashboard/sim-findings.ts';
import { copyStore } from '../../sim/replication/damage.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { backUp, restore } from '../steps/meta-steps.ts';
import { create } from '../steps/stream-works.ts';
import { bothChanged, OriginWorld, originStories } from './origin-stories.ts';

const bothAhead = ['C mirror_ahead', 'M mirror_ahead'];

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

  for (const how of ['kill', 'stop'] as const) {
    for (const seen of ['', 'xy']) {
      const state = seen === '' ? 'is ahead' : 'has stopped';
      test(`R${replicas}: a mirror that ${state} remembers it after a ${how}, although the origin is purged`, async () => {
        const { world } = simulated(replicas);
        await world.begin();
        const goBack = await world.remember('files');
        await world.publish('ab');
        await world.expect('ab', 'ab');
        await goBack();
        await world.publish(seen);
        await world.expect('ab', `ab${seen}`, seen === '' ? bothAhead : bothChanged);
        for (const node of world.leaves) await node[how]();
        await world.unseen(async () => {
          await world.publish('qqq');
          await world.origin.api('STREAM.PURGE.O');
          await world.publish('z');
        });
        await world.expect('ab', `ab${seen}z`, ['M origin_changed']);
      });
    }
  }

  test(`R${replicas}: a short origin grows past filtered copies with other subjects`, async () => {
    const { world } = simulated(replicas);
    await world.begin({}, { filter_subject: 'O.a' });
    const goBack = await world.remember('files');
    await world.publish('a');
    await world.expect('a', 'a');
    await goBack();
    await world.expect('a', 'a', bothAhead);
    await world.publish('xa');
    await world.expect('a', 'aa', bothChanged);
  });

  test(`R${replicas}: a mirror that has deleted its last message skips nothing of a fork`, async () => {
    const { world } = simulated(replicas);
    await world.begin();
    await world.publish('a');
    const goBack = await world.remember('files');
    await world.publish('b');
    await world.expect('ab', 'ab');
    await world.copies.api('STREAM.MSG.DELETE.M', { seq: 2 });
    await world.unseen(() => goBack().then(() => world.publish('xy')));
    await world.expect('a', 'abxy', bothChanged);
  });

  test(`R${replicas}: a mirror that was purged beyond the end of its origin does not stop`, async () => {
    const { world } = simulated(replicas);
    await world.begin();
    await world.publish('ab');
    await world.expect('ab', 'ab');
    await world.copies.api('STREAM.PURGE.M', { seq: 5 });
    const { state } = await world.copies.api('STREAM.INFO.M');
    await world.unseen(() => world.publish('cde'));
    await world.expect('abcde'.slice(state.last_seq), 'abcde');
  });

  test(`R${replicas}: a mirror of another history does not respond for its origin`, async () => {
    const cluster = new SimJsCluster({ servers: 3 });
    await cluster.startAll();
    await cluster.sleep(10_000);
    const config = { num_replicas: replicas, allow_direct: true };
    const responses = async (stream = 'O'): Promise<string[]> => {
      await cluster.sleep(45_000);
      const seen = new Set<string>();
      for (const client of cluster.nodes.map((node) => cluster.client(node))) {
        for (let i = 0; i < 20; i++)
          seen.add(String((await client.request(`$JS.API.DIRECT.GET.${stream}.O.k`))?.payload));
      }
      return [...seen];
    };
    let client = cluster.client();
    await create(client, 'O', config);
    await create(client, 'M', {
      ...config,
      subjects: [],
      mirror: { name: 'O' },
      mirror_direct: true,
    });
    await client.store('O.k', 'old');
    assert.deepEqual(await responses('M'), ['old']);
    const backup = await backUp(cluster, client, 'O');
    await client.api('STREAM.DELETE.O');
    await create(client, 'O', config);
    assert.deepEqual(await responses(), ['']);
    await client.store('O.k', 'new');
    assert.deepEqual(await responses(), ['new']);
    for (const node of cluster.nodes) await node.stop();
    await cluster.startAll();
    assert.deepEqual(await responses(), ['new']);
    client = cluster.client();
    await client.api('STREAM.DELETE.O');
    await restore(cluster, client, backup);
    assert.deepEqual(await responses('M'), ['old']);
    await client.api('STREAM.DELETE.O');
    await create(client, 'O', config);
    assert.deepEqual(await responses(), ['']);
    await client.api('STREAM.DELETE.O');
    await client.api('STREAM.UPDATE.M', { ...config, name: 'M' });
    assert.deepEqual(await responses('M'), ['old'], 'it was promoted');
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
