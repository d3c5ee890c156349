/** A restore is played again and again, and each time the fault comes one operation of the disk or the bucket later. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isWhole } from '../../src/base/test-support/sample.ts';
import { firstSeed } from '../../src/base/test-support/seeds.ts';
import { diskError } from '../../src/platform/sim/sim-disk.ts';
import { OffloadWorld, working } from './offload-world.ts';
import { RestoreRig, stoppedStore } from './restore-rig.ts';

const faults = ['a kill', 'a power cut', 'a disk error', 'Ctrl-C'] as const;
const home = `${stoppedStore}/A/offloaded.tnatsd`;

/** Resolves with false if the restore has ended before that step. */
async function interrupt(rig: RestoreRig, fault: string, step: number): Promise<boolean> {
  const { world } = rig;
  const { disk } = world.platform;
  let count = 0;
  let movedFrom: string | undefined;
  const onStep = (): boolean => {
    if (count++ !== step) return false;
    if (fault === 'Ctrl-C') rig.interrupt();
    else if (fault !== 'a disk error') rig.kill();
    return fault === 'a disk error';
  };
  disk.check = (operation, path) => {
    if (operation === 'rename' && path.endsWith('/S')) movedFrom = path.slice(0, -2);
    if (onStep()) throw diskError('EIO', operation, path);
  };
  world.service = (_request, pass) => {
    onStep();
    return pass();
  };
  const output = await rig.restore();
  disk.check = () => {};
  world.service = working;
  // File systems move a folder atomically. The simulated disk would keep or lose each of the two names by itself.
  for (const folder of movedFrom && !output.endsWith('done') ? [movedFrom, home] : [])
    await disk.syncDirectory(folder).catch(() => {});
  if (fault === 'a power cut') disk.crash();
  await world.sleep(100);

  assert.doesNotMatch(output, /failed its check/);
  if (output.endsWith('done')) assert.ok(disk.existsSync(`${home}/S/meta.inf`));
  return count > step;
}

async function playStep(world: OffloadWorld, fault: string, step: number): Promise<boolean> {
  if (step % 3 === 0) {
    world.options.jetstream.key = world.settings.key = 'secret';
    await world.restart();
  }
  await world.configure(
    'CREATE',
    { 'tnatsd.offload': 's3', 'tnatsd.offload.local_bytes': '1KB' },
    { max_msgs_per_subject: 5 },
  );
  await world.fill(30);
  await world.until('the uploads', () => world.status.waitingBytes === 0);
  await world.fill(42, 31);
  const rig = await RestoreRig.afterLoss(world);
  const isReached = await interrupt(rig, fault, step);
  // The stream is either complete or not there.
  const isThere = world.platform.disk.existsSync(`${home}/S`);
  assert.match(await rig.restore(), isThere ? /already (has|restored)/ : /checked.*\ndone$/s);
  await rig.startServer();
  await world.assertMessages(42, 8);
  await world.sleep(30_000);
  rig.assertOldUnchanged();
  return isReached;
}

for (const [i, fault] of faults.entries()) {
  test(`after ${fault} at each step, the restore can be repeated`, async () => {
    const stride = isWhole ? 1 : 8;
    for (let step = isWhole ? 0 : 2 * i, isReached = true; isReached; step += stride) {
      isReached = await OffloadWorld.play(
        (world) => playStep(world, fault, step),
        firstSeed + step,
      ).catch((error: Error) => assert.fail(`step ${step}: ${error.stack}`));
      assert.ok(isReached || step > 100);
    }
  });
}
