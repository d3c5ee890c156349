/** However a stream comes back, its new messages get no sequence that a client from before the loss may know. */
import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { describe, test } from 'node:test';
import { Rig } from './recovery-rig.ts';

const ok = /exit 0$/;
const restore = 'restore BANK --backup b';
const bucket = { name: 'KV_BANK', subjects: ['$KV.BANK.>'], max_msgs_per_subject: 1 };

const put = (rig: Rig, key: string): Promise<number> => rig.client.store(`$KV.BANK.${key}`, key);

/** Resolves with the revision of joe, which is the last one. */
async function putFive(rig: Rig): Promise<number> {
  for (const key of ['ann', 'bob', 'eve', 'kim']) await put(rig, key);
  return put(rig, 'joe');
}

async function backedUp(t: Parameters<typeof Rig.start>[0], servers: number, more = {}) {
  const rig = await Rig.start(t, { servers, jetstream: 'keep_deleted: 1h' });
  await rig.client.api('STREAM.CREATE.KV_BANK', { ...bucket, num_replicas: servers, ...more });
  await put(rig, 'old');
  await rig.run('backup create b', ok);
  return rig;
}

/** A client that has seen joe at this revision gets all new values, and cannot overwrite one. Resolves with the new revision. */
async function assertSafeFor(rig: Rig, seen: number): Promise<number> {
  await rig.info('KV_BANK');
  const first = await put(rig, 'ann');
  assert.ok(first > seen, `revision ${first} follows ${seen}`);
  const revision = await putFive(rig);
  const config = { deliver_policy: 'by_start_sequence', opt_start_seq: seen + 1 };
  const watch = { stream_name: 'KV_BANK', config: { ...config, ack_policy: 'none' } };
  assert.ok((await rig.client.api('CONSUMER.CREATE.KV_BANK', watch)).num_pending >= 5);
  const expected = { 'Nats-Expected-Last-Subject-Sequence': String(seen) };
  await assert.rejects(
    rig.client.store('$KV.BANK.joe', 'stale', { headers: expected }),
    /wrong last sequence/,
  );
  return revision;
}

describe('old revisions stay invalid', { concurrency: 2 }, () => {
  for (const [servers, storage] of [
    [1, 'file'],
    [3, 'file'],
    [3, 'memory'],
  ] as const) {
    test(`after two restores of one backup: ${servers}, ${storage}`, async (t) => {
      const rig = await backedUp(t, servers, { storage });
      let seen = await putFive(rig);
      await rig.client.api('STREAM.DELETE.KV_BANK');
      assert.doesNotMatch(await rig.run(restore, ok), /Warning/);
      seen = await assertSafeFor(rig, seen);
      await rig.run(restore, /Skipped.*exit 0$/s);
      await rig.restart('wipe');
      await rig.run('backup restore b', ok);
      if (storage === 'file') await rig.restart('kill');
      await assertSafeFor(rig, seen);
      await rig.untilHealthy();
    });
  }

  for (const servers of [1, 3]) {
    test(`after --append to a bucket that was created again: ${servers}`, async (t) => {
      const rig = await backedUp(t, servers);
      const seen = await putFive(rig);
      await rig.client.api('STREAM.DELETE.KV_BANK');
      await rig.client.api('STREAM.CREATE.KV_BANK', { ...bucket, num_replicas: servers });
      await put(rig, 'new');
      await rig.run(`${restore} --append`, ok);
      const last_by_subj = '$KV.BANK.old';
      const { message } = await rig.client.api('STREAM.MSG.GET.KV_BANK', { last_by_subj });
      assert.ok(message.seq > seen);
      await assertSafeFor(rig, seen);
    });
  }

  test('after a restore from a copy of the store, and a crash', async (t) => {
    const rig = await backedUp(t, 1);
    const { storeDir } = rig.nodes[0]!;
    const path = 'A/streams/KV_BANK';
    const copy = `${storeDir}/jetstream.quarantine/strays/copy/${path}`;
    await rig.restart('stop', () =>
      cpSync(`${storeDir}/jetstream/${path}`, copy, { recursive: true }),
    );
    const seen = await putFive(rig);
    await rig.client.api('STREAM.DELETE.KV_BANK');
    await rig.run(`restore BANK --entry strays/copy/${path}`, ok);
    await rig.restart('kill');
    await assertSafeFor(rig, seen);
  });
});

for (const retention of ['limits', 'workqueue', 'interest']) {
  test(`consumers, mirrors, replicas and backups pass over the gap: ${retention}`, async (t) => {
    const rig = await Rig.start(t);
    await rig.fill(3, { retention });
    await rig.run('backup create b', ok);
    await rig.client.api('STREAM.DELETE.S');
    await rig.run('restore S --backup b', ok);
    if (retention === 'limits')
      await rig.client.api('STREAM.CREATE.M', { name: 'M', mirror: { name: 'S' } });
    const last = await rig.client.store('S', 'message 4.');
    await rig.nodes[2]!.wipe();
    await rig.startAll();
    await rig.untilHealthy();
    await rig.run('backup create --keep 1 b', /^(?!.*Warning).*is complete\.\nexit 0$/s);
    await rig.assertDelivers(2, 4);
    const { ack_floor, num_pending } = await rig.client.api('CONSUMER.INFO.S.C');
    assert.deepEqual([ack_floor.stream_seq, num_pending], [last, 0]);
    for (const { host, ports } of rig.nodes) {
      const findings = await (await fetch(`http://${host}:${ports.http}/findings`)).text();
      assert.doesNotMatch(findings, /"stream": ?"S"/);
    }
    await rig.client.api('STREAM.PURGE.S');
    assert.equal((await rig.info()).state.first_seq, last + 1);
  });
}

for (const storage of ['file', 'memory']) {
  test(`deliveries, acknowledgements and limits reach across the gap: ${storage}`, async (t) => {
    const rig = await Rig.start(t);
    await rig.fill(3, { storage, max_msgs: 4 });
    await rig.run('backup create b', ok);
    const { client } = rig;
    await client.api('STREAM.DELETE.S');
    await rig.run('restore S --backup b', ok);
    const last = await client.store('S');
    assert.equal((await rig.info()).state.num_deleted, 2 ** 31 - 1, "Go's int may have 32 bits");
    for (const ack_policy of ['all', 'explicit']) {
      const config = { durable_name: ack_policy, ack_policy };
      await client.api(`CONSUMER.CREATE.S.${ack_policy}`, { stream_name: 'S', config });
      const messages = await client.fetch('S', ack_policy, 4, 10_000);
      assert.ok(await client.ack(messages[3]!));
      if (ack_policy === 'explicit') for (const one of messages) assert.ok(await client.ack(one));
      const info = await client.api(`CONSUMER.INFO.S.${ack_policy}`);
      assert.deepEqual([info.ack_floor.stream_seq, info.num_ack_pending], [last, 0]);
    }
    await client.api('STREAM.PURGE.S', { keep: 2 });
    for (let n = 0; n < 3; n++) await client.store('S');
    const { state } = await rig.info();
    assert.deepEqual([state.first_seq, state.messages], [last, 4]);
  });
}

test('--keep keeps the messages that the restore of an older backup has left out', async (t) => {
  const rig = await Rig.start(t, { servers: 1 });
  await rig.fill(2);
  await rig.run('backup create older', ok);
  await rig.client.store('S', 'later');
  await rig.run('backup create b', ok);
  await rig.client.api('STREAM.DELETE.S');
  await rig.run('restore S --backup older', ok);
  await rig.run('backup create --keep 1 b', /except for A > S.*has lost messages.*exit 0$/s);
});
