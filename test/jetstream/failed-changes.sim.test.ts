import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ApiWorld } from '../../src/jetstream/test-support/api-world.ts';
import type { DiskOperation } from '../../src/platform/sim/sim-disk.ts';

/* The disk fails while a stream or consumer is made or changed: the answer is an error, and nothing has changed, now or after a restart. */

/** Every write to the journal fails until `clearFaults`. */
const journal = { path: '.journal', times: 1000 };

/** Nobody takes messages on the subject. */
function isFree(world: ApiWorld, subject: string): boolean {
  return world.client.publish(subject, Buffer.alloc(0), { reply: 'nowhere' }) === 0;
}

for (const storage of ['file', 'memory']) {
  test(`a change of a stream in ${storage} that can not be written changes nothing`, () =>
    new ApiWorld(5).run(async (world) => {
      const config = { name: 'S', subjects: ['s'], storage };
      await world.ask('STREAM.CREATE.S', config);
      // What is in memory only shares a group with it, and fails with it.
      await world.ask('STREAM.CREATE.F', { name: 'F', subjects: ['f'] });
      for (let i = 0; i < 10; i++) await world.publish('s');
      const before = await world.ask('STREAM.INFO.S');
      const changes = [
        { max_msgs: 3 },
        { subjects: ['s', 'more'] },
        { subjects: ['other'], allow_direct: true, description: 'changed' },
        { retention: 'interest' },
        { sources: [{ name: 'F' }] },
        { max_msg_size: 1, duplicate_window: 1_000_000_000 },
      ];
      for (const change of changes) {
        world.platform.disk.fail('write', 'EIO', journal);
        const changing = world.ask('STREAM.UPDATE.S', { ...config, ...change });
        if (storage === 'memory') world.client.publish('f', Buffer.from('x'));
        const told = await changing;
        world.platform.disk.clearFaults();
        assert.ok(told.error !== undefined, JSON.stringify(change));
        const now = await world.ask('STREAM.INFO.S');
        assert.deepEqual([now.config, now.state], [before.config, before.state]);
        assert.deepEqual([isFree(world, 'more'), isFree(world, 'other')], [true, true]);
        assert.equal(isFree(world, '$JS.API.DIRECT.GET.S'), true);
      }
      assert.equal((await world.publish('s', 'longer than one byte')).error, undefined);
      if (storage === 'file') {
        await world.crash();
        const after = await world.ask('STREAM.INFO.S');
        assert.deepEqual([after.config, after.state?.messages], [before.config, 11]);
      }
      const changed = await world.ask('STREAM.UPDATE.S', { ...config, max_msgs: 3 });
      assert.equal(changed.state?.messages, 3);
      if (storage === 'memory') return;
      await world.crash();
      const { config: kept, state } = await world.ask('STREAM.INFO.S');
      assert.deepEqual([kept?.['max_msgs'], state?.messages], [3, 3]);
    }));
}

test('a change of a stream is there as a whole or not at all, whenever the power goes', async () => {
  const seen = new Set<number>();
  for (let seed = 1; seed <= 40; seed++) {
    await new ApiWorld(seed).run(async (world) => {
      const config = { name: 'S', subjects: ['s'] };
      await world.ask('STREAM.CREATE.S', config);
      for (let i = 0; i < 10; i++) await world.publish('s');
      // Slow enough for the power to go before the write, too.
      world.platform.disk.latencyMs = 4;
      void world.ask('STREAM.UPDATE.S', { ...config, max_msgs: 3 }).catch(() => {});
      await world.sleep(1 + (seed % 8) / 2);
      await world.crash();
      const { config: kept, state } = await world.ask('STREAM.INFO.S');
      const max = kept?.['max_msgs'] as number;
      assert.deepEqual([max, state?.messages], max === 3 ? [3, 3] : [-1, 10]);
      seen.add(max);
    });
  }
  assert.deepEqual([...seen].sort(), [-1, 3]);
});

const operations: DiskOperation[] = ['open', 'write', 'sync', 'rename', 'mkdir', 'syncDirectory'];

