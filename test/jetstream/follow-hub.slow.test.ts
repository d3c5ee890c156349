import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { startTestServer, type TestServer } from '../../src/testing.ts';
import { freePort } from '../free-port.ts';
import { until } from '../patience.ts';
import { good, JsClient } from './js-server.ts';

/** A server whose store outlives it. */
class Place {
  private readonly store = mkdtempSync(join(tmpdir(), 'tnatsd-follow-'));
  private readonly config: string;
  private server: TestServer | undefined;
  client!: JsClient;

  constructor(domain: string, links: string) {
    const jetstream = `jetstream { store_dir: "${this.store}", domain: ${domain} }`;
    this.config = `server_name: ${domain}\n${jetstream}\nleafnodes { ${links} }`;
  }

  async start(): Promise<void> {
    this.server = await startTestServer({ config: this.config });
    this.client = await JsClient.open(this.server.port);
  }

  async stop(): Promise<void> {
    await this.client.raw.end();
    await this.server?.close();
  }

  remove(): void {
    rmSync(this.store, { recursive: true, force: true });
  }
}

test('a mirror of a stream at the hub goes on when the hub comes late, comes back, or has made the stream anew', async () => {
  const port = await freePort();
  const hub = new Place('hub', `listen: "127.0.0.1:${port}"`);
  const leaf = new Place(
    'leaf',
    `reconnect: 100ms, remotes: [{ url: "nats://127.0.0.1:${port}" }]`,
  );
  const have = (messages: number) =>
    until(
      () => leaf.client.ask('STREAM.INFO.M'),
      ({ state }) => state?.messages === messages,
    );
  const put = async () => assert.ok((await hub.client.ask('.o.x', 'x')).seq! > 0);
  await leaf.start();
  try {
    const mirror = { name: 'O', external: { api: '$JS.hub.API' } };
    good(await leaf.client.ask('STREAM.CREATE.M', { name: 'M', mirror }));
    await hub.start();
    good(await hub.client.stream('O'));
    await put();
    await have(1);
    await hub.stop();
    await hub.start();
    await put();
    await have(2);
    good(await hub.client.ask('STREAM.DELETE.O'));
    good(await hub.client.stream('O', { first_seq: 3 }));
    await put();
    await have(3);
  } finally {
    await leaf.stop();
    await hub.stop();
    leaf.remove();
    hub.remove();
  }
});
