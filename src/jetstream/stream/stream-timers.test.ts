import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorText, headerOf, IngestFixture } from '../test-support/ingest-fixture.ts';

const schedules = { allow_msg_schedules: true, allow_rollup_hdrs: true, allow_msg_ttl: true };

test('messages go when they are too old, but for those that never do', async () => {
  const f = await IngestFixture.open({ max_age: 1_000_000_000n, allow_msg_ttl: true });
  await f.ask('s.a');
  await f.ask('s.b', '', ['Nats-TTL: never']);
  await f.settle(950);
  assert.equal(f.stream.store.state().msgs, 2);
  await f.settle(300);
  assert.deepEqual([f.stored(1)?.[0], f.stored(2)?.[0]], [undefined, 's.b']);
});

test('a message lives as long as its TTL says', async () => {
  const f = await IngestFixture.open({ allow_msg_ttl: true });
  assert.equal(await f.ask('s.a', '', ['Nats-TTL: 1s']), '{"stream":"S","seq":1}');
  await f.ask('s.b', '', ['Nats-TTL: 2']);
  assert.equal(
    await f.ask('s.c', '', ['Nats-TTL: 0.5s']),
    errorText(400, 10165, 'invalid per-message TTL'),
  );
  await f.settle(990);
  assert.equal(f.stream.store.state().msgs, 2);
  await f.settle(250);
  assert.deepEqual([f.stored(1)?.[0], f.stored(2)?.[0]], [undefined, 's.b']);
  await f.settle(1500);
  assert.equal(f.stream.store.state().msgs, 0);
  const off = await IngestFixture.open();
  assert.equal(
    await off.ask('s.a', '', ['Nats-TTL: 5']),
    errorText(400, 10166, 'per-message TTL is disabled'),
  );
});

test('a TTL begins within a second, not with it', async () => {
  for (const storage of ['file', 'memory'] as const) {
    const f = await IngestFixture.open({ allow_msg_ttl: true, storage });
    for (let i = 0; i < 3; i++) {
      await f.settle(330);
      await f.ask('s.a', '', ['Nats-TTL: 1s']);
      await f.settle(990);
      assert.equal(f.stream.store.state().msgs, 1);
      await f.settle(250);
      assert.equal(f.stream.store.state().msgs, 0);
    }
  }
});

test('many messages that expire at once go in pieces', async () => {
  const f = await IngestFixture.open({ max_age: 1_000_000_000n });
  for (let i = 0; i < 3500; i++) f.send('s.a', '', [], '');
  await f.settle(1500);
  assert.deepEqual([f.stream.store.state().msgs, f.stream.store.state().lastSequence], [0, 3500]);
});

test('a subject whose last message expired gets a marker', async () => {
  const f = await IngestFixture.open({
    max_age: 1_000_000_000n,
    allow_msg_ttl: true,
    allow_rollup_hdrs: true,
    subject_delete_marker_ttl: 60_000_000_000n,
  });
  await f.ask('s.a', 'one');
  await f.settle(1500);
  assert.deepEqual(f.stored(2), [
    's.a',
    'NATS/1.0\r\nNats-Marker-Reason: MaxAge\r\nNats-TTL: 1m0s\r\nNats-Rollup: sub\r\n\r\n',
    '',
  ]);
  assert.equal(f.stream.store.state().msgs, 1);
  await f.settle(3000);
  assert.equal(f.stream.store.state().lastSequence, 2, 'a marker gets no marker');
});

test('a TTL below that of markers is raised', async () => {
  const f = await IngestFixture.open({
    allow_msg_ttl: true,
    allow_rollup_hdrs: true,
    subject_delete_marker_ttl: 10_000_000_000n,
  });
  await f.ask('s.a', '', ['Nats-TTL: 2', 'A: b']);
  assert.equal(f.stored(1)?.[1], 'NATS/1.0\r\nA: b\r\nNats-TTL: 10\r\n\r\n');
});

test('a schedule for one time produces its message and goes', async () => {
  const f = await IngestFixture.open(schedules);
  const at = new Date(f.time.nowMs() + 2000).toISOString();
  await f.ask('s.plan', 'body', [
    `Nats-Schedule: @at ${at}`,
    'Nats-Schedule-Target: s.target',
    'Nats-Schedule-TTL: 1m',
    'Nats-Msg-Id: 7',
    'Own: header',
  ]);
  await f.settle(1900);
  assert.equal(f.stream.store.state().lastSequence, 1);
  await f.settle(300);
  assert.deepEqual(f.stored(2), [
    's.target',
    'NATS/1.0\r\nOwn: header\r\nNats-Scheduler: s.plan\r\nNats-Schedule-Next: purge\r\nNats-TTL: 1m\r\n\r\n',
    'body',
  ]);
  assert.equal(f.stored(1), undefined);
});

