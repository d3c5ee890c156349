/** Restores into servers whose applications have created their streams again, and are using them. */
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { describe, type TestContext, test } from 'node:test';
import { Kvm } from '@nats-io/kv';
import { Objm } from '@nats-io/obj';
import { connect, headers } from '@nats-io/transport-node';
import { receiptLengthMax, receiptsMax } from '../../src/jetstream/recovery/kept-receipts.ts';
import { payloadOf, Rig } from './recovery-rig.ts';

const finished = /is finished\.\nexit 0$/;
const queue = { retention: 'workqueue' };

async function loseAfterBackup(rig: Rig, ...streams: string[]): Promise<void> {
  await rig.run('backup create b', /exit 0$/);
  for (const name of streams) await rig.client.api(`STREAM.DELETE.${name}`);
}

/** As if the backup had been downloaded again. */
function forgetRestores({ folder }: Rig): void {
  rmSync(`${folder}/b/${readdirSync(`${folder}/b`)[0]}/.restores`, { force: true });
}

/** Does the jobs of the queue S until it is empty, and resolves with them. */
async function work(rig: Rig, most = Number.POSITIVE_INFINITY): Promise<string[]> {
  const jobs: string[] = [];
  while (jobs.length < most && (await rig.info()).state.messages > 0) {
    // A pull that expires under load would leave jobs behind, which come again out of order.
    const pending = (await rig.client.api('CONSUMER.INFO.S.C')).num_pending;
    if (pending === 0) await rig.cluster.sleep(20);
    const batch =
      pending === 0 ? [] : await rig.client.fetch('S', 'C', Math.min(pending, 500), 20_000);
    jobs.push(...batch.map(({ payload }) => payload.toString()));
    assert.ok(
      (await Promise.all(batch.map((job) => rig.client.ack(job, { timeoutMs: 20_000 })))).every(
        Boolean,
      ),
    );
  }
  return jobs;
}

async function bucketsOf(t: TestContext, rig: Rig) {
  const nc = await connect({ servers: rig.nodes[0]!.url });
  t.after(() => nc.close());
  return { kvm: new Kvm(nc), objm: new Objm(nc) };
}

