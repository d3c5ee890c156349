/** The advice about consumers, followed on a simulated server. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { restorePausesUntil } from '../../src/jetstream/recovery/recovery-protocol.ts';
import { addConsumer } from '../replication/steps/meta-steps.ts';
import { messages, Operator } from './operator.ts';

const tenMinutesMs = 600_000;
const deadLetters = { subjects: ['_DLQ.>'] };

/** The stream S is a work queue, so a message that its consumer drops is gone. */
async function withConsumer(config: object = {}, stream: object = {}): Promise<Operator> {
  const operator = await Operator.ofServer();
  await operator.fill({ retention: 'workqueue', ...stream });
  await addConsumer(operator.client, 'S', 'c', config);
  return operator;
}

test('a consumer without a client gets one', async () => {
  const operator = await withConsumer();
  await operator.reads('consumer_not_pulled', /^Start its client/);
  const done = operator.work();
  await operator.seesNoFinding();
  assert.deepEqual(done, messages(5));
});

test('a paused consumer is resumed, or its pause is marked as intended', async () => {
  const operator = await withConsumer();
  const pause_until = new Date(operator.cluster.platform.clock.nowMs() + 864e5).toISOString();
  await operator.client.api('CONSUMER.PAUSE.S.c', { pause_until });
  const done = operator.work();
  await operator.reads('consumer_paused', /metadata tnatsd\.stalled_after to "never"/);
  await operator.updateConsumer({ metadata: { 'tnatsd.stalled_after': 'never' } });
  await operator.seesNoFinding();
  assert.deepEqual(done, []);
  await operator.updateConsumer({ metadata: { 'tnatsd.stalled_after': '1m' } });
  await operator.reads('consumer_paused', /^Resume the consumer/);
  await operator.client.api('CONSUMER.PAUSE.S.c', {});
  await operator.seesNoFinding();
  assert.deepEqual(done, messages(5));
});

test('the pause of an interrupted restore is not taken for that of an operator', async () => {
  const operator = await withConsumer();
  await operator.client.api('CONSUMER.PAUSE.S.c', { pause_until: restorePausesUntil });
  await operator.reads('consumer_paused', /^If the restore is no longer running, repeat it/);
});

const blockages = [
  ['consumer_ack_pending', { max_ack_pending: 1 }],
  ['consumer_key_blocks', { metadata: { 'tnatsd.order': 'subject' } }],
  ['consumer_redelivers', {}],
] as const;

for (const [kind, config] of blockages) {
  test(`a client that fails on a message is fixed: ${kind}`, async () => {
    const operator = await withConsumer(config);
    let isFixed = false;
    const done = operator.work((payload) => (isFixed || payload !== 'message 2' ? '+ACK' : ''));
    await operator.reads(kind, /^(Make its client acknowledge|Fix the client)/);
    isFixed = true;
    await operator.seesNoFinding();
    assert.deepEqual(done.sort(), messages(5));
  });

  test(`a message that always fails becomes a dead letter: ${kind}`, async () => {
    const operator = await withConsumer(config);
    const done = operator.work((payload) => (payload === 'message 2' ? '' : '+ACK'));
    await operator.reads(
      kind,
      /set max_deliver.*create a stream for _DLQ\.>.*dead_letter to "all"/,
    );
    await operator.addStream('DLQ', deadLetters);
    await operator.updateConsumer({ max_deliver: 2, metadata: { 'tnatsd.dead_letter': 'all' } });
    await operator.seesNoFinding();
    assert.deepEqual(await operator.stored('DLQ'), ['message 2']);
    assert.deepEqual(done, ['message 1', ...messages(5, 3)]);
  });
}

test('the pulls of a stalled consumer get a max_bytes that its messages fit in', async () => {
  const operator = await withConsumer();
  const { client, cluster } = operator;
  for (let i = 0; i < 7; i++) {
    await cluster.sleep(10_000);
    await client.request('$JS.API.CONSUMER.MSG.NEXT.S.c', { batch: 5, max_bytes: 10 });
  }
  await operator.reads('consumer_stalled', /max_bytes of the pull requests/);
  const done = operator.work(undefined, { max_bytes: 100_000 });
  await operator.seesNoFinding();
  assert.deepEqual(done, messages(5));
});

