/** What every `Bucket` must do. It begins and ends with an empty one. */
import assert from 'node:assert/strict';
import type { Bucket } from '../../src/s3/bucket.ts';

export const whole = { bytesMax: 64 * 1024 * 1024 };

/** No two of its pieces of 251 bytes are equal, so bytes from a wrong place are noticed. */
export function patternOf(length: number): Buffer {
  const bytes = Buffer.alloc(length, 'abcdefghijklmnopqrstuvw');
  for (let at = 0; at + 4 <= length; at += 251) bytes.writeUInt32BE(at, at);
  return bytes;
}

export async function listedKeys(bucket: Bucket, prefix: string): Promise<string[]> {
  return (await bucket.list(prefix)).map(({ key }) => key).sort();
}

export async function assertBucketContract(bucket: Bucket): Promise<void> {
  assert.deepEqual(await bucket.list(''), []);
  const body = patternOf(700_000);
  await bucket.put('a/1', body);
  assert.ok(body.equals(await bucket.get('a/1', whole)));
  for (const [offset, length] of [
    [0, 1],
    [300_000, 131_072],
    [699_999, 1],
    [0, 700_000],
  ] as const) {
    const found = await bucket.get('a/1', { offset, length });
    assert.ok(found.equals(body.subarray(offset, offset + length)), `${length} at ${offset}`);
  }
  await assert.rejects(bucket.get('a/1', { offset: 699_990, length: 11 }), { kind: 'invalid' });
  await assert.rejects(bucket.get('a/1', { offset: 700_000, length: 1 }), { status: 416 });
  await assert.rejects(bucket.get('a/1', { bytesMax: 699_999 }), { kind: 'too_large' });
  const missing = { kind: 'missing', code: 'NoSuchKey', status: 404, isTransient: false };
  await assert.rejects(bucket.get('a/none', whole), missing);
  await assert.rejects(bucket.get('a/none', { offset: 0, length: 1 }), missing);

  const others = ['a/2', 'a/3', 'a/4', 'a/5', 'ab/1', "b c/ü+&=?#%41(*)!'~"];
  for (const key of others) await bucket.put(key, Buffer.from(key));
  await bucket.put('empty', Buffer.alloc(0));
  for (const key of others) assert.equal((await bucket.get(key, whole)).toString(), key);
  assert.equal((await bucket.get('empty', whole)).length, 0);
  const all = ['a/1', ...others, 'empty'];
  assert.deepEqual(await listedKeys(bucket, ''), all);
  assert.deepEqual(await listedKeys(bucket, 'a/'), all.slice(0, 5));
  const after = (await bucket.list('a/', undefined, 'a/2-')).map(({ key }) => key);
  assert.deepEqual(after.sort(), all.slice(2, 5));
  assert.deepEqual(await listedKeys(bucket, 'b c/'), others.slice(-1));
  assert.deepEqual(await bucket.list('a/1'), [{ key: 'a/1', size: 700_000 }]);

  for (const key of [...all, 'a/1', 'never']) await bucket.delete(key);
  await assert.rejects(bucket.get('a/1', whole), missing);
  assert.deepEqual(await bucket.list(''), []);
}
