/** `restore --append` undoes a purge: the stream gets the saved messages that it lacks, and no others. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Rig } from './recovery-rig.ts';

const finished = /Added the saved messages.*is finished\.\nexit 0$/s;
const append = 'restore S --backup b --append';
const saved = ['a1', 'b1', 'a2', 'b2'];

async function publish(rig: Rig, texts: string[]): Promise<void> {
  for (const text of texts)
    await rig.client.store(`s.${text[0]}`, text, { headers: { 'Nats-Msg-Id': text } });
}

async function backedUp(t: Parameters<typeof Rig.start>[0], config = {}, servers = 1) {
  const rig = await Rig.start(t, { servers, jetstream: 'keep_deleted: 1h' });
  const stream = { name: 'S', subjects: ['s.*'], num_replicas: servers, ...config };
  await rig.client.api('STREAM.CREATE.S', stream);
  await publish(rig, saved);
  await rig.run('backup create b', /exit 0$/);
  return rig;
}

async function textsOf(rig: Rig): Promise<string[]> {
  const texts: string[] = [];
  for (let seq = 1; ;) {
    const { message } = await rig.client.tryApi('STREAM.MSG.GET.S', { seq, next_by_subj: 's.*' });
    if (message === undefined) return texts;
    texts.push(atob(message.data));
    seq = message.seq + 1;
  }
}

describe('after a purge', { concurrency: 2 }, () => {
  const cases: [string, object, object | '', string[], string[], number?][] = [
    ['of everything', {}, '', [], saved],
    ['of a work queue', { retention: 'workqueue' }, '', [], saved],
    ['of the last values', { max_msgs_per_subject: 1 }, { filter: 's.a' }, [], ['b2', 'a2']],
    ['of a subject', {}, { filter: 's.b' }, ['b3'], ['a1', 'a2', 'b3', 'b1', 'b2'], 3],
    ['of a full stream', { max_msgs: 4 }, { filter: 's.a' }, [], ['b1', 'b2', 'a1', 'a2']],
    ['that keeps one', {}, { keep: 1 }, ['a3'], ['b2', 'a3', 'a1', 'b1', 'a2']],
  ];
  for (const [name, config, purge, newer, expected, servers] of cases) {
    test(`${name}, --append adds what is missing once`, async (t) => {
      const rig = await backedUp(t, config, servers);
      await rig.client.api('STREAM.PURGE.S', purge);
      await publish(rig, newer);
      await rig.run('restore S --backup b', /add the saved messages with .* --append.*exit 1$/s);
      await rig.run(append, finished);
      assert.deepEqual(await textsOf(rig), expected);
      await rig.run(append, /Skipped A > S, to which .* added earlier.*exit 0$/s);
      assert.deepEqual(await textsOf(rig), expected);
    });
  }

  const again: [string, object, number?][] = [
    ['a log', {}, 3],
    ['a work queue', { retention: 'workqueue' }],
    ['the last values', { max_msgs_per_subject: 2 }],
    ['messages that may expire', { allow_msg_ttl: true }],
  ];
  for (const [name, config, servers] of again) {
    test(`of ${name}, --append brings the messages back after each further one`, async (t) => {
      const rig = await backedUp(t, config, servers);
      for (let round = 0; round < 3; round++) {
        await rig.client.api('STREAM.PURGE.S');
        await rig.run(append, finished);
        assert.deepEqual((await textsOf(rig)).sort(), saved.toSorted());
      }
      await rig.client.api('STREAM.PURGE.S', { filter: 's.a' });
      await rig.run('restore S --backup b', /2 of them have been removed.*--append.*exit 1$/s);
    });
  }

  test('of a restored stream, and of one that got its messages from the quarantine', async (t) => {
    const rig = await backedUp(t);
    await rig.client.api('STREAM.DELETE.S');
    await rig.run('restore S', /Restored A > S.*exit 0$/s);
    await rig.client.api('STREAM.PURGE.S');
    await rig.run('restore S', /messages have been removed from it since.*exit 1$/s);
    await rig.client.api('STREAM.DELETE.S');
    await rig.run('restore S --backup b', /exit 0$/);
    const assertRefills = async (command: string): Promise<void> => {
      for (let round = 0; round < 2; round++) {
        await rig.client.api('STREAM.PURGE.S');
        for (let run = 0; run < 2; run++) await rig.run(command, /exit 0$/);
        assert.deepEqual(await textsOf(rig), saved);
      }
    };
    await assertRefills(append);
    await rig.client.api('STREAM.DELETE.S');
    await rig.client.api('STREAM.CREATE.S', { name: 'S', subjects: ['s.*'] });
    await publish(rig, ['c1']);
    await assertRefills('restore S --append');
  });

  test('of a work queue whose workers have done some added jobs, --append fails', async (t) => {
    const rig = await backedUp(t, { retention: 'workqueue' });
    const config = { durable_name: 'C', ack_policy: 'explicit' };
    await rig.client.api('CONSUMER.CREATE.S.C', { stream_name: 'S', config });
    await rig.client.api('STREAM.PURGE.S');
    await rig.run(append, finished);
    assert.ok(await rig.client.ack((await rig.client.fetch('S', 'C', 1, 10_000))[0]!));
    await rig.run(append, /Skipped.*exit 0$/s);
    await rig.client.api('STREAM.PURGE.S');
    await rig.run(append, /4 of them have been removed since.*--as.*exit 1$/s);
  });

  test('of a work queue, newer jobs that the workers have done do not hide it', async (t) => {
    const rig = await backedUp(t, { retention: 'workqueue' });
    const { client } = rig;
    const config = { durable_name: 'C', ack_policy: 'explicit' };
    await client.api('CONSUMER.CREATE.S.C', { stream_name: 'S', config });
    const work = async (): Promise<void> => {
      for (const _ of saved)
        assert.ok(await client.ack((await client.fetch('S', 'C', 1, 10_000))[0]!));
    };
    const purgeAndWork = async (): Promise<void> => {
      await client.api('STREAM.PURGE.S');
      for (const _ of saved) await client.store('s.new');
      await work();
    };
    await purgeAndWork();
    await rig.run(append, finished);
    assert.deepEqual(await textsOf(rig), saved);
    await purgeAndWork();
    await rig.run(append, /4 of them have been removed since.*--as.*exit 1$/s);

    for (const isPurged of [false, true]) {
      for (const _ of saved) await client.store('s.old');
      await client.api('STREAM.DELETE.S');
      await rig.run('restore S', /Restored A > S with 4 messages.*exit 0$/s);
      await (isPurged ? purgeAndWork() : work());
      await rig.run(
        'restore S',
        isPurged ? /have been removed.*exit 1$/s : /nothing was changed\.\nexit 0$/,
      );
    }
  });

  test('of a subject, newer messages do not hide it from a restore from the quarantine', async (t) => {
    const rig = await backedUp(t);
    await rig.client.api('STREAM.DELETE.S');
    await rig.run('restore S', /Restored A > S.*exit 0$/s);
    await publish(rig, ['c1', 'c2']);
    await rig.run('restore S', /nothing was changed\.\nexit 0$/);
    await rig.client.api('STREAM.PURGE.S', { filter: 's.b' });
    await rig.run('restore S', /messages have been removed from it since.*exit 1$/s);
  });

  test('of another subject, a later backup brings that one back too', async (t) => {
    const rig = await backedUp(t);
    await rig.client.api('STREAM.PURGE.S', { filter: 's.a' });
    await rig.run(append, finished);
    await rig.run('backup create later', /exit 0$/);
    await rig.client.api('STREAM.PURGE.S', { filter: 's.b' });
    await rig.run('restore S --backup later --append', finished);
    assert.deepEqual(await textsOf(rig), ['a1', 'a2', 'b1', 'b2']);
  });

  test('--append adds nothing to a whole stream, and refuses single deleted messages', async (t) => {
    const rig = await backedUp(t);
    await rig.run(append, /Skipped A > S, which exists.*exit 0$/s);
    await rig.client.api('STREAM.MSG.DELETE.S', { seq: 3 });
    await rig.run(append, /deleted one by one.*--as.*exit 1$/s);
    assert.deepEqual(await textsOf(rig), ['a1', 'b1', 'b2']);
  });
});
