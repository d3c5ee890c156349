/*
 * Every default that the documentation gives is what the server uses. One that can be written into a file must
 * change nothing there; one that is told in words has a check of its own here.
 */

import assert from 'node:assert/strict';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { defaultThresholdMs } from '../../src/account/accounts.ts';
import { oidcAlgorithms } from '../../src/auth/oidc/oidc-options.ts';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { Remote } from '../../src/cluster/leafnode/remote.ts';
import { Connection } from '../../src/connection/connection.ts';
import { connectionKinds } from '../../src/connection/kinds.ts';
import { timingOf } from '../../src/connection/timing.ts';
import { ioWorkerCount } from '../../src/io/late-workers.ts';
import { configuredKeys } from '../../src/jetstream/local/configured-keys.ts';
import { BackPressure } from '../../src/jetstream/stream/back-pressure.ts';
import { batchLimits } from '../../src/jetstream/stream/batches/open-batches.ts';
import { MqttClient } from '../../src/mqtt/mqtt-client.ts';
import {
  ackWaitNs,
  apiTimeoutMs,
  isStrict,
  maxAckPending,
  maxQueuedMessages,
} from '../../src/mqtt/mqtt-host.ts';
import { replicaChoices } from '../../src/mqtt/stored/replicas.ts';
import { localOcspCache } from '../../src/options/rows/ocsp-rows.ts';
import type { PlacedRow } from '../../src/options/table.ts';
import type { Options } from '../../src/options/types.ts';
import { unsupportedAt } from '../../src/options/validate/unsupported-options.ts';
import { chooseDefaultStore } from '../../src/platform/files/store-volume.ts';
import { simMachine } from '../../src/platform/machine.ts';
import {
  jetStreamLimits,
  storeDirectory,
  syncsAlways,
} from '../../src/server/jetstream/jetstream-start.ts';
import { handshakeTimeoutDefaultMs } from '../../src/server/listeners/websocket-listener.ts';
import { systemAccountOf } from '../../src/server/logins/account-rules.ts';
import { startTestServer } from '../../src/testing.ts';
import { stapleSkewDefaultMs } from '../../src/transport/ocsp/currency.ts';
import { freePort } from '../free-port.ts';
import { eventually } from '../patience.ts';
import { byEnd, configWith, differences, optionsOf, places, sampleOf } from './sample-configs.ts';

/** The time for which a method sets its timer, when it is called on no more of its object than it needs. */
function timerOf(method: () => void, options: Options): number {
  let timeMs = 0;
  const set = (ms: number): void => void (timeMs = ms);
  const host = { options, timers: { after: set } };
  const connection = { startPings() {}, stream: { setHandler() {} } };
  try {
    method.call({ host, connection, after: set, transport: 'websocket', silence: { watch: set } });
  } catch (error) {
    if (timeMs === 0) throw error;
  }
  return timeMs;
}

