import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setNanos } from '../../base/nanos.ts';
import { SimRandom } from '../../platform/sim/sim-random.ts';
import { SimTime } from '../../platform/sim/sim-time.ts';
import { SimTrace } from '../../platform/sim/sim-trace.ts';
import { StoredMsg } from '../stored-msg.ts';
import type { NewMsg, StoreConfig, StoreListener } from '../stream-store.ts';
import { MemoryCommitter } from '../test-support/memory-committer.ts';
import { plainConfig } from '../test-support/plain-config.ts';
import { type MemoryStreamStore, openMemoryStore } from './memory-store.ts';

const config: StoreConfig = { ...plainConfig, allowMsgTtl: true, allowMsgSchedules: true };

function msg(subject: string, payload = 'x', extra: Partial<NewMsg> = {}): NewMsg {
  const time = { hi: 0, lo: 0 };
  setNanos(time, 1_800_000_000, 0);
  return {
    subject,
    header: undefined,
    payload: Buffer.from(payload),
    timeHi: time.hi,
    timeLo: time.lo,
    expiresSeconds: 0,
    scheduleHi: 0,
    scheduleLo: 0,
    sequence: 0,
    ...extra,
  };
}

class Heard implements StoreListener {
  readonly calls: string[] = [];
  onStored(sequence: number, subject: string, size: number): void {
    this.calls.push(`stored ${sequence} ${subject} ${size}`);
  }
  onRemoved(sequence: number, subject: string, size: number, reason: string): void {
    this.calls.push(`removed ${sequence} ${subject} ${size} ${reason}`);
  }
  onMarkerDue(subject: string): void {
    this.calls.push(`marker ${subject}`);
  }
  onCommitted(): void {
    this.calls.push('committed');
  }
  onFailed(error: Error): void {
    this.calls.push(`failed ${error.message}`);
  }
  onDamage(): void {
    this.calls.push('damage');
  }
  take(): string[] {
    return this.calls.splice(0);
  }
}

async function open(changes: Partial<StoreConfig> = {}) {
  const time = new SimTime(new SimRandom(1), new SimTrace());
  const committer = new MemoryCommitter(time);
  const heard = new Heard();
  const store: MemoryStreamStore = await openMemoryStore(
    { committer, clock: time, scheduler: time },
    { ...config, ...changes },
    heard,
  );
  return { store, heard, committer, time };
}

test('a message is seen when its turn has ended', async () => {
  const { store, heard, time } = await open();
  const into = new StoredMsg();
  assert.equal(store.stage(msg('a.b', 'hello')), 1);
  assert.equal(store.stagedLastSequence, 1);
  assert.equal(store.stagedMatch('a.*'), 1);
  assert.equal(store.read(1, into), 'none');
  assert.equal(store.state().msgs, 0);
  time.turn();
  assert.equal(store.read(1, into), 'ok');
  assert.equal(into.subject(), 'a.b');
  assert.equal(into.payload().toString(), 'hello');
  assert.equal(store.state().bytes, 24);
  assert.deepEqual(heard.take(), ['stored 1 a.b 24', 'committed']);
});

test('a failed group leaves nothing but its sequences', async () => {
  const { store, heard, committer, time } = await open();
  store.stage(msg('a'));
  time.turn();
  store.stage(msg('b'));
  store.stageRemove(1, 'delete');
  committer.failNext = new Error('no');
  const settled = store.settled();
  time.turn();
  await assert.rejects(settled, /no/);
  assert.deepEqual(heard.take(), ['stored 1 a 18', 'committed', 'failed no']);
  assert.equal(store.state().msgs, 1);
  assert.equal(store.stage(msg('c')), 3);
  time.turn();
  const ranges: number[][] = [];
  store.deletedRanges((first, last) => ranges.push([first, last]) > 0);
  assert.deepEqual(ranges, [[2, 2]]);
});

test('the last message of a subject that expires asks for a marker', async () => {
  const { store, heard, time } = await open({ subjectDeleteMarkerTtlNs: 1_000_000_000n });
  store.stage(msg('a', '', { expiresSeconds: 1_800_000_001 }));
  store.stage(msg('b', '', { expiresSeconds: 1_800_000_001 }));
  store.stage(msg('b', '', { expiresSeconds: 1_800_000_005 }));
  time.turn();
  heard.take();
  assert.equal(store.nextExpiryMs(), 1_800_000_001_000);
  const now = { hi: 0, lo: 0 };
  setNanos(now, 1_800_000_001, 0);
  assert.equal(store.expire(now.hi, now.lo), false);
  time.turn();
  assert.deepEqual(heard.take(), [
    'removed 1 a 17 ttl',
    'removed 2 b 17 ttl',
    'marker a',
    'committed',
  ]);
  assert.equal(store.nextExpiryMs(), 1_800_000_005_000);
});

test('who may replace a message is not told before purges and new limits have taken theirs', async () => {
  const discardNew = { ...config, discard: 'new' as const, maxMsgs: 2, maxMsgsPerSubject: 1 };
  const { store, time } = await open({ ...discardNew, discard: 'old' });
  for (const subject of ['a', 'b', 'c']) store.stage(msg(subject));
  // The old limit takes a.
  void store.updateConfig(discardNew);
  assert.equal(store.refusal('a', 0, 1), 'maxMsgs');
  time.turn();
  assert.equal(store.refusal('b', 0, 1), undefined);
  void store.updateConfig({ ...discardNew, maxMsgs: 1 });
  time.turn();
  void store.purge({ filter: 'b', below: 0, keep: 0 });
  assert.equal(store.refusal('b', 0, 1), 'maxMsgs');
  time.turn();
  assert.equal(store.refusal('b', 0, 1), 'maxMsgs');
  assert.equal(store.refusal('c', 0, 1), undefined);
});
