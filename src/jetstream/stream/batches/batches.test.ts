import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorText, IngestFixture, type Reply } from '../../test-support/ingest-fixture.ts';
import { FastReplies } from './fast-reply.ts';
import { atomicBytesMax, openBatches } from './open-batches.ts';

const inBatch = (sequence: number, ...more: string[]): string[] => [
  'Nats-Batch-Id: b',
  `Nats-Batch-Sequence: ${sequence}`,
  ...more,
];

test('an atomic batch is stored as a whole when it commits', async () => {
  const f = await IngestFixture.open({ allow_atomic: true });
  assert.equal(await f.ask('s.a', 'one', inBatch(1)), '');
  assert.equal(await f.ask('s.b', 'two', inBatch(2)), '');
  assert.equal(await f.ask('s.c', 'between'), '{"stream":"S","seq":1}');
  assert.equal(
    await f.ask('s.a', 'three', inBatch(3, 'Nats-Batch-Commit: 1')),
    '{"stream":"S","seq":4,"batch":"b","count":3}',
  );
  assert.deepEqual(
    [2, 3, 4].map((n) => f.stored(n)?.[2]),
    ['one', 'two', 'three'],
  );
});

test('a batch that ends by itself does not store its end', async () => {
  const f = await IngestFixture.open({ allow_atomic: true });
  await f.ask('s.a', 'one', inBatch(1));
  assert.equal(
    await f.ask('s.a', '', inBatch(2, 'Nats-Batch-Commit: eob')),
    '{"stream":"S","seq":1,"batch":"b","count":1}',
  );
  assert.match(f.stored(1)![1], /Nats-Batch-Commit: 1\r\n\r\n$/);
});

test('nothing of a batch is stored when a message of it is refused', async () => {
  const f = await IngestFixture.open({ allow_atomic: true });
  await f.ask('s.a', 'one', inBatch(1));
  await f.ask('s.a', 'two', inBatch(2, 'Nats-Expected-Last-Sequence: 7'));
  assert.equal(
    await f.ask('s.a', 'three', inBatch(3, 'Nats-Batch-Commit: 1')),
    errorText(400, 10071, 'wrong last sequence: 1'),
  );
  assert.equal(f.stream.store.state().lastSequence, 0);
  assert.equal(
    await f.ask('s.a', 'four', inBatch(4, 'Nats-Batch-Commit: 1')),
    errorText(400, 10176, 'atomic publish batch is incomplete'),
  );
});

test('a failed commit fails the whole batch', async () => {
  const f = await IngestFixture.open({ allow_atomic: true });
  await f.ask('s.a', 'one', inBatch(1));
  f.committer.failNext = new Error('EIO');
  assert.equal(
    await f.ask('s.a', 'two', inBatch(2, 'Nats-Batch-Commit: 1')),
    errorText(503, 10077, 'EIO'),
  );
  assert.equal(f.stream.store.state().msgs, 0);
});

test('batches that nobody goes on with are abandoned and told of', async () => {
  const f = await IngestFixture.open({ allow_atomic: true });
  await f.ask('s.a', 'one', inBatch(1));
  await f.settle(9000);
  await f.ask('s.a', 'two', inBatch(2));
  await f.settle(9000);
  assert.equal(f.advisories.length, 0);
  await f.settle(2000);
  const [advisory] = f.advisories as [Reply];
  assert.equal(advisory.subject, '$JS.EVENT.ADVISORY.STREAM.BATCH_ABANDONED.S');
  const { id: _, timestamp: __, ...rest } = JSON.parse(advisory.body) as Record<string, unknown>;
  assert.deepEqual(rest, {
    type: 'io.nats.jetstream.advisory.v1.stream_batch_abandoned',
    stream: 'S',
    batch: 'b',
    reason: 'timeout',
  });
  assert.equal((f.systemEvents[0]![1] as { account: string }).account, '$G');
  assert.equal(
    await f.ask('s.a', 'three', inBatch(3)),
    errorText(400, 10176, 'atomic publish batch is incomplete'),
  );
});

test('batches are limited in number and size', async () => {
  const f = await IngestFixture.open({ allow_atomic: true });
  const begin = (id: number): string =>
    f.send('s.a', '', [`Nats-Batch-Id: ${id}`, 'Nats-Batch-Sequence: 1']);
  const replies = Array.from({ length: 51 }, (_, i) => begin(i));
  await f.settle();
  assert.equal(f.answer(replies[49]!), '');
  assert.equal(f.answer(replies[50]!), errorText(429, 10210, 'atomic publish too many inflight'));
  assert.equal(
    await f.ask('s.a', '', ['Nats-Batch-Id: x', 'Nats-Batch-Sequence: 1001']),
    errorText(400, 10199, 'atomic publish batch is too large: 1000'),
  );
});

test('what open batches hold in memory is bounded', async () => {
  const f = await IngestFixture.open({ allow_atomic: true });
  openBatches(f.js).atomicBytes = atomicBytesMax - 100;
  assert.equal(await f.ask('s.a', 'x', inBatch(1)), '');
  assert.equal(
    await f.ask('s.a', 'x'.repeat(100), inBatch(2)),
    errorText(400, 10176, 'atomic publish batch is incomplete'),
  );
  assert.equal(openBatches(f.js).atomicBytes, atomicBytesMax - 100);
});

