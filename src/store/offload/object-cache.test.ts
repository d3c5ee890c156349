import assert from 'node:assert/strict';
import { test } from 'node:test';
import { storeSizes } from '../sizes.ts';
import { CacheShare, ObjectCache } from './object-cache.ts';

test('a stream that reads much cannot push out what another one has', () => {
  const cache = new ObjectCache();
  const [modest, greedy] = [new CacheShare(cache), new CacheShare(cache)];
  const add = (share: CacheShare, count: number): void => {
    for (let i = 0; i < count; i++) {
      share.touch({ memoryBytes: storeSizes.objectCacheBytes / 64, onEvicted() {} });
      share.trim();
    }
  };
  const shares = (): number[] =>
    [modest, greedy].map(({ bytes }) => (64 * bytes) / storeSizes.objectCacheBytes);
  add(modest, 10);
  add(greedy, 1000);
  assert.deepEqual(shares(), [10, 54]);
  add(modest, 1000);
  assert.deepEqual(shares(), [32, 32]);
  assert.equal(cache.sweep() + cache.sweep(), storeSizes.objectCacheBytes);
});
