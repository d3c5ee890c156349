/* What a server does whose disk is full, on a simulated one: it refuses, tells, lets people make room, and goes on. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InternalClient } from '../../src/deliver/internal-client.ts';
import { simMachineOf, startSimServerOn } from '../sim/sim-server.ts';

const freeBytes = 20_000;

class FullDisk {
  readonly machine = simMachineOf(7, { headroom: 64, capacity: 4096 });
  /** What the system account heard. */
  readonly told: string[] = [];
  log: readonly string[] = [];
  private program!: Awaited<ReturnType<typeof startSimServerOn>>['program'];
  private client!: InternalClient;
  private inboxes = 0;

  private until<T>(promise: Promise<T>): Promise<T> {
    return this.machine.platform.time.runUntil(promise, 1e9);
  }

  /** `freeBytes`: what the system says is free. */
  async start(freeBytes = () => 10 * 2 ** 30): Promise<void> {
    const { platform } = this.machine;
    const { program, log } = await startSimServerOn({
      ...this.machine,
      platform: { ...platform, machine: { ...platform.machine, availableBytes: freeBytes } },
      change: (options) => {
        options.jetstream.enabled = true;
        options.storeDir = '/store';
      },
    });
    this.program = program;
    this.log = log;
    const { server } = program;
    this.client = new InternalClient(server.deliverer, server.globalAccount);
    const system = new InternalClient(server.deliverer, server.systemAccount);
    system.subscribe('$JS.EVENT.ADVISORY.SERVER.>', (_subject, _reply, _header, payload) => {
      this.told.push(payload.toString('utf8'));
    });
  }

  stop(): Promise<void> {
    return this.until(this.program.shutdown());
  }

  ask(subject: string, payload = ''): Promise<string> {
    const answered = new Promise<string>((resolve) => {
      const inbox = `_INBOX.${++this.inboxes}`;
      const sub = this.client.subscribe(inbox, (_subject, _reply, _header, answer) => {
        this.client.unsubscribe(sub);
        resolve(answer.toString('utf8'));
      });
      this.client.publish(subject, Buffer.from(payload), { reply: inbox });
    });
    return this.until(answered);
  }

  sleep(ms: number): Promise<void> {
    const over = new Promise<void>((resolve) => {
      this.machine.platform.timers.after(ms, resolve);
    });
    return this.until(over);
  }

  async create(name: string, config: object = {}): Promise<void> {
    const answer = await this.ask(
      `$JS.API.STREAM.CREATE.${name}`,
      JSON.stringify({ name, subjects: [name], ...config }),
    );
    assert.match(answer, /"did_create":true/);
  }

  async consumer(stream: string, name: string): Promise<void> {
    const config = { durable_name: name, ack_policy: 'explicit' };
    const request = JSON.stringify({ stream_name: stream, config });
    const answer = await this.ask(`$JS.API.CONSUMER.CREATE.${stream}.${name}`, request);
    assert.match(answer, /"ack_floor"/);
  }

  /** Publishes until no more is taken; how many were, and what the others hear. */
  async fill(subject: string): Promise<{ stored: number; refusal: string }> {
    const { disk } = this.machine.platform;
    disk.capacityBytes = disk.usedBytes + freeBytes;
    for (let stored = 0; ; stored++) {
      const answer = await this.ask(subject, 'x'.repeat(100_000));
      if (answer.includes('"error"')) return { stored, refusal: answer };
      assert.ok(stored < 1000, 'the disk is full at some time');
    }
  }

  /** Nothing is free, whatever was given back. */
  takeAll(): void {
    const { disk } = this.machine.platform;
    disk.capacityBytes = disk.usedBytes;
  }

  async messages(stream: string): Promise<number> {
    const info = await this.ask(`$JS.API.STREAM.INFO.${stream}`);
    return Number(/"messages":(\d+)/.exec(info)?.[1]);
  }
}

