/** Limits on leaf node connections, and the server's own messages that are larger than they allow. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { type TestContext, test } from 'node:test';
import { jetstream, jetstreamManager } from '@nats-io/jetstream';
import { connect, type NatsConnection } from '@nats-io/transport-node';
import {
  addedHeaderBytesMax,
  documentBytesMax,
  expectedMax,
} from '../../src/cluster/leafnode/oversize-messages.ts';
import type { Target } from '../conformance/target.ts';
import { freePort } from '../free-port.ts';
import { Device, tcp } from '../mqtt/harness/device.ts';
import { kept } from '../mqtt/harness/packets.ts';
import { patienceMs, until } from '../patience.ts';
import {
  accountWith,
  assertEnds,
  assertPasses,
  cross,
  handLeaf,
  leafConfigs,
  limited,
  logs,
  noLimits,
  operated,
  publish,
  scenarios,
  start,
  unlimited,
} from './leaf-limits.ts';
import { LineClient } from './line-client.ts';

for (const [name, play] of scenarios) test(name, (t) => play(t, 'tnatsd'));

for (const whose of ['server', 'account'] as const) {
  test(`a reload changes max_payload of the ${whose} for a connected leaf node`, async (t) => {
    const configs = await leafConfigs();
    const hub = await start(t, 'tnatsd', configs.hub + limited[whose]);
    const crossing = await cross(t, await start(t, 'tnatsd', configs.leaf + unlimited), hub);
    await hub.reload(configs.hub + unlimited);
    await assertPasses(crossing, publish(5000));
    await hub.reload(configs.hub + limited[whose]);
    await assertEnds(crossing, publish(4097), 4096);
  });
}

test('a reload closes a leaf node only if it has more subscriptions than it may have now', async (t) => {
  const configs = await leafConfigs();
  const text = (most: number): string => configs.hub + accountWith(`limits { max_subs: ${most} }`);
  const hub = await start(t, 'tnatsd', text(3));
  const leaf = await handLeaf(t, configs.port);
  await leaf.flush('LS+ a\r\nLS+ b\r\n');
  await hub.reload(text(2));
  await leaf.flush();
  assert.doesNotMatch(leaf.text, /-ERR/);
  await hub.reload(text(1));
  await logs(hub, /Leafnode connection closed: Maximum Subscriptions Exceeded/);
});

test('a leaf node is closed when a new account JWT allows fewer of them', async (t) => {
  const { hub, update } = await operated(t, 'tnatsd');
  await update({ limits: { ...noLimits, leaf: 0 } });
  await logs(hub, /Leafnode connection closed: Maximum Account Connections Exceeded/);
});

test('the form of a message of the server gets no payload past the limit on an ordinary subject', async (t) => {
  const configs = await leafConfigs();
  const mappings = 'mappings { "_in.>": "orders.>", "_old.>": "_INBOX.>" }';
  await start(t, 'tnatsd', configs.hub + accountWith(`limits { max_payload: 4096 }, ${mappings}`));
  const withHeader = (line: string, payloadBytes: number): string => {
    const header = `NATS/1.0\r\n${line}\r\n\r\n`;
    return `HMSG x ${header.length} ${header.length + payloadBytes}\r\n${header}${'p'.repeat(payloadBytes)}\r\n`;
  };
  const answer = '{"type":"io.nats.jetstream.api.v1.stream_info_response"'.padEnd(5000);
  const answerOn = (subjects: string): string => `LMSG ${subjects} 5000\r\n${answer}\r\n`;
  const ack = '$JS.ACK.S.C.1.1.1.1.0';
  const passing = ['_INBOX.a', '_old.a', `d ${ack}@$JS.EVENT.ADVISORY.API`].map(answerOn);
  await (await handLeaf(t, configs.port)).flush(
    withHeader('Nats-Stream: S', 4096) + passing.join(''),
  );
  for (const refused of [
    withHeader('Nats-Stream: S', 4097),
    withHeader('Nats-Stream: S\r\nOwn: 1', 4096),
    withHeader(`Nats-Stream: ${'S'.repeat(addedHeaderBytesMax)}`, 4096),
    `LMSG x 5000\r\n${answer}\r\n`,
    `LMSG x $JS.SNAPSHOT.ACK.S.1.2.3 5000\r\n${answer}\r\n`,
    `LMSG _INBOX.a 5000\r\n${'p'.repeat(5000)}\r\n`,
    `LMSG _INBOX.a ${documentBytesMax + 2 * 4096 + 1}\r\n`,
    answerOn('_in.1'),
    answerOn(`_INBOX.a ${ack}@orders.1`),
    answerOn(`_INBOX.a _GR_.abcdef.ghijkl.${ack}@orders.1`),
    answerOn('_INBOX.a $JS.ACK.S@$JS.EVENT.C.1.1.1.1.0@orders.1'),
    answerOn(`$JS.S.a ${ack}@_INBOX.a`),
    answerOn(`$JS.S.a ${ack}`),
    'LMSG $NRG.AE.x 5000\r\n',
    'LMSG $MQTT.msgs.x 5000\r\n',
  ]) {
    const leaf = await handLeaf(t, configs.port);
    leaf.send(refused);
    assert.match(await leaf.untilClosed(), /Maximum Payload Violation/, refused.slice(0, 60));
  }
});

test('a request to the API opens its reply subject for one large response, and another request does not', async (t) => {
  const configs = await leafConfigs();
  const hub = await start(t, 'tnatsd', configs.hub + limited.account);
  const asker = await LineClient.login(hub.clientPort);
  t.after(() => asker.end());
  const answer = '{"type":"io.nats.jetstream.api.v1.stream_info_response"'.padEnd(5000);
  const ask = (subject: string, reply: string): string => `PUB ${subject} ${reply} 0\r\n\r\n`;
  const info = '$JS.leaf.API.STREAM.INFO.S';
  const later = Array.from({ length: expectedMax.responses }, (_, i) => ask(info, `later.${i}`));
  for (const [requests, passed] of [
    [ask(info, 'app.a'), 1],
    [ask('service', 'app.a'), 0],
    [ask('$JS.leaf.API.CONSUMER.MSG.NEXT.S.C', 'app.a'), 0],
    [ask(info, 'app.a') + later.join(''), 0],
  ] as const) {
    const leaf = await handLeaf(t, configs.port);
    await leaf.flush('LS+ $JS.leaf.API.>\r\nLS+ service\r\n');
    await asker.flush(requests);
    const response = `LMSG app.a 5000\r\n${answer}\r\n`;
    if (passed === 1) await leaf.flush(response);
    leaf.send(response);
    assert.match(await leaf.untilClosed(), /Maximum Payload Violation/);
  }
});

async function client(
  t: TestContext,
  { clientPort }: Target,
  inboxPrefix: string,
): Promise<NatsConnection> {
  const connection = await connect({
    servers: `127.0.0.1:${clientPort}`,
    reconnect: false,
    inboxPrefix,
  });
  t.after(() => connection.close());
  return connection;
}

/** Resolves with the bytes of the backup. */
async function backUp(
  connection: NatsConnection,
  api: string,
  prefix: string,
  chunkBytes: number,
): Promise<number> {
  const sizes: number[] = [];
  const inbox = `${prefix}.backup${chunkBytes}`;
  connection.subscribe(inbox, {
    callback: (_error, chunk) => {
      sizes.push(chunk.data.length);
      chunk.respond();
    },
  });
  const request = JSON.stringify({ deliver_subject: inbox, chunk_size: chunkBytes });
  assert.doesNotMatch(
    (await connection.request(api, request, { timeout: patienceMs })).string(),
    /"error"/,
  );
  await until(
    () => sizes,
    (seen) => seen.includes(0),
  );
  return sizes.reduce((sum, size) => sum + size);
}