test('a stream that can not be made leaves nothing, whatever it is that fails', () =>
  new ApiWorld(6).run(async (world) => {
    const { disk } = world.platform;
    const failed = new Set<string>();
    const cases = operations.flatMap((operation) =>
      Array.from({ length: 8 }, (_, skip) => ({ operation, skip })),
    );
    for (const { operation, skip } of cases) {
      const config = { name: 'S', subjects: ['s'], first_seq: 100 };
      disk.fail(operation, 'EIO', { skip });
      const { error } = await world.ask('STREAM.CREATE.S', config);
      disk.clearFaults();
      if (error !== undefined) {
        failed.add(operation);
        const what = `${operation} ${skip}`;
        assert.deepEqual((await world.ask('STREAM.NAMES')).streams ?? [], [], what);
        assert.equal(isFree(world, 's'), true, what);
        assert.equal(world.account.usage.store, 0, what);
        if (operation === 'write') assert.equal(disk.existsSync('/store/A/streams/S'), false, what);
        if (skip % 2 === 0) await world.restart();
        assert.equal((await world.ask('STREAM.INFO.S')).error?.err_code, 10059, what);
        // Another one of that name begins where it says.
        const again = await world.ask('STREAM.CREATE.S', { name: 'S', subjects: ['s'] });
        assert.equal(again.error, undefined, what);
        assert.equal((await world.publish('s')).seq, 1, what);
      }
      await world.ask('STREAM.DELETE.S');
    }
    for (const operation of ['write', 'sync', 'mkdir']) assert.ok(failed.has(operation));
  }));

test('the answer to a change tells of the sources that it brings', () =>
  new ApiWorld(10).run(async (world) => {
    await world.ask('STREAM.CREATE.F', { name: 'F', subjects: ['f'] });
    for (const storage of ['file', 'memory']) {
      const config = { name: storage, subjects: [storage], storage };
      await world.ask(`STREAM.CREATE.${storage}`, config);
      const told = await world.ask(`STREAM.UPDATE.${storage}`, {
        ...config,
        sources: [{ name: 'F' }],
      });
      assert.deepEqual(
        told.sources?.map(({ name }) => name),
        ['F'],
      );
    }
  }));

test('a stream that can not be removed is there as before', () =>
  new ApiWorld(9).run(async (world) => {
    const { disk } = world.platform;
    await world.ask('STREAM.CREATE.S', { name: 'S', subjects: ['s'] });
    const config = { durable_name: 'C', ack_policy: 'explicit' };
    await world.ask('CONSUMER.CREATE.S.C', { stream_name: 'S', config });
    for (let i = 0; i < 5; i++) await world.publish('s');
    disk.fail('rename', 'EIO', { path: 'streams/S', times: 1000 });
    assert.ok((await world.ask('STREAM.DELETE.S')).error !== undefined);
    disk.clearFaults();
    assert.equal((await world.ask('STREAM.INFO.S')).state?.messages, 5);
    assert.equal((await world.publish('s')).seq, 6);
    assert.equal((await world.ask('CONSUMER.INFO.S.C')).num_pending, 6);
    // What is left of its files is nobody's business but the next start's.
    disk.fail('unlink', 'EIO', { path: 'streams/.S' });
    assert.equal((await world.ask('STREAM.DELETE.S')).success, true);
    assert.equal(isFree(world, 's'), true);
    await world.restart();
    assert.deepEqual(disk.namesSync('/store/A/streams'), []);
  }));