test('counters add up within a batch', async () => {
  const f = await IngestFixture.open({ allow_atomic: true, allow_msg_counter: true });
  await f.ask('s.a', '', ['Nats-Incr: 5']);
  await f.ask('s.a', '', inBatch(1, 'Nats-Incr: 10'));
  await f.ask('s.a', '', inBatch(2, 'Nats-Incr: -3', 'Nats-Batch-Commit: 1'));
  assert.deepEqual(
    [2, 3].map((n) => f.stored(n)?.[2]),
    ['{"val":"15"}', '{"val":"12"}'],
  );
});

// ---- fast batches ----

test('the reply subject of a fast batch', () => {
  const replies = new FastReplies();
  const base = { id: 'id', flow: 5, gapOk: true, sequence: 7 };
  const operation = { ping: false, commit: false, commitEob: false };
  assert.deepEqual(replies.parse('_I.x.id.5.ok.7.1.$FI'), { ...base, ...operation });
  assert.deepEqual(replies.parse('_I.x.id.5.ok.7.3.$FI'), {
    ...base,
    ping: false,
    commit: true,
    commitEob: true,
  });
  assert.equal(replies.parse('_I.x.ie.5.ok.7.1.$FI')?.id, 'ie');
  assert.equal(replies.parse('_I.x.id.0.fail.1.0.$FI')?.flow, 10);
  assert.equal(replies.parse('_I.x.id.99999.fail.1.0.$FI')?.flow, 65_535);
  assert.equal(replies.parse('_I.x.id.5.ok.7.1'), undefined);
  for (const odd of ['id.5.ok.7.0', 'id.5.ok.1.1', 'id.5.ok.1.3', 'id.5.no.1.0', 'id.5.ok.0.0']) {
    assert.equal(replies.parse(`_I.x.${odd}.$FI`), null, odd);
  }
});

class FastPublisher {
  readonly f: IngestFixture;
  readonly gap: string;
  constructor(f: IngestFixture, gap = 'ok') {
    this.f = f;
    this.gap = gap;
  }

  send(sequence: number, operation: number, lines: string[] = []): void {
    this.f.send('s.a', `m${sequence}`, lines, `_r.id.2.${this.gap}.${sequence}.${operation}.$FI`);
  }

  async heard(): Promise<string[]> {
    await this.f.settle();
    return this.f.replies.splice(0).map(({ body }) => body);
  }
}

test('a fast batch hears how far it got, and the end', async () => {
  const f = await IngestFixture.open({ allow_batched: true });
  const p = new FastPublisher(f);
  p.send(1, 0);
  assert.deepEqual(await p.heard(), ['{"type":"ack","seq":0,"msgs":2}']);
  p.send(2, 1);
  assert.deepEqual(await p.heard(), ['{"type":"ack","seq":2,"msgs":2}']);
  for (const n of [3, 4, 5, 6]) p.send(n, 1);
  p.send(7, 2);
  assert.deepEqual(await p.heard(), [
    '{"type":"ack","seq":4,"msgs":2}',
    '{"type":"ack","seq":6,"msgs":2}',
    '{"stream":"S","seq":7,"batch":"id","count":7}',
  ]);
  p.send(8, 1);
  assert.deepEqual(await p.heard(), [errorText(400, 10208, 'batch publish ID unknown')]);
});

test('gaps of a fast batch', async () => {
  const f = await IngestFixture.open({ allow_batched: true });
  const p = new FastPublisher(f, 'fail');
  p.send(1, 0);
  p.send(3, 1);
  assert.deepEqual(await p.heard(), [
    '{"type":"ack","seq":0,"msgs":2}',
    '{"type":"gap","last_seq":2,"seq":3}',
    '{"stream":"S","seq":1,"batch":"id","count":1}',
  ]);
});

test('errors and duplicates within a fast batch', async () => {
  const f = await IngestFixture.open({ allow_batched: true });
  const p = new FastPublisher(f);
  p.send(1, 0, ['Nats-Msg-Id: a']);
  p.send(2, 1, ['Nats-Msg-Id: a']);
  p.send(3, 1, ['Nats-Expected-Stream: T']);
  p.send(4, 3);
  const error = '{"code":400,"err_code":10060,"description":"expected stream does not match"}';
  assert.deepEqual(await p.heard(), [
    '{"type":"ack","seq":0,"msgs":2}',
    '{"type":"ack","seq":2,"msgs":2}',
    `{"type":"err","seq":3,"error":${error}}`,
    '{"stream":"S","seq":1,"batch":"id","count":3}',
  ]);
});

test('a fast batch ends when a message that was refused comes again', async () => {
  const f = await IngestFixture.open({ allow_batched: true });
  const p = new FastPublisher(f);
  p.send(1, 0);
  p.send(2, 1, ['Nats-Expected-Stream: T']);
  p.send(2, 1);
  const replies = await p.heard();
  assert.deepEqual(replies.slice(-2), [
    '{"type":"gap","last_seq":3,"seq":2}',
    '{"stream":"S","seq":1,"batch":"id","count":2}',
  ]);
  p.send(3, 1);
  assert.deepEqual(await p.heard(), [errorText(400, 10208, 'batch publish ID unknown')]);
});

test('a fast batch whose commit fails ends with what was stored', async () => {
  const f = await IngestFixture.open({ allow_batched: true });
  const p = new FastPublisher(f);
  p.send(1, 0);
  await p.heard();
  f.committer.failNext = new Error('EIO');
  p.send(2, 1);
  const error = '{"code":503,"err_code":10077,"description":"EIO"}';
  assert.deepEqual(await p.heard(), [
    `{"type":"err","seq":2,"error":${error}}`,
    '{"stream":"S","seq":1,"batch":"id","count":1}',
  ]);
});
