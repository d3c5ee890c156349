/** The streams of a backup fit together, although messages move between them while it is taken. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eachSeed } from '../../src/base/test-support/seeds.ts';
import type { Json } from '../replication/harness/js-client.ts';
import { assertPromise, BusyPipeline, type Promised } from './busy-pipeline.ts';
import { assertBacklogArrives, backUpMovingBacklog, startHandover } from './moving-backlog.ts';
import { Rig } from './recovery-rig.ts';

const complete = /is complete\.\nexit 0$/;
const urlOf = ({ nodes }: Rig): string => nodes[0]!.url;

async function restoreAfresh(rig: Rig, folder: string): Promise<string> {
  await rig.restart('wipe');
  return rig.run(`backup restore ${folder} ${urlOf(rig)}`, /finished\.\nexit 0$/);
}

for (const servers of [1, 3]) {
  test(`backups of a busy pipeline lose nothing and repeat nothing: ${servers} servers`, async (t) => {
    await eachSeed(1, async (seed) => {
      const rig = await Rig.start(t, { servers });
      const pipeline = new BusyPipeline(rig, seed);
      const backups: Promised[] = [];
      try {
        await pipeline.start();
        for (const at of [0, 1]) {
          await rig.cluster.sleep(pipeline.random.below(500));
          const backup = () => rig.run(`backup create b${at} ${urlOf(rig)}`, complete);
          backups.push(await pipeline.during(backup));
        }
      } finally {
        await pipeline.stop();
      }
      for (const [at, promised] of backups.entries()) {
        await restoreAfresh(rig, `b${at}`);
        await assertPromise(rig, promised);
      }
      await Promise.all(rig.nodes.map((node) => node.stop()));
    });
  });

  test(`a drained queue keeps the position of its source, also over a crash: ${servers} servers`, async (t) => {
    const rig = await Rig.start(t, { servers });
    await rig.client.api('STREAM.CREATE.O', { name: 'O', num_replicas: servers });
    await rig.fill(1, { retention: 'workqueue', subjects: ['S'], sources: [{ name: 'O' }] });
    const nextJob = async (): Promise<string> => {
      const job = await rig.cluster.until(
        'a job',
        async () => (await rig.client.fetch('S', 'C', 1))[0],
        30_000,
      );
      assert.ok(await rig.client.ack(job));
      return job.payload.toString();
    };
    for (const job of ['a', 'b', 'c']) {
      await rig.client.store('O', job);
      assert.equal(await nextJob(), job);
    }
    await rig.run(`backup create b ${urlOf(rig)}`, complete);
    assert.doesNotMatch(await restoreAfresh(rig, 'b'), /has sources/);
    await rig.restart('kill');
    await rig.info('O');
    await rig.client.store('O', 'new');
    assert.equal(await nextJob(), 'new');
    if (servers === 1) return;
    await rig.client.api('STREAM.LEADER.STEPDOWN.S');
    await rig.client.store('O', 'newer');
    assert.equal(await nextJob(), 'newer');
  });
}

const untilArchived = (rig: Rig, count: number): Promise<unknown> =>
  rig.cluster.until(
    `${count} messages in ARCHIVE`,
    async () => (await rig.info('ARCHIVE')).state.messages >= count,
    30_000,
  );

test('a backlog that moves from a queue to its copy during the backup is saved once', async (t) => {
  const rig = await Rig.start(t, { servers: 1 });
  const consumer = await backUpMovingBacklog(rig);
  await restoreAfresh(rig, 'b');
  assert.equal((await rig.client.api(`CONSUMER.INFO.S.${consumer}`)).config.pause_until, undefined);
  await assertBacklogArrives(rig);
});

test('a source goes on by itself after the command was killed in the middle of its pause', async (t) => {
  const rig = await Rig.start(t, { servers: 1 });
  const consumer = await startHandover(rig);
  const context = await rig.relay(async (subject) => {
    if (subject.includes('SNAPSHOT')) backup.child.kill('SIGKILL');
  });
  const backup = rig.spawn(`backup create b ${context}`);
  assert.match(await backup.output, /SIGKILL/);
  assert.equal((await rig.client.api(`CONSUMER.INFO.S.${consumer}`)).paused, true);
  await rig.client.store('S');
  await untilArchived(rig, 1);
});

test('a backup fails if its pause was lifted, and leaves the pause of an operator alone', async (t) => {
  const rig = await Rig.start(t, { servers: 1 });
  const consumer = await startHandover(rig);
  const pause = (body: Json) => rig.client.api(`CONSUMER.PAUSE.S.${consumer}`, body);
  const info = () => rig.client.api(`CONSUMER.INFO.S.${consumer}`);
  await rig.run(`backup create b ${urlOf(rig)}`, complete);
  assert.equal((await info()).config.pause_until, undefined);
  const context = await rig.relay(async (subject) => {
    if (!subject.endsWith('SNAPSHOT.ARCHIVE')) return;
    await pause({});
    await rig.client.store('S');
    await untilArchived(rig, 1);
  });
  await rig.run(`backup create b ${context}`, /> S may not fit with its mirrors.*exit 1$/s);
  const pause_until = '2200-01-01T00:00:00Z';
  await pause({ pause_until });
  await rig.run(`backup create b ${urlOf(rig)}`, complete);
  assert.equal((await info()).config.pause_until, pause_until);
  await restoreAfresh(rig, 'b');
  assert.equal((await info()).config.pause_until, pause_until);
});

test('a queue and its copy fit together, however long the second one takes to begin', async (t) => {
  const rig = await Rig.start(t, { servers: 1 });
  await startHandover(rig);
  let snapshots = 0;
  const context = await rig.relay(async (subject) => {
    if (!subject.includes('SNAPSHOT') || ++snapshots !== 2) return;
    await rig.client.store('S');
    // A source that is not paused copies and acknowledges the message within this time.
    await rig.cluster.sleep(3500);
  });
  await rig.run(`backup create b ${context}`, complete);
  await untilArchived(rig, 1);
  await restoreAfresh(rig, 'b');
  await rig.client.store('S');
  await rig.cluster.until('an empty queue', async () => (await rig.info()).state.messages === 0);
  // The queue was saved first, without the message, so its copy must not have had it either.
  assert.equal((await rig.info('ARCHIVE')).state.messages, 1);
});

test('a backup asks again if a request for a stream is lost, as in an election', async (t) => {
  const rig = await Rig.start(t, { servers: 1 });
  await rig.fill(2);
  let requests = 0;
  const context = await rig.relay(async (subject) => {
    if (subject.endsWith('STREAM.INFO.S') && ++requests === 1) await new Promise(() => {});
  });
  await rig.run(`backup create --timeout 10s b ${context}`, complete);
});
