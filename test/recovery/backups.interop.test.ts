/** Backups of a queue that is being copied, on nats-server and between the two servers. */
import { test } from 'node:test';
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