/** Fields that are 0 until the code that needs them takes a default, each with what that code makes of it. */
function settled(options: Options): Record<string, unknown> {
  const { jetstream, websocket, leafNode } = options;
  const { client, route, gateway, leaf } = connectionKinds;
  const js = { host: { options } } as never;
  const [remote] = leafNode.remotes;
  const asRemote = { host: { options }, options: remote };
  const methodOf = (kind: { prototype: object }, name: string) => Reflect.get(kind.prototype, name);
  return {
    'writeTimeout writeDeadlineNs pingIntervalNs maxPingsOut': [
      ...[client, route, gateway, leaf].map((kind) => timingOf(kind, false, options)),
      timingOf(client, true, options),
    ],
    'maxBatchInflightPerStream maxBatchInflightTotal maxBatchSize maxBatchTimeoutNs':
      batchLimits(js),
    'streamMaxBufferedMsgs streamMaxBufferedSize': new BackPressure(options, {} as never),
    'syncAlways syncSet': syncsAlways(options),
    defaultMaxConsumersSet: options.mqtt.port !== 0 && jetstream.limits.defaultMaxConsumersSet,
    ioWorkers: ioWorkerCount(options.ioWorkers, { processStats: { cores: 8 } }),
    cipher: configuredKeys(jetstream)?.cipher,
    'mqtt.ackWaitNs mqtt.jsApiTimeoutNs mqtt.maxAckPending mqtt.maxQueuedMessages': [
      ...[ackWaitNs, apiTimeoutMs, maxAckPending, maxQueuedMessages].map((of) => of(options)),
    ],
    'mqtt.authTimeoutSeconds': options.mqtt.port && timerOf(methodOf(MqttClient, 'start'), options),
    'websocket.authTimeoutSeconds': timerOf(methodOf(Connection, 'startAuthTimer'), options),
    handshakeTimeoutNs: Number(websocket.handshakeTimeoutNs) / 1e6 || handshakeTimeoutDefaultMs,
    'dialTimeoutNs proxy.timeoutNs':
      remote && Reflect.get(Remote.prototype, 'dialTimeoutMs', asRemote),
    responseThresholdNs: options.accounts[0]?.serviceExports.map(
      (one) => Number(one.responseThresholdNs) / 1e6 || defaultThresholdMs,
    ),
    systemAccount: systemAccountOf(options),
    clockSkewNs: Number(options.ocsp?.clockSkewNs ?? stapleSkewDefaultMs * 1e6),
    ocspCache: options.ocspCache ?? localOcspCache(),
  };
}

/** Two spellings of one thing. */
const sameAsEmpty: Record<string, unknown> = {
  minVersion: '1.2',
  httpBasePath: '/',
  account: '$G',
  ocspPeer: 'verify: false',
  ocsp: 'mode: auto',
};

/** The fields that make a server with the second text work otherwise than one with the first. */
function changes(text: string, other: string): [field: string, before: unknown][] {
  const [a, b] = [optionsOf(text).options, optionsOf(other).options];
  const late = Object.keys(settled(a)).flatMap((names) => names.split(' '));
  const plain = differences(a, b).filter(
    ([field]) => !late.some((end) => field.endsWith(`.${end}`)),
  );
  const real = plain.filter(([field, before]) => {
    const same = byEnd(sameAsEmpty, field);
    const now = field
      .split('.')
      .slice(1)
      .reduce<unknown>((at, key) => Reflect.get(at ?? {}, key), b);
    // The client port reads `tlsTimeoutSeconds`.
    if (field === '.tls.timeoutSeconds') return false;
    if (same === undefined || before) return true;
    if (typeof now !== 'object' || now === null) return now !== same;
    return !Object.entries(now).some(([key, value]) => `${key}: ${value}` === same);
  });
  return [...real, ...differences(settled(a), settled(b))];
}

/** With `around` in both, writing `value` changes nothing. */
function assertSame(path: string, value: string, around = ''): void {
  assert.deepEqual(changes(around + configWith(path), around + configWith(path, value)), [], path);
}

/** Nothing is set, and the code takes nothing in its place. */
function assertUnset(place: PlacedRow): void {
  const { path, row } = place;
  const isBlock = row.children !== undefined && row.shape === 'block';
  const other = isBlock ? blockWithSomething(place) : configWith(path, sampleOf(place));
  const isEmpty = (value: unknown) => !value || value === -1 || value === -1n;
  const before = changes(configWith(path), other);
  assert.ok(
    before.some(([, value]) => isEmpty(value)),
    `${path} is not unset: ${before}`,
  );
}

function blockWithSomething({ path }: PlacedRow): string {
  const first = places.find((one) => one.path.startsWith(`${path}.`) && !one.row.children);
  assert.ok(first !== undefined);
  return configWith(first.path, path.endsWith('tls') ? undefined : sampleOf(first));
}

const optionsWith = (text: string): Options => optionsOf(text).options;

function limitsOn(memoryBytes: number, freeBytes: number) {
  const machine = { memoryBytes: () => memoryBytes, availableBytes: () => freeBytes };
  return jetStreamLimits(optionsWith('jetstream {}'), { machine, processStats: {} } as never, '/s');
}

const batches = () => batchLimits({ host: { options: optionsWith('jetstream {}') } } as never);

