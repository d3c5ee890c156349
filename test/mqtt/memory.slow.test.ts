/**
 * What a client can make the server keep costs about its bytes, however many levels it has. Each case measures the heap and
 * the buffers of the process after a garbage collection, and compares the growth with what the client has sent.
 */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { jetstream, jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { nameHash } from '../../src/base/name-hash.ts';
import { sweepReusedMemory } from '../../src/base/reused-memory.ts';
import { startTestServer, type TestServer } from '../../src/testing.ts';
import { LineClient } from '../cluster/line-client.ts';
import { freePort } from '../free-port.ts';
import { pause, until } from '../patience.ts';
import { Device, tcp } from './harness/device.ts';
import { type Hello, kept } from './harness/packets.ts';

setFlagsFromString('--expose-gc');
const collectGarbage: () => void = runInNewContext('gc');

async function used(): Promise<NodeJS.MemoryUsage> {
  for (let i = 0; i < 3; i++) {
    // The pool's free memory belongs to no client. It has a limit of its own, and an idle server gives it back in the same way.
    sweepReusedMemory();
    collectGarbage();
    await pause(20);
  }
  return process.memoryUsage();
}

/** Any work leaves compiled code behind, and fills the caches of the store and the journal. */
const slack = { heapUsed: 3 << 20, arrayBuffers: 16 << 20 };

async function assertCosts(
  t: TestContext,
  bytesMax: number,
  work: () => Promise<unknown>,
): Promise<void> {
  const before = await used();
  await work();
  const after = await used();
  for (const kind of ['heapUsed', 'arrayBuffers'] as const) {
    const grown = after[kind] - before[kind];
    t.diagnostic(`${kind} has grown by ${(grown / 2 ** 20).toFixed(1)} MiB`);
    assert.ok(
      grown < bytesMax + slack[kind],
      `${kind}: ${grown} bytes, where ${bytesMax} are expected`,
    );
  }
}

async function start(t: TestContext, more = '', name = 'n'): Promise<TestServer> {
  const config = `server_name: ${name}\n${more}`;
  const server = await startTestServer({ config });
  t.after(server.close);
  return server;
}

async function startMqtt(t: TestContext): Promise<TestServer> {
  const server = await startTestServer({ jetstream: true, mqtt: { port: -1 } });
  t.after(server.close);
  await (await enter(t, server)).publish('warm', 'up', 1, { retain: true });
  return server;
}

function enter(t: TestContext, { mqttUrl }: TestServer, hello: Hello = {}): Promise<Device> {
  const device = new Device(tcp(Number(new URL(mqttUrl!).port)), 5);
  t.after(() => device.socket.destroy());
  return device.login(hello);
}

const levels = 30_000;
const deep = (i: number, level = 'a', separator = '/'): string =>
  `d${i}${(separator + level).repeat(levels)}`;
const deepCount = 30;
const deepBytes = deepCount * 2 * levels;
const range = (count: number): number[] => Array.from({ length: count }, (_, i) => i);

const filterKinds = {
  'deep filters': [(i: number) => deep(i), 0, 2],
  'deep filters of wildcards': [(i: number) => `${deep(i, '+')}/#`, 0, 3],
  'deep filters with a level that is a star': [(i: number) => `${deep(i)}/*`, 0, 4],
  'deep filters with QoS 1': [(i: number) => `${deep(i)}/+`, 1, 16],
  'deep shared subscriptions': [(i: number) => `$share/g/${deep(i)}`, 1, 16],
} as const;

for (const [name, [filterOf, qos, factor]] of Object.entries(filterKinds)) {
  test(`${name} cost a small multiple of their bytes`, async (t) => {
    const device = await enter(t, await startMqtt(t));
    const count = qos === 0 ? deepCount : 8;
    await assertCosts(t, factor * count * 2 * levels, async () => {
      for (const i of range(count)) await device.subscribe(filterOf(i), qos);
    });
  });
}

const shortFilters = (part: number): string[] =>
  range(500).map((i) => `${part}-${i}${'/a'.repeat(15)}`);

test('short filters are refused when they take 32 MiB of memory', async (t) => {
  const device = await enter(t, await startMqtt(t));
  const codes: number[] = [];
  await assertCosts(t, 32 << 20, async () => {
    // It stops at the first refusal, because the test's server keeps its log in this heap too.
    for (let part = 0; part < 90 && !codes.includes(0x97); part++) {
      codes.push(...(await device.trySubscribe(shortFilters(part))));
    }
  });
  assert.ok(codes.indexOf(0x97) > 32_000, `${codes.indexOf(0x97)} were taken`);
});

test('a stored session that is above that limit opens, and may renew its filters', async (t) => {
  const server = await startMqtt(t);
  await (await (await enter(t, server, kept('old'))).subscribe('first')).leave();
  const client = await connect({ servers: server.url });
  t.after(() => client.close());
  const { streams } = await jetstreamManager(client);
  const stored = (await streams.getMessage('$MQTT_sess', {
    last_by_subj: `$MQTT.sess.${nameHash('old')}`,
  }))!;
  const record = stored.json<{ subs: Record<string, number> }>();
  for (const i of range(45_000)) record.subs[`f.${i}`] = 0;
  // Clients may not publish on the subjects of sessions, so the stream gets a subject that leads there.
  await streams.update('$MQTT_sess', {
    subjects: ['$MQTT.sess.>', 'planted'],
    subject_transform: { src: 'planted', dest: stored.subject },
  });
  await jetstream(client).publish('planted', JSON.stringify(record));
  await server.restart();
  const device = await enter(t, server, kept('old'));
  assert.deepEqual(await device.trySubscribe(['f/7', 'new']), [0, 0x97]);
  device.post('f/44999', 'hello');
  assert.equal(String((await device.message()).payload), 'hello');
});

test('a session with deep filters costs no more after a restart, and gets its messages', async (t) => {
  const server = await startMqtt(t);
  const first = await enter(t, server, kept('deep'));
  for (const i of range(deepCount)) await first.subscribe(deep(i));
  await first.leave();
  await server.restart();
  await assertCosts(t, 8 * deepBytes, async () => {
    const again = await enter(t, server, kept('deep'));
    again.post(deep(3), 'hello');
    assert.equal(String((await again.message()).payload), 'hello');
  });
});

test('deep topics that are published to again and again are not kept', async (t) => {
  const device = await enter(t, await startMqtt(t));
  await assertCosts(t, 0, async () => {
    for (const i of range(300)) {
      device.post(deep(i), '');
      await device.publish(deep(i), '');
    }
  });
});

test('deep topics of aliases and wills cost their bytes', async (t) => {
  const server = await startMqtt(t);
  await assertCosts(t, 4 * deepBytes, async () => {
    for (const i of range(deepCount)) {
      const will = { topic: deep(i), payload: Buffer.from('gone'), qos: 0, retain: false } as const;
      const device = await enter(t, server, { will });
      await device.publish(deep(i), '', 0, { properties: { topicAlias: 1 } });
    }
  });
});

test('a retained message with a short topic of many levels costs about a kilobyte', async (t) => {
  const device = await enter(t, await startMqtt(t));
  await assertCosts(t, 10_000 * 1200, async () => {
    for (const i of range(10_000)) device.post(`${i}${'/a'.repeat(15)}`, 'x', 0, { retain: true });
    await device.publish('last', 'x', 1, { retain: true });
  });
});

test('deep subscriptions cost their bytes on each server of a cluster and at its leaf node', async (t) => {
  const [route, leaf] = [await freePort(), await freePort()];
  const first = await start(t, `cluster { name: C, listen: "127.0.0.1:${route}" }`, 'a');
  await start(
    t,
    `cluster { name: C, listen: "127.0.0.1:-1", routes: ["nats://127.0.0.1:${route}"] }
    leafnodes { listen: "127.0.0.1:${leaf}" }`,
    'b',
  );
  const far = await start(t, `leafnodes { remotes: [{ url: "nats://127.0.0.1:${leaf}" }] }`, 'c');
  const [near, sender] = [await LineClient.login(first.port), await LineClient.login(far.port)];
  t.after(() => [near, sender].map((client) => client.end()));
  const subject = (i: number): string => `d${i}${'.a'.repeat(2000)}`;
  await assertCosts(t, 3 * 3 * 200 * 4000, async () => {
    for (const i of range(200)) await near.flush(`SUB ${subject(i)} ${i}\r\n`);
    await until(async () => {
      await sender.flush(`PUB ${subject(199)} 0\r\n\r\n`);
      return near.text.includes('MSG');
    });
  });
});

test('deep filters of a consumer cost a small multiple of their bytes', async (t) => {
  const client = await LineClient.login((await startMqtt(t)).port);
  t.after(() => client.end());
  const ask = async (subject: string, request: object): Promise<void> => {
    const body = JSON.stringify(request);
    client.send(`PUB $JS.API.${subject} r ${body.length}\r\n${body}\r\n`);
    assert.doesNotMatch((await client.until(/\}\r\n/)).slice(0, 500), /"error"/);
  };
  await client.flush('SUB r 1\r\n');
  await ask('STREAM.CREATE.S', { name: 'S', subjects: ['s.>'] });
  const config = {
    durable_name: 'c',
    filter_subjects: range(15).map((i) => `s.${deep(i, '*', '.')}`),
  };
  await assertCosts(t, 12 * 15 * 2 * levels, () =>
    ask('CONSUMER.CREATE.S.c', { stream_name: 'S', config }),
  );
});
