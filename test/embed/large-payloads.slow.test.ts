/** The server runs in this process, so the test can count its new buffers. Memory that it gives back is overwritten at once. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect, headers, type Msg, type NatsConnection } from '@nats-io/transport-node';
import { connectAsync } from 'mqtt';
import { createServer } from '../../src/index.ts';
import { freePort } from '../free-port.ts';
import { eventually, patienceMs } from '../patience.ts';

const payloadBytes = 200_000;
const count = 40;
const payloads: Buffer<ArrayBuffer>[] = Array.from({ length: count }, () =>
  randomBytes(payloadBytes),
);
const patiently = { timeout: patienceMs };

async function start(t: TestContext) {
  const dir = mkdtempSync(join(tmpdir(), 'tnatsd-large-'));
  const api = `127.0.0.1:${await freePort()}`;
  const config = `
    jetstream { store_dir: ${JSON.stringify(dir)} }
    server_name: large
    mqtt { listen: "127.0.0.1:-1" }
    http_api { listen: "${api}", no_tls: true }
    accounts {
      SHOP { users: [{ user: shop, password: p }]
        mappings { "old.*": "new.{{wildcard(1)}}" }
        exports: [{ stream: "new.>" }], imports: [{ service: { account: DEPOT, subject: stock } }] }
      DEPOT { users: [{ user: depot, password: p }], jetstream: enabled
        exports: [{ service: stock }], imports: [{ stream: { account: SHOP, subject: "new.>" }, prefix: shop }] }
    }`;
  const server = await createServer({ config, host: '127.0.0.1', port: -1 });
  const logIn = (user: string) => connect({ servers: server.url, user, pass: 'p' });
  const [shop, depot] = [await logIn('shop'), await logIn('depot')];
  t.after(async () => {
    await Promise.all([shop.close(), depot.close()]);
    await server.close();
    rmSync(dir, { recursive: true });
  });
  return { shop, depot, api, mqttUrl: server.mqttUrl! };
}

/** Each payload must come back from `send` unchanged, and most of them must have needed no new buffer. */
async function check(t: TestContext, send: (payload: Buffer<ArrayBuffer>) => Promise<Uint8Array>) {
  const spies = (['allocUnsafe', 'allocUnsafeSlow'] as const).map((name) =>
    t.mock.method(Buffer, name),
  );
  for (const payload of payloads) assert.ok(payload.equals(await send(payload)));
  const large = spies
    .flatMap(({ mock }) => mock.calls)
    .filter(({ arguments: [bytes] }) => bytes >= payloadBytes);
  assert.ok(large.length < count / 4, `${large.length} new buffers`);
}

async function echo(nc: NatsConnection, subject: string): Promise<void> {
  nc.subscribe(subject, { callback: (_, msg) => void msg.respond(msg.data) });
  await nc.flush();
}

async function listen(nc: NatsConnection, subject: string, options = {}) {
  const messages: Msg[] = [];
  nc.subscribe(subject, { ...options, callback: (_, msg) => void messages.push(msg) });
  await nc.flush();
  return { next: () => eventually('a message', () => messages.shift()) };
}

test('through a mapping', async (t) => {
  const { shop } = await start(t);
  await echo(shop, 'new.*');
  await check(t, async (payload) => (await shop.request('old.a', payload, patiently)).data);
});

test('to an imported service and back', async (t) => {
  const { shop, depot } = await start(t);
  await echo(depot, 'stock');
  await check(t, async (payload) => (await shop.request('stock', payload, patiently)).data);
});

test('through a mapping and an import into a stream, and from there to a queue group', async (t) => {
  const { shop, depot } = await start(t);
  const jsm = await jetstreamManager(depot, patiently);
  await jsm.streams.add({ name: 'S', subjects: ['shop.new.*'], allow_rollup_hdrs: true });
  // A stream stores a message with this header later than a plain one.
  const rollup = headers();
  rollup.set('Nats-Rollup', 'sub');
  for (const [i, payload] of payloads.entries())
    shop.publish(`old.${i}`, payload, i % 2 === 1 ? { headers: rollup } : {});
  await eventually(
    'all are stored',
    async () => (await jsm.streams.info('S')).state.messages === count,
  );
  const messages = await listen(depot, 'out', { queue: 'workers' });
  const pushing = { deliver_subject: 'out', deliver_group: 'workers', max_ack_pending: 1 };
  await jsm.consumers.add('S', { name: 'C', ack_policy: 'explicit', ...pushing });
  await check(t, async () => {
    const msg = await messages.next();
    msg.respond();
    return msg.data;
  });
});

test('from an MQTT client to a subscriber', async (t) => {
  const { depot, mqttUrl } = await start(t);
  const messages = await listen(depot, 'camera');
  const device = await connectAsync(mqttUrl, {
    username: 'depot',
    password: 'p',
    reconnectPeriod: 0,
  });
  await check(t, async (payload) => {
    await device.publishAsync('camera', payload);
    return (await messages.next()).data;
  }).finally(() => device.endAsync());
});

test('from the HTTP API to a subscriber', async (t) => {
  const { shop, api } = await start(t);
  const messages = await listen(shop, 'plain');
  const authorization = `Basic ${btoa('shop:p')}`;
  for (const body of payloads) {
    const url = `http://${api}/v1/nats/subjects/plain`;
    const { status } = await fetch(url, { method: 'PUT', body, headers: { authorization } });
    assert.equal(status, 204);
    assert.ok(body.equals((await messages.next()).data));
  }
});

async function chunksOf(response: Response) {
  const chunks: Uint8Array<ArrayBuffer>[] = [];
  for await (const chunk of response.body!) chunks.push(chunk);
  return chunks;
}

test('from a responder to the HTTP API', async (t) => {
  const { shop, api } = await start(t);
  shop.subscribe('pictures', {
    callback: (_, msg) => void msg.respond(payloads[Number(msg.string())]),
  });
  await shop.flush();
  const { mock } = t.mock.method(Buffer, 'concat');
  await check(t, async (payload) => {
    const response = await fetch(`http://${api}/v1/nats/subjects/pictures`, {
      method: 'POST',
      body: String(payloads.indexOf(payload)),
      headers: { authorization: `Basic ${btoa('shop:p')}` },
    });
    // The client would join the chunks in a buffer that counts as the server's.
    return new Uint8Array(await new Blob(await chunksOf(response)).arrayBuffer());
  });
  // The head of a response is joined with its body.
  const joined = mock.calls.filter(({ result }) => result!.length > payloadBytes);
  assert.equal(joined.length, 0);
});

test('from a leaf node through a mapping', async (t) => {
  const port = await freePort();
  const local = { host: '127.0.0.1', port: -1 };
  const hub = await createServer({
    config: `leafnodes { listen: "127.0.0.1:${port}" }, mappings { "old.*": "new.{{wildcard(1)}}" }`,
    ...local,
  });
  const leaf = await createServer({
    config: `leafnodes { remotes: [{ url: "nats://127.0.0.1:${port}", compression: off }] }`,
    ...local,
  });
  const [near, far] = [await connect({ servers: hub.url }), await connect({ servers: leaf.url })];
  t.after(async () => {
    await Promise.all([near.close(), far.close()]);
    await Promise.all([leaf.close(), hub.close()]);
  });
  await echo(near, 'new.*');
  await eventually('the link', () => far.request('old.a').catch(() => undefined));
  await check(t, async (payload) => (await far.request('old.a', payload, patiently)).data);
});
