import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Leave } from '../committer.ts';
import type { Block } from './block.ts';
import { Remover } from './remover.ts';
import type { StoreCore } from './store-core.ts';

/** A remover whose disk only lists what it is asked to do, and refuses to delete the files in `stuck`. */
function setUp(stuck = new Set()) {
  const steps: string[] = [];
  const disk = {
    unlink: async (path: string) => {
      if (stuck.has(path)) throw Object.assign(new Error('I/O error'), { code: 'EIO' });
      steps.push(path);
    },
    syncDirectory: async () => void steps.push('sync'),
  };
  const committer = { remove: (_paths: string[], leave: Leave) => leave(() => {}) };
  const core = {
    blocks: [],
    guard: { allowsDeleting: () => true },
    cache: { dropSegments: () => {} },
    blockPath: ({ number }: Block) => `${number}.blk`,
    parts: { disk, committer, directory: '' },
  };
  const host = { beforeGap: async () => {}, dropIndex: async () => {}, onDrained: () => {} };
  return { remover: new Remover(core as unknown as StoreCore, host), steps };
}

function block(number: number, tombstones: number): Block {
  const rest = { readers: 0, generation: 0, segments: [], file: { path: '' }, become: () => {} };
  return { number, tombstones, lastSequence: number, ...rest } as unknown as Block;
}

test('a block with tombstones is deleted after the deletion of older ones is durable', async () => {
  const { remover, steps } = setUp();
  for (const one of [block(1, 0), block(4, 6), block(3, 0), block(2, 0), block(5, 0)])
    remover.add(one);
  await remover.idle();
  assert.deepEqual(steps, ['1.blk', 'sync', '2.blk', '3.blk', 'sync', '4.blk', '5.blk', 'sync']);
});

test('a block with tombstones stays as long as the disk refuses to delete an older one', async () => {
  const stuck = new Set(['1.blk']);
  const { remover, steps } = setUp(stuck);
  for (const one of [block(1, 0), block(2, 6), block(3, 0)]) remover.add(one);
  await remover.idle();
  assert.deepEqual(steps.splice(0), ['3.blk', 'sync']);

  stuck.clear();
  remover.add(block(4, 0));
  await remover.idle();
  assert.deepEqual(steps, ['1.blk', 'sync', '2.blk', '4.blk', 'sync']);
  assert.equal(remover.pendingThrough, 0);
});

test('a block with tombstones waits for an older one that the stream still needs', async () => {
  const { remover, steps } = setUp();
  let release = (): void => {};
  const ready = new Promise<void>((resolve) => {
    release = resolve;
  });
  const added = remover.addAfter(block(1, 0), ready);
  remover.add(block(2, 6));
  await remover.idle();
  assert.deepEqual(steps, []);

  release();
  await added;
  await remover.idle();
  assert.deepEqual(steps, ['1.blk', 'sync', '2.blk', 'sync']);
});
