import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from '../../src/base/test-support/fast-check.ts';
import { defaultOptions } from '../../src/options/default-options.ts';
import { processConfigString } from '../../src/options/process-config.ts';
import type { Options } from '../../src/options/types.ts';
import { ConfigText } from '../../src/server/embed/config-text.ts';
import type { JetStreamConfig, ServerConfig } from '../../src/server/embed/server-config.ts';

/* Typed options become a text of the configuration language, and nothing is lost on the way. */

const io = {
  readFile: (path: string) => Buffer.from(path === '/token' ? 'token' : ''),
  env: () => undefined,
  stat: () => undefined,
};

function read(config: ServerConfig): Options {
  const options = defaultOptions();
  processConfigString(new ConfigText(config).text, io, options);
  return options;
}

/** One value per option; tls reads files and is shown over sockets. */
const all: Required<Omit<ServerConfig, 'tls'>> = {
  host: '127.0.0.1',
  port: 4333,
  serverName: 'one',
  serverTags: ['a:b', 'c'],
  clientAdvertise: 'example.org:4222',
  authorization: { timeout: 1.5, users: [{ user: 'u', password: 'p' }] },
  noAuthUser: 'u',
  allowNonTls: true,
  declarations: ['streams.conf'],
  httpApi: {
    host: '127.0.0.1',
    port: -1,
    noTls: true,
    allowedOrigins: ['https://app.example.com'],
    maxConnections: 5,
    rateLimit: { msgs: 10 },
  },
  mqtt: {
    host: '127.0.0.1',
    port: -1,
    advertise: 'mqtt.example:1883',
    ackWait: '10s',
    maxAckPending: 100,
    jsApiTimeout: '10s',
    streamReplicas: 1,
    consumerMemoryStorage: true,
    consumerInactiveThreshold: '1h',
    rejectQos2Publish: true,
    downgradeQos2Subscribe: true,
    sessionExpiry: '1h',
    maxKeepAlive: '1m',
    strict: true,
    maxQueuedMessages: 1000,
  },
  websocket: {
    host: '127.0.0.2',
    port: 8080,
    noTls: true,
    allowedOrigins: ['http://a'],
    userCookie: 'c',
    handshakeTimeout: '3s',
    authorization: { user: 'w', password: 'v', timeout: 2 },
    headers: { 'X-Frame': 'kept as it is' },
  },
  jetstream: {
    storeDir: '/store',
    maxMemory: '64MB',
    maxFile: 1_000_000,
    syncInterval: '2m',
    domain: 'hub',
    strict: false,
    key: 'k',
    prevKey: 'j',
    cipher: 'aes',
    uniqueTag: 'az:',
    balance: 'auto',
    drain: ['old'],
    keepDeleted: '24h',
    limits: { maxAckPending: 5, duplicateWindow: '1m', batch: { maxMsgs: 3, timeout: '2s' } },
    maxBufferedMsgs: 6,
    maxBufferedSize: '1MB',
    requestQueueLimit: 7,
    infoQueueLimit: 8,
    offload: {
      endpoint: 'http://s3.example.com',
      region: 'auto',
      bucket: 'logs',
      prefix: 'prod',
      accessKey: 'id',
      secretKey: '$ecret',
      pathStyle: true,
      insecure: true,
      key: 'new',
      oldKeys: ['old'],
      accounts: ['A'],
      uploadAfter: '1s',
      sweepInterval: '2s',
      deleteAfter: '3s',
    },
  },
  http: 8333,
  https: '127.0.0.1:8334',
  httpBasePath: '/base',
  maxConnections: 3,
  maxControlLine: '2kb',
  maxConnectLine: '20kb',
  oidc: {
    issuer: 'https://id.example.com',
    audience: 'nats',
    audienceClaim: 'client_id',
    requireAtJwt: true,
    clockSkew: '5s',
    rules: [{ match: { emailVerified: true, '/realm_access/roles': ['a', 'b'] } }],
  },
  maxPayload: 1000,
  maxPending: '2mb',
  maxSubscriptions: 4,
  maxSubTokens: 5,
  pingInterval: '3s',
  pingMax: 6,
  writeDeadline: '4s',
  writeTimeout: 'close',
  maxClosedClients: 7,
  noFastProducerStall: true,
  lameDuckDuration: '31s',
  lameDuckGracePeriod: '5s',
  mappings: { 'maxPayload.x': 'y', z: [{ destination: 'z2', weight: '40%' }] },
  noHeaderSupport: true,
  serverMetadata: { maxPayload: 'kept as it is' },
  jsonp: true,
  monitorAllowedOrigins: ['https://ops.example.com'],
  dashboard: false,
  dashboardLogin: true,
  ioWorkers: 'auto',
  senderHeader: ['chat.>'],
  dashboardHosts: ['nats.example'],
  monitorCluster: true,
  stalledAfter: '5m',
  debug: true,
  trace: true,
  traceHeaders: true,
  maxTracedMsgLen: 8,
  pidFile: '/run/x.pid',
  portsFileDir: '/run',
};

