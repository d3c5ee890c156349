import assert from 'node:assert/strict';
import test from 'node:test';
import { decimalOf } from '../base/nanos.ts';
import * as fc from '../base/test-support/fast-check.ts';
import { NumberedReply } from './numbered-reply.ts';

const half = fc.integer({ min: 0, max: 0xffff_ffff });
const count = fc.oneof(fc.nat(20), fc.maxSafeNat());

test('the bytes are those of the text', async () => {
  const reply = new NumberedReply('$JS.ACK.S.C.');
  await fc.assert(
    fc.property(count, count, count, count, half, half, (a, b, c, d, timeHi, timeLo) => {
      reply.set(a, b, c, d, { timeHi, timeLo });
      assert.equal(String(reply), `$JS.ACK.S.C.${a}.${b}.${c}.${decimalOf(timeHi, timeLo)}.${d}`);
    }),
  );
});
