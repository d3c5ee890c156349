import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Connection } from '../../connection/connection.ts';
import { buildMsg } from '../../deliver/build-msg.ts';
import { IngestFixture, plainConfig } from '../test-support/ingest-fixture.ts';

test('publishers pause while much waits for the disk', async () => {
  const f = new IngestFixture();
  f.options.jetstream.streamMaxBufferedMsgs = 8;
  await f.openStream(plainConfig());
  let pauses = 0;
  const publisher = {
    pause: () => pauses++,
    resume: () => pauses--,
  } as unknown as Connection;
  const { sublist } = f.client.account;
  const publish = (): void => {
    const msg = buildMsg('s.x', '', Buffer.from('x'), undefined);
    const route = sublist.matchUncached(msg.buffer, 0, msg.subjectEnd);
    f.deliverer.deliver(publisher, f.client.account, route, msg);
    sublist.release(route);
  };
  publish();
  publish();
  assert.equal(pauses, 0);
  publish();
  publish();
  assert.equal(pauses, 1, 'once, however many more come');
  await f.settle();
  assert.equal(pauses, 0);
  assert.equal(f.stream.store.state().msgs, 4);
});

test('a connection to another server is never paused, and what exceeds the limit is refused', async () => {
  const f = new IngestFixture();
  f.options.jetstream.streamMaxBufferedMsgs = 8;
  await f.openStream(plainConfig());
  const route = { link: {}, pause: () => assert.fail('it was paused') } as unknown as Connection;
  for (let i = 0; i < 10; i++)
    assert.ok(f.stream.ingest['take'](route, buildMsg('s.x', '', Buffer.from('x'), undefined)));
  await f.settle();
  assert.equal(f.stream.store.state().msgs, 8);
});

test('a publisher is paused while many messages wait behind another one', async () => {
  const f = new IngestFixture();
  f.options.jetstream.streamMaxBufferedMsgs = 8;
  await f.openStream(plainConfig());
  let pauses = 0;
  const publisher = { pause: () => pauses++, resume: () => pauses-- } as unknown as Connection;
  const goOn = f.stream.ingest.deferAll();
  for (let i = 0; i < 4; i++)
    f.stream.ingest['take'](publisher, buildMsg('s.x', '', Buffer.alloc(70_000), undefined));
  assert.equal(pauses, 1);
  goOn();
  await f.settle(100);
  assert.deepEqual([pauses, f.stream.store.state().msgs], [0, 4]);
});
