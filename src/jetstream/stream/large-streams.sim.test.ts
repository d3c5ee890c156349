/** What clients see of changes and reads that take several turns, because they are large or need the disk. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { storeSizes } from '../../store/sizes.ts';
import { withSizes } from '../../store/test-support/shrink-sizes.ts';
import { ApiWorld } from '../test-support/api-world.ts';
import { restore } from '../test-support/backup-testing.ts';

const small = { cacheBytes: 4000, segmentBytes: 600, blockBytes: 5000, removalsPerPiece: 16 };

function play(config: object, work: (world: ApiWorld) => Promise<void>): Promise<void> {
  return withSizes(small, () =>
    new ApiWorld().run(async (world) => {
      const created = await world.ask('STREAM.CREATE.S', {
        name: 'S',
        subjects: ['s.>'],
        ...config,
      });
      assert.equal(created.error, undefined);
      await work(world);
    }),
  );
}

async function fill(
  world: ApiWorld,
  count: number,
  subjectOf: (n: number) => string,
): Promise<void> {
  const acks = await Promise.all(
    Array.from({ length: count }, (_, n) => world.publish(subjectOf(n), 'old'.padEnd(60))),
  );
  assert.deepEqual(
    acks.filter(({ error }) => error !== undefined),
    [],
  );
}

async function stateOf(world: ApiWorld): Promise<unknown[]> {
  const { state } = await world.ask('STREAM.INFO.S');
  return [state?.messages, state?.first_seq];
}

/** The responses to a direct get, up to the status that ends them. `onFirst` runs when the first one arrives. */
async function getMany(world: ApiWorld, request: object, onFirst: () => void): Promise<string[]> {
  const got: string[] = [];
  let status: string | undefined;
  world.client.subscribe('many', (_subject, _reply, header, payload) => {
    if (got.length === 0) onFirst();
    if (payload.length > 0) got.push(`${/Nats-Subject: (\S+)/.exec(header!.toString())?.[1]}`);
    else status = header!.toString().split('\r\n')[0];
  });
  world.client.publish(
    '$JS.API.DIRECT.GET.S',
    Buffer.from(JSON.stringify({ ...request, max_bytes: 1e9 })),
    {
      reply: 'many',
    },
  );
  while (status === undefined) await world.sleep(10);
  assert.equal(status, 'NATS/1.0 204 EOB');
  return got;
}

for (const storage of ['file', 'memory']) {
  test(`${storage}: of two large rollups in a row, the second one is left`, () =>
    play({ storage, allow_rollup_hdrs: true }, async (world) => {
      await fill(world, 200, () => 's.a');
      await Promise.all([1, 2].map(() => world.publish('s.a', 'new', 'Nats-Rollup: sub')));
      assert.deepEqual(await stateOf(world), [1, 202]);
    }));

  test(`${storage}: a rollup on a subject with a wildcard removes what that matches`, () =>
    play({ storage, allow_rollup_hdrs: true }, async (world) => {
      await fill(world, 10, (n) => (n === 9 ? 's.other' : `s.a.${n}`));
      await world.publish('s.a.*', '', 'Nats-Rollup: sub');
      assert.deepEqual(await stateOf(world), [2, 10]);
    }));

  test(`${storage}: an expectation sees the whole of a purge before it`, () =>
    play({ storage, allow_rollup_hdrs: true }, async (world) => {
      await fill(world, 200, (n) => `s.${n % 2}`);
      const purged = world.ask('STREAM.PURGE.S', { filter: 's.1' });
      while (!world.account.streams.get('S')!.store.isEnforcing) await world.sleep(0);
      const ack = await world.publish('s.1', 'new', 'Nats-Expected-Last-Subject-Sequence: 200');
      assert.equal(ack.error?.description, 'wrong last sequence: 0');
      await purged;
    }));

  for (const change of ['overwritten', 'purged']) {
    test(`${storage}: a backup has the keys that are ${change} while it runs`, () =>
      play({ storage, max_msgs_per_subject: 1 }, async (world) => {
        await fill(world, 300, (n) => `s.${n}`);
        const { config } = await world.ask('STREAM.SNAPSHOT.S', { deliver_subject: 'backup' });
        // The backup begins when its receiver has subscribed.
        if (change === 'purged') await world.ask('STREAM.PURGE.S');
        else await fill(world, 250, (n) => `s.${299 - n}`);
        const chunks: Buffer[] = [];
        world.client.subscribe('backup', (_subject, reply, _header, payload) => {
          chunks.push(Buffer.from(payload));
          if (reply !== '') world.client.publish(reply, Buffer.alloc(0));
        });
        while (chunks.at(-1)?.length !== 0) await world.sleep(10);
        await world.ask('STREAM.DELETE.S');
        await restore(world, config as { name: string }, Buffer.concat(chunks));
        assert.deepEqual(await stateOf(world), [300, 1]);
      }));
  }

  for (const request of [{ seq: 1, batch: 600 }, { multi_last: ['s.*'] }]) {
    test(`${storage}: the direct get ${JSON.stringify(request)} has the keys that are overwritten meanwhile`, () =>
      play({ storage, max_msgs_per_subject: 1, allow_direct: true }, async (world) => {
        await fill(world, 600, (n) => `s.${n}`);
        const overwrite = (): void => {
          for (const n of [0, 1, 580, 599]) world.client.publish(`s.${n}`, Buffer.from('new'));
        };
        const got = await getMany(world, request, overwrite);
        assert.deepEqual(
          got,
          Array.from({ length: 600 }, (_, n) => `s.${n}`),
        );
        assert.deepEqual(await stateOf(world), [600, 3]);
      }));
  }
}

