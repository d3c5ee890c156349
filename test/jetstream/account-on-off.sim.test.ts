import assert from 'node:assert/strict';
import { test } from 'node:test';
import { waitingMax } from '../../src/jetstream/context/account-life.ts';
import { AccountsWorld, type Told } from './accounts-world.ts';

/* Accounts get JetStream and lose it by reloads while clients ask for streams, on a simulated disk. */

const ofAccount = (name: string) => (path: string) => (path.includes(`/${name}/`) ? 50 : 0);

/** Account A has JetStream, a stream S with so many messages and a consumer C; then it is turned off. */
async function turnedOff(world: AccountsWorld, messages: number): Promise<void> {
  await world.start(['A', 'B']);
  assert.equal((await world.create('A', 'S', { allow_direct: true })).did_create, true);
  const consumer = { durable_name: 'C', ack_policy: 'explicit' };
  const body = { stream_name: 'S', config: consumer };
  assert.equal((await world.ask('A', 'CONSUMER.CREATE.S.C', body)).error, undefined);
  for (let n = 1; n <= messages; n++) assert.equal((await world.ask('A', 's', `m${n}`)).seq, n);
  await world.reload(['A off', 'B']);
  assert.equal((await world.create('A', 'S')).error?.err_code, 10039);
}

test('who asks while an account is recovered waits, and is answered in order', () =>
  new AccountsWorld(1).run(async (world) => {
    await turnedOff(world, 20);
    world.slowness = ofAccount('A');
    const reloaded = world.reload(['A', 'B']);
    while ((await world.ask('B', 'INFO')).streams === undefined) await world.sleep(1);
    const { server } = world.server.program;
    while (server.jetstream?.current?.account('A') === undefined) await world.sleep(1);
    const order: string[] = [];
    const ask = async (api: string, body: object | string = ''): Promise<Told> => {
      const told = await world.ask('A', api, body);
      order.push(api);
      return told;
    };
    const config = { name: 'T', subjects: ['t'] };
    const asked = [
      ask('STREAM.NAMES'),
      ask('STREAM.CREATE.S', { name: 'S', subjects: ['s'], allow_direct: true }),
      ask('STREAM.INFO.S'),
      ask('STREAM.CREATE.T', config),
      ask('STREAM.INFO.T'),
      ask('STREAM.MSG.GET.S', { seq: 7 }),
      ask('DIRECT.GET.S', { seq: 8 }),
      ask('CONSUMER.RESET.S.C'),
      ask('STREAM.DELETE.T'),
      ask('STREAM.INFO.T'),
      ask('CONSUMER.MSG.NEXT.S.C', '1'),
    ];
    // Nothing was there to be asked yet.
    assert.equal(order.length, 0);
    const told = await Promise.all(asked);
    assert.deepEqual(told[0]?.streams, ['S']);
    assert.equal(told[1]?.state?.messages, 20);
    assert.equal(told[2]?.state?.messages, 20);
    assert.equal(told[3]?.did_create, true);
    assert.equal(told[4]?.state?.messages, 0);
    assert.equal(Buffer.from(told[5]?.message?.data ?? '', 'base64').toString(), 'm7');
    assert.match(told[6]?.header ?? '', /Nats-Sequence: 8\r\n/);
    assert.equal(told[7]?.error, undefined);
    assert.equal(told[8]?.success, true);
    assert.equal(told[9]?.error?.err_code, 10059);
    assert.equal(told[10]?.header, '');
    await reloaded;
    assert.equal((await world.ask('A', 's', 'next')).seq, 21);
  }));

test('other accounts are served meanwhile, also one that comes with the same reload', () =>
  new AccountsWorld(2).run(async (world) => {
    await turnedOff(world, 3);
    let there = false;
    world.slowness = (path) => (path.includes('/A/') && !there ? 1000 : 0);
    const reloaded = world.reload(['A', 'B', 'C']).then(() => {
      there = true;
    });
    while ((await world.create('C', 'S')).did_create !== true) await world.sleep(1);
    assert.equal((await world.create('B', 'S')).did_create, true);
    assert.equal((await world.ask('B', 's', 'x')).seq, 1);
    assert.equal(there, false);
    assert.equal((await world.ask('A', 'STREAM.INFO.S')).state?.messages, 3);
    await reloaded;
  }));

test('no more than so many wait for an account; who is too much is told to come again', () =>
  new AccountsWorld(3).run(async (world) => {
    await turnedOff(world, 3);
    world.slowness = ofAccount('A');
    const reloaded = world.reload(['A', 'B']);
    const { server } = world.server.program;
    while (server.jetstream?.current?.account('A') === undefined) await world.sleep(1);
    const asked = Array.from({ length: waitingMax }, (_, i) =>
      world.ask('A', i % 2 === 0 ? 'STREAM.INFO.S' : 'STREAM.PURGE.none'),
    );
    assert.equal((await world.ask('A', 'STREAM.INFO.S')).error?.err_code, 10008);
    assert.equal((await world.ask('A', 'DIRECT.GET.S.s')).header?.slice(0, 12), 'NATS/1.0 503');
    assert.equal((await world.create('B', 'S')).did_create, true);
    for (const [i, told] of (await Promise.all(asked)).entries()) {
      if (i % 2 === 0) assert.equal(told.state?.messages, 3);
      else assert.equal(told.error?.err_code, 10059);
    }
    await reloaded;
    // Large ones are bounded by their bytes.
    await world.reload(['A off', 'B']);
    const again = world.reload(['A', 'B']);
    while (server.jetstream?.current?.account('A') === undefined) await world.sleep(1);
    const large = 'x'.repeat(1_000_000);
    const told = await Promise.all(
      Array.from({ length: 9 }, () => world.ask('A', 'STREAM.PURGE.S', large)),
    );
    assert.equal(told.filter(({ error }) => error?.err_code === 10008).length, 1);
    await again;
  }));

test('an account whose directory can not be read has no JetStream until it can', () =>
  new AccountsWorld(4).run(async (world) => {
    await turnedOff(world, 5);
    // Its streams cannot be listed: whoever made one now would write over what is there.
    const { disk } = world.platform;
    const readdir = disk.readdir.bind(disk);
    const failing = Object.assign(new Error('EIO: scandir'), { code: 'EIO' });
    disk.readdir = (path) =>
      path.endsWith('/A/streams') ? Promise.reject(failing) : readdir(path);
    await world.reload(['A', 'B']);
    assert.ok(
      world.log.some((line) => /\[ERR\] .*EIO/.test(line)),
      world.log.join('\n'),
    );
    assert.equal((await world.create('A', 'S')).error?.err_code, 10039);
    disk.readdir = readdir;
    await world.reload(['A', 'B', 'C']);
    assert.equal((await world.ask('A', 'STREAM.INFO.S')).state?.messages, 5);
  }));
