/** Servers on small real file systems. Mounting them needs root on Linux. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { appendFileSync, existsSync, statSync, truncateSync } from 'node:fs';
import { describe, type TestContext, test } from 'node:test';
import type { ProcessJsNode } from '../replication/harness/process-js-cluster.ts';
import { settled } from '../replication/steps/peers-world.ts';
import { Rig } from './recovery-rig.ts';

const skip = spawnSync('unshare', ['--mount', 'true']).status !== 0;
const jetstream = 'max_file_store: 10GB';
const payload = Buffer.alloc(64_000, 'x');

/** Publishes on S with 16 messages in flight until it is stopped. */
function publishers(rig: Rig) {
  const client = rig.cluster.client();
  const state = { last: 0, storedMs: performance.now(), errorCode: 0, isOver: false };
  const publish = async (): Promise<void> => {
    while (!state.isOver && !client.isClosed) {
      const response = await client.ask('S', payload, { timeoutMs: 1000 });
      state.errorCode = response?.error?.err_code ?? 0;
      if (response?.seq > 0) {
        state.last = Math.max(state.last, response.seq);
        state.storedMs = performance.now();
      } else await rig.cluster.sleep(100);
    }
  };
  const running = Promise.all(Array.from({ length: 16 }, publish));
  return {
    state,
    untilRefused: () =>
      rig.cluster.until(
        'full disks',
        () => state.errorCode === 10023 && performance.now() - state.storedMs > 3000,
        120_000,
      ),
    async stop(): Promise<void> {
      state.isOver = true;
      await running;
    },
  };
}

const diskOf = ({ target, storeDir }: ProcessJsNode): string =>
  `/proc/${target?.pid}/root${storeDir}`;

const hasReserve = (node: ProcessJsNode): boolean =>
  existsSync(`${diskOf(node)}/jetstream/reserve.2.tnatsd`);

function fillDisk(node: ProcessJsNode): void {
  assert.throws(() => {
    for (;;) appendFileSync(`${diskOf(node)}/other`, payload);
  }, /ENOSPC/);
}

describe('all disks of a cluster are full', { skip }, () => {
  for (const disksMiB of [
    [128, 128, 128],
    [96, 160, 256],
  ]) {
    test(`a purge and a delete work while publishers go on: ${disksMiB.join(', ')} MiB`, async (t) => {
      const rig = await Rig.start(t, { jetstream, disksMiB });
      await rig.fill(1);
      await rig.client.api('STREAM.CREATE.K', { name: 'K', num_replicas: 3 });
      await rig.client.store('K', 'kept');
      for (const verb of ['PURGE', 'DELETE']) {
        const load = publishers(rig);
        await load.untilRefused();
        const healthErrors = await Promise.all(rig.nodes.map((node) => node.healthError()));
        const full = healthErrors.filter((one) => one?.includes('no space left'));
        assert.ok(full.length >= 2, `messages are refused, but the servers say: ${healthErrors}`);
        assert.ok(
          load.state.last * payload.length > disksMiB[1]! * 0.6 * 2 ** 20,
          `only ${load.state.last} fit`,
        );
        assert.ok((await rig.info()).state.last_seq >= load.state.last);
        await rig.client.api(`STREAM.${verb}.S`, verb === 'PURGE' ? { keep: 3 } : '');
        await load.stop();
        await rig.untilHealthy();
        await rig.cluster.leaderOf('K');
        await rig.client.store('K', verb);
      }
      assert.equal((await rig.info('K')).state.messages, 3);
    });
  }

  test('a purge works after another program has filled the disks', async (t) => {
    const rig = await Rig.start(t, { jetstream, disksMiB: [128, 128, 128] });
    await rig.fill(600, {}, 100_000);
    await rig.cluster.until('the reserves', () => rig.nodes.every(hasReserve));
    const load = publishers(rig);
    rig.nodes.forEach(fillDisk);
    await load.untilRefused();
    await load.stop();
    await rig.client.api('STREAM.PURGE.S');
    await rig.untilHealthy();
    assert.ok((await rig.client.store('S')) > load.state.last);
  });
});

describe('a stream keeps a leader that refuses messages', { skip }, () => {
  async function started(t: TestContext) {
    const rig = await Rig.start(t, { jetstream, disksMiB: [64, 64, 64] });
    await rig.fill(20, {}, 100_000);
    await rig.cluster.until('the reserves', () => rig.nodes.every(hasReserve));
    await settled(rig.cluster, 'S', 3);
    const leader = await rig.cluster.leaderOf('S');
    return { rig, leader, followers: rig.cluster.others(leader) };
  }

  /** Another program also takes most of the space that the server releases, so that its replicas take no more messages. */
  async function exhaust(rig: Rig, node: ProcessJsNode): Promise<void> {
    fillDisk(node);
    await rig.cluster.until('the release of the reserve', () => !hasReserve(node));
    fillDisk(node);
    const other = `${diskOf(node)}/other`;
    truncateSync(other, statSync(other).size - 1_500_000);
  }

  async function assertKeepsRefusing(rig: Rig, node: ProcessJsNode): Promise<void> {
    const client = rig.cluster.client(node);
    const codeOf = async (timeoutMs: number) =>
      (await client.ask('S', 'refused', { timeoutMs }))?.error?.err_code;
    await rig.cluster.until('a refusal', async () => (await codeOf(1000)) === 10023, 60_000);
    for (let count = 0; count < 8; count++) {
      await rig.cluster.sleep(500);
      assert.equal(await codeOf(10_000), 10023);
    }
  }

  test('while a message waits for replicas that cannot store it', async (t) => {
    const { rig, leader, followers } = await started(t);
    await exhaust(rig, followers[0]!);
    followers[1]!.pause();
    const client = rig.cluster.client(leader);
    const isStored = async () => (await client.ask('S', 'waits', { timeoutMs: 500 }))?.seq > 0;
    await rig.cluster.until('a message that waits', async () => !(await isStored()));
    fillDisk(leader);
    await assertKeepsRefusing(rig, leader);
    followers[1]!.resume();
  });

  test('after its leader has crashed, and the other disks are full', async (t) => {
    const { rig, leader, followers } = await started(t);
    for (const node of followers) await exhaust(rig, node);
    await leader.kill();
    await assertKeepsRefusing(rig, followers[0]!);
  });
});

test('keep_deleted gives way to new messages, and keeps nothing on a full disk', {
  skip,
}, async (t) => {
  const rig = await Rig.start(t, { servers: 1, jetstream: 'keep_deleted: 1h', disksMiB: [160] });
  await rig.fill(400, {}, 100_000);
  await rig.client.api('STREAM.DELETE.S');
  await rig.run('restore S --list', /n1 +\S+ +400 /);
  await rig.fill(700, {}, 100_000);
  await rig.untilLogged(/from quarantine early/);
  const load = publishers(rig);
  await load.untilRefused();
  await load.stop();
  await rig.client.api('STREAM.DELETE.S');
  await rig.untilLogged(/deleted at once in spite of keep_deleted/);
  await rig.run('restore S --list', /^No server has a copy/);
});
