/** More findings in Chromium, as in findings.interop.test.ts: a wrong clock, a stall, damaged files and missing replicas. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { isWell, on, open, seesAll } from './watched-cluster.ts';

test('three servers that lose data or redundancy', async (t) => {
  const { cluster, n1, n2, n3, a, tab, stream } = await open(t, ['tnatsd', 'tnatsd', 'tnatsd']);

  await t.test('a server whose clock is two hours ahead', async () => {
    const clock = join(temporaryFolder(t), 'clock.cjs');
    writeFileSync(clock, 'const { now } = Date; Date.now = () => now() + 2 * 3600e3;');
    await n3.stop();
    n3.under = ['env', `NODE_OPTIONS=--require ${clock}`];
    await n3.start();
    await seesAll(tab, [/Unhealthy .* The clock of n3 is not trusted: .* ahead of the time of/]);
    await n3.stop();
    n3.under = [];
    await n3.start();
    await isWell(tab);
  });

  await t.test('a server that is busy with one thing for three seconds', async () => {
    const busy = join(temporaryFolder(t), 'busy.cjs');
    // Only processor time counts as a stall, and on a busy machine it takes long to get much of it.
    const spin = `const [cpu, ms] = [process.cpuUsage(), performance.now()];
      const used = ({ user, system }) => user + system;
      while (used(process.cpuUsage(cpu)) < 1.2e6 || performance.now() - ms < 3000);`;
    writeFileSync(busy, `process.on('SIGWINCH', () => { ${spin} });`);
    await n3.stop();
    n3.under = ['env', `NODE_OPTIONS=--require ${busy}`];
    await n3.start();
    await isWell(tab);
    n3.target!.signal('SIGWINCH');
    const warning = /\[WRN\] The server served no client for \d{4} ms/;
    await cluster.until('a warning', () => n3.log.some((line) => warning.test(line)));
    await tab.sees(/The server n3 served no client for [\d,]+ ms while /);
    const metrics = await fetch(`http://127.0.0.1:${n3.ports.http}/metrics`);
    assert.match(await metrics.text(), /^tnatsd_process_stalls_total\S* [1-9]/m);
    await isWell(tab);
  });

  await t.test('a stream whose only copy has lost a message to a damaged block', async () => {
    await stream('SINGLE', on('n2'));
    for (const payload of ['first', 'second', 'third']) await a.store('SINGLE.x', payload);
    await n2.stop();
    const path = join(n2.storeDir, 'jetstream/A/streams/SINGLE/msgs/1.blk');
    writeFileSync(path, readFileSync(path, 'latin1').replace('second', 'broken'), 'latin1');
    await n2.start();
    await cluster.until('a read', () => a.tryApi('STREAM.MSG.GET.SINGLE', { seq: 1 }));
    await seesAll(tab, [/Unhealthy .* stream A > SINGLE on n2 has lost messages to damaged files/]);
    await a.api('STREAM.DELETE.SINGLE');
    await isWell(tab);
  });

  await t.test('a stream with three replicas after a server was removed', async () => {
    await stream('WIDE', { num_replicas: 3 });
    await n3.stop();
    await cluster.metaLeader();
    const system = await cluster.connect(n1, 'SYS');
    await system.api('SERVER.REMOVE', { peer: 'n3' });
    await tab.sees('The stream A > WIDE has only 2 of its 3 replicas.');
    await a.api('STREAM.UPDATE.WIDE', { name: 'WIDE', subjects: ['WIDE.*'], num_replicas: 2 });
    await cluster.until('no finding', async () => !(await tab.text()).includes('WIDE'));
  });
});
