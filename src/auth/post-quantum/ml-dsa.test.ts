import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mlDsaPairOf, verifyMlDsa } from './ml-dsa.ts';

const [pair, data] = [mlDsaPairOf('ML-DSA-44', Buffer.alloc(32)), Buffer.from('nonce')];
const isValid = (signature: Uint8Array, context = ''): boolean =>
  verifyMlDsa('ML-DSA-44', pair.bytes, data, signature, context);

test('two signatures of the same data differ, and both are valid', () => {
  const [first, second] = [pair.sign(data), pair.sign(data)];
  assert.ok(!first.equals(second));
  assert.deepEqual([isValid(first), isValid(second)], [true, true]);
});

test('a signature for another context, or of another form, is refused without an exception', () => {
  const signature = pair.sign(data, 'login');
  assert.deepEqual([isValid(signature, 'login'), isValid(signature)], [true, false]);
  for (const bad of [Buffer.alloc(0), signature.subarray(1), Buffer.alloc(signature.length, 255)])
    assert.equal(isValid(bad, 'login'), false);
});
