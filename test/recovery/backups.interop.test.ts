/** Backups that go between nats-server and tnatsd, or come from an earlier release. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { hasHistory, releasedProgram, releaseWithoutLossRecords } from '../earlier-release.ts';
import { assertBacklogArrives, backUpMovingBacklog } from './moving-backlog.ts';
import { Rig } from './recovery-rig.ts';

for (const [saver, restorer] of [
  ['tnatsd', 'nats-server'],
  ['nats-server', 'tnatsd'],
  ['2.14.2', 'tnatsd'],
] as const) {
  test(`a backlog on its way is saved by ${saver}, and restored into ${restorer}`, async (t) => {
    const rig = await Rig.start(t, { servers: 1 });
    const node = rig.nodes[0]!;
    await node.wipe();
    await (saver === '2.14.2' ? node.startVersion(saver) : node.start(saver));
    await backUpMovingBacklog(rig);
    await node.wipe();
    await node.start(restorer);
    await rig.run(`backup restore b ${node.url}`, /finished\.\nexit 0$/);
    await assertBacklogArrives(rig);
  });
}

test('a backup of 0.9.0 is verified, restored, copied and appended', {
  skip: !hasHistory,
}, async (t) => {
  const [program, script] = releasedProgram(releaseWithoutLossRecords);
  const rig = await Rig.start(t, { servers: 1 });
  const node = rig.nodes[0]!;
  await rig.restart('wipe', () => {
    node.under = ['sh', '-c', 'node=$1; shift 2; exec "$node" "$0" "$@"', script];
  });
  await rig.fill(3);
  const words = [script, 'backup', 'create', 'b', node.url];
  await promisify(execFile)(program, words, { cwd: rig.folder, env: { HOME: rig.folder } });
  await rig.restart('wipe', () => {
    node.under = [];
  });
  await rig.run('backup verify b', /is intact.*exit 0$/s);
  await rig.run('backup restore b', /Restored A > S\n.*exit 0$/s);
  await rig.assertDelivers(2, 3);
  await rig.client.api('STREAM.DELETE.S');
  await rig.fill(1);
  await rig.run('restore S --backup b --as OLD', /exit 0$/);
  await rig.run('restore S --backup b --append', /exit 0$/);
  const counts = [(await rig.info('OLD')).state.messages, (await rig.info()).state.messages];
  assert.deepEqual(counts, [3, 4]);
});