const withStreams = (domain: string): string =>
  `max_payload: 4096, jetstream { store_dir: "@DIR@", domain: ${domain} }\n${accountWith('jetstream: enabled')}`;

for (const [way, prefix] of [
  ['plain', '_INBOX'],
  ['WebSocket', '_INBOX'],
  ['plain', 'app.replies'],
] as const) {
  test(`answers, copies and backups of messages at the limit cross a ${way} connection to ${prefix}`, async (t) => {
    const configs = await leafConfigs(way);
    const hub = await start(t, 'tnatsd', configs.hub + withStreams('hub'));
    const leaf = await start(t, 'tnatsd', configs.leaf + withStreams('leaf'));
    await cross(t, leaf, hub);
    await cross(t, hub, leaf);
    for (const [near, far, domain] of [
      [hub, leaf, 'leaf'],
      [leaf, hub, 'hub'],
    ] as const) {
      const [here, there] = [await client(t, near, prefix), await client(t, far, prefix)];
      const [own, other] = [await jetstreamManager(here), await jetstreamManager(here, { domain })];
      const name = `of_${domain}`;
      await other.streams.add({ name, subjects: [`${name}.*`], allow_direct: true });
      for (let i = 0; i < 40; i++) {
        await jetstream(there).publish(`${name}.${String(i).repeat(100)}`, randomBytes(4096));
      }
      const info = await other.streams.info(name, { subjects_filter: '>' });
      assert.equal(Object.keys(info.state.subjects ?? {}).length, 40);
      assert.equal((await other.streams.getMessage(name, { seq: 1 }))?.data.length, 4096);
      assert.equal((await other.direct.getMessage(name, { seq: 1 }))?.data.length, 4096);
      await own.streams.add({ name: 'mirror', mirror: { name, domain } });
      await until(async () => (await own.streams.info('mirror')).state.messages === 40);
      for (const chunkBytes of [1 << 16, 1 << 20]) {
        assert.ok(
          (await backUp(here, `$JS.${domain}.API.STREAM.SNAPSHOT.${name}`, prefix, chunkBytes)) >
            40 * 4096,
        );
      }
    }
    assert.doesNotMatch(hub.log() + leaf.log(), /Leafnode connection closed/);
  });
}