/** Defaults in words, and what shows each. */
const inWords: Record<string, (place: PlacedRow) => void | Promise<void>> = {
  ...Object.fromEntries(
    ['unlimited', 'all', 'any', 'everything', 'everybody', 'off', 'forever', 'standard error']
      .concat('the secure ones', 'the same host')
      .map((words) => [words, assertUnset]),
  ),
  'for MQTT 5 only': () =>
    assert.deepEqual(
      [false, true].map((v5) => isStrict(optionsWith('mqtt { port: -1 }'), v5)),
      [false, true],
    ),
  '2 (MQTT: 15)': ({ path }) => assertSame(path, path.startsWith('mqtt.') ? '15' : '2'),
  "the exporter's": ({ path }) => assertSame(path, 'v'),
  'as at the top level': ({ path, row }) => {
    const [key] = row.keys;
    const value = row.shape === 'duration' ? '"7s"' : '7';
    const top = key === 'timeout' ? `authorization { timeout: ${value} }` : `${key}: ${value}`;
    assertSame(path, value, `${top}\n`);
  },
  'as `request_queue_limit`': () =>
    assert.equal(optionsWith('jetstream { request_queue_limit: 7 }').jetstream.infoQueueLimit, 7n),
  'as `max_control_line`; 64KB with operators, a callout or `oidc`': async () => {
    assert.equal((await page('varz')).max_connect_line, 4096);
    assert.equal(optionsWith(configWith('oidc.user_claim')).maxConnectLine, 65_536);
  },
  // test/oidc/login.slow.test.ts shows what a server makes of these three.
  'found by discovery': assertUnset,
  'every token': ({ path }) =>
    assert.deepEqual(optionsWith(configWith(path)).oidc[0]?.rules[0]?.match, []),
  "the account's `default_permissions`": ({ path }) =>
    assert.equal(optionsWith(configWith(path)).oidc[0]?.rules[0]?.permissions, undefined),
  'all of these': ({ path }) => assertSame(path, `[${oidcAlgorithms}]`),
  'as in `leafnodes`': (place) => assertInherits(place, 'port: -1'),
  'as `dial_timeout`': (place) => assertInherits(place, 'url: "nats://127.0.0.1:1"'),
  '2 (with TLS: the TLS timeout and one second)': ({ path }) => {
    assertSame(path, '2');
    const block = path.replace('authorization.timeout', '');
    const text = configWith(`${block}tls.timeout`, '7');
    const written =
      block === ''
        ? `${text}authorization { timeout: 8 }`
        : text.replace('{', '{ authorization { timeout: 8 }\n');
    assert.deepEqual(
      changes(text, written).filter(([field]) => /timeout/i.test(field)),
      [],
    );
  },
  '50 atomic, 1000 fast': () =>
    assert.deepEqual([batches().atomicPerStream, batches().fastPerStream], [50, 1000]),
  '1000 atomic, 50000 fast': () =>
    assert.deepEqual([batches().atomicTotal, batches().fastTotal], [1000, 50_000]),
  '75 % of the memory': () => assert.equal(limitsOn(400, 800).maxMemory, 300),
  '75 % of the free space': () => assert.equal(limitsOn(400, 800).maxStore, 600),
  '~/.local/state/tnatsd': () => {
    const HOME = tmpdir();
    const defaultStore = () =>
      chooseDefaultStore('/tmp/none/jetstream', '', { HOME, TMPDIR: '/tmp/none' });
    const store = storeDirectory(optionsWith('jetstream {}'), { ...simMachine, defaultStore });
    assert.ok(store.startsWith(`${HOME}/.local/state/tnatsd/`), store);
  },
  'one for each JetStream server, 3 at most': () => {
    assert.deepEqual(replicaChoices(optionsWith('jetstream {}')), [1]);
    assert.deepEqual(replicaChoices(optionsWith('jetstream {}, cluster { port: 1 }')), [3, 2, 1]);
  },
  "the server's id": async () => assert.equal((await page('varz')).server_name.length, 56),
  'a generated one': async () => assert.match((await page('varz')).cluster.name, /^\w{22}$/),
  '$G and $SYS': async () =>
    assert.deepEqual((await page('accountz')).accounts.sort(), ['$G', '$SYS']),
};

