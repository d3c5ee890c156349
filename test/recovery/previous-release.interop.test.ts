/** What the previous release has written for backups, restores and erasures opens whole, and goes on in today's formats. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { closeSync, existsSync, openSync, readdirSync, readFileSync, writeSync } from 'node:fs';
import { describe, test } from 'node:test';
import { promisify } from 'node:util';
import { gapEndMin } from '../../src/jetstream/stream/sequence-gap.ts';
import { buildRelease, hasHistory, previousRelease, releasedProgram } from '../earlier-release.ts';
import type { ProcessJsNode } from '../replication/harness/process-js-cluster.ts';
import { lead } from '../replication/steps/stream-works.ts';
import { Rig } from './recovery-rig.ts';

const ok = /exit 0$/;

const startOld = (t: Parameters<typeof Rig.start>[0], servers: number): Promise<Rig> =>
  Rig.start(t, { servers, under: buildRelease(), jetstream: 'keep_deleted: 1h' });

/** Rejects unless the command of the previous release succeeds. */
async function runOld({ folder, nodes }: Rig, words: string): Promise<void> {
  const [node, script] = releasedProgram(previousRelease);
  const env = { HOME: folder, NATS_CONTEXT: nodes[0]!.url };
  const program = script.replace(/nats-server\.cjs$/, 'tnatsd.cjs');
  await promisify(execFile)(node, [program, ...words.split(' ')], { cwd: folder, env });
}

function upgradeAll(rig: Rig, how: 'stop' | 'kill'): Promise<void> {
  return rig.restart(how, () => {
    for (const node of rig.nodes) node.under = [];
  });
}

const fileOf = ({ nodes }: Rig, path: string): string => `${nodes[0]!.storeDir}/jetstream/${path}`;

