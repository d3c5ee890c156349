/** `--append` for streams that change or produce messages by themselves. */
import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import { Rig } from './recovery-rig.ts';

const append = 'restore S --backup b --append';
const finished = /is finished\.\nexit 0$/;

/** The stream S gets the messages `saved`, is backed up and lost, and is created again with the messages `new`. */
async function successorOf(
  t: TestContext,
  config: object,
  publish: (rig: Rig, text: string) => Promise<unknown>,
): Promise<Rig> {
  const rig = await Rig.start(t, { servers: 1 });
  await rig.client.api('STREAM.CREATE.O', { name: 'O', retention: 'workqueue' });
  await rig.client.api('STREAM.CREATE.S', { name: 'S', ...config });
  await publish(rig, 'saved');
  await rig.run('backup create b', /exit 0$/);
  await rig.client.api('STREAM.DELETE.S');
  await rig.client.api('STREAM.CREATE.S', { name: 'S', ...config });
  await publish(rig, 'new');
  return rig;
}

async function messagesOf(rig: Rig, stream = 'S'): Promise<string[]> {
  const messages: string[] = [];
  for (let seq = 1; ;) {
    const request = { seq, next_by_subj: '>' };
    const { message } = await rig.client.tryApi(`STREAM.MSG.GET.${stream}`, request);
    if (message === undefined) return messages;
    messages.push(`${message.subject} ${Buffer.from(message.data ?? '', 'base64').toString()}`);
    seq = message.seq + 1;
  }
}

/** The stream stays as it is, and the command that the refusal names gets the saved messages. */
async function assertRefused(rig: Rig, reason: RegExp, saved: string[]): Promise<void> {
  const before = await messagesOf(rig);
  const output = await rig.run(append, reason);
  const [, words = ''] = /restore a copy with "tnatsd (.*)".*exit 1$/s.exec(output) ?? [];
  await rig.run(words.replace('<dir>', 'b').replace('<name>', 'OLD'), finished);
  assert.deepEqual(await messagesOf(rig), before);
  assert.deepEqual(await messagesOf(rig, 'OLD'), saved);
}

describe('--append', { concurrency: 2 }, () => {
  const publishOwn = (rig: Rig, text: string) => rig.client.store(`in.${text}`, text);

  for (const [name, src, dest, prefix, limit] of [
    ['a prefix', '>', 'eu.>', 'eu.in', -1],
    ['a partition', 'in.*', 'in.{{partition(1,1)}}.{{wildcard(1)}}', 'in.0', -1],
    ['another first token, and one message per subject', 'in.*', 'out.{{wildcard(1)}}', 'out', 1],
  ] as const) {
    test(`keeps the subjects in a stream with a transform: ${name}`, async (t) => {
      const subject_transform = { src, dest };
      const config = { subjects: ['in.*'], subject_transform, max_msgs_per_subject: limit };
      const rig = await successorOf(t, config, publishOwn);
      await rig.run(append, finished);
      assert.deepEqual(await messagesOf(rig), [`${prefix}.new new`, `${prefix}.saved saved`]);
    });
  }

  test('refuses a transform that would change the saved subjects again', async (t) => {
    const subject_transform = { src: 'in.*', dest: 'in.{{random(1000000)}}' };
    let saved: string[] | undefined;
    const rig = await successorOf(
      t,
      { subjects: ['in.*'], subject_transform },
      async (rig, text) => {
        await publishOwn(rig, text);
        saved ??= await messagesOf(rig);
      },
    );
    await assertRefused(rig, /would store no message under the subject in\.\d+/, saved!);
  });

  test('adds the saved total of a counter once, and a stream that sums it up follows', async (t) => {
    const counters = { allow_msg_counter: true, max_msgs_per_subject: 2 };
    const rig = await successorOf(t, { subjects: ['in.*'], ...counters }, async (rig, text) => {
      await rig.client.api('STREAM.CREATE.SUM', {
        name: 'SUM',
        sources: [{ name: 'S' }],
        ...counters,
      });
      for (const value of text === 'saved' ? ['+10', '+20', '+70'] : ['+5'])
        await rig.client.store('in.a', '', { headers: { 'Nats-Incr': value } });
      await untilTotal(rig, 'SUM', text === 'saved' ? 100 : 5);
    });
    for (const _ of ['first', 'again']) await rig.run(append, finished);
    for (const stream of ['S', 'SUM']) await untilTotal(rig, stream, 105);
  });

  for (const servers of [1, 3]) {
    test(`adds messages whose ids were used again after the duplicate window: ${servers}`, async (t) => {
      const rig = await Rig.start(t, { servers });
      const config = { name: 'S', num_replicas: servers };
      const store = (text: string, id: string) =>
        rig.client.store('S', text, { headers: { 'Nats-Msg-Id': id } });
      await rig.client.api('STREAM.CREATE.S', { ...config, duplicate_window: 1e8 });
      await store('monday', 'a');
      await rig.cluster.sleep(300);
      await store('tuesday', 'a');
      await store('other', 'b');
      await rig.run('backup create b', /exit 0$/);
      await rig.client.api('STREAM.DELETE.S');
      await rig.client.api('STREAM.CREATE.S', config);
      await store('new', 'b');
      await rig.run(append, finished);
      await store('new', 'b');
      assert.deepEqual(await messagesOf(rig), ['S new', 'S monday', 'S tuesday', 'S other']);
      const [message] = await rig.messagesAt('S', 2);
      assert.match(atob(message.hdrs), /Nats-Msg-Id: a\r/);
    });
  }

  const sourcing = { subjects: ['in.*'], sources: [{ name: 'O' }] };

  test('adds the own messages of a stream with a source, which goes on', async (t) => {
    const rig = await successorOf(t, sourcing, publishOwn);
    await rig.run(append, finished);
    await rig.client.store('O', 'copied');
    await rig.cluster.until(
      'the copy',
      async () => (await rig.info()).state.messages === 3,
      30_000,
    );
    assert.deepEqual(await messagesOf(rig), ['in.new new', 'in.saved saved', 'O copied']);
    assert.deepEqual((await rig.info()).config.sources, [{ name: 'O' }]);
  });

  test('refuses messages that its source may bring again', async (t) => {
    const rig = await successorOf(t, sourcing, async (rig, text) => {
      await rig.client.store('O', text);
      await rig.cluster.until(
        'the copy',
        async () => (await rig.info('O')).state.messages === 0,
        30_000,
      );
    });
    await assertRefused(rig, /from its source O/, ['O saved']);
  });

  test('refuses a stream with schedules', async (t) => {
    const rig = await successorOf(t, { subjects: ['in.*'], allow_msg_schedules: true }, publishOwn);
    await assertRefused(rig, /could fire twice/, ['in.saved saved']);
  });
});

async function untilTotal(rig: Rig, stream: string, total: number): Promise<void> {
  const isReached = async () =>
    (await messagesOf(rig, stream)).at(-1) === `in.a {"val":"${total}"}`;
  await rig.cluster.until(`${total} in ${stream}`, isReached, 30_000);
}