test('a purge of messages that are only on disk is durable when it is confirmed', () =>
  play({}, async (world) => {
    await fill(world, 400, (n) => `s.${n % 100}`);
    await world.restart();
    await world.ask('STREAM.PURGE.S', { filter: 's.0' });
    await world.crash();
    assert.deepEqual(await stateOf(world), [396, 2]);
  }));

test('a message is acknowledged when the one that it pushes out is gone, also if that has to be loaded', () =>
  play({ max_msgs_per_subject: 100 }, async (world) => {
    await fill(world, 400, (n) => (n < 200 ? 's.other' : `s.${n % 2}`));
    await world.restart();
    for (let n = 0; n < 10; n++) {
      await world.publish('s.0');
      assert.equal(world.account.streams.get('S')!.store.countOf('s.0'), 100);
    }
  }));

test('what two kinds of limits have removed stays removed after a purge and a crash', () =>
  play({ max_msgs: 100, max_msgs_per_subject: 5 }, async (world) => {
    await fill(world, 200, (n) => `s.${n}`);
    await world.ask('STREAM.PURGE.S', { seq: 191 });
    await world.crash();
    assert.deepEqual(await stateOf(world), [10, 191]);
  }));

test('what a limit has removed stays removed when it is raised again before a crash', () =>
  play({}, async (world) => {
    await fill(world, 30, () => 's.a');
    await world.restart();
    for (const max_msgs of [25, -1])
      await world.ask('STREAM.UPDATE.S', { name: 'S', subjects: ['s.>'], max_msgs });
    await world.crash();
    assert.deepEqual(await stateOf(world), [25, 6]);
  }));

test('an expectation and a republished copy know the message before a deleted one, however far back it is', () =>
  play({ republish: { src: 's.a', dest: 'copy' } }, async (world) => {
    await fill(world, 421, (n) => (n < 20 || n === 420 ? 's.a' : 's.other'));
    const copies: string[] = [];
    world.client.subscribe('copy', (_subject, _reply, header) => void copies.push(`${header}`));
    await world.ask('STREAM.MSG.DELETE.S', { seq: 421 });
    const refused = await world.publish('s.a', 'x', 'Nats-Expected-Last-Subject-Sequence: 0');
    assert.equal(refused.error?.description, 'wrong last sequence: 20');
    await world.ask('STREAM.MSG.DELETE.S', { seq: (await world.publish('s.a')).seq });
    await world.restart();
    world.client.subscribe('copy', (_subject, _reply, header) => void copies.push(`${header}`));
    await world.publish('s.a');
    assert.deepEqual(
      copies.map((one) => /Nats-Last-Sequence: (\d+)/.exec(one)?.[1]),
      ['20', '20'],
    );
  }));

test('a consumer counts what is pending of subjects with few and with many messages', () =>
  play({}, async (world) => {
    await fill(world, 300, (n) => (n < 5 ? 's.x.few' : n % 2 === 0 ? 's.x.many' : 's.other'));
    const config = {
      filter_subject: 's.x.*',
      deliver_policy: 'by_start_sequence',
      opt_start_seq: 101,
    };
    const info = await world.ask('CONSUMER.CREATE.S', { stream_name: 'S', config });
    assert.equal(info.num_pending, 100);
  }));

test('a search ends when its client has left, and when the server shuts down', (t) =>
  play({ allow_direct: true }, async (world) => {
    await fill(world, 2040, (n) => (n < 20 || n >= 2020 ? 's.a' : 's.other'));
    const { disk } = world.platform;
    const calls = t.mock.method(disk, 'later');
    for (const end of ['leave', 'shut down']) {
      await world.restart();
      const sub = world.client.subscribe('reply', () => {});
      const request = Buffer.from(JSON.stringify({ seq: 21, next_by_subj: 's.a' }));
      calls.mock.resetCalls();
      world.client.publish('$JS.API.DIRECT.GET.S', request, { reply: 'reply' });
      while (calls.mock.callCount() < 10) await world.sleep(1);
      if (end === 'leave') world.client.unsubscribe(sub);
      else await world.js.close();
      await world.sleep(5000);
      const segments = (2000 * 97) / storeSizes.segmentBytes;
      assert.ok(
        calls.mock.callCount() < segments / 3,
        `${end}: ${calls.mock.callCount()} calls of the disk`,
      );
    }
  }));

test('a work queue with a job that stays does not keep the blocks of all later jobs', () =>
  play({ retention: 'workqueue' }, async (world) => {
    await world.publish('s.stuck');
    for (let round = 0; round < 20; round++) {
      await fill(world, 100, () => 's.done');
      await world.ask('STREAM.PURGE.S', { filter: 's.done' });
      await world.sleep(round % 5 === 4 ? 130_000 : 2000);
    }
    const blocks = world.platform.disk.filesBelow('/store').filter((name) => name.endsWith('.blk'));
    assert.ok(blocks.length <= 6, `${blocks.length} blocks`);
    await world.crash();
    assert.deepEqual(await stateOf(world), [1, 1]);
    assert.equal((await world.publish('s.done')).seq, 2002);
  }));
