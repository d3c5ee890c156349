/** Offloaded streams come back into servers that keep running. */
import assert from 'node:assert/strict';
import { existsSync, writeFileSync } from 'node:fs';
import { describe, type TestContext, test } from 'node:test';
import { gapEndMin } from '../../src/jetstream/stream/sequence-gap.ts';
import { MockS3 } from '../offload/mock-s3.ts';
import { blockOf } from '../offload/offload-processes.ts';
import { sumOfMetric } from '../offload/offload-server.ts';
import { patienceMs } from '../patience.ts';
import { payloadOf, Rig } from './recovery-rig.ts';

const metadata = { 'tnatsd.offload': 's3', 'tnatsd.offload.local_bytes': '1MB' };
const [count, bytes] = [200, 100_000];
const ends = [payloadOf(1, bytes), payloadOf(count, bytes)];

/** The places count from 1. */
async function payloadsAt(rig: Rig, stream: string, ...places: number[]): Promise<string[]> {
  const messages = await rig.messagesAt(stream, ...places.map((place) => place - 1));
  return messages.map(({ data }) => atob(data));
}

async function offloaded(t: TestContext, servers: number, more = '', deleteAfter = '1h') {
  const mock = await MockS3.start(t);
  const rig = await Rig.start(t, {
    servers,
    jetstream: `${blockOf(mock.url, { deleteAfter })}\n${more}`,
  });
  await rig.fill(count, { metadata }, bytes);
  await rig.run(`backup create b ${rig.nodes[0]!.url}`, /exit 0$/);
  for (const { ports } of rig.nodes) {
    const metrics = async () => (await fetch(`http://127.0.0.1:${ports.http}/metrics`)).text();
    await rig.cluster.until(
      'stubs',
      async () => sumOfMetric(await metrics(), 'offloaded_bytes', '') > 0,
    );
  }
  writeFileSync(`${rig.folder}/server.conf`, `server_name: n1\n${rig.nodes[0]!.config}`);
  const id: string = (await rig.info()).config.metadata['_nats.tnatsd.offload_id'];
  return { rig, id, mock };
}

