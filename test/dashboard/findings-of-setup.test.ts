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

test('an MQTT message that is acknowledged and dropped is a finding', async (t) => {
  const port = await freePort();
  const server = await startServer(
    t,
    `max_payload: 2000, mqtt { listen: "127.0.0.1:${port}" }, jetstream { store_dir: "${temporaryFolder(t)}" }`,
  );
  const { client } = (await lastingDevice(port, 'camera'))!;
  await client.publishAsync('picture', Buffer.alloc(1000), { qos: 1 });
  assert.equal(await server.causeOf('mqtt_drops_messages'), undefined);
  await client.publishAsync('picture', Buffer.alloc(3000), { qos: 1 });
  assert.match(
    await eventually('the finding', () => server.causeOf('mqtt_drops_messages')),
    /dropped 1 MQTT message in the account \$G because of max_payload, .* from the client "camera"/,
  );
  assert.match(await server.metrics(), /^tnatsd_mqtt_oversized_messages_total.* 1$/m);
  await client.endAsync();
  await server.stop();
});
