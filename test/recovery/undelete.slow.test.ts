/** `keep_deleted` and `tnatsd restore`, on server processes. */
import assert from 'node:assert/strict';
import { cpSync, existsSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { describe, test } from 'node:test';
import { settled } from '../replication/steps/peers-world.ts';
import { payloadOf, Rig } from './recovery-rig.ts';

const jetstream = 'keep_deleted: 1h';
const kept = /To get it back, run: tnatsd restore S/;
const restored = (messages: number, replicas: number): RegExp =>
  RegExp(
    `Restored A > S with ${messages} messages?, 1 consumer and ${replicas} replicas?\\.\nexit 0$`,
  );

async function remove(rig: Rig): Promise<void> {
  const countOf = (log: string[]): number => log.filter((line) => kept.test(line)).length;
  const before = rig.cluster.running.map(({ log }) => countOf(log));
  await rig.client.api('STREAM.DELETE.S');
  await rig.cluster.until('all copies', () =>
    rig.cluster.running.every(({ log }, at) => countOf(log) > before[at]!),
  );
}

describe('a deleted stream', { concurrency: 3 }, () => {
  for (const servers of [1, 3]) {
    test(`with keep_deleted it comes back with its consumer, and survives a crash: ${servers}`, async (t) => {
      const rig = await Rig.start(t, { servers, jetstream });
      await rig.fill(20);
      await rig.client.api('STREAM.CREATE.M', { name: 'M', mirror: { name: 'S' } });
      await rig.client.api('STREAM.MSG.DELETE.S', { seq: 1 });
      const { config } = await rig.info();
      await rig.client.api('STREAM.DELETE.S');
      assert.equal((await rig.client.tryApi('STREAM.INFO.S')).error.err_code, 10059);
      assert.doesNotMatch(await rig.run('restore S', restored(19, servers)), /Warning/);
      assert.deepEqual((await rig.info()).config, config);
      await rig.assertDelivers(2, 5);
      await rig.run('restore S', /An earlier command has restored A > S.*\nexit 0$/);
      assert.equal(await rig.client.store('S', payloadOf(21)), 21);
      await rig.restart('kill');
      await rig.untilHealthy();
      await rig.assertDelivers(6, 21);
      await rig.cluster.until(
        'the mirror',
        async () => (await rig.info('M')).state.last_seq === 21,
      );
    });

    test(`its clients are told of the delete, and other accounts cannot get it: ${servers}`, async (t) => {
      const rig = await Rig.start(t, { servers, jetstream });
      await rig.fill(1);
      const { client } = rig;
      const advisories = client.collect('$JS.EVENT.ADVISORY.*.DELETED.>');
      const pull = client.request('$JS.API.CONSUMER.MSG.NEXT.S.C', { batch: 1, expires: 20e9 });
      await rig.cluster.until(
        'the pull',
        async () => (await client.api('CONSUMER.INFO.S.C')).num_waiting > 0,
      );
      await remove(rig);
      assert.match(String((await pull)?.header), /409 Consumer Deleted/);
      await rig.cluster.until('both advisories', () => advisories.length === 2, 10_000);
      const [entry] = /strays\S+/.exec(
        await rig.run('restore S --list', /n1 +\S+Z +1 +1 +strays/),
      )!;
      const other = rig.nodes[0]!.url.replace('//', '//b:b@');
      await rig.run(`restore S --context ${other}`, /no server has a copy of B > S.*exit 1$/s);
      const tnatsd_recovery = { action: 'take', server: 'n1', entry };
      const response = await rig.cluster
        .client(undefined, 'B')
        .tryApi('STREAM.RESTORE.S', { tnatsd_recovery });
      assert.match(response.error.description, /has no such copy/);
    });

    test(`it replaces its declaration, also after the key of the store has changed: ${servers}`, async (t) => {
      const rig = await Rig.start(t, { servers, jetstream: `${jetstream}\nkey: first` });
      await rig.fill(3, { retention: 'interest' });
      await remove(rig);
      await rig.restart('stop', () => {
        for (const node of rig.nodes)
          node.config = node.config
            .replace('key: first', 'key: second, prev_key: first')
            .replace(
              'jetstream: enabled',
              `jetstream { streams: [{ name: S, num_replicas: ${servers} }] }`,
            );
      });
      assert.equal((await rig.info()).state.last_seq, 0);
      await rig.run('restore S', restored(2, servers));
      await rig.assertDelivers(2, 3);
      assert.doesNotMatch(await rig.run('restore S --list', /exit 0$/), /\?/);
    });
  }

  test('it is gone at once by default, and after its time with the option', async (t) => {
    const rig = await Rig.start(t, { servers: 1 });
    const node = rig.nodes[0]!;
    await rig.fill(3);
    await rig.client.api('STREAM.DELETE.S');
    assert.ok(!existsSync(`${node.storeDir}/jetstream.quarantine`));
    await rig.run('restore S', /kept only with the option keep_deleted.*exit 1$/s);
    node.config = node.config.replace('store_dir', 'keep_deleted: 1s\nstore_dir');
    await node.reload();
    await rig.fill(3);
    await rig.run('restore S', /^(?!.*delete it).*no server has a copy.*exit 1$/s);
    await remove(rig);
    await rig.untilLogged(/from quarantine after 1s/);
    assert.deepEqual(readdirSync(`${node.storeDir}/jetstream.quarantine/strays`), []);
  });

  test('the last one of a name is the default, and a refusal leaves it in quarantine', async (t) => {
    const rig = await Rig.start(t, { servers: 1, jetstream });
    for (const count of [5, 2]) {
      await rig.fill(count);
      await remove(rig);
    }
    await rig.client.api('STREAM.CREATE.T', { name: 'T', subjects: ['S'] });
    await rig.run('restore S', /subjects overlap.*exit 1$/s);
    await rig.client.api('STREAM.DELETE.T');
    await rig.run('restore S --replicas 3', /not supported in non-clustered mode\nexit 1$/);
    const listed = await rig.run('restore S --entry ../x', /choose one of these.*exit 1$/s);
    assert.match(await rig.run('restore S', restored(2, 1)), /also has an earlier stream/);
    await remove(rig);
    const [entry] = /strays\S+/.exec(listed)!;
    await rig.fill(1);
    await rig.run(`restore S --entry ${entry}`, new RegExp(`--entry '${entry}'.*exit 1$`, 's'));
    await remove(rig);
    await rig.run(`restore S --entry ${entry}`, restored(5, 1));
  });

  test('a restore goes on when a missing server is back with an old copy', async (t) => {
    const rig = await Rig.start(t, { jetstream });
    const n3 = rig.nodes[2]!;
    await rig.fill(3);
    await n3.stop();
    await rig.cluster.metaLeader();
    await rig.cluster.leaderOf('S');
    await rig.client.store('S', payloadOf(4));
    await rig.client.api('STREAM.MSG.DELETE.S', { seq: 1 });
    await rig.client.api('STREAM.UPDATE.S', { name: 'S', num_replicas: 3, sealed: true });
    await remove(rig);
    await rig.run('restore S --timeout 3s', /n3 is offline.*[Rr]epeat the command.*exit 1$/s);
    await rig.assertDelivers(2, 2);
    await n3.start();
    await rig.cluster.ready();
    assert.match(await rig.run('restore S', restored(3, 3)), /^Continuing/m);
    await rig.nodes[0]!.stop();
    await rig.assertDelivers(3, 4);
  });

  test('a restore names the durable consumers that were in memory', async (t) => {
    const rig = await Rig.start(t, { jetstream });
    await rig.fill(3);
    const config = { durable_name: 'M', mem_storage: true };
    await rig.client.api('CONSUMER.CREATE.S.M', { stream_name: 'S', config });
    await remove(rig);
    await rig.run('restore S', /in memory, so create them again: M\n.* 1 consumer .*exit 0$/s);
  });

  test('a restore says which server has failed a moment ago, and that the stream is back', async (t) => {
    const rig = await Rig.start(t, { jetstream });
    await rig.fill(3);
    await remove(rig);
    await rig.nodes[2]!.kill();
    await rig.cluster.metaLeader();
    await rig.run('restore S', /the stream is back, but .*Repeat the command when .*exit 1$/s);
    await rig.assertDelivers(2, 3);
  });

  test('a restore that is killed, with or without its servers, can be repeated', async (t) => {
    const rig = await Rig.start(t, { jetstream });
    await rig.fill(100, {}, 100_000);
    for (const round of [1, 2]) {
      await remove(rig);
      const { child, output } = rig.spawn('restore S');
      const taken = (): number =>
        rig.nodes.flatMap(({ log }) => log).filter((line) => line.includes('was restored from'))
          .length;
      await rig.cluster.until('the move', () => taken() === round, 20_000, 1);
      child.kill('SIGKILL');
      if (round === 2) await rig.restart('kill');
      assert.match(await output, /exit SIGKILL$/);
      assert.match(await rig.run('restore S', restored(100, 3)), /^Continuing/m);
    }
    await rig.assertDelivers(2, 100, 100_000);
  });

  for (const replicas of [1, 3]) {
    test(`it takes the place of a stream that was created again before its adoption: ${replicas}`, async (t) => {
      const rig = await Rig.start(t, { jetstream });
      await rig.fill(3);
      await remove(rig);
      await rig.client.api('STREAM.CREATE.S', { name: 'S', num_replicas: replicas });
      // The other two replicas can only elect a leader if both have the start of the log.
      const { leader } = (await settled(rig.cluster, 'S', replicas)).cluster;
      const node = rig.nodes.find(({ name }) => name === leader)!;
      const strays = `${node.storeDir}/jetstream.quarantine/strays`;
      const folder = `${node.storeDir}/jetstream/A/streams/S`;
      // This is what the server has on disk when it has taken the copy.
      await rig.restart('stop', () => {
        rmSync(folder, { recursive: true });
        renameSync(`${strays}/${readdirSync(strays)[0]}/A/streams/S`, folder);
        for (const name of ['replica.tnatsd', 'deleted.json'])
          rmSync(`${folder}/${name}`, { force: true });
        writeFileSync(`${folder}/owner.tnatsd`, '{"detached":true,"offered":true}');
      });
      await rig.untilLogged(/already has a different stream/, [node]);
      if (replicas === 1) {
        await rig.run('restore S --timeout 2s', /Delete that stream.*exit 1$/s);
        await rig.client.api('STREAM.DELETE.S');
      } else await rig.run('restore S', restored(3, 1));
      await rig.untilHealthy();
      await rig.assertDelivers(2, 3);
    });
  }

  test('its folder from a copy of the store is restored through the quarantine', async (t) => {
    const rig = await Rig.start(t);
    const { storeDir } = rig.nodes[0]!;
    await rig.fill(3);
    await rig.cluster.sleep(1500);
    const copy = `${storeDir}/jetstream.quarantine/strays/copy/A/streams/S`;
    await rig.restart('stop', () =>
      cpSync(`${storeDir}/jetstream/A/streams/S`, copy, { recursive: true }),
    );
    await rig.untilHealthy();
    await rig.client.api('STREAM.DELETE.S');
    const context = `--context ${rig.nodes[1]!.url}`;
    await rig.run(`restore S ${context} --entry strays/copy/A/streams/S`, restored(3, 3));
    await rig.assertDelivers(2, 3);
  });
});
