import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorText, IngestFixture } from '../test-support/ingest-fixture.ts';

test('a message is acknowledged once it is committed, in order', async () => {
  const f = await IngestFixture.open();
  const replies = ['a', 'b', 'c'].map((payload) => f.send('s.x', payload));
  assert.equal(f.replies.length, 0);
  await f.settle();
  assert.deepEqual(
    f.replies.map(({ subject, header, body }) => [subject, header, body]),
    replies.map((reply, i) => [reply, '', `{"stream":"S","seq":${i + 1}}`]),
  );
  assert.deepEqual(f.stored(2), ['s.x', '', 'b']);
});

test('messages of one turn get ascending times', async () => {
  const f = await IngestFixture.open();
  for (let i = 0; i < 5; i++) f.send('s.x');
  await f.settle();
  const { firstTimeLo, lastTimeLo } = f.stream.store.state();
  assert.equal(lastTimeLo - firstTimeLo, 4);
});

test('a domain stands in the acknowledgement', async () => {
  const f = new IngestFixture();
  f.options.jetstream.domain = 'hub';
  const { plainConfig } = await import('../test-support/ingest-fixture.ts');
  await f.openStream(plainConfig());
  assert.equal(await f.ask('s.x'), '{"stream":"S","domain":"hub","seq":1}');
});

test('a stream without acknowledgements says nothing', async () => {
  const f = await IngestFixture.open({ no_ack: true });
  assert.equal(await f.ask('s.x'), undefined);
  assert.equal(await f.ask('s.x', '', ['Nats-Expected-Stream: other']), undefined);
  assert.equal(f.stream.store.state().msgs, 1);
});

test('duplicates are found within the window, in flight as well', async () => {
  const f = await IngestFixture.open({ duplicate_window: 1_000_000_000n });
  const first = f.send('s.x', 'a', ['Nats-Msg-Id: 1']);
  const again = f.send('s.x', 'b', ['Nats-Msg-Id: 1']);
  assert.equal(f.replies.length, 0);
  await f.settle();
  assert.equal(f.answer(first), '{"stream":"S","seq":1}');
  assert.equal(f.answer(again), '{"stream":"S","seq":1,"duplicate": true}');
  await f.settle(900);
  assert.equal(
    await f.ask('s.x', '', ['Nats-Msg-Id: 1']),
    '{"stream":"S","seq":1,"duplicate": true}',
  );
  await f.settle(200);
  assert.equal(await f.ask('s.x', '', ['Nats-Msg-Id: 1']), '{"stream":"S","seq":2}');
  await f.settle(3000);
  assert.equal(f.stream.ingest.dedupe.size, 0);
});

test('a failed commit turns acknowledgements into errors and forgets the ids', async () => {
  const f = await IngestFixture.open();
  await f.ask('s.x', 'kept', ['Nats-Msg-Id: 0']);
  f.committer.failNext = Object.assign(new Error('EIO: i/o error, write'), { code: 'EIO' });
  const lost = f.send('s.x', 'lost', ['Nats-Msg-Id: 1']);
  const duplicate = f.send('s.x', 'lost', ['Nats-Msg-Id: 1']);
  const judged = f.send('s.x', '', ['Nats-Expected-Last-Sequence: 7']);
  await f.settle();
  const failed = errorText(503, 10077, 'EIO: i/o error, write');
  assert.deepEqual(
    [lost, duplicate, judged].map((to) => f.answer(to)),
    [failed, failed, failed],
  );
  assert.equal(await f.ask('s.x', '', ['Nats-Msg-Id: 1']), '{"stream":"S","seq":3}');
  assert.equal(
    await f.ask('s.x', '', ['Nats-Msg-Id: 0']),
    '{"stream":"S","seq":1,"duplicate": true}',
  );
  f.committer.failNext = Object.assign(new Error('full'), { code: 'ENOSPC' });
  assert.equal(await f.ask('s.x'), errorText(503, 10023, 'insufficient resources'));
  assert.equal(await f.ask('s.x', '', ['Nats-Expected-Last-Sequence: 9']), wrong(4));
});

const wrong = (sequence: number): string =>
  errorText(400, 10071, `wrong last sequence: ${sequence}`);

