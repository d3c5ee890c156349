import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isText } from '../base/foreign-json.ts';
import { SmallFile } from './small-file.ts';

/** Takes any JSON object, and any lines of which the second is a block, so that only the checksum can refuse a change. */
const file = new SmallFile<object | string>({
  name: 'any.tnatsd',
  ifMissing: 'missing',
  ifDamaged: 'damaged',
  decode(json, text) {
    if (text === '{}' || Object.keys(json).length > 0) return json;
    return /^[^{]+\n\d+\.blk/.test(text) || text === 'group' ? text : undefined;
  },
});

const values = [
  {},
  { isJoining: false, isInDoubt: true },
  { checksum: ['a server with this name'], 'zürich\t': [] },
  { streams: Array.from({ length: 20 }, (_, n) => `tombstone ${n}`) },
  'group',
  'group\n1.blk\n20.blk',
];

test('a missing file has its own rule, unless it must exist', () => {
  assert.equal(file.decode(undefined), 'missing');
  assert.equal(file.decode(undefined, true), 'damaged');
  assert.equal(file.decode(Buffer.alloc(0)), 'damaged');
});

test('the format stays as it is', () => {
  assert.equal(file.encode({ index: 7 }).toString(), '{\t"checksum":\t"1b03b145","index":7}');
  assert.equal(file.encode('group\n1.blk').toString(), 'group\n\t"checksum":\t"e152df4d"\n1.blk');
});

for (const value of values) {
  const text = isText(value) ? value : JSON.stringify(value);
  const name = JSON.stringify(value).slice(0, 40);
  const bytes = file.encode(value);

  test(`${name} is read with and without a checksum`, () => {
    assert.deepEqual(file.decode(bytes), value);
    assert.deepEqual(file.decode(Buffer.from(text)), value);
  });

  test(`an older version finds all of ${name}`, () => {
    const written = bytes.toString();
    if (isText(value)) assert.equal(written.split('\n').toSpliced(1, 1).join('\n'), value);
    else
      assert.deepEqual(
        { ...JSON.parse(written), checksum: 0, ...value },
        { checksum: 0, ...value },
      );
  });

  test(`every flipped bit in ${name} is noticed`, () => {
    for (let bit = 0; bit < 8 * bytes.length; bit++) {
      const changed = Buffer.from(bytes);
      changed[bit >> 3]! ^= 1 << (bit & 7);
      assert.equal(file.decode(changed), 'damaged', `bit ${bit}`);
    }
  });

  test(`every cut of ${name} is noticed, unless it leaves just the first line`, () => {
    for (let length = 0; length < bytes.length; length++) {
      const expected = isText(value) && length === 'group'.length ? 'group' : 'damaged';
      assert.equal(file.decode(bytes.subarray(0, length)), expected, `${length} bytes`);
    }
  });
}
