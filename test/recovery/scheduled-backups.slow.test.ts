/** Backups that run night after night into one directory. Mounting a small volume needs root on Linux. */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { Rig } from './recovery-rig.ts';

const skip = spawnSync('unshare', ['--mount', 'true']).status !== 0;
const complete = /is complete\.\nexit 0$/;
const endingsIn = (directory: string): string[] =>
  readdirSync(directory)
    .sort()
    .map((name) => name.replace(/.*Z/, ''));

/** The volume ends with the process that has mounted it. */
async function mountVolume(t: TestContext, { folder }: Rig, sizeKiB: number): Promise<string> {
  const mount = `mkdir "$0" && mount -t tmpfs -o size=${sizeKiB}k tmpfs "$0" && echo && exec cat`;
  const holder = spawn('unshare', ['--mount', 'sh', '-c', mount, `${folder}/volume`]);
  t.after(() => holder.kill());
  await once(holder.stdout, 'data');
  return `/proc/${holder.pid}/root${folder}/volume`;
}

test('incomplete backups give way when the volume is full, and complete ones never', {
  skip,
}, async (t) => {
  const rig = await Rig.start(t, { servers: 1 });
  const { client, nodes } = rig;
  await client.api('STREAM.CREATE.S', { name: 'S' });
  const grow = () => client.store('S', randomBytes(500_000));
  await grow();
  const volume = await mountVolume(t, rig, 1700);
  const create = `backup create --keep 2 ${volume} ${nodes[0]!.url}`;
  for (let night = 0; night < 2; night++) await rig.run(create, complete);
  await rig.run(`${create} typo`, /is incomplete\nexit 1$/);
  await rig.run(create, /Deleted the old backup \S+-incomplete\nSaved.*exit 0$/s);
  assert.deepEqual(endingsIn(volume), ['', '']);

  const killed = `${volume}/2000-01-01T000000Z-incomplete`;
  mkdirSync(killed);
  assert.throws(() => writeFileSync(`${killed}/part`, Buffer.alloc(1 << 20)), /ENOSPC/);
  await rig.run(create, complete);

  const before = readdirSync(volume).sort();
  await grow();
  await rig.run(create, /is full: enlarge its volume.*exit 1$/s);
  assert.deepEqual(readdirSync(volume).sort().slice(0, 2), before);
});

test('the last backup of a deleted stream stays without the other streams, until it is discarded', async (t) => {
  const rig = await Rig.start(t, { servers: 1 });
  const { url } = rig.nodes[0]!;
  const create = (expected: RegExp) => rig.run(`backup create --keep 1 b ${url}`, expected);
  await rig.fill(3);
  await rig.client.api('STREAM.CREATE.T', { name: 'T' });
  await create(complete);
  const kept = `${readdirSync(`${rig.folder}/b`)[0]}-kept`;
  await rig.client.api('STREAM.DELETE.S');
  for (let night = 0; night < 2; night++)
    await create(new RegExp(`> S is not in this backup.*${kept}.*exit 0$`, 's'));
  assert.deepEqual(endingsIn(`${rig.folder}/b`), ['-kept', '']);
  assert.deepEqual(readdirSync(`${rig.folder}/b/${kept}/A`), ['S']);
  await rig.run(`backup verify b/${kept}`, /has 1 stream.*exit 0$/s);
  await rig.run('backup restore b', /> S is not in .*-kept: name that backup.*exit 1$/s);
  await rig.run('restore S --backup b', /from its last backup, \S+-kept.*Restored A > S.*exit 0$/s);
  await rig.assertDelivers(2, 3);
  await rig.client.api('STREAM.DELETE.S');
  rmSync(`${rig.folder}/b/${kept}`, { recursive: true });
  await create(/^(?!.*Warning).*exit 0$/s);
});

