import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { nodeDisk } from '../node/node-disk.ts';
import type { WorkerHandler } from '../worker.ts';
import { taskBytesMax } from './file-tasks.ts';
import { FileThread } from './file-thread.ts';
import { fileThreadPace } from './on-demand-thread.ts';

function rig() {
  const world = {
    nowMs: 0,
    started: 0,
    ended: 0,
    posted: [] as unknown[][],
    handler: undefined as WorkerHandler | undefined,
  };
  const due = { turn: [] as (() => void)[], timer: [] as (() => void)[] };
  const thread = new FileThread({
    clock: { monotonicMs: () => world.nowMs },
    timers: { after: (_ms, callback) => ({ clear() {}, at: due.timer.push(callback) }) },
    scheduler: { endOfTurn: (callback) => void due.turn.push(callback) },
    workers: {
      start(_source, handler) {
        world.started++;
        world.handler = handler;
        return {
          post: (tasks) => void world.posted.push(tasks as unknown[]),
          terminate: () => {
            world.ended++;
          },
        };
      },
    },
  });
  const pass = (what: keyof typeof due): void => {
    for (const callback of due[what].splice(0)) callback();
  };
  const wake = (): void => {
    for (let i = 0; i < fileThreadPace.tasks; i++) assert.equal(thread.run('stat', 'x'), undefined);
    world.handler!.onMessage([]);
    world.posted.length = 0;
  };
  return { world, thread, pass, wake };
}

test('a task now and then starts no thread', () => {
  const { world, thread } = rig();
  for (; world.nowMs < 60_000; world.nowMs += 20) assert.equal(thread.run('stat', 'x'), undefined);
  assert.equal(world.started, 0);
});

test('the tasks of a turn are one message, and the thread ends after a rest', async () => {
  const { world, thread, pass, wake } = rig();
  wake();
  const [names, missing] = [thread.run('readdir', 'a')!, thread.run('readdir', 'b')!];
  pass('turn');
  assert.deepEqual(world.posted, [
    [
      ['readdir', 'a'],
      ['readdir', 'b'],
    ],
  ]);
  for (let i = 0; i < 3; i++) pass('timer');
  assert.equal(world.ended, 0);
  world.handler!.onMessage([{ value: ['x'] }, { error: { message: 'no', code: 'ENOENT' } }]);
  assert.deepEqual(await names, ['x']);
  await assert.rejects(missing, { message: 'no', code: 'ENOENT' });
  pass('timer');
  assert.equal(world.ended, 1);
  assert.equal(thread.run('stat', 'x'), undefined);
});

test('a thread that dies fails its tasks, and no other is started', async () => {
  const { world, thread, wake } = rig();
  wake();
  const task = thread.run('stat', 'x')!;
  world.handler!.onExit(new Error('gone'));
  await assert.rejects(task, { code: 'EIO' });
  for (let i = 0; i < 1000; i++) assert.equal(thread.run('stat', 'x'), undefined);
  assert.equal(world.started, 1);
});

test('the real disk answers with its thread as without', {
  skip: process.platform === 'win32',
}, async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'tnatsd-thread-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const [small, large, none] = ['small', 'large', 'none/below'].map((name) =>
    join(folder, name),
  ) as [string, string, string];
  writeFileSync(small, 'text');
  writeFileSync(large, Buffer.alloc(taskBytesMax + 1, 7));
  const told = (work: Promise<unknown>) =>
    work.catch(({ code, syscall, message }) => ({ code, syscall, message }));
  const answers = () =>
    Promise.all([
      ...[small, large, none, folder].map((path) => told(nodeDisk.readFile(path))),
      ...[small, none, `${small}/below`].map((path) => told(nodeDisk.stat(path))),
      ...[folder, none].flatMap((path) => [
        told(nodeDisk.readdir(path)),
        told(nodeDisk.mkdir(path)),
      ]),
    ]);
  const without = await answers();
  const replace = () => nodeDisk.writeAndRename!(`${small}.tmp`, small, Buffer.from('text'), 0o600);
  let replaced = replace();
  for (; replaced === undefined; replaced = replace()) await sleep(1);
  await replaced;
  assert.equal(statSync(small).mode & 0o777, 0o600);
  assert.deepEqual(readdirSync(folder).sort(), ['large', 'small']);
  const sameTime = (all: unknown[]) => all.with(4, { ...(all[4] as object), mtimeMs: 0 });
  assert.deepEqual(sameTime(await answers()), sameTime(without));
});
