import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from '../../base/test-support/fast-check.ts';
import { SimRandom } from '../../platform/sim/sim-random.ts';
import { StoredMsg } from '../stored-msg.ts';
import { MessageLog } from './message-log.ts';

/** Appends and removals by the thousand, so that slabs end, thin out, join and go. */
function exercise(seed: number, payloadMax: number, keepOneIn: number): void {
  const random = new SimRandom(seed);
  const log = new MessageLog();
  const model = new Map<number, string>();
  const into = new StoredMsg();
  let last = 0;
  for (let round = 0; round < 12; round++) {
    for (let i = random.below(1500); i > 0; i--) {
      last += 1 + (random.below(20) === 0 ? random.below(5) : 0);
      const payload = String.fromCharCode(97 + random.below(26)).repeat(random.below(payloadMax));
      log.append(last, `s.${last % 7}`, undefined, Buffer.from(payload), 1, last, 0);
      log.before = last - 1;
      model.set(last, payload);
    }
    for (const sequence of [...model.keys()]) {
      if (random.below(keepOneIn) === 0 || random.below(3) === 0) continue;
      assert.ok(log.find(sequence));
      log.remove(random.below(2) === 0);
      model.delete(sequence);
      assert.ok(!log.find(sequence));
    }
    compare(log, model, last, into);
  }
  const cut = last >> 1;
  log.truncate(cut);
  for (const sequence of [...model.keys()]) if (sequence > cut) model.delete(sequence);
  compare(log, model, last, into);
  for (const sequence of model.keys()) {
    assert.ok(log.find(sequence));
    log.remove(false);
  }
  assert.ok(log.bytes < 600_000, `an empty log has ${log.bytes} bytes`);
}

function compare(log: MessageLog, model: Map<number, string>, last: number, into: StoredMsg): void {
  const live = [...model.keys()];
  let at = log.next(0);
  let bytes = 0;
  for (const sequence of live) {
    assert.equal(at, sequence);
    log.load(into);
    assert.equal(into.payload().toString(), model.get(sequence));
    assert.equal(into.subject(), `s.${sequence % 7}`);
    assert.equal(log.before, sequence - 1);
    bytes += into.payloadSize + 100;
    at = log.next(at + 1);
  }
  assert.equal(at, -1);
  for (let i = live.length - 1, back = log.previous(last + 5); i >= 0; i--) {
    assert.equal(back, live[i]);
    back = log.previous(back - 1);
  }
  for (const from of [0, 1, last >> 2, last >> 1, last, last + 1]) {
    const above = live.filter((sequence) => sequence >= from);
    assert.equal(log.count(from, last), above.length);
    assert.equal(log.firstSince(1, from), above[0] ?? -1);
    let missing = from;
    while (model.has(missing)) missing++;
    assert.equal(log.nextMissing(from), missing);
  }
  assert.ok(log.bytes < 4 * bytes + 800_000, `${log.bytes} bytes for ${bytes}`);
}

test('the log keeps what is not removed, in memory that follows it', async () => {
  const parameters = fc.tuple(fc.nat(), fc.constantFrom(8, 300, 3000), fc.constantFrom(2, 5, 400));
  await fc.assert(
    fc.property(parameters, ([seed, payloadMax, keepOneIn]) => {
      exercise(seed, payloadMax, keepOneIn);
    }),
    { numRuns: 12 },
  );
});

test('a message larger than a slab has one of its own', () => {
  const log = new MessageLog();
  const into = new StoredMsg();
  log.append(1, 'a', undefined, Buffer.alloc(100, 'a'), 1, 1, 0);
  log.append(2, 'b', undefined, Buffer.alloc(3_000_000, 'b'), 1, 2, 0);
  log.append(3, 'c', undefined, Buffer.alloc(100, 'c'), 1, 3, 0);
  for (const sequence of [1, 2, 3]) {
    assert.ok(log.find(sequence));
    log.load(into);
    assert.equal(into.payload()[0], 96 + sequence);
  }
  assert.ok(log.find(2));
  log.remove(false);
  assert.ok(log.bytes < 700_000);
});