describe('a restore', { concurrency: 2 }, () => {
  test('it goes to NATS_URL instead of the selected context, and says so first', async (t) => {
    const [production, trial] = [
      await Rig.start(t, { servers: 1 }),
      await Rig.start(t, { servers: 1 }),
    ];
    const folder = `${production.folder}/.config/nats`;
    mkdirSync(`${folder}/context`, { recursive: true });
    writeFileSync(`${folder}/context/p.json`, JSON.stringify({ url: production.nodes[0]!.url }));
    writeFileSync(`${folder}/context.txt`, 'p');
    await production.fill(5, queue);
    await loseAfterBackup(production, 'S');
    await production.client.api('STREAM.CREATE.S', { name: 'S', ...queue });
    const { url } = trial.nodes[0]!;
    const named = `^Server: n1 at ${new URL(url).host}, account A, from context "p" and NATS_URL\n`;
    const env = { NATS_CONTEXT: '', NATS_URL: url };
    await production.run('restore S --backup b', RegExp(`${named}Restored A > S`), env);
    assert.equal((await trial.info()).state.messages, 4);
    assert.equal((await production.info()).state.last_seq, 0);
  });

  test('it does not take a new work queue for the saved one, but knows the one that it has restored', async (t) => {
    const rig = await Rig.start(t, { servers: 1 });
    await rig.fill(3, queue);
    await loseAfterBackup(rig, 'S');
    await rig.fill(5, queue);
    await work(rig);
    await rig.run('backup restore b', /--append.*nothing was restored\nexit 1$/s);
    await rig.run('backup restore --skip-existing b', /none of the saved messages.*exit 1$/s);
    await rig.client.api('STREAM.DELETE.S');
    await rig.run('backup restore b', finished);
    // The application creates its stream at each start.
    await rig.client.api('STREAM.CREATE.S', { name: 'S', num_replicas: 1, ...queue });
    await rig.client.store('S', 'new');
    assert.deepEqual(await work(rig), [payloadOf(2), payloadOf(3), 'new']);
    for (const words of ['backup restore b', 'backup restore --append b', 'restore S --backup b'])
      await rig.run(words, finished);
    assert.deepEqual(await work(rig), []);
  });

  for (const [servers, storage] of [
    [1, 'memory'],
    [3, 'file'],
  ] as const) {
    test(`with a read-only backup, the servers know the work queue that it has restored: ${servers}`, async (t) => {
      const rig = await Rig.start(t, { servers });
      await rig.fill(3, { ...queue, storage });
      await loseAfterBackup(rig, 'S');
      // Permissions would not stop root.
      mkdirSync(`${rig.folder}/b/${readdirSync(`${rig.folder}/b`)[0]}/.restores`);
      assert.doesNotMatch(await rig.run('backup restore b', finished), /Note/);
      await rig.client.store('S', 'new');
      assert.deepEqual(await work(rig), [payloadOf(2), payloadOf(3), 'new']);
      if (storage === 'file') {
        await rig.restart('kill');
        await rig.untilHealthy();
      }
      for (const words of ['backup restore b', 'restore S --backup b --append'])
        await rig.run(words, finished);
      assert.deepEqual(await work(rig), []);
    });
  }

  test('a stream keeps only its last receipts, and no long ones', async (t) => {
    const rig = await Rig.start(t, { servers: 1 });
    await rig.fill(1);
    const ask = (action: string, receipt?: string) =>
      rig.client.tryApi('STREAM.RESTORE.S', { tnatsd_recovery: { action, server: 'n1', receipt } });
    const receipts = Array.from({ length: receiptsMax + 1 }, (_, n) => `restored ${n}`);
    for (const receipt of receipts) await ask('keep_receipt', receipt);
    assert.ok((await ask('keep_receipt', 'x'.repeat(receiptLengthMax + 1))).error);
    assert.deepEqual((await ask('copies')).receipts, receipts.slice(1));
  });

  for (const servers of [1, 3]) {
    test(`workers get their jobs only when all streams are back, also if it is killed before that: ${servers}`, async (t) => {
      const rig = await Rig.start(t, { servers });
      const { client } = rig;
      await rig.fill(3, queue);
      await client.api('STREAM.CREATE.T', { name: 'T' });
      await client.store('T');
      const pause_until = '2200-01-01T00:00:00Z';
      const paused = { durable_name: 'P', ack_policy: 'explicit', pause_until };
      await client.api('CONSUMER.CREATE.T.P', { stream_name: 'T', config: paused });
      await client.api('STREAM.CREATE.U', { name: 'U' });
      const { config } = await client.api('CONSUMER.INFO.S.C');
      await loseAfterBackup(rig, 'S', 'T', 'U');
      const context = await rig.relay(async (subject) => {
        if (!subject.endsWith('RESTORE.U')) return;
        run.child.kill('SIGKILL');
        await new Promise(() => {});
      });
      const run = rig.spawn(`backup restore b ${context}`);
      assert.match(await run.output, /Restored A > S\n.*exit SIGKILL$/s);
      // The worker creates its consumer at each start.
      await client.api('CONSUMER.CREATE.S.C', { stream_name: 'S', action: 'create', config });
      assert.deepEqual(await client.fetch('S', 'C', 1, 500), []);
      const waiting = client.fetch('S', 'C', 1, 60_000);
      await rig.run('backup restore b', finished);
      assert.ok(await client.ack((await waiting)[0]!));
      assert.deepEqual(await work(rig), [payloadOf(3)]);
      assert.deepEqual((await client.api('CONSUMER.INFO.S.C')).config, config);
      assert.equal((await client.api('CONSUMER.INFO.T.P')).config.pause_until, pause_until);
    });
  }

  test('jobs that are done during its comparison do not count as lost', async (t) => {
    const rig = await Rig.start(t, { servers: 1 });
    await rig.fill(20, queue);
    await loseAfterBackup(rig, 'S');
    const context = await rig.relay(async (subject) => {
      if (!/(STREAM\.INFO|CONSUMER\.LIST)\.S$/.test(subject)) return;
      const before = (await rig.client.tryApi('STREAM.INFO.S')).state?.messages;
      if (before === undefined) return;
      await rig.client.ack((await rig.client.fetch('S', 'C', 1, 10_000))[0]!);
      await rig.cluster.until(
        'the removal',
        async () => (await rig.info()).state.messages < before,
      );
    });
    await rig.run(`backup restore b ${context}`, finished);
  });

  test('it does not repeat the jobs of a queue that was never lost', async (t) => {
    const rig = await Rig.start(t, { servers: 1 });
    await rig.fill(3, queue);
    await rig.client.api('STREAM.CREATE.T', { name: 'T' });
    await loseAfterBackup(rig);
    await rig.client.store('S', 'new');
    await rig.client.store('T', 'new');
    await work(rig);
    await rig.run('backup restore --skip-existing b', /restored nothing.*exit 1$/s);
    await rig.client.api('STREAM.DELETE.T');
    await rig.run('backup restore --append b', /Skipped A > S.*Restored A > T.*exit 0$/s);
    assert.deepEqual(await work(rig), []);
  });

  for (const servers of [1, 3]) {
    test(`--append adds each job once, although it is killed and jobs are done meanwhile: ${servers}`, async (t) => {
      const rig = await Rig.start(t, { servers });
      const { client } = rig;
      await rig.fill(1, queue);
      const saved = Array.from({ length: 1500 }, (_, n) => payloadOf(n, 2000));
      await Promise.all(saved.map((job) => client.store('S', job, { timeoutMs: 30_000 })));
      await loseAfterBackup(rig, 'S');
      await client.api('STREAM.CREATE.S', { name: 'S', num_replicas: servers, ...queue });
      for (const job of ['dropped', 'new']) await client.store('S', job);
      // A source of such a stream would begin at its last message by default.
      await client.api('STREAM.MSG.DELETE.S', { seq: 1 });
      const { config } = await rig.info();
      const published = client.collect('S');
      const { child, output } = rig.spawn('backup restore --append b');
      await rig.cluster.until(
        'the first copy',
        async () => (await rig.info()).state.messages > 1,
        30_000,
        1,
      );
      child.kill('SIGKILL');
      assert.match(await output, /exit SIGKILL$/);
      const done = await work(rig, 500);
      await rig.run('restore S --backup b --append', /Added the saved messages to A > S.*exit 0$/s);
      done.push(...(await work(rig)));
      await rig.run('backup restore b', /were added earlier.*exit 0$/s);
      forgetRestores(rig);
      await rig.run('backup restore --append b', finished);
      done.push(...(await work(rig)));
      assert.deepEqual(done, ['new', ...saved]);
      assert.deepEqual((await rig.info()).config, config);
      assert.equal(published.length, 0);
    });
  }

  test('--append ends, and adds each job once, although the application updates its queue', async (t) => {
    const rig = await Rig.start(t, { servers: 1 });
    await rig.fill(20, queue);
    await loseAfterBackup(rig, 'S');
    const config = { name: 'S', ...queue };
    await rig.client.api('STREAM.CREATE.S', config);
    await rig.client.store('S', 'new');
    const { output } = rig.spawn('backup restore --timeout 10s --append b');
    await rig.cluster.until('a copy', async () => (await rig.info()).state.messages > 1, 30_000, 1);
    await rig.client.api('STREAM.UPDATE.S', config);
    assert.match(await output, finished);
    const saved = Array.from({ length: 19 }, (_, n) => payloadOf(n + 2));
    assert.deepEqual(await work(rig), ['new', ...saved]);
    assert.equal((await rig.info()).config.sources, undefined);
  });

  for (const servers of [1, 3]) {
    test(`an application can create its stream while --append runs: ${servers}`, async (t) => {
      const rig = await Rig.start(t, { servers });
      await rig.fill(3, queue);
      await loseAfterBackup(rig, 'S');
      const config = { name: 'S', num_replicas: servers, ...queue };
      await rig.client.api('STREAM.CREATE.S', config);
      await rig.client.store('S', 'new');
      const errors: unknown[] = [];
      const context = await rig.relay(async (subject) => {
        if (!subject.includes('INFO.S-appended-') || errors.length > 0) return;
        if ((await rig.info()).config.sources === undefined) return;
        for (const one of [config, { ...config, max_msgs: 9 }])
          errors.push((await rig.client.tryApi('STREAM.CREATE.S', one)).error?.err_code);
      });
      await rig.run(`restore S --backup b --append --context ${context}`, finished);
      assert.deepEqual(errors, [undefined, 10058]);
      assert.deepEqual(await work(rig), ['new', payloadOf(2), payloadOf(3)]);
    });
  }

  test('after --append a mirror follows its origin, or the command says that it cannot', async (t) => {
    const rig = await Rig.start(t, { servers: 1 });
    const { client } = rig;
    const create = (name: string, config: object) =>
      client.api(`STREAM.CREATE.${name}`, { name, ...config });
    const untilCopied = async (count: number, ...names: string[]): Promise<void> => {
      for (const name of names)
        await rig.cluster.until(name, async () => (await rig.info(name)).state.messages === count);
    };
    const mirror = { name: 'S' };
    await rig.fill(3);
    await create('LONGER', { mirror });
    await untilCopied(3, 'LONGER');
    await client.api('STREAM.MSG.DELETE.S', { seq: 2 });
    for (const name of ['LOST', 'BACK']) await create(name, { mirror });
    await create('SOURCED', { sources: [mirror] });
    const config = { durable_name: 'R', ack_policy: 'explicit' };
    await client.api('CONSUMER.CREATE.LOST.R', { stream_name: 'LOST', config });
    await untilCopied(2, 'LOST', 'BACK', 'SOURCED');
    await loseAfterBackup(rig, 'LONGER', 'LOST', 'BACK', 'SOURCED', 'S');
    await rig.fill(1);
    await create('BACK', { mirror });
    await untilCopied(1, 'BACK');
    for (const _ of ['first', 'again']) {
      const output = await rig.run('backup restore --append b', finished);
      assert.match(output, /mirror A > LONGER has its saved messages, but cannot follow S/);
      assert.doesNotMatch(output, /SOURCED copies all/);
    }
    await client.store('S');
    await untilCopied(4, 'S', 'LOST', 'BACK', 'SOURCED');
    assert.equal((await client.api('CONSUMER.INFO.LOST.R')).num_pending, 4);
    assert.equal((await rig.info('LONGER')).state.messages, 3);
  });

  for (const [servers, config] of [
    [1, { max_msgs_per_subject: 10 }],
    [3, {}],
  ] as const) {
    test(`after --append a source gets only the messages that it had not copied: ${servers}`, async (t) => {
      const rig = await Rig.start(t, { servers });
      const origin = { name: 'S', subjects: ['S.*'], num_replicas: servers, ...config };
      const copy = { name: 'COPY', num_replicas: servers };
      const untilCopied = (count: number) =>
        rig.cluster.until('copies', async () => (await rig.info('COPY')).state.messages >= count);
      await rig.client.api('STREAM.CREATE.S', origin);
      await rig.client.api('STREAM.CREATE.COPY', { ...copy, sources: [{ name: 'S' }] });
      await rig.client.store('S.copied');
      await untilCopied(1);
      await rig.client.api('STREAM.UPDATE.COPY', copy);
      await rig.client.store('S.missed');
      await loseAfterBackup(rig, 'S');
      await rig.client.api('STREAM.CREATE.S', origin);
      await rig.client.api('STREAM.UPDATE.COPY', { ...copy, sources: [{ name: 'S' }] });
      await rig.client.store('S.new');
      await untilCopied(2);
      await rig.restart('kill');
      await rig.run('restore S --backup b --append', /exit 0$/);
      await rig.client.store('S.last');
      const subjects = await rig.cluster.until('the last copy', async () => {
        const info = await rig.client.tryApi('STREAM.INFO.COPY', { subjects_filter: '>' });
        return info?.state?.subjects['S.last'] && info.state.subjects;
      });
      assert.deepEqual(subjects, { 'S.copied': 1, 'S.missed': 1, 'S.new': 1, 'S.last': 1 });
    });
  }

  test('--append pushes out no newer message, and --as makes a copy beside the stream', async (t) => {
    const rig = await Rig.start(t, { servers: 1 });
    const { client } = rig;
    await rig.fill(3, { max_msgs: 4 });
    const config = { durable_name: 'P', deliver_subject: 'pushed', ack_policy: 'explicit' };
    await client.api('CONSUMER.CREATE.S.P', { stream_name: 'S', config });
    await loseAfterBackup(rig, 'S');
    await rig.fill(2, { max_msgs: 4 });
    await rig.run('restore S --backup b --append', /raise its max_msgs to at least 5.*exit 1$/s);
    await client.api('STREAM.CREATE.T', { name: 'T' });
    await rig.run('restore S --backup b --as T', /A > T exists: give --as another name.*exit 1$/s);
    await rig.run('restore S --backup b --as OLD', /Restored A > OLD\n.*is finished\.\nexit 0$/);
    await rig.run('restore S --backup b --as OLD', finished);
    const { state } = await rig.info('OLD');
    assert.deepEqual([state.messages, state.consumer_count], [3, 1]);
    assert.equal(`${(await client.fetch('OLD', 'C'))[0]?.payload}`, payloadOf(2));
    assert.equal(await client.store('S'), 3);
  });

  test('--append adds the saved messages to a log that has a limit per subject, or allows rollups', async (t) => {
    const rig = await Rig.start(t, { servers: 1 });
    const config = { name: 'S', max_msgs_per_subject: 100, allow_rollup_hdrs: true };
    await rig.fill(99, config);
    await loseAfterBackup(rig, 'S');
    await rig.fill(2, config);
    const append = (expected: RegExp) => rig.run('restore S --backup b --append', expected);
    await append(/raise its max_msgs_per_subject to at least 101.*exit 1$/s);
    await rig.client.api('STREAM.UPDATE.S', { ...config, max_msgs_per_subject: 101 });
    await append(finished);
    forgetRestores(rig);
    await append(finished);
    const { state } = await rig.info();
    assert.deepEqual([state.first_seq, state.messages], [1, 101]);
  });

  test('--append lets no saved rollup remove a newer message', async (t) => {
    const rig = await Rig.start(t, { servers: 1 });
    const create = () => rig.client.api('STREAM.CREATE.S', { name: 'S', allow_rollup_hdrs: true });
    await create();
    const nc = await connect({ servers: rig.nodes[0]!.url });
    t.after(() => nc.close());
    const rollup = headers();
    rollup.set('Nats-Rollup', 'sub');
    await nc.request('S', 'saved', { headers: rollup, timeout: 20_000 });
    await loseAfterBackup(rig, 'S');
    await create();
    await rig.client.store('S', 'newer');
    await rig.run('restore S --backup b --append', /1 subject had newer ones.*exit 0$/s);
    const { state } = await rig.info();
    assert.deepEqual([state.first_seq, state.messages], [1, 1]);
  });

  test('a key-value bucket is found by its name, and keeps the values that were put since', async (t) => {
    const rig = await Rig.start(t, { servers: 1, jetstream: 'keep_deleted: 1h' });
    const { kvm } = await bucketsOf(t, rig);
    const kv = await kvm.create('RATES', { history: 3 });
    for (const [key, value] of ['a 1', 'a 2', 'b 1', 'c 1', 'd 1'].map((pair) => pair.split(' ')))
      await kv.put(key!, value!);
    await kv.update('a', '3', 2);
    await loseAfterBackup(rig, 'KV_RATES');
    await rig.run('restore RATES', /Restored A > KV_RATES with 6 messages.*exit 0$/s);
    await rig.run('repair RATES', /KV_RATES needs no repair\.\nexit 0$/);
    await kv.destroy();
    await kvm.create('RATES', { history: 3 });
    await kv.put('b', 'new');
    await kv.delete('c');
    const valuesIn = async (name: string) => {
      const bucket = await kvm.open(name);
      return Promise.all([...'abcd'].map(async (key) => (await bucket.get(key))?.string()));
    };
    for (const added of [2, 0]) {
      forgetRestores(rig);
      const expected = RegExp(
        `${added} messages had been missing, and 2 subjects had newer.*exit 0$`,
        's',
      );
      await rig.run('restore RATES --backup b --append', expected);
      assert.deepEqual(await valuesIn('RATES'), ['3', 'new', '', '1']);
    }
    await rig.run('restore RATES --backup b --as OLD', /Restored A > KV_OLD\n.*exit 0$/s);
    assert.deepEqual(await valuesIn('OLD'), ['3', '1', '1', '1']);
  });

  test('an object store gets its missing objects, also after half of one', async (t) => {
    const rig = await Rig.start(t, { servers: 1 });
    const { objm } = await bucketsOf(t, rig);
    const store = await objm.create('FILES');
    const large = Buffer.from(Array.from({ length: 400_000 }, (_, n) => n % 251));
    for (const name of ['a', 'b']) await store.putBlob({ name }, large);
    await loseAfterBackup(rig, 'OBJ_FILES');
    await objm.create('FILES', { max_bytes: 300_000 });
    await store.putBlob({ name: 'b' }, Buffer.from('new'));
    await rig.run('restore FILES --backup b --append', /maximum bytes exceeded.*exit 1$/s);
    assert.equal(await store.info('a'), null);
    const { config, state } = await rig.info('OBJ_FILES');
    assert.equal(state.messages, 2 + 2);
    await rig.client.api('STREAM.UPDATE.OBJ_FILES', { ...config, max_bytes: -1 });
    await rig.run('restore FILES --backup b --append', finished);
    assert.ok(large.equals((await store.getBlob('a'))!));
    assert.equal(Buffer.from((await store.getBlob('b'))!).toString(), 'new');
    assert.equal((await rig.info('OBJ_FILES')).state.messages, 2 + 5);
    await rig.run('restore FILES --backup b --as OLD', finished);
    const copy = await objm.open('OLD');
    assert.ok(large.equals((await copy.getBlob('b'))!));
    assert.equal((await copy.info('b'))?.bucket, 'OLD');
  });

  for (const [servers, keys] of [
    [1, 'key: secret'],
    [3, ''],
  ] as const) {
    test(`a deleted queue is added to its successor once, or restored beside it, while publishers go on: ${servers}`, async (t) => {
      const rig = await Rig.start(t, { servers, jetstream: `keep_deleted: 1h\n${keys}` });
      const TMPDIR = `${rig.folder}/temporary`;
      mkdirSync(TMPDIR);
      const run = (words: string, expected: RegExp) => rig.run(words, expected, { TMPDIR });
      await rig.fill(3, queue, 100_000);
      // The queue removes a job after its acknowledgement is confirmed, and a copy from before that would still have it.
      await rig.cluster.until('all replicas have removed the first job', async () => {
        const { state, cluster } = await rig.info();
        const replicas: { current: boolean; lag?: number }[] = cluster?.replicas ?? [];
        return state.messages === 2 && replicas.every(({ current, lag }) => current && !lag);
      });
      await rig.client.api('STREAM.DELETE.S');
      await rig.untilLogged(/To get it back/);
      await rig.client.api('STREAM.CREATE.S', { name: 'S', num_replicas: servers, ...queue });
      const saved = [payloadOf(2, 100_000), payloadOf(3, 100_000)];
      const published = ['new 0'];
      await rig.client.store('S', 'new 0');
      const advice = await run('restore S', /nothing was changed.*--append.*--as.*exit 1$/s);
      const [, choice = ''] = /repeat this command with (.*)\.\n/.exec(advice) ?? [];
      let isOver = false;
      const adding = run(`restore S --append ${choice.replaceAll("'", '')}`, finished).finally(
        () => (isOver = true),
      );
      for (; !isOver; await rig.cluster.sleep(50)) {
        published.push(`new ${published.length}`);
        await rig.client.store('S', published.at(-1));
      }
      await adding;
      assert.deepEqual((await work(rig)).sort(), [...saved, ...published].sort());
      await run(`restore S --append --server n${servers}`, /were added earlier.*exit 0$/s);
      assert.deepEqual(await work(rig), []);
      await run('restore S --as OLD', /Restored A > OLD\n.*exit 0$/s);
      await run('restore S --as OLD', finished);
      const jobs = await rig.client.fetch('OLD', 'C', 2, 10_000);
      assert.deepEqual(
        jobs.map(({ payload }) => `${payload}`),
        saved,
      );
      assert.deepEqual(readdirSync(TMPDIR), []);
      for (const { storeDir } of rig.nodes)
        assert.equal(readdirSync(`${storeDir}/jetstream.quarantine/strays`).length, 1);
    });
  }

  test('a backup and the later copy in the quarantine together add each message once', async (t) => {
    const rig = await Rig.start(t, { servers: 1, jetstream: 'keep_deleted: 1h' });
    await rig.fill(3, queue);
    await loseAfterBackup(rig);
    await rig.client.store('S', 'after the backup');
    await rig.client.api('STREAM.DELETE.S');
    await rig.client.api('STREAM.CREATE.S', { name: 'S', ...queue });
    await rig.client.store('S', 'new');
    await rig.run('restore S --backup b --append', finished);
    await rig.run('restore S --append', /were left out.*exit 0$/s);
    assert.deepEqual(await work(rig), ['new', payloadOf(2), payloadOf(3), 'after the backup']);
  });

  test('--append undeletes a stream that is not in use, and does not add the copy of another replica then', async (t) => {
    const rig = await Rig.start(t, { jetstream: 'keep_deleted: 1h' });
    await rig.fill(3, queue);
    await rig.client.api('STREAM.DELETE.S');
    await rig.untilLogged(/To get it back/);
    await rig.run('restore S --append --server n1', /Restored A > S with 2 messages.*exit 0$/s);
    await rig.client.store('S', 'new');
    assert.deepEqual(await work(rig), [payloadOf(2), payloadOf(3), 'new']);
    const [, entry] = /^n2 .* (strays\S+)/m.exec(await rig.run('restore S --list', /exit 0$/))!;
    await rig.run(
      `restore S --append --server n2 --entry ${entry}`,
      /nothing was changed.*exit 0$/s,
    );
    assert.deepEqual(await work(rig), []);
  });
});