/** `dial_timeout` is written behind `anchor`, in the block from which the place takes it. */
function assertInherits({ path }: PlacedRow, anchor: string): void {
  const around = (text: string): string => text.replace(anchor, `${anchor}, dial_timeout: "7s"`);
  assert.deepEqual(changes(around(configWith(path)), around(configWith(path, '"7s"'))), []);
}

// biome-ignore lint/suspicious/noExplicitAny: a document of the monitoring
async function page(name: string): Promise<any> {
  const config = 'http: "127.0.0.1:-1", cluster { listen: "127.0.0.1:-1" }';
  const { server, close } = await startTestServer({ config });
  try {
    return await (await fetch(`${server.monitoringUrl}/${name}`)).json();
  } finally {
    await close();
  }
}

const documented = places.filter(({ path, row }) => {
  const keys = path.split('.');
  const isUnsupported = keys.some((_, i) => unsupportedAt(keys.slice(0, i + 1).join('.')));
  return row.byDefault !== '' && !isUnsupported;
});

test('writing its default changes no option', () => {
  const literal = documented.filter(({ row }) => inWords[row.byDefault] === undefined);
  assert.ok(literal.length > 150, `${literal.length} places`);
  const wrong = literal.flatMap(({ path, row: { byDefault } }) => {
    const isBare = /^(\d+([KM]B)?|true|false|\[.*)$/.test(byDefault);
    const written = configWith(path, isBare ? byDefault : `"${byDefault}"`);
    // The blocks of the samples set these.
    const without = configWith(path).replace(
      /^no_tls: true$/m,
      path.endsWith('no_tls') ? '' : '$&',
    );
    return changes(without, written).map(([field]) => `${path}: ${field}`);
  });
  assert.deepEqual(wrong, []);
});

test('each default that is told in words holds', async () => {
  for (const place of documented) await inWords[place.row.byDefault]?.(place);
});

test('what is unlimited by default takes very much', async (t) => {
  const config = 'accounts { A { jetstream {}, users: [ { user: a, password: a } ] } }';
  const { url, close } = await startTestServer({ config, jetstream: true });
  t.after(close);
  const client = await connect({ servers: url, user: 'a', pass: 'a' });
  t.after(() => client.close());
  const subjects = [...Array(2000).keys(), `${'a.'.repeat(300)}a`].map(String);
  const subscriptions = subjects.map((subject) => client.subscribe(subject));
  await client.flush();
  assert.ok(subscriptions.every((one) => !one.isClosed()));
  const manager = await jetstreamManager(client);
  const { max_bytes_required: _, ...limits } = (await manager.getAccountInfo()).limits;
  assert.deepEqual(new Set(Object.values(limits)), new Set([-1]));
  await manager.streams.add({ name: 'S' });
  const many = { max_ack_pending: 1e9, max_batch: 1e9 };
  await manager.consumers.add('S', { durable_name: 'C', ack_policy: 'explicit', ...many });
});

test('a remote gateway with a tls block of its own has time for its handshake', async (t) => {
  const pem = (name: string): string => `"${projectRoot}/test/fixtures/tls/${name}.pem"`;
  const tls = `tls { cert_file: ${pem('server')}, key_file: ${pem('server-key')}, ca_file: ${pem('ca')} }`;
  const port = await freePort();
  const west = await startTestServer({
    config: `gateway { name: west, listen: "127.0.0.1:${port}", ${tls} }`,
  });
  t.after(west.close);
  const remote = `{ name: west, url: "nats://127.0.0.1:${port}", ${tls} }`;
  const config = `gateway { name: east, listen: "127.0.0.1:-1", ${tls}, gateways: [ ${remote} ] }`;
  const east = await startTestServer({ config });
  t.after(east.close);
  await eventually('the gateway', () =>
    east.log.some((line) => /Outbound gateway connection to "west".* registered/.test(line)),
  );
});
