/** `restore --append` undoes a purge: the stream gets the saved messages that it lacks, and no others. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Rig } from './recovery-rig.ts';

const finished = /Added the saved messages.*is finished\.\nexit 0$/s;
const append = 'restore S --backup b --append';
const saved = ['a1', 'b1', 'a2', 'b2'];

async function publish(rig: Rig, texts: string[]): Promise<void> {
  for (const text of texts) await rig.client.store(`s.${text[0]}`, text);
}

async function backedUp(t: Parameters<typeof Rig.start>[0], config = {}, servers = 1) {
  const rig = await Rig.start(t, { servers });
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
      await rig.run(append, /added earlier.*--as.*exit 0$/s);
      assert.deepEqual(await textsOf(rig), expected);
    });
  }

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