test('a full disk refuses messages, tells the system account, and recovers when there is room', async () => {
  const full = new FullDisk();
  await full.start();
  await full.create('S');
  const { stored, refusal } = await full.fill('S');
  assert.match(refusal, /"code":503,"err_code":10023/);
  await full.sleep(1000);
  assert.equal(full.told.length, 1);
  assert.match(full.told[0]!, /server_out_of_space","id":"\w+","timestamp":".*","server":/);
  full.machine.platform.disk.capacityBytes = Number.POSITIVE_INFINITY;
  await full.sleep(10_000);
  // The sequence of what was refused is not given again.
  assert.match(await full.ask('S', 'again'), new RegExp(`"seq":${stored + 2}[,}]`));
  assert.equal(await full.messages('S'), stored + 1);
  assert.ok(full.log.some((line) => line.includes('writing works again')));
  await full.stop();
});

test('on a full disk consumers and streams are changed, purged and removed, which makes room', async () => {
  const full = new FullDisk();
  await full.start();
  for (const name of ['LARGE', 'PURGED', 'SMALL']) await full.create(name);
  await full.consumer('SMALL', 'c');
  assert.match(await full.ask('SMALL', 'one'), /"seq":1/);
  await full.ask('PURGED', 'x'.repeat(900_000));
  await full.sleep(1000);
  const { stored } = await full.fill('LARGE');
  const erasure = await full.ask('$JS.API.STREAM.MSG.DELETE.LARGE', '{"seq":2}');
  assert.match(erasure, /the message is deleted, but its content is still on disk.*ENOSPC/);
  assert.match(full.log.join('\n'), /could not erase a deleted message from .*1\.blk/);
  const done = /"success":true|"did_create":false|"config":/;
  const config = JSON.stringify({ name: 'SMALL', subjects: ['SMALL'], max_msgs: 5 });
  for (const [subject, payload] of [
    ['$JS.API.STREAM.UPDATE.SMALL', config],
    ['$JS.API.CONSUMER.DELETE.SMALL.c', ''],
    ['$JS.API.STREAM.MSG.DELETE.LARGE', '{"seq":1,"no_erase":true}'],
    ['$JS.API.STREAM.PURGE.PURGED', ''],
    ['$JS.API.STREAM.DELETE.LARGE', ''],
  ] as const) {
    const answer = await full.ask(subject, payload);
    assert.ok(done.test(answer) && !answer.includes('"error"'), `${subject}: ${answer}`);
  }
  assert.ok(stored > 0);
  await full.sleep(1000);
  assert.match(await full.ask('SMALL', 'two'), /"seq":2/);
  assert.equal(await full.messages('PURGED'), 0);
  await full.stop();
});

test('a server starts on a disk without any room, with all that was acknowledged', async () => {
  const full = new FullDisk();
  await full.start();
  await full.create('S');
  await full.create('OTHER');
  await full.consumer('S', 'c');
  const { stored } = await full.fill('S');
  for (let life = 0; life < 2; life++) {
    await full.stop();
    full.takeAll();
    await full.start();
    assert.equal(await full.messages('S'), stored);
    assert.match(
      await full.ask('$JS.API.CONSUMER.INFO.S.c'),
      new RegExp(`"num_pending":${stored}`),
    );
  }
  assert.match(await full.ask('$JS.API.STREAM.DELETE.S'), /"success":true/);
  await full.sleep(1000);
  assert.match(await full.ask('OTHER', 'again'), /"seq":1/);
  await full.stop();
});

test('a server that starts on a full disk uses the room that comes later', async () => {
  const full = new FullDisk();
  let free = 2000;
  await full.start(() => free);
  await full.create('S');
  const large = 'x'.repeat(1000);
  await full.ask('S', large);
  free = 0;
  // The one that goes over the limit is the last that is taken.
  assert.match(await full.ask('S', large), /"seq":2/);
  assert.match(await full.ask('S', large), /"err_code":10023/);
  free = 1e9;
  await full.sleep(2000);
  assert.match(await full.ask('S', large), /"seq":3/);
  await full.stop();
});

for (const [where, puts, keyOf] of [
  ['in a block that is mostly alive', 60, (i: number) => (i % 3 === 0 ? 'busy' : i)],
  ['in the last block', 38, () => 'busy'],
] as const) {
  test(`a full disk recovers by itself when another stream has dead space ${where}`, async () => {
    const full = new FullDisk();
    await full.start();
    await full.create('S');
    await full.create('BUCKET', { subjects: ['k.*'], max_msgs_per_subject: 1 });
    for (let i = 0; i < puts; i++) await full.ask(`k.${keyOf(i)}`, 'x'.repeat(100_000));
    const keys = await full.messages('BUCKET');
    await full.sleep(10_000);
    const { disk } = full.machine.platform;
    const before = disk.readFileSync('/store/jetstream/$G/streams/BUCKET/msgs/1.blk').length;
    full.takeAll();
    const isRefused = async (): Promise<boolean> =>
      (await full.ask('S', 'x'.repeat(100_000))).includes('"err_code":10023');
    for (let stored = 0; !(await isRefused()); stored++) assert.ok(stored < 1000);
    await full.sleep(10_000);
    const after = disk.readFileSync('/store/jetstream/$G/streams/BUCKET/msgs/1.blk').length;
    assert.ok(after < before - 1_000_000, `the block has ${after} of ${before} bytes`);
    assert.equal(await full.messages('BUCKET'), keys);
    assert.match(await full.ask('S', 'again'), /"seq":[1-9]/);
    await full.stop();
  });
}
