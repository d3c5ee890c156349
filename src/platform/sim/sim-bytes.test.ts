import assert from 'node:assert/strict';
import { test } from 'node:test';
import { frozenCopy, SimBytes } from './sim-bytes.ts';
import { SimRandom } from './sim-random.ts';

test('bytes read as those of a plain buffer after any writes, cuts and flipped bits', () => {
  const random = new SimRandom(1);
  for (let round = 0; round < 200; round++) {
    const [bytes, copy, model] = [new SimBytes(), new SimBytes(), Buffer.alloc(200)];
    let length = 0;
    for (let step = 0; step < 12; step++) {
      const at = random.below(100);
      const kind = random.pick(['zeros', 'zeros', 'data', 'resize', 'flip']);
      if (kind === 'resize') {
        bytes.resize(at);
        model.fill(0, at);
        length = at;
      } else if (kind === 'flip') {
        bytes.flipBit(8 * at);
        if (at < length) model[at]! ^= 1;
      } else {
        const data = Buffer.alloc(random.between(1, 99));
        if (kind === 'data') data.fill(step + 1, random.below(data.length));
        bytes.write(at, frozenCopy(data));
        length = Math.max(length, at + data.copy(model, at));
      }
      copy.copyFrom(bytes);
      for (const one of [bytes, copy]) {
        const [from, into] = [random.below(50), Buffer.alloc(200, 0xff)];
        assert.deepEqual(into.subarray(0, one.read(from, into)), model.subarray(from, length));
      }
    }
  }
});
