/** Memory streams are refused before a real process passes its memory limit, whatever their messages are like. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect, headers, type NatsConnection } from '@nats-io/transport-node';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { freePort } from '../free-port.ts';
import { inProject, start } from '../release/programs.ts';

const limitMib = 320;

async function startServer(t: TestContext) {
  const port = await freePort();
  const flags = ['-js', '-sd', temporaryFolder(t), '-a', '127.0.0.1', '-p', `${port}`];
  const env = { ...process.env, GOMEMLIMIT: `${limitMib}MiB` };
  const { pid, logs } = start(t, [process.execPath, inProject('bin/tnatsd.cjs'), ...flags], env);
  await logs(/Server is ready/);
  const nc = await connect({ servers: `127.0.0.1:${port}`, reconnect: false });
  t.after(() => nc.close());
  const peakMib = () =>
    Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'latin1'))![1]) / 1024;
  return { nc, logs, peakMib };
}

function withId(id: string) {
  const header = headers();
  header.set('Nats-Msg-Id', id);
  return { headers: header };
}

const large = new Uint8Array(100_000);
const loads: Record<string, { perRound: number; publish(nc: NatsConnection, n: number): void }> = {
  'large messages': { perRound: 20, publish: (nc) => nc.publish('s.x', large) },
  'empty messages': { perRound: 20_000, publish: (nc) => nc.publish('s.x') },
  'distinct subjects': { perRound: 10_000, publish: (nc, n) => nc.publish(`s.${n}`) },
  'message ids': {
    perRound: 5000,
    publish: (nc, n) => nc.publish('s.x', '', withId(`${n}`.padEnd(100, '.'))),
  },
};

for (const [name, { perRound, publish }] of Object.entries(loads)) {
  test(`${name} are refused in time, and accepted again after a purge`, {
    skip: process.platform !== 'linux',
  }, async (t) => {
    const { nc, logs, peakMib } = await startServer(t);
    const { streams } = await jetstreamManager(nc);
    await streams.add({ name: 'S', subjects: ['s.>'], storage: 'memory' });
    const probe = async () =>
      (await nc.request('s.x', '', { timeout: 60_000 })).json<{ error?: { err_code: number } }>()
        .error;
    let n = 0;
    while ((await probe()) === undefined && peakMib() <= limitMib) {
      for (let i = 0; i < perRound; i++) publish(nc, n++);
    }
    assert.ok(peakMib() <= limitMib, `${peakMib()} MiB after ${n} messages`);
    assert.ok(peakMib() > limitMib / 2, `refused already at ${peakMib()} MiB`);
    assert.equal((await probe())?.err_code, 10023);
    await logs(/memory streams refuse messages, because the server would pass its memory limit/);
    await streams.purge('S');
    assert.equal(await probe(), undefined);
  });
}
