import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { projectRoot } from '../../base/test-support/project-root.ts';

import { encodeS2Stream } from '../../codec/s2-stream.ts';
import { type ApiReply, ApiWorld } from '../test-support/api-world.ts';
import { backUp, begin, fill, restore } from '../test-support/backup-testing.ts';

async function everything(world: ApiWorld): Promise<unknown> {
  const { state } = await world.ask('STREAM.INFO.S', { deleted_details: true });
  const { num_pending, num_ack_pending, ack_floor, delivered } =
    await world.ask('CONSUMER.INFO.S.C');
  const messages: unknown[] = [];
  for (const seq of [1, 2, 99, 101, 298]) {
    messages.push(
      ((await world.ask('STREAM.MSG.GET.S', { seq })) as { message?: unknown }).message,
    );
  }
  const places = [delivered?.stream_seq, ack_floor?.stream_seq];
  // The time of a message that is gone is not in a backup.
  return { state: { ...state, last_ts: '' }, num_pending, num_ack_pending, places, messages };
}

for (const storage of ['file', 'memory']) {
  test(`a stream in ${storage} is restored with its consumers as it was`, () =>
    new ApiWorld().run(async (world) => {
      const config = await fill(world, storage);
      const before = await everything(world);
      const archive = await backUp(world);
      await world.ask('STREAM.DELETE.S');
      const answer = await restore(world, config, archive);
      assert.equal(answer.error, undefined);
      assert.equal(answer.state?.messages, 295);
      assert.deepEqual(await everything(world), before);
      assert.equal((await world.publish('s.a')).seq, 301);
      if (storage === 'memory') return;
      const after = await everything(world);
      await world.crash();
      assert.deepEqual(await everything(world), after);
    }));
}

test('without consumers, in small chunks', () =>
  new ApiWorld().run(async (world) => {
    const config = await fill(world, 'file');
    const archive = await backUp(world, {
      no_consumers: true,
      chunk_size: 1024,
      window_size: 2048,
    });
    await world.ask('STREAM.DELETE.S');
    assert.equal((await restore(world, config, archive)).error, undefined);
    assert.equal((await world.ask('CONSUMER.INFO.S.C')).error?.err_code, 10014);
    assert.equal((await world.ask('STREAM.INFO.S')).state?.last_seq, 300);
  }));

test('what is wrong with a backup is told, and nothing of it stays', () =>
  new ApiWorld().run(async (world) => {
    const config = await fill(world, 'file');
    const archive = await backUp(world);
    await world.ask('STREAM.DELETE.S');
    const wrong: [string, Buffer, RegExp][] = [
      ['cut off', archive.subarray(0, archive.length - 50), /restore failed: .*(cut|trunc)/],
      ['a wrong sum', flipped(archive, 15), /restore failed: .*checksum/],
      ['no archive', Buffer.alloc(3000, 7), /restore failed/],
      ['no archive at all', Buffer.alloc(0), /restore failed/],
      ['a tar of nothing', encodeS2Stream(Buffer.alloc(1024)), /restore failed/],
    ];
    for (const [what, bytes, error] of wrong) {
      const answer = await restore(world, config, bytes);
      assert.equal(answer.error?.err_code, 10062, what);
      assert.match(answer.error.description, error, what);
      assert.equal((await world.ask('STREAM.INFO.S')).error?.err_code, 10059, what);
      assert.deepEqual(world.platform.disk.namesSync('/store/A/streams'), [], what);
    }
    assert.equal((await restore(world, config, archive)).error, undefined);
  }));

function flipped(bytes: Buffer, at: number): Buffer {
  const copy = Buffer.from(bytes);
  copy[at]! ^= 4;
  return copy;
}

for (const how of ['restart', 'crash', 'silence'] as const) {
  test(`of a restore that is not finished nothing stays after a ${how}`, () =>
    new ApiWorld().run(async (world) => {
      const config = await fill(world, 'file');
      const archive = await backUp(world);
      await world.ask('STREAM.DELETE.S');
      const subject = await begin(world, config);
      await world.request(subject, archive.subarray(0, archive.length - 10));
      assert.equal((await world.ask('STREAM.INFO.S')).error?.err_code, 10059);
      assert.equal((await world.ask('STREAM.CREATE.S', config)).error?.err_code, 10058);
      if (how === 'silence') await world.sleep(20_000);
      else await world[how]();
      assert.deepEqual(world.platform.disk.namesSync('/store/A/streams'), []);
      assert.equal((await world.ask('STREAM.CREATE.S', config)).error, undefined);
    }));
}

test('what came to be meanwhile stands in the way', () =>
  new ApiWorld().run(async (world) => {
    const config = await fill(world, 'file');
    const archive = await backUp(world);
    assert.equal((await world.ask('STREAM.RESTORE.S', { config })).error?.err_code, 10130);
    await world.ask('STREAM.DELETE.S');
    const [subject, second] = [await begin(world, config), await begin(world, config)];
    await world.request(subject, archive);
    const refused: ApiReply = JSON.parse((await world.request(second, archive)).text);
    assert.equal(refused.error?.err_code, 10130);
    await world.ask('STREAM.CREATE.T', { name: 'T', subjects: ['s.*'] });
    const last: ApiReply = JSON.parse((await world.request(subject, Buffer.alloc(0))).text);
    assert.equal(last.error?.err_code, 10065);
    assert.deepEqual(world.platform.disk.namesSync('/store/A/streams'), ['T']);
  }));