test('a deleted stream is kept even if only an incomplete backup has it', async (t) => {
  const rig = await Rig.start(t, { servers: 1 });
  const create = `backup create --keep 1 b ${rig.nodes[0]!.url}`;
  await rig.fill(3);
  await rig.client.api('STREAM.CREATE.T', { name: 'T' });
  await rig.run(`${create} typo`, /exit 1$/);
  await rig.client.api('STREAM.DELETE.S');
  await rig.run(`${create} typo`, /except for A > S.*exit 1$/s);
  await rig.run(create, /> S is not in this backup.*-kept.*exit 0$/s);
  assert.deepEqual(endingsIn(`${rig.folder}/b`), ['-kept', '']);
});

/** Has the consumer C of the queue S do this many jobs. */
async function doJobs({ client }: Rig, count: number): Promise<void> {
  for (const job of await client.fetch('S', 'C', count, 10_000)) assert.ok(await client.ack(job));
}

test('a new queue that has overtaken the lost one does not displace its backup, but a restored one does', async (t) => {
  const rig = await Rig.start(t, { servers: 1 });
  const create = (expected: RegExp) => rig.run('backup create --keep 1 b', expected);
  await rig.fill(3, { retention: 'workqueue' });
  await create(complete);
  await rig.client.api('STREAM.DELETE.S');
  await rig.run('restore S --backup b', /exit 0$/);
  await rig.client.store('S');
  await doJobs(rig, 2);
  await create(/^(?!.*Warning).*exit 0$/s);
  assert.deepEqual(endingsIn(`${rig.folder}/b`), ['']);

  await rig.client.api('STREAM.DELETE.S');
  await rig.fill(9, { retention: 'workqueue' });
  await doJobs(rig, 8);
  await create(/> S has lost messages or was created again.*exit 0$/s);
  assert.deepEqual(endingsIn(`${rig.folder}/b`), ['-kept', '']);
});

test('a backup that was taken after the loss is not restored in place of the one before it', async (t) => {
  const rig = await Rig.start(t, { servers: 1 });
  await rig.fill(3);
  await rig.run('backup create b', complete);
  const [good] = readdirSync(`${rig.folder}/b`);
  await rig.restart('wipe');
  await rig.fill(1);
  await rig.run('backup create b', complete);
  const doubt = new RegExp(`${good} has its earlier messages: name one.*exit 1$`, 's');
  await rig.run('backup restore b', doubt);
  await rig.run('backup restore --append b', doubt);
  await rig.run(`backup restore --append b/${good}`, /exit 0$/);
  assert.equal((await rig.info()).state.messages, 4);
});

test('a stream that was deleted before the last backup is named, and does not block the restore of the others', async (t) => {
  const rig = await Rig.start(t, { servers: 1 });
  await rig.fill(3);
  await rig.client.api('STREAM.CREATE.T', { name: 'T' });
  await rig.run('backup create b', complete);
  await rig.client.api('STREAM.DELETE.T');
  await rig.run('backup create b', complete);
  await rig.restart('wipe');
  for (let run = 0; run < 2; run++)
    await rig.run('backup restore b', /Warning: A > T is not in .*is finished\.\nexit 0$/s);
  await rig.assertDelivers(2, 3);
});

test('only a complete backup sets the metric of its account, which outlives a crash', async (t) => {
  const rig = await Rig.start(t, { servers: 1 });
  const { url, host, ports } = rig.nodes[0]!;
  const completed = async (): Promise<number> => {
    const metrics = await (await fetch(`http://${host}:${ports.http}/metrics`)).text();
    const series = /^tnatsd_backup_completed_timestamp_seconds\{.*account="A".*\} (\d+)$/m;
    return Number(series.exec(metrics)?.[1] ?? 0);
  };
  await rig.fill(1);
  await rig.run(`backup create b ${url} typo`, /exit 1$/);
  assert.equal(await completed(), 0);
  const beganSeconds = Math.floor(Date.now() / 1000);
  await rig.run(`backup create b ${url}`, complete);
  const seconds = await completed();
  assert.ok(seconds >= beganSeconds && seconds <= Date.now() / 1000, `${seconds}`);
  await rig.restart('kill');
  assert.equal(await completed(), seconds);
});
