import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeStrictly } from '../../../base/go-struct-decode.ts';
import type { Lineage } from '../../../store/lineage.ts';
import { streamConfigShape } from '../../config/config-shapes.ts';
import { decodeLoggedConfig, encodeLoggedConfig } from '../logged-config.ts';
import { erasedIndexOf, withErasedIndex } from './logged-erasure.ts';
import { withLineage } from './logged-offload.ts';

const config = Buffer.from('{"name":"S","description":"Grüße $1"}');

for (const json of [config, withLineage(config, {} as Lineage)]) {
  test(`the index of an erasure changes nothing for a version that reads only ${json.toString()}`, () => {
    const plain = encodeLoggedConfig({ term: 1, position: { term: 2, index: 3 }, json });
    const annex = withErasedIndex(withErasedIndex(plain, 7), 12)!;
    assert.deepEqual([erasedIndexOf(plain), erasedIndexOf(annex)], [0, 12]);
    const read = decodeLoggedConfig(annex)!.json;
    assert.equal(read.toString().replace('"name":"erased.12",', ''), json.toString());
    assert.equal(read.includes('{"name":"lineage.'), json !== config);
    assert.deepEqual(
      decodeStrictly(read, streamConfigShape),
      decodeStrictly(config, streamConfigShape),
    );
  });
}
