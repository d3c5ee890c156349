/** When a batch waits for more, with publishers that are numbers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BatchPace } from './batch-pace.ts';

/** Batches that take a millisecond. */
class Publishers {
  readonly one = { waitingBytes: 0, collect() {}, onCommitted() {}, onFailed() {} };
  private nowMs = 0;
  readonly pace = new BatchPace(() => this.nowMs);

  wait(): number {
    return this.pace.waitMs([this.one]);
  }

  /** A batch takes what waits; meanwhile `more` is staged. */
  group(more: number, waited = false): void {
    this.pace.begin([this.one], waited);
    this.one.waitingBytes = more;
    this.nowMs += 1;
    this.pace.end([this.one]);
  }
}

test('a group waits until those whose messages ended with the last one have sent again', () => {
  const all = new Publishers();
  all.one.waitingBytes = 600;
  assert.equal(all.wait(), 0, 'nothing is known yet');
  all.group(1400);
  assert.equal(all.wait(), 0.2);
  assert.equal(all.pace.isReady(), false);
  all.one.waitingBytes = 1950;
  assert.equal(all.pace.isReady(), true);
  assert.equal(all.wait(), 0);
});

test('one publisher who awaits each acknowledgement never waits', () => {
  const all = new Publishers();
  for (let i = 0; i < 10; i++) {
    all.one.waitingBytes = 166;
    assert.equal(all.wait(), 0);
    all.group(0);
  }
});

test('with enough staged nobody waits, nor after waits in vain, but for a try now and then', () => {
  const all = new Publishers();
  all.one.waitingBytes = 1000;
  all.group(64 << 10);
  assert.equal(all.wait(), 0);
  let waits = 0;
  for (let i = 0; i < 200; i++) {
    all.one.waitingBytes = i % 2 === 0 ? 1000 : 10;
    const waited = all.wait() > 0;
    if (waited) waits++;
    all.group(0, waited);
  }
  assert.ok(waits > 4 && waits < 20, `${waits} waits`);
});