test('expectations are judged against what is staged', async () => {
  const f = await IngestFixture.open();
  const ask = (lines: string[]): string => f.send('s.x', '', lines);
  const replies = [
    ask(['Nats-Expected-Last-Sequence: 0']),
    ask(['Nats-Expected-Last-Sequence: 0']),
    ask(['Nats-Expected-Last-Sequence: 1']),
    ask(['Nats-Expected-Last-Subject-Sequence: 1']),
    ask(['Nats-Expected-Last-Subject-Sequence: 2', 'Nats-Expected-Stream: S']),
    ask(['Nats-Expected-Stream: T']),
    ask([
      'Nats-Expected-Last-Subject-Sequence: 0',
      'Nats-Expected-Last-Subject-Sequence-Subject: s.y',
    ]),
    ask([
      'Nats-Expected-Last-Subject-Sequence: 4',
      'Nats-Expected-Last-Subject-Sequence-Subject: s.*',
    ]),
    ask(['Nats-Expected-Last-Subject-Sequence-Subject: s.*']),
    ask(['Nats-Expected-Last-Sequence: five']),
  ];
  await f.settle();
  assert.deepEqual(
    replies.map((to) => f.answer(to)),
    [
      '{"stream":"S","seq":1}',
      wrong(1),
      '{"stream":"S","seq":2}',
      wrong(2),
      '{"stream":"S","seq":3}',
      errorText(400, 10060, 'expected stream does not match'),
      '{"stream":"S","seq":4}',
      '{"stream":"S","seq":5}',
      errorText(400, 10193, 'missing sequence for expected last sequence per subject'),
      wrong(5),
    ],
  );
});

test('the last message id is what is expected', async () => {
  const f = await IngestFixture.open();
  await f.ask('s.x', '', ['Nats-Msg-Id: one']);
  const ask = (id: string) => f.ask('s.x', '', [`Nats-Expected-Last-Msg-Id: ${id}`]);
  assert.equal(await ask('zero'), errorText(400, 10070, 'wrong last msg ID: one'));
  assert.equal(await ask('one'), '{"stream":"S","seq":2}');
  assert.equal(await ask('one'), errorText(400, 10070, 'wrong last msg ID: '));
});

test('sizes are limited', async () => {
  const f = await IngestFixture.open({ max_msg_size: 30 });
  assert.equal(await f.ask('s.x', 'x'.repeat(30)), '{"stream":"S","seq":1}');
  const problem = errorText(400, 10054, 'message size exceeds maximum allowed');
  assert.equal(await f.ask('s.x', 'x'.repeat(31)), problem);
  assert.equal(await f.ask('s.x', 'x'.repeat(10), ['A: 12345678']), problem);
  const large = await IngestFixture.open();
  assert.equal(
    await large.ask('s.x', '', [`A: ${'x'.repeat(65_535)}`]),
    errorText(400, 10097, 'header size exceeds maximum allowed of 64k'),
  );
});

test('discard new refuses with the texts of the limits', async () => {
  const f = await IngestFixture.open({ discard: 'new', max_msgs: 1n });
  const [kept, refused] = [f.send('s.x'), f.send('s.y')];
  await f.settle();
  assert.equal(f.answer(kept), '{"stream":"S","seq":1}');
  assert.equal(f.answer(refused), errorText(503, 10077, 'maximum messages exceeded'));
});

test('discard new counts what messages under way push out of their subject', async () => {
  const limits = { max_msgs_per_subject: 1n, max_bytes: 80n, max_msgs: 2n };
  const f = await IngestFixture.open({ discard: 'new', ...limits });
  const updates = Array.from({ length: 9 }, (_, i) =>
    f.send(i % 2 === 0 ? 's.x' : 's.y', 'm'.repeat(i)),
  );
  await f.settle();
  const answers = updates.map((reply) => f.answer(reply));
  assert.deepEqual(
    answers,
    answers.map((_, i) => `{"stream":"S","seq":${i + 1}}`),
  );
  assert.equal(await f.ask('s.z'), errorText(503, 10077, 'maximum messages exceeded'));
});

test('a sealed stream refuses', async () => {
  const f = await IngestFixture.open({ sealed: true });
  assert.equal(await f.ask('s.x'), errorText(400, 10109, 'invalid operation on sealed stream'));
});