describe('an offloaded stream', { concurrency: 2 }, () => {
  for (const servers of [1, 3]) {
    const restored = RegExp(
      `with ${count} messages, \\d consumers? and ${servers} replicas?\\.\nexit 0$`,
    );

    test(`comes from the bucket after all stores are lost, in two attempts: ${servers}`, async (t) => {
      const { rig, id } = await offloaded(t, servers);
      const work = `${rig.nodes[0]!.storeDir}/jetstream.restore`;
      await rig.restart('wipe');
      await rig.client.api('STREAM.CREATE.S', { name: 'S', metadata, num_replicas: servers });
      await rig.run('restore T --bucket -c server.conf', /no readable history of A > T.*exit 1$/s);
      await rig.run(`restore T --bucket -c server.conf --id ${id}`, /of the stream S.*exit 1$/s);
      await rig.run('restore S --bucket -c server.conf -sd x', /no store in .*exit 1$/s);
      const { child, output } = rig.spawn('restore S --bucket -c server.conf');
      await rig.cluster.until(
        'the copy',
        () => existsSync(`${work}/${id}/A/offloaded.tnatsd/S/msgs/2.blk`),
        20_000,
        1,
      );
      child.kill('SIGKILL');
      await output;
      assert.match(await rig.run('restore S --bucket -c server.conf', restored), /Continuing/);
      assert.ok(!existsSync(work));
      await rig.run('restore S --backup b', /Restored the consumers.*exit 0$/s);
      if (servers > 1) await rig.nodes[0]!.stop();
      await rig.assertDelivers(2, count, bytes);
      assert.ok((await rig.client.store('S')) > gapEndMin);
    });

    test(`keeps its objects for keep_deleted, and for good after an undelete: ${servers}`, async (t) => {
      const { rig } = await offloaded(t, servers, 'keep_deleted: 1h', '1s');
      // Each replica first applies its log of 20 MB to the copy that it keeps.
      await rig.client.api('STREAM.DELETE.S', '', { timeoutMs: patienceMs });
      await rig.cluster.sleep(3000);
      await rig.run('restore S', restored);
      // Only now does the time run out, however long the restore has taken.
      for (const node of rig.nodes) {
        node.config = node.config.replace('keep_deleted: 1h', 'keep_deleted: 1s');
        await node.reload();
      }
      await rig.cluster.sleep(12_000);
      await rig.assertDelivers(2, count, bytes);
      for (const { log } of rig.nodes) assert.doesNotMatch(log.join('\n'), /new history/);
    });
  }

  test('is not reported as restored while the bucket lacks its objects, or cannot be asked', async (t) => {
    const { rig, mock } = await offloaded(t, 3, 'keep_deleted: 1h');
    await rig.client.api('STREAM.DELETE.S', '', { timeoutMs: patienceMs });
    await rig.cluster.until('three copies', () =>
      rig.nodes.every(({ log }) => log.some((line) => line.includes('its files are kept in'))),
    );
    const objects = new Map(mock.objects);
    mock.objects.clear();
    const lacks = /^(?!.*Restored A).*is back, but not all .* message \d+ cannot be read.*exit 1$/s;
    await rig.run('restore S', lacks);
    await rig.run('restore S', lacks);
    for (const [key, bytes] of objects) mock.objects.set(key, bytes);
    mock.denied.add('ListBucket');
    await rig.run('restore S', /could not be checked.*exit 1$/s);
    mock.denied.clear();
    await rig.run('restore S', /An earlier command has restored.*exit 0$/s);
    await rig.assertDelivers(2, count, bytes);
  });

  test('the advice for a stream that is in use again keeps the old and the new messages', async (t) => {
    const { rig, id } = await offloaded(t, 1);
    await rig.restart('wipe');
    await rig.client.api('STREAM.CREATE.T', { name: 'T' });
    await rig.client.store('T');
    const command = (stream: string): string => `restore ${stream} --bucket -c server.conf`;
    await rig.run(command('T'), /^(?!.*delete it).*no readable history of A > T.*exit 1$/s);
    await rig.client.api('STREAM.CREATE.S', { name: 'S', metadata });
    await rig.client.store('S', 'new');
    const chosen = `${command('S')} --id ${id}`;
    await rig.run(chosen, new RegExp(`--append.*--as.* with --id ${id}.*exit 1$`, 's'));
    await rig.run(`${chosen} --append`, /Added the saved messages.*store delete.*exit 0$/s);
    await rig.run(`${chosen} --append`, /were added earlier.*exit 0$/s);
    await rig.run(`${chosen} --as OLD`, /Restored A > OLD.*exit 0$/s);
    assert.equal((await rig.info()).state.messages, count + 1);
    assert.deepEqual(await payloadsAt(rig, 'S', 1, 2, count + 1), ['new', ...ends]);
    assert.deepEqual(await payloadsAt(rig, 'OLD', 1, count), ends);
  });

  test('the copy that --as has left is not taken for a later history', async (t) => {
    const { rig } = await offloaded(t, 1);
    const command = 'restore S --bucket -c server.conf';
    await rig.restart('wipe');
    await rig.run(`${command} --as OLD`, /Restored A > OLD.*exit 0$/s);
    await rig.run(`${command} --as OLD`, /an earlier attempt has copied.*exit 0$/s);
    await rig.fill(2, { metadata });
    await rig.client.api('STREAM.DELETE.OLD');
    // A backup uploads the messages.
    await rig.run(`backup create b ${rig.nodes[0]!.url}`, /exit 0$/);
    await rig.client.api('STREAM.DELETE.S');
    await rig.run(command, /3 histories of A > S.*--id\nexit 1$/s);
  });

  test('an earlier copy is not taken for one that ends at another sequence', async (t) => {
    const { rig, id } = await offloaded(t, 1);
    const command = `restore S --bucket -c server.conf --id ${id}`;
    await rig.restart('wipe');
    await rig.run(`${command} --as OLD --until 5`, /Restored A > OLD.*exit 0$/s);
    const refusal = await rig.run(command, /does not end at sequence 200.*exit 1$/s);
    const [, entry] = /store delete -sd <dir> '(.*)'/.exec(refusal)!;
    await rig.run(`store delete -sd ${rig.nodes[0]!.storeDir} ${entry}`, /exit 0$/);
    await rig.run(command, /exit 0$/);
    assert.deepEqual(await payloadsAt(rig, 'S', 1, count), ends);
  });

  test('is added from the quarantine to its successor, with the messages that only the bucket has', async (t) => {
    const { rig } = await offloaded(t, 1, 'keep_deleted: 1h');
    await rig.client.api('STREAM.DELETE.S');
    await rig.client.api('STREAM.CREATE.S', { name: 'S' });
    await rig.client.store('S', 'new');
    await rig.run('restore S --append', /Added the saved messages.*exit 0$/s);
    assert.deepEqual(await payloadsAt(rig, 'S', 1, 2, count + 1), ['new', ...ends]);
  });

  test('a history is restored up to a sequence after a delete', async (t) => {
    const { rig, id } = await offloaded(t, 3);
    await rig.client.api('STREAM.DELETE.S');
    await rig.run(
      `restore S --bucket -c server.conf --id ${id} --until 9 --context ${rig.nodes[1]!.url}`,
      /with 9 messages, 0 consumers and 3 replicas\.\nexit 0$/,
    );
  });
});
