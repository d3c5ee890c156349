import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HighwayKey, withHash } from '../../codec/highway-hash.ts';
import { decodeEarlyFiles, endBytes, FrameBuilder } from './early-format.ts';

const builder = new FrameBuilder('run');

/** Each frame has one entry, which is its number. */
function fileOf(neededFrom: number, ...numbers: number[]): Buffer {
  const frames = numbers.map((number) => {
    builder.add(1, Buffer.from(`${number}`));
    return Buffer.from(builder.take(number, neededFrom).subarray(0, -endBytes));
  });
  return Buffer.concat([...frames, builder.end]);
}

function decoded(...files: (Buffer | undefined)[]): [string, boolean] {
  const { entries, isComplete } = decodeEarlyFiles('run', files, true);
  return [(entries.get(1) ?? []).join(''), isComplete];
}

test('frames behind a gap are used only if the journal has what is missing', () => {
  assert.deepEqual(decoded(fileOf(0, 0, 1), fileOf(0, 2, 3)), ['0123', true]);
  assert.deepEqual(decoded(fileOf(0, 0), fileOf(0, 2, 3)), ['0', false]);
  assert.deepEqual(decoded(undefined, fileOf(0, 2, 3)), ['', false]);
  assert.deepEqual(decoded(undefined, fileOf(2, 2, 3)), ['23', false]);
  assert.deepEqual(decoded(fileOf(2, 4), fileOf(2, 2, 3)), ['423', true]);
});

test('a frame of version 0.7.0 has no place, and is used only in the same boot', () => {
  const content = Buffer.from('09000000010000000100000078', 'hex');
  const frame = withHash(HighwayKey.from('tnatsd early log 1 run'), [content]);
  const files = [Buffer.concat([...frame, builder.end]), builder.end];
  assert.deepEqual(decoded(...files), ['x', true]);
  assert.equal(decodeEarlyFiles('run', files, false).entries.size, 0);
  assert.equal(decodeEarlyFiles('run', [fileOf(0, 0), builder.end], false).entries.size, 1);
});