test('a restore under way ends with the JetStream of its account, as a whole or without a trace', () =>
  new ApiWorld().run(async (world) => {
    const config = await fill(world, 'file');
    const archive = await backUp(world);
    const half = archive.subarray(0, archive.length / 2);
    const [done, undone] = [new Set<number>(), new Set<number>()];
    for (let ms = 0; ms < 30; ms += 1.5) {
      await world.ask('STREAM.DELETE.S');
      const subject = await begin(world, config);
      const answers = [half, archive.subarray(half.length), Buffer.alloc(0)].map((chunk) =>
        world.request(subject, chunk),
      );
      await world.sleep(ms);
      await world.offAndOn();
      const told = (await Promise.all(answers)).map(({ text }) => text);
      const last: ApiReply = JSON.parse(told[2] as string);
      const { state } = await world.ask('STREAM.INFO.S');
      if (last.error === undefined) assert.equal(state?.messages, 295);
      else {
        assert.deepEqual(world.platform.disk.namesSync('/store/A/streams'), []);
        assert.equal(world.client.publish('s.a', Buffer.alloc(0)), 0);
      }
      (last.error === undefined ? done : undone).add(ms);
    }
    assert.ok(done.size > 0 && undone.size > 0);
  }));

test('a stream that is made while a restore ends does not get between it and its name', () =>
  new ApiWorld().run(async (world) => {
    const config = await fill(world, 'file');
    const archive = await backUp(world);
    for (let ms = 0; ms < 12; ms += 0.5) {
      await world.ask('STREAM.DELETE.S');
      const subject = await begin(world, config);
      await world.request(subject, archive);
      const restored = world.request(subject, Buffer.alloc(0));
      await world.sleep(ms);
      const other = await world.ask('STREAM.CREATE.S', { ...config, max_msgs: 7 });
      const { error }: ApiReply = JSON.parse((await restored).text);
      // One of them has the name.
      assert.equal(error === undefined, other.error !== undefined);
      const { state } = await world.ask('STREAM.INFO.S');
      assert.equal(state?.messages, error === undefined ? 295 : 0);
    }
  }));

test('a backup of an older server, the files of the stream in a tar', (t) =>
  new ApiWorld().run(async (world) => {
    const directory = join(projectRoot, 'test/fixtures/store/consumers/jetstream/$G/streams/CONS');
    const made = spawnSync('tar', ['-cf', '-', 'meta.inf', 'meta.sum', 'msgs', 'obs'], {
      cwd: directory,
    });
    if (made.status !== 0) return t.skip('no tar here');
    const { Created, ...config } = JSON.parse(readFileSync(join(directory, 'meta.inf'), 'utf8'));
    const archive = encodeS2Stream(made.stdout);
    const answer = await restore(world, config, archive);
    assert.equal(answer.error, undefined);
    assert.equal(answer.created, Created);
    assert.equal(answer.state?.messages, 20);
    const names = (await world.ask('CONSUMER.NAMES.CONS')).consumers;
    assert.deepEqual(names, readdirSync(join(directory, 'obs')).sort());
    const { delivered, ack_floor, num_ack_pending } = await world.ask('CONSUMER.INFO.CONS.push');
    assert.deepEqual([delivered?.stream_seq, ack_floor?.stream_seq, num_ack_pending], [20, 8, 12]);
    await world.crash();
    assert.equal((await world.ask('STREAM.INFO.CONS')).state?.messages, 20);
    await world.ask('STREAM.DELETE.CONS');
    const other = await restore(world, { ...config, storage: 'memory' }, archive);
    assert.equal(other.error?.description, 'restore failed: unexpected content');
  }));

test('a backup of a busy older server, whose index and consumers are newer than its blocks', (t) =>
  new ApiWorld().run(async (world) => {
    const cwd = mkdtempSync(join(tmpdir(), 'tnatsd-busy-'));
    t.after(() => rmSync(cwd, { recursive: true }));
    const fixture = 'test/fixtures/store/consumers/jetstream/$G/streams/CONS';
    cpSync(join(projectRoot, fixture), cwd, { recursive: true });
    const block = readFileSync(join(cwd, 'msgs/1.blk'));
    let end = 0;
    for (let n = 0; n < 19; n++) end += block.readUInt32LE(end) & 0x7fffffff;
    truncateSync(join(cwd, 'msgs/1.blk'), end);
    const files = ['meta.inf', 'meta.sum', 'msgs/1.blk', 'msgs/index.db', 'obs'];
    const made = spawnSync('tar', ['-cf', '-', ...files], { cwd });
    if (made.error !== undefined) return t.skip('no tar here');
    const { Created: _, ...config } = JSON.parse(readFileSync(join(cwd, 'meta.inf'), 'utf8'));
    const { state } = await restore(world, config, encodeS2Stream(made.stdout));
    // A message that counted as lost would keep its sequence.
    assert.deepEqual([state?.messages, state?.last_seq], [19, 19]);
    const { delivered, ack_floor } = await world.ask('CONSUMER.INFO.CONS.push');
    assert.deepEqual([delivered?.stream_seq, ack_floor?.stream_seq], [19, 8]);
  }));

test('a backup ends when its receiver is gone or silent', () =>
  new ApiWorld().run(async (world) => {
    await fill(world, 'file');
    let end = '';
    const sub = world.client.subscribe('backup', (_subject, _reply, header, payload) => {
      if (payload.length === 0) end = header?.latin1Slice() ?? '';
    });
    const request = { deliver_subject: 'backup', chunk_size: 1024, window_size: 1024 };
    await world.ask('STREAM.SNAPSHOT.S', request);
    await world.sleep(10_000);
    assert.match(end, /^NATS\/1\.0 408 No Flow Response/);
    world.client.unsubscribe(sub);
    await world.ask('STREAM.SNAPSHOT.S', request);
    await world.sleep(10_000);
    assert.equal(world.account.snapshots, 0);
  }));
