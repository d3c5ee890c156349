/** `tnatsd repair`, on server processes whose files were changed while they were stopped. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { describe, test } from 'node:test';
import { HighwayKey } from '../../src/codec/highway-hash.ts';
import { encodeRecord, fillMsg, sizeAt, viewOf } from '../../src/store/file/record.ts';
import { StoredMsg } from '../../src/store/stored-msg.ts';
import type { ProcessJsNode } from '../replication/harness/process-js-cluster.ts';
import { payloadOf, Rig } from './recovery-rig.ts';

function change({ storeDir }: ProcessJsNode, edit: (block: Buffer) => void): void {
  const path = `${storeDir}/jetstream/A/streams/S/msgs/1.blk`;
  const block = readFileSync(path);
  edit(block);
  writeFileSync(path, block);
}

function damage(node: ProcessJsNode, sequences: readonly number[]): void {
  for (const n of sequences) change(node, (block) => block.write('?', block.indexOf(payloadOf(n))));
}

/** Gives the first message the name of the server as its payload, with a right checksum. */
function alter(node: ProcessJsNode): void {
  change(node, (buffer) => {
    const run = { buffer, view: viewOf(buffer) };
    const msg = new StoredMsg();
    fillMsg(run, 0, msg);
    const payload = Buffer.from(node.name.padEnd(msg.payload().length));
    const parts = {
      subject: 'S',
      header: undefined,
      payload,
      timeHi: msg.timeHi,
      timeLo: msg.timeLo,
    };
    encodeRecord(run, 0, sizeAt(run.view, 0), 1, parts, HighwayKey.from('S-1'));
  });
}

async function filled(rig: Rig): Promise<Rig> {
  await rig.fill(20);
  await rig.cluster.until('equal replicas', async () => {
    const output = await rig.run('repair S', /needs no repair\.\nexit 0$/);
    return output.match(/ 20 +20\n/g)?.length === rig.nodes.length;
  });
  return rig;
}

describe('tnatsd repair', { concurrency: 3 }, () => {
  for (const restarts of [false, true]) {
    test(`the loss of a single copy is accepted for good, ${restarts ? 'after' : 'before'} a restart`, async (t) => {
      const rig = await filled(await Rig.start(t, { servers: 1 }));
      await rig.restart('stop', () => damage(rig.nodes[0]!, [2]));
      await rig.assertDelivers(3, 4);
      if (restarts) await rig.restart('stop');
      await rig.run('repair S', /n1 .* lost .*--accept-loss\nexit 1$/s);
      await rig.run('repair S --accept-loss', /is repaired\.\nexit 0$/);
      assert.equal(await rig.nodes[0]!.healthError(), undefined);
      await rig.restart('kill');
      await rig.assertDelivers(5, 20);
      await rig.run('repair S --accept-loss', /sound +19 +20\n.*needs no repair/);
    });
  }

  for (const [flag, server, left] of [
    ['--accept-loss', 'n2', 19],
    ['--use n3', 'n3', 17],
  ] as const) {
    test(`all replicas are damaged: ${flag}`, async (t) => {
      const rig = await filled(await Rig.start(t));
      const lost = [[11, 12], [13], [14, 15, 16]];
      await rig.restart('stop', () => {
        for (const [at, node] of rig.nodes.entries()) damage(node, lost[at]!);
      });
      await rig.untilLogged(/choose one with "tnatsd repair S"/);
      await rig.run('repair S', /(damaged.*){3}no replica is sound.*exit 1$/s);
      await rig.run('repair S --use n9', /n9 has no replica.*exit 1$/s);
      await rig.nodes[2]!.stop();
      await rig.run(`repair S ${flag}`, /n3 is offline.*nothing was changed.*exit 1$/s);
      await rig.nodes[2]!.start();
      await rig.cluster.ready();
      await rig.cluster.until('the replica on n3', async () =>
        /n3 +damaged/.test(await rig.spawn('repair S').output),
      );
      await rig.run(`repair S ${flag}`, RegExp(`copy on ${server}.*is repaired\\.\nexit 0$`, 's'));
      await rig.untilHealthy();
      await rig.run(`repair S ${flag}`, RegExp(`(sound +${left} +20\n.*){3}needs no repair`));
      await rig.run('restore S --list', /ENTRY\n(n\d .*\n){2}exit 0$/);
      assert.equal(await rig.client.store('S'), 21);
      await rig.assertDelivers(2, 12);
    });
  }

  test('one of three different replicas is chosen, also if the command is killed', async (t) => {
    const rig = await filled(await Rig.start(t));
    await rig.restart('stop', () => {
      for (const node of rig.nodes) alter(node);
    });
    await rig.untilLogged(/no majority has the same data.*tnatsd repair/);
    await rig.run('repair S --accept-loss', /choose one with --use <server>\nexit 1$/);
    const chosen = rig.cluster.others(await rig.cluster.leaderOf('S'))[0]!;
    const { child } = rig.spawn(`repair S --use ${chosen.name}`);
    await rig.untilLogged(/is rebuilt from another replica/, rig.cluster.others(chosen));
    child.kill('SIGKILL');
    await rig.run(`repair S --use ${chosen.name}`, /exit 0$/);
    await rig.untilHealthy();
    await chosen.stop();
    await rig.cluster.leaderOf('S');
    const { message } = await rig.client.api('STREAM.MSG.GET.S', { seq: 1 });
    assert.equal(atob(message.data).trim(), chosen.name);
    for (const { log } of rig.cluster.running)
      assert.equal(log.filter((line) => line.includes('is rebuilt')).length, 1);
  });
});
