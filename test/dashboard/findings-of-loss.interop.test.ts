/**
 * More findings in Chromium, as in findings.interop.test.ts: messages that are refused, lost or given up, a quarantine, a
 * growing lag, an expired certificate, a wrong clock, a stall, damaged files and missing replicas.
 */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { warmUpMs } from '../../src/platform/stall-watch.ts';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { makeCertificate } from '../ocsp/authority.ts';
import { isWell, on, open, seesAll } from './watched-cluster.ts';

test('three servers that lose data or redundancy', async (t) => {
  const { cluster, n1, n2, n3, a, tab, stream, consumer, work } = await open(t, [
    'tnatsd',
    'tnatsd',
    'tnatsd',
  ]);
  const setStalledAfter = (duration: string): Promise<void> => {
    n1.config = n1.config.replace(/stalled_after: \w+/, `stalled_after: ${duration}`);
    return n1.reload();
  };

  await t.test(
    'messages that are refused, lost and given up, and a stream in quarantine',
    async () => {
      await stream('FULL', { max_msgs: 1, discard: 'new', ...on('n2') });
      await stream('SHORT', { max_msgs: 6 });
      await consumer('SHORT', 'slow', { metadata: { 'tnatsd.stalled_after': 'never' } });
      await stream('POISON', on('n3'));
      await consumer('POISON', 'failing', { max_deliver: 1 });
      let reply = '-NAK';
      work('POISON', 'failing', () => reply);
      const stray = join(
        n2.storeDir,
        'jetstream.quarantine/strays/2026-01-01T000000Z/A/streams/OLD',
      );
      mkdirSync(stray, { recursive: true });
      writeFileSync(join(stray, 'meta.inf'), '{}');
      for (let i = 0; i < 3; i++) await a.ask('FULL.x');
      for (let i = 0; i < 9; i++) await Promise.all([a.store('SHORT.x'), a.store('POISON.x')]);
      await seesAll(tab, [
        /A copy of the stream A > OLD is in the quarantine of n2\. Run tnatsd store list/,
        /The stream A > FULL has refused the last 2 messages: maximum messages exceeded\. Remove/,
        /A > SHORT > slow has lost 3 messages because of the limits of its stream, the last one \d+ seconds? ago\. Make/,
        /A > POISON > failing has given up on its last 9 messages at max_deliver, and none was acknowledged\. Fix/,
      ]);
      await tab.audit();
      rmSync(join(n2.storeDir, 'jetstream.quarantine'), { recursive: true });
      await a.api('STREAM.PURGE.FULL');
      await a.api('CONSUMER.RESET.SHORT.slow');
      reply = '+ACK';
      await a.store('POISON.x');
      await isWell(tab);
      for (const name of ['FULL', 'SHORT', 'POISON']) await a.api(`STREAM.DELETE.${name}`);
    },
  );

  await t.test(
    'a server with durability: replicated',
    { skip: process.platform !== 'linux' },
    async () => {
      const { config } = n2;
      n2.config = config.replace(/^jetstream \{\n/m, '$&durability: replicated\n');
      await n2.reload();
      await tab.press('Servers');
      await tab.sees(/n2 (?:(?!n3).)*durability replicated/);
      assert.equal((await tab.text()).match(/durability replicated/g)?.length, 1);
      n2.config = config;
      await n2.reload();
      await isWell(tab);
    },
  );

  await t.test('messages that are discarded or not copied, and a lag that grows', async () => {
    await stream('UNHEARD', { retention: 'interest' });
    await a.store('UNHEARD.x');
    await tab.sees(/A > UNHEARD has interest retention and no consumer, .* Create its consumers/);
    await stream('ORIGIN', { max_msgs: 1 });
    for (let i = 0; i < 3; i++) await a.store('ORIGIN.x');
    const mirror = (name: string, start: number) =>
      stream(name, { subjects: [], mirror: { name: 'ORIGIN', opt_start_seq: start } });
    await mirror('LATE', 1);
    await tab.sees(/A > LATE has missed 2 messages that its origin A > ORIGIN removed/);
    await mirror('AHEAD', 9);
    await tab.sees(/A > AHEAD is ahead of its origin A > ORIGIN, which ends at sequence 3,/);
    await stream('BUSY', on('n1'));
    await consumer('BUSY', 'slow', { ack_policy: 'none' });
    await cluster.until('a growing lag', async () => {
      await Promise.all(Array.from({ length: 15 }, () => a.store('BUSY.x')));
      await a.fetch('BUSY', 'slow');
      await cluster.sleep(500);
      return (await tab.text()).includes('A > BUSY > slow is slower than its publishers');
    });
    for (const name of ['UNHEARD', 'LATE', 'AHEAD', 'ORIGIN', 'BUSY'])
      await a.api(`STREAM.DELETE.${name}`);
    await isWell(tab);
  });

  await t.test(
    'an expired certificate, a failed reload and a missing declared stream',
    async () => {
      const folder = temporaryFolder(t);
      const [cert, key] = [join(folder, 'cert.pem'), join(folder, 'key.pem')];
      const issue = (leftMs: number): void => {
        const times = { notBeforeMs: Date.now() - 7_200_000, notAfterMs: Date.now() + leftMs };
        const { certPem, keyPem } = makeCertificate({ name: 'n3', ...times });
        writeFileSync(cert, certPem);
        writeFileSync(key, keyPem);
      };
      issue(-3_600_000);
      await stream('FIRST');
      const { config } = n3;
      const declared = 'jetstream { streams: [{ name: SECOND, subjects: ["FIRST.x"] }] }';
      await n3.stop();
      n3.config = `${config.replace('jetstream: enabled', declared)}
      tls { cert_file: "${cert}", key_file: "${key}" }, allow_non_tls: true`;
      await n3.start();
      rmSync(key);
      await n3.reload();
      await seesAll(tab, [
        /Unhealthy .* The TLS certificate of n3 for clients expired .* new connections fail\. Renew/,
        /The last reload of n3 failed .* Read the reason/,
        /The declared stream A > SECOND could not be created: subjects overlap/,
      ]);
      await a.api('STREAM.DELETE.FIRST');
      issue(90 * 86_400_000);
      await n3.reload();
      await isWell(tab);
      await a.api('STREAM.DELETE.SECOND');
      // The next test restarts n3 with it.
      n3.config = config;
    },
  );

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
    // A stall is a finding for as long as stalled_after, and on a busy machine surveys are up to ten seconds apart.
    await setStalledAfter('1m');
    await cluster.sleep(warmUpMs);
    n3.target!.signal('SIGWINCH');
    const warning = /\[WRN\] The server served no client for \d{4} ms/;
    await cluster.until('a warning', () => n3.log.some((line) => warning.test(line)));
    await tab.sees(/The server n3 served no client for [\d,]+ ms while /);
    const metrics = await fetch(`http://127.0.0.1:${n3.ports.http}/metrics`);
    assert.match(await metrics.text(), /^tnatsd_process_stalls_total\S* [1-9]/m);
    await setStalledAfter('2s');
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
    await seesAll(tab, [
      /Unhealthy .* stream A > SINGLE on n2 has lost messages because of damaged files/,
      /The server n2 fails its health check: JetStream stream 'A > SINGLE' is damaged/,
    ]);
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
