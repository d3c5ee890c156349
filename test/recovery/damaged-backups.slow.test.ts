/** Damage to a stream with one replica is found, and fails its backups, while a whole one still exists. */
import assert from 'node:assert/strict';
import { closeSync, openSync, readdirSync, writeSync } from 'node:fs';
import { describe, test } from 'node:test';
import { Rig } from './recovery-rig.ts';

const count = 200;
const named = /backup of A > S lacks messages.*\d messages from sequence \d+ to \d+ are lost/s;

/** `max_bytes` makes the blocks small. */
async function filled(t: Parameters<typeof Rig.start>[0], servers: number): Promise<Rig> {
  const rig = await Rig.start(t, { servers });
  await rig.fill(count, { num_replicas: 1, max_bytes: 100_000 }, 300);
  await rig.client.api('CONSUMER.DELETE.S.C');
  return rig;
}

async function damage(rig: Rig): Promise<void> {
  const leader = (await rig.info()).cluster?.leader;
  const { storeDir } = rig.nodes.find(({ name }) => name === leader) ?? rig.nodes[0]!;
  await rig.restart('stop', () => {
    const block = openSync(`${storeDir}/jetstream/A/streams/S/msgs/2.blk`, 'r+');
    writeSync(block, Buffer.alloc(1000), 0, 1000, 10_000);
    closeSync(block);
  });
  assert.equal((await rig.info()).state.messages, count);
}

async function assertRestoresAll(rig: Rig, ending: RegExp): Promise<void> {
  const folder = readdirSync(`${rig.folder}/b`).find((name) => ending.test(name));
  await rig.client.api('STREAM.DELETE.S');
  await rig.run(`restore S --backup b/${folder}`, /exit 0$/);
  assert.equal((await rig.info()).state.messages, count);
}

describe('a damaged stream with one replica', { concurrency: 3 }, () => {
  test('is found by its server, although nobody reads it', async (t) => {
    const rig = await filled(t, 3);
    await damage(rig);
    const isLogged = () => rig.nodes.some(({ log }) => /are lost from this copy/.test(log.join()));
    await rig.cluster.until('the scan', isLogged, 40_000);
  });

  test('fails each backup until the loss is accepted, and the whole one stays', async (t) => {
    const rig = await filled(t, 1);
    await rig.run('backup create --keep 1 b', /exit 0$/);
    await damage(rig);
    for (let run = 0; run < 2; run++) {
      assert.match(await rig.run('backup create --keep 1 b', /is incomplete\nexit 1$/), named);
      await rig.restart('stop');
    }
    await rig.run('repair S --accept-loss', /exit 0$/);
    await rig.run('backup create accepted', /is complete\.\nexit 0$/);
    const partial = readdirSync(`${rig.folder}/b`).find((name) => name.endsWith('incomplete'));
    await rig.client.api('STREAM.DELETE.S');
    assert.match(await rig.run(`restore S --backup b/${partial}`, /exit 1$/), named);
    assert.ok((await rig.info()).state.messages >= count - 5);
    await assertRestoresAll(rig, /Z$/);
  });

  test('keeps its last whole backup, also if that has failed for another reason', async (t) => {
    const rig = await filled(t, 1);
    await rig.run(`backup create --keep 1 b ${rig.nodes[0]!.url} typo`, /exit 1$/);
    await damage(rig);
    for (let run = 0; run < 2; run++) await rig.run('backup create --keep 1 b', /exit 1$/);
    await assertRestoresAll(rig, /kept$/);
  });

  test('ends the snapshot of any client with an error', async (t) => {
    const rig = await filled(t, 1);
    await damage(rig);
    const { client } = rig;
    const end = new Promise<string>((resolve) =>
      client.subscribe('chunks', ({ payload, header }) => {
        if (payload.length === 0) resolve(String(header));
      }),
    );
    await client.api('STREAM.SNAPSHOT.S', { deliver_subject: 'chunks' });
    assert.match(await end, /500 damaged files have cost the stream \d of its 200 messages/);
  });
});