test('a repeating schedule says when it is due next, and takes the content of its source', async () => {
  const f = await IngestFixture.open(schedules);
  await f.ask('s.data', 'fresh', ['K: v']);
  await f.ask('s.plan', 'own', [
    'Nats-Schedule: @every 10s',
    'Nats-Schedule-Target: s.target',
    'Nats-Schedule-Source: s.data',
  ]);
  assert.match(f.stored(2)![1], /Nats-Rollup: sub/);
  await f.settle(10_100);
  const next = new Date(Math.round(f.time.nowMs() / 1000) * 1000 + 10_000);
  assert.deepEqual(f.stored(3), [
    's.target',
    `NATS/1.0\r\nK: v\r\nNats-Scheduler: s.plan\r\nNats-Schedule-Next: ${next.toISOString().replace('.000', '')}\r\n\r\n`,
    'fresh',
  ]);
  await f.settle(10_000);
  assert.equal(f.stream.store.state().lastSequence, 4);
  assert.equal(await f.ask('s.plan', 'no schedule'), '{"stream":"S","seq":5}');
  await f.settle(30_000);
  assert.equal(f.stream.store.state().lastSequence, 5);
});

test('a schedule is ended by name, and only a schedule is', async () => {
  const f = await IngestFixture.open(schedules);
  await f.ask('s.plan', '', ['Nats-Schedule: @every 10s', 'Nats-Schedule-Target: s.target']);
  await f.ask('s.other');
  const end = (scheduler: string) =>
    f.ask('s.end', '', [`Nats-Scheduler: ${scheduler}`, 'Nats-Schedule-Next: purge']);
  assert.equal(await end('s.other'), errorText(400, 10212, 'message schedules invalid scheduler'));
  assert.equal(await end('s.plan'), '{"stream":"S","seq":3}');
  assert.equal(f.stored(1), undefined);
  await f.settle(30_000);
  assert.equal(f.stream.store.state().lastSequence, 3);
});

test('the server itself publishes without checks of senders', async () => {
  const f = await IngestFixture.open({ allow_rollup_hdrs: true });
  const header = headerOf(['Nats-Stream-Source: O 1 > > s.x']);
  const msg = { subject: 's.x', header, payload: Buffer.from('m') };
  const { ingest } = f.stream;
  const at = { sequence: 0, timeHi: 0, timeLo: 0 };
  ingest.publishInternal({ ...msg, ...at });
  ingest.publishInternal({ ...msg, sequence: 7, timeHi: 1, timeLo: 2 });
  await f.settle();
  const { lastSequence, lastTimeHi, lastTimeLo } = f.stream.store.state();
  assert.deepEqual([lastSequence, lastTimeHi, lastTimeLo], [7, 1, 2]);
  assert.equal(
    await f.ask('s.x', '', ['Nats-Stream-Source: O 1 > > s.x']),
    errorText(400, 10227, 'message stream source header is not allowed'),
  );
});

test('counters', async () => {
  const f = await IngestFixture.open({ allow_msg_counter: true });
  const both = [f.send('s.c', '', ['Nats-Incr: 5']), f.send('s.c', '', ['Nats-Incr: -20'])];
  await f.settle();
  assert.deepEqual(
    both.map((to) => f.answer(to)),
    ['{"stream":"S","seq":1,"val":"5"}', '{"stream":"S","seq":2,"val":"-15"}'],
  );
  assert.equal(await f.ask('s.c'), errorText(400, 10169, 'message counter increment is missing'));
  const origin = (sequence: number, value: string) => ({
    subject: 's.c',
    header: headerOf(['Nats-Incr: 1', `Nats-Stream-Source: O ${sequence} > > o.c`]),
    payload: Buffer.from(`{"val":"${value}"}`),
    sequence: 0,
    timeHi: 0,
    timeLo: 0,
  });
  f.stream.publishInternal(origin(1, '100'));
  f.stream.publishInternal(origin(2, '90'));
  await f.settle();
  assert.deepEqual(f.stored(4)?.slice(1), [
    'NATS/1.0\r\nNats-Incr: -10\r\nNats-Stream-Source: O 2 > > o.c\r\nNats-Counter-Sources: {"O":{"o.c":"90"}}\r\n\r\n',
    '{"val":"75"}',
  ]);
});
