import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '../../platform/logger.ts';
import { SimRandom } from '../../platform/sim/sim-random.ts';
import { SimTime } from '../../platform/sim/sim-time.ts';
import { SimTrace } from '../../platform/sim/sim-trace.ts';
import { waitingLoginsMax } from '../login-queue.ts';
import { KeySet } from './key-set.ts';
import { keysAgeMsMax, ProviderKeys, pauseMs, refreshMs, wantedKeysMax } from './provider-keys.ts';
import { SignatureQueue, signaturesAtOnce } from './signature-queue.ts';

/** A provider that has the key `a`, and takes 100 ms to respond with the keys that it had when it was asked. */
function setUp() {
  const time = new SimTime(new SimRandom(1), new SimTrace());
  const provider = { ids: ['a'], isDown: false, requests: 0 };
  const warnings: string[] = [];
  const fetch = async (): Promise<KeySet> => {
    const { ids, isDown } = provider;
    provider.requests++;
    await new Promise<void>((resolve) => time.after(100, resolve));
    if (isDown) throw new Error('down');
    return new KeySet(ids.map((kid) => ({ kty: 'EC', kid })));
  };
  const logger = { ...silentLogger, warn: (line: string) => void warnings.push(line) };
  const keys = new ProviderKeys('issuer', fetch, { clock: time, timers: time, logger });
  const look = async (id: string): Promise<string> => {
    const found = await keys.find(id, 'host', () => false);
    return typeof found === 'string' ? found : 'found';
  };
  const find = (id: string) => time.runUntil(look(id));
  keys.refresh();
  return { time, provider, keys, look, find, warnings };
}

test('logins wait for the first fetch, and keys are fetched again every ten minutes', async () => {
  const { time, provider, find } = setUp();
  assert.equal(await find('a'), 'found');
  await time.run(refreshMs - 1000);
  assert.equal(provider.requests, 1);
  provider.ids = ['b'];
  await time.run(2000);
  assert.equal(provider.requests, 2);
  assert.equal(await find('a'), 'unknown');
});

test('a new key is fetched at once, also while an older fetch is running', async () => {
  const { time, provider, find } = setUp();
  provider.ids = ['a', 'b'];
  assert.equal(await find('b'), 'found');
  assert.ok(time.monotonicMs() < 1000);
});

test('a new key that comes during the pause waits for the next fetch, and is not refused', async () => {
  const { time, provider, find } = setUp();
  assert.equal(await find('made-up'), 'unknown');
  const [before, startMs] = [provider.requests, time.monotonicMs()];
  assert.equal(await find('made-up'), 'unknown');
  assert.equal(time.monotonicMs(), startMs);
  provider.ids = ['b'];
  assert.equal(await find('b'), 'found');
  assert.equal(provider.requests, before + 1);
  assert.ok(time.monotonicMs() - startMs >= pauseMs);
});

test('made-up key ids cause one fetch in ten seconds, and do not delay known keys', async () => {
  const { time, provider, look, find } = setUp();
  const results: Promise<string>[] = [];
  for (let i = 0; i < 600; i++) {
    results.push(look(`made-up ${i}`));
    await time.run(100);
  }
  const nowMs = time.monotonicMs();
  assert.equal(await find('a'), 'found');
  assert.equal(time.monotonicMs(), nowMs);
  assert.deepEqual([...new Set(await time.runUntil(Promise.all(results)))], ['unknown']);
  assert.ok(provider.requests <= 8, `${provider.requests} requests`);
});

test('failed signatures cause one fetch in ten seconds, and do not delay a new key id', async () => {
  const { time, provider, keys, find } = setUp();
  await find('a');
  for (let i = 0; i < 550; i++) {
    void keys.recheck('host', () => false);
    await time.run(100);
  }
  assert.equal(provider.requests, 1 + 6);
  const startMs = time.monotonicMs();
  provider.ids = ['b'];
  assert.equal(await find('b'), 'found');
  assert.ok(time.monotonicMs() - startMs < 1000);
});

test('a failed signature waits for a fetch that begins after it, but not during an outage', async () => {
  const { time, provider, keys, find } = setUp();
  provider.ids = ['a', 'b'];
  assert.equal(await time.runUntil(keys.recheck('host', () => false)), true);
  assert.equal(keys.status.keys, 2);
  await time.run(pauseMs);
  provider.isDown = true;
  assert.equal(await find('c'), 'unavailable');
  const { requests } = provider;
  assert.equal(await keys.recheck('host', () => false), true);
  assert.equal(provider.requests, requests);
});

test('during an outage the last keys hold for 24 hours, and no key counts as unknown', async () => {
  const { time, provider, keys, find, warnings } = setUp();
  await find('a');
  provider.isDown = true;
  assert.equal(await find('b'), 'unavailable');
  await time.run(keysAgeMsMax - 60_000);
  assert.equal(await find('a'), 'found');
  await time.run(60_000);
  assert.equal(await find('a'), 'unavailable');
  assert.deepEqual([keys.status.keys, keys.status.error, warnings.length], [0, 'down', 1]);
  provider.isDown = false;
  await time.run(pauseMs + 300);
  assert.deepEqual([keys.status.keys, keys.status.error], [1, '']);
});

test('an empty key set withdraws the old keys', async () => {
  const { time, provider, keys, find } = setUp();
  provider.ids = [];
  keys.refresh();
  await time.run(1000);
  assert.equal(await find('a'), 'unavailable');
});

test('logins beyond the limits of the queue are told that the server is busy', async () => {
  for (const [count, idOf] of [
    [wantedKeysMax, (i: number) => `key ${i}`],
    [waitingLoginsMax, () => 'one key'],
  ] as const) {
    const { time, look, find } = setUp();
    await find('a');
    const all = Array.from({ length: count + 1 }, (_, i) => look(idOf(i)));
    const results = await time.runUntil(Promise.all(all));
    assert.deepEqual([results.pop(), ...new Set(results)], ['busy', 'unknown']);
  }
});

test('closing ends the waiting and the fetches', async () => {
  const { time, provider, keys, look } = setUp();
  const waiting = look('a');
  keys.close();
  assert.equal(await waiting, 'unavailable');
  await time.run(2 * refreshMs);
  assert.equal(provider.requests, 1);
});

test('few signatures are verified at a time, and a full queue gives no verdict', async () => {
  const queue = new SignatureQueue();
  let [running, most] = [0, 0];
  const verify = async (): Promise<boolean> => {
    most = Math.max(most, ++running);
    await Promise.resolve();
    running--;
    return true;
  };
  const length = signaturesAtOnce + waitingLoginsMax + 1;
  const results = await Promise.all(
    Array.from({ length }, () => queue.run('host', () => false, verify)),
  );
  assert.deepEqual([results.pop(), ...new Set(results), most], [undefined, true, signaturesAtOnce]);
});
