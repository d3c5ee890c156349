/** Findings about how a server was set up, from real processes. */
import assert from 'node:assert/strict';
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { Finding } from '../../src/monitor/findings/finding.ts';
import { getJson, temporaryFolder } from '../conformance/spawned-server.ts';
import { freePort } from '../free-port.ts';
import { good, JsClient } from '../jetstream/js-server.ts';
import { lastingDevice } from '../mqtt-device.ts';
import { eventually } from '../patience.ts';
import { inProject, start } from '../release/programs.ts';

async function startServer(t: TestContext, config: string, env: Record<string, string> = {}) {
  const [port, http] = [await freePort(), `127.0.0.1:${await freePort()}`];
  const file = join(temporaryFolder(t), 'server.conf');
  writeFileSync(file, `server_name: n1, listen: "127.0.0.1:${port}", http: "${http}"\n${config}`);
  const command = [process.execPath, inProject('bin/tnatsd.cjs'), '-c', file];
  const { pid, exit, logs } = start(t, command, { ...process.env, ...env });
  await logs(/Server is ready/);
  const client = await JsClient.open(port);
  return {
    client,
    metrics: async (): Promise<string> => (await fetch(`http://${http}/metrics`)).text(),
    async causeOf(kind: Finding['kind']): Promise<string | undefined> {
      const { findings } = (await getJson(`http://${http}/findings`)) as { findings: Finding[] };
      return findings.find((one) => one.kind === kind)?.cause;
    },
    async stop(): Promise<void> {
      await client.raw.end();
      process.kill(pid, 'SIGTERM');
      await exit;
    },
  };
}

test('a store in the default temporary folder is a finding until it is moved', async (t) => {
  const folder = temporaryFolder(t);
  const env = { TMPDIR: join(folder, 'tmp') };
  mkdirSync(env.TMPDIR);
  const store = `${env.TMPDIR}/nats/jetstream`;
  const first = await startServer(t, 'jetstream {}', env);
  good(await first.client.stream('S'));
  assert.ok((await first.causeOf('store_temporary'))?.includes(`the temporary folder ${store},`));
  await first.stop();

  renameSync(store, join(folder, 'jetstream'));
  const second = await startServer(t, `jetstream { store_dir: "${folder}" }`, env);
  good(await second.client.ask('STREAM.INFO.S'));
  assert.equal(await second.causeOf('store_temporary'), undefined);
  await second.stop();
});

test('an MQTT message that is too large is a finding', async (t) => {
  const port = await freePort();
  const server = await startServer(
    t,
    `max_payload: 2000, mqtt { listen: "127.0.0.1:${port}" }, jetstream { store_dir: "${temporaryFolder(t)}" }`,
  );
  const { client } = (await lastingDevice(port, 'camera'))!;
  await client.publishAsync('picture', Buffer.alloc(1000), { qos: 1 });
  assert.equal(await server.causeOf('mqtt_drops_messages'), undefined);
  client.publish('picture', Buffer.alloc(3000), { qos: 1 }, () => {});
  assert.match(
    await eventually('the finding', () => server.causeOf('mqtt_drops_messages')),
    /dropped 1 MQTT message in the account \$G because of max_payload, .* from the client "camera"/,
  );
  assert.match(await server.metrics(), /^tnatsd_mqtt_oversized_messages_total.* 1$/m);
  await client.endAsync(true);
  await server.stop();
});

test('GOMEMLIMIT sets the budget of the caches, and a finding warns before it is reached', async (t) => {
  const server = await startServer(t, `jetstream { store_dir: "${temporaryFolder(t)}" }`, {
    GOMEMLIMIT: '256MiB',
  });
  const metric = async (name: string): Promise<number> =>
    Number(new RegExp(`^tnatsd_memory_${name}.* (\\S+)$`, 'm').exec(await server.metrics())?.[1]);
  assert.deepEqual([await metric('limit_bytes'), await metric('budget_ratio')], [256 << 20, 1 / 8]);
  assert.equal(await server.causeOf('memory_near_limit'), undefined);
  good(await server.client.stream('S', { storage: 'memory' }));
  for (let i = 0; i < 80; i++) good(await server.client.ask('.s.x', 'x'.repeat(1e6)));
  for (let i = 0; i < 15_000; i++)
    server.client.raw.subscribe(`${i}.${'x'.repeat(4000)}`, () => {});
  assert.match(
    await eventually('the finding', () => server.causeOf('memory_near_limit')),
    /% of its memory limit: .* of 256/,
  );
  await eventually('a smaller budget', async () => (await metric('budget_ratio')) === 1 / 16);
  await server.stop();
});

test("a finding warns before V8's heap is full", async (t) => {
  const server = await startServer(t, '', {
    NODE_OPTIONS: '--max-old-space-size=96 --max-semi-space-size=1',
  });
  const heapBytes = async (): Promise<number> =>
    Number(/^\w+heap_used_bytes.* (\S+)$/m.exec(await server.metrics())![1]);
  assert.equal(await server.causeOf('memory_near_limit'), undefined);
  let count = 0;
  const cause = await eventually(
    'the finding',
    async () => {
      if ((await heapBytes()) > 75 << 20) return server.causeOf('memory_near_limit');
      for (let i = 0; i < 2000; i++)
        server.client.raw.subscribe(`device.${count++}.state`, () => {});
      await server.client.ask('.nobody');
      return undefined;
    },
    60_000,
  );
  assert.match(cause, /uses [78]\d % of the limit of V8's heap: .* of 96/);
  await server.stop();
});