describe(`after ${previousRelease}`, { concurrency: 2, skip: !hasHistory }, () => {
  for (const how of ['stop', 'kill'] as const) {
    test(`a restored stream keeps its sequences after a ${how}, and its backup gets a gap`, async (t) => {
      const rig = await startOld(t, 1);
      await rig.fill(3);
      await runOld(rig, 'backup create b');
      await rig.client.api('STREAM.DELETE.S');
      await runOld(rig, 'restore S');
      await upgradeAll(rig, how);

      assert.ok(existsSync(fileOf(rig, 'A/streams/S/restored.tnatsd')));
      await rig.run('restore S', /An earlier command has restored.*exit 0$/s);
      assert.equal(await rig.client.store('S', 'lost'), 4);
      await rig.run('backup verify b', /is intact.*exit 0$/s);
      await rig.client.api('STREAM.DELETE.S');
      await rig.run('backup restore b', ok);
      await rig.run('backup create b', /is complete\.\nexit 0$/);
      await rig.restart(how);
      assert.ok((await rig.client.store('S', 'message 4.')) > gapEndMin);
      await rig.assertDelivers(2, 4);
      const { host, ports } = rig.nodes[0]!;
      const metrics = await (await fetch(`http://${host}:${ports.http}/metrics`)).text();
      assert.match(metrics, /^tnatsd_backup_completed_timestamp_seconds\{.*"A".*\} [1-9]/m);
    });
  }

  test('added messages are not added twice, and come back after a purge', async (t) => {
    const rig = await startOld(t, 1);
    await rig.fill(3);
    await runOld(rig, 'backup create b');
    await rig.client.api('STREAM.PURGE.S');
    const append = 'restore S --backup b --append';
    await runOld(rig, append);
    await upgradeAll(rig, 'kill');
    await rig.run(append, /Skipped.*exit 0$/s);
    assert.equal((await rig.info()).state.messages, 3);
    await rig.client.api('STREAM.PURGE.S');
    await rig.run(append, ok);
    assert.equal((await rig.info()).state.messages, 3);
  });

  test('a loss that it has marked fails backups, and its whole backup stays', async (t) => {
    const rig = await startOld(t, 1);
    await rig.fill(200, { max_bytes: 100_000 }, 300);
    await runOld(rig, 'backup create b');
    const [whole] = readdirSync(`${rig.folder}/b`).filter((name) => name.endsWith('Z'));
    const damage = (block: number) => (): void => {
      const file = openSync(fileOf(rig, `A/streams/S/msgs/${block}.blk`), 'r+');
      writeSync(file, Buffer.alloc(1000), 0, 1000, 10_000);
      closeSync(file);
    };
    await rig.restart('stop', damage(2));
    await runOld(rig, 'backup create unnoticed');
    const mark = fileOf(rig, 'A/streams/S/lost.tnatsd');
    await rig.cluster.until('the mark', () => existsSync(mark));
    assert.doesNotMatch(readFileSync(mark, 'utf8'), /sequence/);
    await upgradeAll(rig, 'kill');

    await rig.run('backup create --keep 1 b', /A > S lacks messages.*exit 1$/s);
    await rig.restart('stop', damage(1));
    await rig.run('backup create --keep 1 b', /from sequence \d\d to \d\d are lost.*exit 1$/s);
    await rig.restart('stop');
    assert.match(readFileSync(mark, 'utf8'), /from sequence \d\d to \d\d are lost/);
    await rig.client.api('STREAM.DELETE.S');
    await rig.run(`restore S --backup b/${whole}`, ok);
    assert.equal((await rig.info()).state.messages, 200);
  });

  test('erasures during a rolling upgrade reach every upgraded server, and cost no other message', async (t) => {
    const rig = await startOld(t, 3);
    const { cluster } = rig;
    const [first, second, last] = rig.nodes as [ProcessJsNode, ProcessJsNode, ProcessJsNode];
    const upgrade = async (node: ProcessJsNode): Promise<void> => {
      await node.kill();
      node.under = [];
      await node.start();
      await rig.untilHealthy();
    };
    const config = { name: 'S', subjects: ['S.>'], num_replicas: 3, description: 'whole' };
    await rig.client.api('STREAM.CREATE.S', config);
    const kept: number[] = [];
    const eraseUnder = async (leader: ProcessJsNode, before = async () => {}): Promise<void> => {
      const client = await lead(cluster, 'S', leader);
      kept.push(await client.store('S.kept', 'kept'));
      const seq = await client.store('S.secret-mark', 'secret-mark');
      await before();
      await client.api('STREAM.MSG.DELETE.S', { seq });
    };
    await upgrade(first);
    await eraseUnder(second);
    await upgrade(second);
    await eraseUnder(first, () => last.stop());
    await rig.untilNoFileHas('secret-mark', [first, second]);

    // Their logs are cut now, so the older server catches up by a snapshot that names an erasure.
    await last.start();
    await rig.untilHealthy();
    const assertWholeOn = async (node: ProcessJsNode): Promise<void> => {
      const client = await lead(cluster, 'S', node);
      const info = await client.api('STREAM.INFO.S');
      assert.deepEqual([info.config.name, info.config.description], ['S', 'whole']);
      assert.equal(info.state.messages, kept.length);
      for (const seq of kept)
        assert.equal(atob((await client.api('STREAM.MSG.GET.S', { seq })).message.data), 'kept');
    };
    await assertWholeOn(last);
    await eraseUnder(last);
    await upgrade(last);
    // What the older version has left of its own erasures is not looked for.
    const client = await lead(cluster, 'S', last);
    await client.api('STREAM.MSG.DELETE.S', {
      seq: await client.store('S.late-mark', 'late-mark'),
    });
    await rig.untilNoFileHas('secret-mark', [first, second]);
    await rig.untilNoFileHas('late-mark');
    for (const node of rig.nodes) await assertWholeOn(node);
    const log = rig.nodes.flatMap((node) => node.log).join('\n');
    assert.doesNotMatch(log, /differs|damage|quarantine|stopped applying/i);
  });
});
