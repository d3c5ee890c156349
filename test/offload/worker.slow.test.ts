/** The worker of offloading: it may end at any time, it may not be able to start, and it gets damaged blocks. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { eventually } from '../patience.ts';
import { MockS3 } from './mock-s3.ts';
import { metadata, OffloadServer, tnatsd } from './offload-server.ts';
import { OffloadWorld, offloaded, payloadOf, upTo, working } from './offload-world.ts';
import { isBookkeeping } from './sim-s3.ts';

const { play } = OffloadWorld;

test('a worker that ends at any of its requests loses nothing, and starts again', async () => {
  for (let step = 0, isReached = true; isReached; step++) {
    isReached = await play(async (world) => {
      let count = 0;
      world.service = (_request, pass) => {
        const reply = pass();
        if (count++ !== step) return reply;
        const worker = world.js.offload!['worker'];
        worker['link']!.terminate();
        worker['onExit'](new Error('out of memory'));
        return reply;
      };
      await world.prepare(30);
      await world.until('all messages', async () =>
        (await Promise.all(upTo(30).map((n) => world.get(n)))).every((one) => one !== '503'),
      );
      await world.assertMessages(30);
      return count > step;
    });
    assert.ok(isReached || step > 15, `${step} requests`);
  }
});

test('a message that is removed while its stub is made stays removed', () =>
  play(async (world) => {
    await world.configure('CREATE', {});
    await world.fill(30);
    const stream = world.account.streams.get('S')!;
    await world.configure('UPDATE', offloaded);
    const store = stream['offloadStore']!;
    const replace = store.replace.bind(store);
    store.replace = async (block, conversion) => {
      await world.ask('STREAM.MSG.DELETE.S', { seq: block.firstSequence + 4, no_erase: true });
      return replace(block, conversion);
    };
    await world.untilOffloaded(18);
    await world.crash();
    assert.deepEqual(
      await Promise.all(upTo(30).map((n) => world.get(n))),
      upTo(30).map((n) => (n === 5 || n === 15 ? '404' : payloadOf(n))),
    );
  }));

for (const isCached of [true, false])
  test(`a damaged block that is ${isCached ? 'still' : 'not'} in the cache is never uploaded as it is`, () =>
    play(async (world) => {
      await world.configure('CREATE', {});
      await world.fill(30);
      await (isCached ? world.sleep(10_000) : world.restart());
      const { disk } = world.platform;
      const path = world.files.find((one) => one.endsWith('/S/msgs/1.blk'))!;
      const bytes = await disk.readFile(path);
      bytes[433 * 4 + 100]! ^= 1;
      const handle = await disk.open(path, 'r+');
      await handle.write(bytes, 0, bytes.length, 0);
      await handle.close();
      await world.configure('UPDATE', offloaded);
      await world.untilOffloaded(isCached ? 20 : 19);
      await world.restart();
      assert.deepEqual(
        await Promise.all(upTo(30).map((n) => world.get(n))),
        upTo(30).map((n) => (n === 5 && !isCached ? '404' : payloadOf(n))),
      );
    }));

test('a shutdown does not wait for an upload that hangs', () =>
  play(async (world) => {
    world.service = (request, pass) =>
      request.method === 'PUT' && !isBookkeeping(request.url) ? new Promise(() => {}) : pass();
    await world.configure('CREATE', offloaded);
    await world.fill(30);
    await world.sleep(5000);
    const beganMs = world.clock.monotonicMs();
    world.service = working;
    await world.restart();
    assert.ok(world.clock.monotonicMs() - beganMs < 2000);
    await world.untilOffloaded(20);
  }));

/** Each is loaded before the program, and changes what becomes of the thread that has the S3 client. */
const preloads: Record<string, [change: string, logged: RegExp]> = {
  'is ended twice': [
    `super(source, options);
     if (isOffload(source) && ended++ < 2) this.on('message', ({ type }) => type === 'feed' && this.terminate());`,
    /(Offloading starts again, because the worker thread has ended.*){2}/s,
  ],
  'may not start': [
    `if (isOffload(source)) throw new Error('Access to this API has been restricted');
     super(source, options);`,
    /Offloading runs in the main thread, because no worker thread starts: Access/,
  ],
};

for (const [what, [change, logged]] of Object.entries(preloads))
  test(`a real server offloads although its thread ${what}`, async (t) => {
    const file = join(temporaryFolder(t), 'preload.cjs');
    writeFileSync(
      file,
      `const threads = require('node:worker_threads');
       const isOffload = (source) => source.includes('x-amz-date');
       let ended = 0;
       threads.Worker = class extends threads.Worker { constructor(source, options) { ${change} } };`,
    );
    const [node = '', program = ''] = tnatsd;
    const server = await OffloadServer.start(t, (await MockS3.start(t)).url, {}, [
      node,
      '-r',
      file,
      program,
    ]);
    await server.ask('STREAM.CREATE.S', { name: 'S', metadata });
    await server.fill('S', 600);
    await server.untilOffloaded('S', 8e6);
    await eventually('the warning', () => logged.test(server.log));
    await server.assertReplay('S', 600);
  });