test('a change of a consumer that can not be written changes nothing', () =>
  new ApiWorld(7).run(async (world) => {
    await world.ask('STREAM.CREATE.S', { name: 'S', subjects: ['s.*'] });
    const config = { durable_name: 'C', ack_policy: 'explicit' };
    const create = (more: object) =>
      world.ask('CONSUMER.CREATE.S.C', { stream_name: 'S', config: { ...config, ...more } });
    await create({});
    for (let i = 0; i < 4; i++) await world.publish(`s.${i % 2}`);
    const pull = await world.request('$JS.API.CONSUMER.MSG.NEXT.S.C', Buffer.from('1'));
    assert.equal(pull.text, 'x');
    await world.sleep(1000);
    const before = await world.ask('CONSUMER.INFO.S.C');
    assert.deepEqual([before.num_ack_pending, before.num_pending], [1, 3]);
    const look = async () => {
      const { config, delivered, ack_floor, num_ack_pending, num_pending } =
        await world.ask('CONSUMER.INFO.S.C');
      const places = [delivered?.stream_seq, ack_floor?.stream_seq, num_ack_pending, num_pending];
      return { config, places };
    };
    const was = await look();
    const { disk } = world.platform;
    const pause_until = '2100-01-01T00:00:00Z';
    const changes = [
      () => create({ filter_subject: 's.1' }),
      () => world.ask('CONSUMER.PAUSE.S.C', { pause_until }),
      () => world.ask('CONSUMER.RESET.S.C', { seq: 3 }),
    ];
    for (const change of changes) {
      disk.fail('write', 'EIO', journal);
      assert.ok((await change()).error !== undefined);
      disk.clearFaults();
      assert.deepEqual(await look(), was);
      await world.sleep(1000);
      await world.crash();
      assert.deepEqual(await look(), was);
    }
    for (const change of changes) assert.equal((await change()).error, undefined);
    await world.crash();
    const now = await look();
    assert.equal(now.config?.['filter_subject'], 's.1');
    assert.equal(now.config?.['pause_until'], pause_until);
    assert.deepEqual(now.places, [2, 2, 0, 1]);
  }));

test('a stream whose name differs from that of another one in capitals only does not take its files', () =>
  new ApiWorld(8).run(async (world) => {
    await world.ask('STREAM.CREATE.Foo', { name: 'Foo', subjects: ['a'] });
    await world.publish('a');
    // Some disks take both for the same.
    const { disk } = world.platform;
    const stat = disk.stat.bind(disk);
    disk.stat = (path) => stat(path.replace('/foo', '/Foo'));
    const mkdir = disk.mkdir.bind(disk);
    disk.mkdir = (path, options) => mkdir(path.replace('/foo', '/Foo'), options);
    const { error } = await world.ask('STREAM.CREATE.foo', { name: 'foo', subjects: ['b'] });
    assert.equal(error?.err_code, 10077);
    await world.restart();
    assert.equal((await world.ask('STREAM.INFO.Foo')).state?.messages, 1);
  }));

for (const retention of ['workqueue', 'interest']) {
  test(`${retention}: what was acknowledged while the disk failed goes when it works again`, () =>
    new ApiWorld(7).run(async (world) => {
      const { client, platform } = world;
      await world.ask('STREAM.CREATE.S', { name: 'S', subjects: ['s', 'other'], retention });
      const config = { durable_name: 'C', ack_policy: 'explicit', filter_subject: 's' };
      await world.ask('CONSUMER.CREATE.S.C', { stream_name: 'S', config });
      for (const subject of ['s', 'other', 's', 's']) await world.publish(subject);
      const acks: string[] = [];
      client.subscribe('pulled', (_subject, reply) => void acks.push(reply));
      client.publish('$JS.API.CONSUMER.MSG.NEXT.S.C', Buffer.from('3'), { reply: 'pulled' });
      await world.sleep(500);
      const count = async () => (await world.ask('STREAM.INFO.S')).state!.messages;
      const before = await count();
      platform.disk.fail('write', 'EIO', journal);
      for (const ack of [acks[2]!, acks[0]!]) client.publish(ack, Buffer.from('+ACK'));
      await world.sleep(3500);
      assert.equal(await count(), before);
      platform.disk.clearFaults();
      await world.sleep(3000);
      assert.equal(await count(), before - 2);
      await world.crash();
      assert.equal(await count(), before - 2);
    }));
}

/** What ends the interest in the three messages on `s.a`, and how many messages are left then. */
const interestEnds: Record<string, (world: ApiWorld) => Promise<number>> = {
  'a consumer is deleted': async (world) => {
    assert.equal((await world.ask('CONSUMER.DELETE.S.A')).success, true);
    return 2;
  },
  'all consumers are deleted': async (world) => {
    for (const name of ['B', 'A']) {
      assert.equal((await world.ask(`CONSUMER.DELETE.S.${name}`)).success, true);
    }
    return 0;
  },
};

async function makeInterestStream(world: ApiWorld, retention = 'interest'): Promise<void> {
  await world.ask('STREAM.CREATE.S', { name: 'S', subjects: ['s.*'], retention });
  await filterConsumer(world, 'A', 's.a');
  await filterConsumer(world, 'B', 's.b');
  for (const subject of ['s.a', 's.b', 's.a', 's.b', 's.a']) await world.publish(subject);
  await world.sleep(1000);
}