test('too much that waits is refused at once', async () => {
  const f = new IngestFixture();
  f.options.jetstream.streamMaxBufferedMsgs = 2;
  const { plainConfig } = await import('../test-support/ingest-fixture.ts');
  await f.openStream(plainConfig());
  const replies = [f.send('s.x'), f.send('s.x'), f.send('s.x')];
  await f.settle();
  assert.equal(f.answer(replies[2]!), errorText(429, 10167, 'too many requests'));
  const { header } = f.replies.find(({ subject }) => subject === replies[2])!;
  assert.equal(header, 'NATS/1.0 429 Too Many Requests\r\n\r\n');
  assert.equal(await f.ask('s.x'), '{"stream":"S","seq":3}');
});

test('rollups remove what they stand for in the same commit', async () => {
  const f = await IngestFixture.open({ allow_rollup_hdrs: true });
  for (const subject of ['s.x', 's.y', 's.x']) await f.ask(subject);
  assert.equal(await f.ask('s.x', 'r', ['Nats-Rollup: sub']), '{"stream":"S","seq":4}');
  assert.deepEqual(
    [1, 2, 3, 4].map((n) => f.stored(n)?.[0]),
    [undefined, 's.y', undefined, 's.x'],
  );
  assert.equal(await f.ask('s.z', 'r', ['Nats-Rollup: ALL']), '{"stream":"S","seq":5}');
  assert.equal(f.stream.store.state().msgs, 1);
  assert.equal(
    await f.ask('s.x', '', ['Nats-Rollup: some']),
    errorText(500, 10111, 'rollup value invalid: "some"'),
  );
  const denied = await IngestFixture.open();
  assert.equal(
    await denied.ask('s.x', '', ['Nats-Rollup: sub']),
    errorText(500, 10111, 'rollup not permitted'),
  );
});

test('the status line of a header is not stored', async () => {
  const f = await IngestFixture.open();
  const header = Buffer.from('NATS/1.0 100 Odd\r\nA: b\r\n\r\n');
  f.deliverer.publish(f.client.account, 's.x', '_r.1', Buffer.from('x'), header);
  f.deliverer.publish(
    f.client.account,
    's.x',
    '_r.2',
    Buffer.from('x'),
    Buffer.from('NATS/1.0 404\r\n\r\n'),
  );
  await f.settle();
  assert.equal(f.stored(1)?.[1], 'NATS/1.0\r\nA: b\r\n\r\n');
  assert.equal(f.stored(2)?.[1], '');
});

test('transform and republish', async () => {
  const f = await IngestFixture.open({
    subjects: ['in.>'],
    subject_transform: { src: 'in.>', dest: 's.>' },
    republish: { src: 's.>', dest: 'out.>' },
  });
  await f.ask('in.a', 'one');
  await f.ask('in.a', 'two', ['A: b']);
  assert.deepEqual(f.stored(2), ['s.a', 'NATS/1.0\r\nA: b\r\n\r\n', 'two']);
  const out = f.replies.filter(({ subject }) => subject === 'out.a');
  assert.deepEqual(
    out.map(({ header, body }) => [header.replace(/Stamp: .*/, 'Stamp: T'), body]),
    [
      [
        'NATS/1.0\r\nNats-Stream: S\r\nNats-Subject: s.a\r\nNats-Sequence: 1\r\nNats-Time-Stamp: T\r\nNats-Last-Sequence: 0\r\n\r\n',
        'one',
      ],
      [
        'NATS/1.0\r\nA: b\r\nNats-Stream: S\r\nNats-Subject: s.a\r\nNats-Sequence: 2\r\nNats-Time-Stamp: T\r\nNats-Last-Sequence: 1\r\n\r\n',
        'two',
      ],
    ],
  );
});

test('what nobody is interested in uses a sequence and is not stored', async () => {
  const f = await IngestFixture.open({ retention: 'interest' });
  assert.equal(await f.ask('s.x', '', ['Nats-Msg-Id: 1']), '{"stream":"S","seq":1}');
  assert.equal(
    await f.ask('s.x', '', ['Nats-Msg-Id: 1']),
    '{"stream":"S","seq":1,"duplicate": true}',
  );
  assert.deepEqual([f.stream.store.state().msgs, f.stream.store.state().lastSequence], [0, 1]);
});
