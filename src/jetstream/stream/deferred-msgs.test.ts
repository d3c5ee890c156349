import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorText, IngestFixture } from '../test-support/ingest-fixture.ts';

interface Warming {
  resolve(): void;
  reject(error: Error): void;
}

/** The store's messages are on disk until the test says otherwise. */
function makeCold(f: IngestFixture): Warming[] {
  const { store } = f.stream;
  const warmings: Warming[] = [];
  const warm = new Set<number>();
  const read = store.read.bind(store);
  store.read = (sequence, into) => (warm.has(sequence) ? read(sequence, into) : 'cold');
  store.warm = (sequence) =>
    new Promise((done, reject) => {
      const resolve = (): void => {
        warm.add(sequence);
        done();
      };
      warmings.push({ resolve, reject });
    });
  return warmings;
}

const add = (n: number): string[] => [`Nats-Incr: ${n}`];

test('what is behind a cold read waits for it, in order', async () => {
  const f = await IngestFixture.open({ allow_msg_counter: true });
  await f.ask('s.a', '', add(5));
  const warmings = makeCold(f);
  const replies = [
    f.send('s.a', '', add(1)),
    f.send('s.new', '', add(7)),
    f.send('s.a', '', add(2)),
  ];
  await f.settle(100);
  assert.deepEqual(
    replies.map((to) => f.answer(to)),
    [undefined, undefined, undefined],
  );
  warmings[0]!.resolve();
  await f.settle();
  assert.deepEqual(
    replies.map((to) => f.answer(to)),
    [
      '{"stream":"S","seq":2,"val":"6"}',
      '{"stream":"S","seq":3,"val":"7"}',
      '{"stream":"S","seq":4,"val":"8"}',
    ],
  );
  assert.equal(warmings.length, 1);
});

test('a message whose check cannot be read is refused, the next ones go on', async () => {
  const f = await IngestFixture.open({ allow_msg_counter: true });
  await f.ask('s.a', '', add(5));
  const warmings = makeCold(f);
  const [lost, next] = [f.send('s.a', '', add(1)), f.send('s.b', '', add(2))];
  warmings[0]!.reject(new Error('damaged'));
  await f.settle();
  assert.equal(f.answer(lost), errorText(503, 10077, 'damaged'));
  assert.equal(f.answer(next), '{"stream":"S","seq":2,"val":"2"}');
});

test('a batch waits for a cold read with all its messages', async () => {
  const f = await IngestFixture.open({ allow_msg_counter: true, allow_atomic: true });
  await f.ask('s.a', '', add(5));
  const warmings = makeCold(f);
  const of = (n: number, ...more: string[]) => [
    'Nats-Batch-Id: b',
    `Nats-Batch-Sequence: ${n}`,
    ...more,
  ];
  await f.ask('s.a', '', [...of(1), ...add(1)]);
  const commit = f.send('s.a', '', [...of(2, 'Nats-Batch-Commit: 1'), ...add(1)]);
  await f.settle();
  assert.equal(f.answer(commit), undefined);
  warmings[0]!.resolve();
  await f.settle();
  assert.equal(f.answer(commit), '{"stream":"S","seq":3,"batch":"b","count":2}');
  Reflect.deleteProperty(f.stream.store, 'read');
  assert.equal(f.stored(3)?.[2], '{"val":"7"}');
});

test('what waits is bounded', async () => {
  const f = new IngestFixture();
  f.options.jetstream.streamMaxBufferedMsgs = 2;
  const { plainConfig } = await import('../test-support/ingest-fixture.ts');
  await f.openStream(plainConfig({ allow_msg_counter: true }));
  await f.ask('s.a', '', add(5));
  makeCold(f);
  f.send('s.a', '', add(1));
  f.send('s.a', '', add(1));
  assert.equal(await f.ask('s.a', '', add(1)), errorText(429, 10167, 'too many requests'));
});

test('a rollup is acknowledged when the old messages are gone, and what is behind it after it', async () => {
  const f = await IngestFixture.open({ allow_rollup_hdrs: true });
  await f.ask('s.a');
  let gone: () => void = () => {};
  f.stream.store.stageRollup = () =>
    new Promise((resolve) => {
      gone = () => resolve(1);
    });
  const [rollup, plain] = [f.send('s.a', '', ['Nats-Rollup: sub']), f.send('s.b')];
  await f.settle(100);
  assert.deepEqual([f.answer(rollup), f.answer(plain)], [undefined, undefined]);
  gone();
  await f.settle();
  assert.deepEqual(
    [f.answer(rollup), f.answer(plain)],
    ['{"stream":"S","seq":2}', '{"stream":"S","seq":3}'],
  );
});

test('a message that breaks its judging is refused, and neither the next ones nor the server feel it', async () => {
  const f = await IngestFixture.open({ allow_rollup_hdrs: true });
  const { store } = f.stream;
  const stage = store.stage.bind(store);
  store.stage = (msg) => {
    if (msg.subject === 's.bad') throw new RangeError('broken');
    return stage(msg);
  };
  // A plain one is judged on the spot, the other one as a copy.
  for (const lines of [[], ['Nats-Rollup: sub']]) {
    const [bad, good] = [f.send('s.bad', '', lines), f.send('s.good', '', lines)];
    await f.settle();
    assert.equal(f.answer(bad), errorText(503, 10077, 'broken'));
    assert.match(f.answer(good) ?? '', /"seq":/);
  }
});
