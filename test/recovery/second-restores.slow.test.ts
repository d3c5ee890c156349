/** Restores that meet what an earlier restore has left behind. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { describe, test } from 'node:test';
import { payloadOf, Rig } from './recovery-rig.ts';

const finished = /is finished\.\nexit 0$/;

describe('a second restore', { concurrency: 2 }, () => {
  test('it ends the pauses of a killed one, whose stream appears only after it has begun', async (t) => {
    const rig = await Rig.start(t, { servers: 1 });
    await rig.fill(2);
    await rig.client.api('STREAM.CREATE.U', { name: 'U' });
    await rig.run('backup create b', /exit 0$/);
    for (const name of 'SU') await rig.client.api(`STREAM.DELETE.${name}`);
    let first: ReturnType<Rig['spawn']> | undefined;
    let isKilled = false;
    const context = await rig.relay(async (subject) => {
      if (first === undefined && subject.endsWith('STREAM.INFO.S')) {
        first = rig.spawn(`backup restore b ${context}`);
        await first.output;
      } else if (!isKilled && subject.endsWith('RESTORE.U')) {
        isKilled = true;
        first!.child.kill('SIGKILL');
        await new Promise(() => {});
      }
    });
    await rig.run(`backup restore b ${context}`, /Skipped A > S.*Restored A > U.*exit 0$/s);
    assert.ok(!(await rig.client.api('CONSUMER.INFO.S.C')).paused);
    await rig.assertDelivers(2, 2);
    assert.match(await first!.output, /stay paused.*repeat it.*exit SIGKILL$/s);
  });

  test('it does not take a stream from an older backup for the copy in the quarantine', async (t) => {
    const rig = await Rig.start(t, { servers: 1, jetstream: 'keep_deleted: 1h' });
    await rig.fill(2);
    await rig.run('backup create b', /exit 0$/);
    await rig.client.store('S', 'after the backup');
    await rig.client.api('STREAM.DELETE.S');
    await rig.run('restore S --backup b', finished);
    for (const text of ['new 1', 'new 2']) await rig.client.store('S', text);
    await rig.run('restore S --backup b --append', finished);
    const output = await rig.run('restore S --append', /restored from an older backup.*exit 1$/s);
    const [, words = ''] = /restore a copy with "tnatsd (.*?)"/.exec(output) ?? [];
    await rig.run(words.replaceAll("'", '').replace('<name>', 'OLD'), finished);
    const { message } = await rig.client.api('STREAM.MSG.GET.OLD', { seq: 3 });
    assert.equal(atob(message.data), 'after the backup');
  });

  test('it reads a note without receipts, and .restores with known and unknown outcomes', async (t) => {
    const rig = await Rig.start(t, { servers: 1, jetstream: 'keep_deleted: 1h' });
    await rig.fill(2);
    await rig.run('backup create b', /exit 0$/);
    await rig.client.api('STREAM.DELETE.S');
    await rig.run('restore S', /exit 0$/);
    const path = `${rig.nodes[0]!.storeDir}/jetstream/A/streams/S/restored.tnatsd`;
    const { entry } = JSON.parse(readFileSync(path, 'utf8'));
    writeFileSync(path, JSON.stringify({ entry }));
    await rig.run('restore S', /An earlier command has restored A > S from strays.*exit 0$/s);

    await rig.client.api('STREAM.DELETE.S');
    await rig.fill(1);
    const { created } = await rig.info();
    const lineOf = (outcome: string): string =>
      `{"folder":"A/S","outcome":"${outcome}","stream":"A > S","created":"${created}"}\n`;
    const receipts = `${rig.folder}/b/${readdirSync(`${rig.folder}/b`)[0]}/.restores`;
    writeFileSync(receipts, lineOf('unknown') + lineOf('appended'));
    await rig.run('backup restore b', /an earlier command has added them, and 2 .*exit 1$/s);
  });

  test('it goes on with a carrier that does not say which part it has', async (t) => {
    const rig = await Rig.start(t, { servers: 1, jetstream: 'keep_deleted: 1h' });
    await rig.fill(1);
    await rig.run('backup create b', /exit 0$/);
    await rig.client.store('S', 'after the backup');
    await rig.client.api('STREAM.DELETE.S');
    await rig.client.api('STREAM.CREATE.S', { name: 'S' });
    await rig.client.store('S', 'new');
    const [name] = /S-appended-\w+/.exec(await rig.run('restore S --backup b --append', finished))!;
    const { config } = await rig.info(name);
    assert.ok(config.metadata['_tnatsd.saved_part']);
    const updated = await rig.client.api(`STREAM.UPDATE.${name}`, { ...config, metadata: {} });
    assert.equal(updated.config.metadata['_tnatsd.saved_part'], undefined);
    writeFileSync(`${rig.folder}/b/${readdirSync(`${rig.folder}/b`)[0]}/.restores`, '');
    await rig.run('restore S --backup b --append', finished);
    assert.equal((await rig.info()).state.messages, 2);
    // Nothing says what the two have in common, so that is added again instead of being lost.
    await rig.run('restore S --append', finished);
    const texts = (await rig.messagesAt('S', 2, 3)).map(({ data }) => atob(data));
    assert.deepEqual(texts, [payloadOf(1), 'after the backup']);
  });
});