function filterConsumer(world: ApiWorld, name: string, filter_subject: string) {
  const config = { durable_name: name, ack_policy: 'explicit', filter_subject };
  return world.ask(`CONSUMER.CREATE.S.${name}`, { stream_name: 'S', config });
}

/** The first batch of these changes has the note that a sweep is due. */
function failAfterBatches({ platform: { disk } }: ApiWorld, count: number): void {
  // A short write would count twice.
  disk.shortWrites = 0;
  disk.fail('write', 'EIO', { ...journal, skip: count });
}

/** The disk goes on failing for a while, and then works. */
async function assertLeft(world: ApiWorld, left: number): Promise<void> {
  const count = async () => (await world.ask('STREAM.INFO.S')).state!.messages;
  await world.sleep(3500);
  assert.equal(await count(), 5);
  world.platform.disk.clearFaults();
  await world.sleep(3000);
  assert.equal(await count(), left);
  await world.crash();
  assert.equal(await count(), left);
}

for (const [what, endInterest] of Object.entries(interestEnds)) {
  test(`${what} while the journal fails: it stays so, and what nobody needs goes later`, () =>
    new ApiWorld(7).run(async (world) => {
      await makeInterestStream(world);
      failAfterBatches(world, 1);
      await assertLeft(world, await endInterest(world));
      assert.equal((await world.ask('CONSUMER.INFO.S.A')).error?.err_code, 10014);
    }));
}

test('a consumer gets another filter and then the disk fails: it counts anew, and the rest goes later', () =>
  new ApiWorld(7).run(async (world) => {
    await makeInterestStream(world);
    failAfterBatches(world, 2);
    assert.equal((await filterConsumer(world, 'A', 's.b')).num_pending, 2);
    await assertLeft(world, 2);
  }));

test('a stream is kept by interest from now on and then the disk fails: the rest goes later', () =>
  new ApiWorld(7).run(async (world) => {
    await makeInterestStream(world, 'limits');
    for (const name of ['A', 'B']) await world.ask(`CONSUMER.DELETE.S.${name}`);
    await world.sleep(1000);
    failAfterBatches(world, 2);
    const config = { name: 'S', subjects: ['s.*'], retention: 'interest' };
    assert.equal((await world.ask('STREAM.UPDATE.S', config)).error, undefined);
    await assertLeft(world, 0);
  }));

test('a source knows where it was, also when that could not be written at its end', () =>
  new ApiWorld(11).run(async (world) => {
    const { disk } = world.platform;
    await world.ask('STREAM.CREATE.O', { name: 'O', subjects: ['o'] });
    await world.ask('STREAM.CREATE.W', { name: 'W', sources: [{ name: 'O' }] });
    await world.sleep(1000);
    for (let i = 0; i < 3; i++) await world.publish('o');
    await world.sleep(1000);
    assert.equal((await world.ask('STREAM.INFO.W')).state?.messages, 3);
    for (const seq of [1, 2, 3]) await world.ask('STREAM.MSG.DELETE.W', { seq, no_erase: true });
    await world.sleep(10_000);
    disk.fail('write', 'EIO', journal);
    await world.js.removeAccount(world.account.name).catch(() => {});
    assert.match(world.warnings.join(), /could not write sources\.db/);
    await world.sleep(1000);
    disk.clearFaults();
    // A group of somebody else.
    await world.js.committer.settled();
    await world.crash();
    const { durable } = world.account.streams.get('W')!.sources.positions;
    // The start of the source, its position, and the time of its message.
    assert.deepEqual(
      [...durable.values()].map(({ sequence }) => sequence),
      [0, 3, 3],
    );
  }));

test('a crash after a deletion keeps the messages of a consumer that was in memory', () =>
  new ApiWorld(7).run(async (world) => {
    await makeInterestStream(world);
    const config = { durable_name: 'M', ack_policy: 'explicit', mem_storage: true };
    await world.ask('CONSUMER.CREATE.S.M', { stream_name: 'S', config });
    assert.equal((await world.ask('CONSUMER.DELETE.S.A')).success, true);
    await world.crash();
    assert.equal((await world.ask('STREAM.INFO.S')).state?.messages, 5);
  }));
