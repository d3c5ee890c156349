import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '../../platform/sim/sim-random.ts';
import { type MlDsaPair, mlDsaPairOf, verifyMlDsa } from './ml-dsa.ts';

test('two signatures of the same data differ, and follow from the randomness of the platform', () => {
  const newPair = (): MlDsaPair => mlDsaPairOf('ML-DSA-44', Buffer.alloc(32), new SimRandom(1));
  const [pair, data] = [newPair(), Buffer.from('nonce')];
  const [first, second] = [pair.sign(data), pair.sign(data)];
  assert.ok(!first.equals(second));
  for (const one of [first, second]) assert.ok(verifyMlDsa('ML-DSA-44', pair.bytes, data, one, ''));
  assert.ok(newPair().sign(data).equals(first));
});
