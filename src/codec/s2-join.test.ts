import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from '../base/test-support/fast-check.ts';
import { decodeS2Block, plainDecodeS2Block } from './s2-block.ts';
import { JoinedS2Block } from './s2-join.ts';

test('a joined block decodes to all of its parts', async () => {
  const part = fc
    .tuple(fc.string({ maxLength: 30 }), fc.nat(3000))
    .map(([text, times]) => Buffer.from(text.repeat(times)));
  await fc.assert(
    fc.property(fc.array(part), (parts) => {
      const joined = new JoinedS2Block();
      for (const one of parts) joined.add(one);
      const all = Buffer.concat(parts);
      assert.ok(decodeS2Block(joined.finish(), all.length).equals(all));
      assert.ok(plainDecodeS2Block(joined.finish()).equals(all));
    }),
  );
});