test('MQTT keeps a large session, and messages at the limit, in the JetStream of the hub', async (t) => {
  const [configs, port] = [await leafConfigs(), await freePort()];
  const hub = await start(t, 'tnatsd', configs.hub + withStreams('hub'));
  const mqtt = `max_payload: 4096, mqtt { listen: "127.0.0.1:${port}", js_domain: hub }\n`;
  const leaf = await start(t, 'tnatsd', configs.leaf + mqtt + unlimited);
  await cross(t, leaf, hub);
  await cross(t, hub, leaf);
  const enter = (): Promise<Device> => {
    const device = new Device(tcp(port));
    t.after(() => device.socket.destroy());
    return device.login(kept('device'));
  };
  const topic = (i: number): string => `${i}/${'t'.repeat(1000)}`;
  const first = await enter();
  for (let i = 0; i < 8; i++) await first.subscribe(topic(i), 2);
  await first.leave();
  const again = await enter();
  await again.publish(topic(1), 'p'.repeat(3030), 2, { retain: true });
  assert.equal((await again.message()).payload?.length, 3030);
  await again.subscribe('1/#', 1);
  assert.equal((await again.message()).payload?.length, 3030);
  assert.doesNotMatch(hub.log() + leaf.log(), /Leafnode connection closed/);
});

test('Raft is not limited in the system account, nor in an account that carries its own', async (t) => {
  const configs = await leafConfigs();
  const texts = [
    'accounts { A { users: [{ user: a, password: a }] } }, system_account: A, no_auth_user: a',
    `jetstream { store_dir: "@DIR@" }\n${accountWith('jetstream { cluster_traffic: owner }')}`,
  ];
  for (const text of texts) {
    const hub = await start(t, 'tnatsd', `${configs.hub}max_payload: 4096\n${text}`);
    const leaf = await handLeaf(t, configs.port);
    leaf.send(`LMSG $NRG.AE.x 100000\r\n${'p'.repeat(100_000)}\r\nPING\r\n`);
    await until(() => leaf.closed || leaf.text.includes('PONG'));
    assert.doesNotMatch(hub.log(), /maximum payload/);
    await hub.stop();
  }
});
