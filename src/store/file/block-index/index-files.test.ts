import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { CommitFile } from '../../committer.ts';
import { Block } from '../block.ts';
import { emptyFacts, type IndexHead } from './format.ts';
import { describesFile } from './index-files.ts';

const ending = Buffer.from('checksum');
const fileBytes = 60;

function blockThatBegins(front: string): Block {
  const bytes = Buffer.alloc(fileBytes);
  bytes.write(front, 'latin1');
  ending.copy(bytes, fileBytes - ending.length);
  const read: CommitFile['read'] = async (to, offset, length, position) =>
    bytes.copy(to, offset, position, position + length);
  return Object.assign(new Block('S', 1, { read } as CommitFile, 0), { size: fileBytes });
}

function headOf(plainBytes: number): IndexHead {
  const facts = { ...emptyFacts(), fileBytes, plainBytes };
  return { facts, ending, starts: [], floors: [], pieces: undefined, filter: Buffer.alloc(4) };
}

test('an index does not describe another form of its block with the same length and last record', async () => {
  const blocks = ['\x1e\0\0\0', 'cmpS\x64', 'cmp\x01\x65'].map(blockThatBegins);
  const fits = (plainBytes: number) =>
    Promise.all(blocks.map((block) => describesFile(headOf(plainBytes), block)));
  assert.deepEqual(await fits(fileBytes), [true, false, false]);
  assert.deepEqual(await fits(0x64), [false, true, false]);
  assert.deepEqual(await fits(0x65), [false, false, true]);
});