test('the offload block takes a web identity in place of the keys', () => {
  const webIdentity = { tokenFile: '/token', roleArn: 'arn:a', stsUrl: 'https://sts.example.com' };
  const offload = { endpoint: 'https://s3.example.com', bucket: 'logs', webIdentity };
  assert.deepEqual(read({ jetstream: { offload } }).jetstream.offload?.webIdentity, webIdentity);
});

test('every typed option is an option of the configuration file', () => {
  const defaults = defaultOptions();
  for (const [key, value] of Object.entries(all)) {
    const options = read({ [key]: value } as ServerConfig);
    assert.notDeepEqual(options, defaults, `${key} changes nothing`);
  }
  const options = read(all);
  assert.equal(options.host, '127.0.0.1');
  assert.equal(options.maxControlLine, 2048);
  assert.equal(options.maxConnectLine, 20_480);
  assert.equal(options.oidc[0]?.clockSkewMs, 5000);
  assert.equal(options.oidc[0]?.audienceClaim, 'client_id');
  assert.equal(options.oidc[0]?.requireAtJwt, true);
  assert.deepEqual(options.oidc[0]?.rules[0]?.match, [
    { claim: 'emailVerified', values: ['true'] },
    { claim: '/realm_access/roles', values: ['a', 'b'] },
  ]);
  assert.equal(options.authTimeoutSeconds, 1.5);
  assert.deepEqual(options.metadata, { maxPayload: 'kept as it is' });
  assert.equal(options.websocket.usernameCookie, 'c');
  assert.equal(options.websocket.username, 'w');
  assert.deepEqual(options.websocket.headers, { 'X-Frame': 'kept as it is' });
  const { jetstream } = options;
  assert.deepEqual(
    [jetstream.enabled, options.storeDir, jetstream.maxMemory, jetstream.maxStore],
    [true, '/store', 67_108_864n, 1_000_000n],
  );
  assert.deepEqual([jetstream.syncIntervalNs, jetstream.oldKey], [120_000_000_000n, 'j']);
  assert.deepEqual([jetstream.limits.maxBatchSize, jetstream.streamMaxBufferedMsgs], [3, 6]);
  const { uploadAfter, sweepInterval, deleteAfter, ...offload } = (all.jetstream as JetStreamConfig)
    .offload!;
  assert.deepEqual([uploadAfter, sweepInterval, deleteAfter], ['1s', '2s', '3s']);
  assert.deepEqual(jetstream.offload, {
    ...offload,
    uploadAfterMs: 1000,
    sweepIntervalMs: 2000,
    deleteAfterMs: 3000,
    caFile: '',
  });
  assert.equal(read({ jetstream: true }).jetstream.enabled, true);
  assert.deepEqual(
    options.mappings.map(({ source }) => source),
    ['maxPayload.x', 'z'],
  );
});

test('any text survives, whatever the configuration language means by its characters', async () => {
  const text = fc.oneof(
    fc.string({ unit: 'binary', minLength: 1 }),
    fc.constantFrom(
      '$HOME',
      '"',
      '\\',
      '\\x41',
      '#',
      '1k',
      'true',
      '2a',
      '$2a$',
      "it's",
      '%d',
      '{',
    ),
  );
  await fc.assert(
    fc.property(text, text, (serverName, password) => {
      const options = read({ serverName, authorization: { user: 'u', password } });
      assert.equal(options.serverName, serverName);
      assert.equal(options.password, password);
    }),
    { numRuns: 500 },
  );
});

test('permissions keep their form', () => {
  const { users } = read({
    authorization: {
      users: [
        {
          user: 'a',
          password: 'b',
          permissions: {
            publish: { allow: ['x.>'], deny: 'x.y' },
            subscribe: 'in.*',
            allowResponses: { max: 2, expires: '5s' },
          },
        },
      ],
    },
  });
  assert.deepEqual(users[0]?.permissions?.publish, { allow: ['x.>'], deny: ['x.y'] });
  assert.deepEqual(users[0]?.permissions?.subscribe?.allow, ['in.*']);
  assert.equal(users[0]?.permissions?.response?.maxMsgs, 2);
});