test('a consumer that falls behind gets another worker', async () => {
  const operator = await withConsumer();
  const { client, cluster } = operator;
  const first: string[] = [];
  for (let minute = 0; minute < 7; minute++) {
    await cluster.sleep(61_000);
    await operator.store(35 + 30 * minute, 6 + 30 * minute);
    for (const message of await client.fetch('S', 'c', 5))
      if (await client.ack(message)) first.push(`${message.payload}`);
  }
  await operator.reads('consumer_falls_behind', /add workers/);
  const second = operator.work();
  await operator.seesNoFinding();
  assert.deepEqual([...first, ...second], messages(215));
});

test('dead letters that wait get a stream, and room in it', async () => {
  const operator = await withConsumer({ max_deliver: 1 });
  await operator.addStream('DLQ', deadLetters);
  await operator.updateConsumer({ metadata: { 'tnatsd.dead_letter': 'all' } });
  await operator.client.api('STREAM.DELETE.DLQ');
  operator.work(() => '+TERM');
  await operator.reads('dead_letters_waiting', /^Create the dead-letter stream/);
  await operator.addStream('DLQ', { ...deadLetters, max_msgs: 2, discard: 'new' });
  await operator.cluster.sleep(60_000);
  const { cause } = await operator.reads('dead_letters_waiting', /free up space in it/);
  assert.match(cause, /cannot store 3 dead letters/);
  await operator.updateStream('DLQ', { max_msgs: 10 });
  await operator.seesNoFinding();
  assert.deepEqual((await operator.stored('DLQ')).sort(), messages(5));
});

for (const retention of ['limits', 'interest', 'workqueue']) {
  test(`a client that gave up messages is fixed, and gets them again: ${retention}`, async () => {
    const operator = await Operator.ofServer();
    await operator.addStream('S', { retention });
    await addConsumer(operator.client, 'S', 'c', { max_deliver: 1 });
    await operator.store(5);
    let verb = '-NAK';
    const done = operator.work(() => verb);
    await operator.reads('consumer_gives_up', /^Fix the client.*reset the consumer/);
    verb = '+ACK';
    await operator.client.api('CONSUMER.RESET.S.c', { seq: 1 });
    await operator.seesNoFinding();
    assert.deepEqual(done, messages(5));
  });
}

test('a consumer loses no more messages when the limits of its stream are raised', async () => {
  const operator = await withConsumer({}, { retention: 'limits', max_msgs: 5 });
  await operator.store(7, 6);
  await operator.reads('consumer_loses_messages', /raise the limits of the stream/);
  await operator.updateStream('S', { max_msgs: 100 });
  await operator.store(20, 8);
  const done = operator.work();
  await operator.seesNoFinding(tenMinutesMs);
  assert.deepEqual(done, messages(20, 3));
});

for (const storage of ['file', 'memory']) {
  test(`beside max_msgs_per_subject, only the limits of the whole stream lose messages (${storage})`, async () => {
    const operator = await Operator.ofServer();
    const limits = { storage, max_msgs_per_subject: 2, max_msgs: 5 };
    await operator.addStream('S', { subjects: ['S.*'], ...limits });
    await addConsumer(operator.client, 'S', 'c', { metadata: { 'tnatsd.stalled_after': '1h' } });
    for (const subject of ['S.a', 'S.b']) await operator.store(10, 1, subject);
    await operator.store(1, 1, 'S.c');
    await operator.store(3, 1, 'S.a');
    await operator.store(1, 1, 'S.d');
    const found = await operator.reads('consumer_loses_messages', /raise the limits/);
    assert.match(found.cause, /has lost 1 message /);
    await operator.updateStream('S', { max_msgs: 2 });
    await operator.cluster.sleep(15_000);
    const later = await operator.reads('consumer_loses_messages', /raise the limits/);
    assert.match(later.cause, /has lost 4 messages /);
  });
}

test('a work queue loses no more messages with discard: new', async () => {
  const operator = await withConsumer({}, { max_msgs: 5 });
  await operator.store(7, 6);
  await operator.reads('consumer_loses_messages', /work queue .* discard: new/);
  await operator.updateStream('S', { discard: 'new' });
  await assert.rejects(operator.store(8, 8), /maximum messages exceeded/);
  const done = operator.work();
  await operator.cluster.sleep(1000);
  await operator.store(20, 8);
  await operator.seesNoFinding(tenMinutesMs);
  assert.deepEqual(done, messages(20, 3));
});
