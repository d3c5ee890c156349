/** The second step of a change needs a message that is only on disk, and the disk cannot read it for a while. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ApiWorld } from '../../../src/jetstream/test-support/api-world.ts';
import { withSizes } from '../../../src/store/test-support/shrink-sizes.ts';

interface Scene {
  readonly stream: object;
  /** The header of the message on `s.a`, which lies among twenty on `s.b`. */
  header?(world: ApiWorld): string;
  /** Whether a second consumer reads `s.b`. */
  readonly isShared?: true;
  act(world: ApiWorld): Promise<unknown>;
  /** How many messages `s.a` has in the end. */
  readonly left: number;
}

const ack = (world: ApiWorld) => world.request('$JS.ACK.S.A.1.11.1.1.0', Buffer.from('+ACK'));

const scenes: Record<string, Scene> = {
  'an acknowledged message of a work queue is removed': {
    stream: { retention: 'workqueue' },
    act: ack,
    left: 0,
  },
  'an acknowledged message is removed beside a consumer with a filter': {
    stream: { retention: 'interest' },
    isShared: true,
    act: ack,
    left: 0,
  },
  'a rollup is completed': {
    stream: { allow_rollup_hdrs: true },
    act: (world) => world.publish('s.a', 'x', 'Nats-Rollup: sub'),
    left: 1,
  },
  'a schedule fires': {
    stream: { allow_msg_schedules: true },
    header: ({ platform }) =>
      `Nats-Schedule: @at ${new Date(platform.clock.nowMs() + 200_000).toISOString()}\r\nNats-Schedule-Target: s.b`,
    act: (world) => world.sleep(100_000),
    left: 0,
  },
};

const endings: Record<string, (world: ApiWorld) => Promise<void>> = {
  'the disk works again': async () => {},
  'the server is restarted': (world) => world.restart(),
  'the power has failed': (world) => world.crash(),
};

async function prepare(world: ApiWorld, scene: Scene): Promise<void> {
  await world.ask('STREAM.CREATE.S', { name: 'S', subjects: ['s.*'], ...scene.stream });
  for (const name of scene.isShared ? ['A', 'B'] : ['A']) {
    const config = {
      durable_name: name,
      ack_policy: 'explicit',
      ack_wait: 3600e9,
      filter_subject: `s.${name.toLowerCase()}`,
    };
    await world.ask(`CONSUMER.CREATE.S.${name}`, { stream_name: 'S', config });
  }
  for (let i = 1; i <= 21; i++)
    await (i === 11
      ? world.publish('s.a', 'x', scene.header?.(world))
      : world.publish('s.b', 'x'.repeat(200)));
  await world.request('$JS.API.CONSUMER.MSG.NEXT.S.A', Buffer.from('1'));
  if (scene.left > 0) await world.publish('s.a');
  await world.restart();
  // What the start has read leaves the cache.
  await world.sleep(150_000);
}

for (const [what, scene] of Object.entries(scenes)) {
  for (const [when, end] of Object.entries(endings)) {
    test(`after failed reads, ${what} when ${when}`, () =>
      withSizes({ blockBytes: 700, listedPerStream: 0 }, () => {
        const world = new ApiWorld();
        world.segmentBytes = 16 << 10;
        return world.run(async () => {
          const count = () => world.account.streams.get('S')!.store.countOf('s.a');
          await prepare(world, scene);
          world.platform.disk.fail('read', 'EIO', { path: '.blk', times: 1e6 });
          await scene.act(world);
          await world.sleep(2000);
          assert.ok(count() > scene.left, 'no read was needed');
          world.platform.disk.clearFaults();
          await end(world);
          await world.sleep(10_000);
          assert.equal(count(), scene.left);
        });
      }));
  }
}
