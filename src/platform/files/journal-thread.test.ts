import assert from 'node:assert/strict';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { nodeWorkers } from '../node/node-worker.ts';
import type { WorkerHandler, WorkerLink, Workers } from '../worker.ts';
import { JournalThread } from './journal-thread.ts';

/** `rest` lets the time of one rest pass. */
function rig(workers: Workers) {
  const due: (() => void)[] = [];
  const thread = new JournalThread({
    workers,
    clock: { monotonicMs: () => 0 },
    timers: { after: (_ms, callback) => ({ clear() {}, at: due.push(callback) }) },
  });
  const rest = (): void => {
    for (const callback of due.splice(0)) callback();
  };
  return { thread, rest };
}

test('each write is in its file when it resolves, also after the thread has ended and begun again', async (t) => {
  const folder = mkdtempSync(`${tmpdir()}/journal-thread-`);
  const [fd, descriptor] = [openSync(`${folder}/journal`, 'w'), openSync(`${folder}/note`, 'w')];
  const links: WorkerLink[] = [];
  t.after(() => {
    for (const link of links) link.terminate();
    for (const one of [fd, descriptor]) closeSync(one);
    rmSync(folder, { recursive: true });
  });
  const { thread, rest } = rig({
    start: (source, handler) => links[links.push(nodeWorkers.start(source, handler)) - 1]!,
  });
  for (const round of [1, 2]) {
    for (let count = 0; count < 2000;) {
      const bytes = Buffer.from(`${round} ${count}`.padEnd(8));
      const written = thread.writeAndNote(fd, [bytes, bytes], 0, { descriptor, bytes });
      await (written ?? sleep(1));
      if (written === undefined) continue;
      assert.equal(readFileSync(`${folder}/journal`, 'utf8'), `${bytes}${bytes}`);
      assert.deepEqual(readFileSync(`${folder}/note`), bytes);
      count++;
    }
    const note = { descriptor, bytes: Buffer.of(1) };
    assert.equal(thread.writeAndNote(fd, [Buffer.alloc(256 << 10)], 0, note), undefined);
    assert.equal(links.length, round);
    rest();
    rest();
  }
});

test('a write that hangs keeps its thread, and fails if the thread exits', async () => {
  let handler: WorkerHandler | undefined;
  const { thread, rest } = rig({
    start(_source, given) {
      handler = given;
      return { post() {}, terminate: () => assert.fail('it was ended during a write') };
    },
  });
  const write = () => thread.writeAndNote(-1, [], 0, { descriptor: -1, bytes: Buffer.of(1) });
  while (handler === undefined) assert.equal(write(), undefined);
  handler.onMessage('ready');
  const hanging = write()!;
  rest();
  rest();
  handler.onExit(undefined);
  await assert.rejects(hanging, { code: 'EIO' });
  assert.equal(write(), undefined);
});
