/** For each place of each row of the table, a small configuration in which it can stand. */
import { join } from 'node:path';
import { createAccount, createCurve, createOperator, createUser } from '@nats-io/nkeys';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { setBaselineOptions } from '../../src/options/baseline-options.ts';
import { defaultOptions } from '../../src/options/default-options.ts';
import { OptionsError } from '../../src/options/option-errors.ts';
import { processConfigFile } from '../../src/options/process-config.ts';
import type { ValueShape } from '../../src/options/rows/option-row.ts';
import { type PlacedRow, placedRows } from '../../src/options/table.ts';
import type { Options } from '../../src/options/types.ts';
import { validateOptions } from '../../src/options/validate/validate-options.ts';
import { nodeConfigFiles } from '../../src/platform/node/node-config-files.ts';

export const places: readonly PlacedRow[] = placedRows();
const shapes = new Map(places.map(({ path, row }) => [path, row.shape]));

type Entries = Record<string, string>;

const pem = (name: string): string => `"${join(projectRoot, 'test/fixtures/tls', name)}.pem"`;
const pair = { cert_file: pem('server'), key_file: pem('server-key') };
const tokenFile = `"${join(projectRoot, 'test/fixtures/web-identity-token')}"`;
const accountKey = createAccount().getPublicKey();
const login = { user: 'u', password: 'p' };
const exporter = 'B { exports: [ { stream: s }, { service: v }, { stream: w }, { service: w } ] }';

/** What a block needs beside the key that is tried. */
const siblings: Record<string, Entries> = {
  tls: pair,
  resolver_tls: pair,
  certs: pair,
  users: login,
  auth_callout: { issuer: accountKey, auth_users: '[u]' },
  'accounts.exports': { service: 'e' },
  'accounts.imports': { service: '{ account: B, subject: v }' },
  'accounts.imports.stream': { account: 'B', subject: 's' },
  'accounts.imports.service': { account: 'B', subject: 'v' },
  latency: { subject: 'l' },
  msg_trace: { dest: 'd' },
  cluster: { port: '-1' },
  gateway: { name: 'g', port: '-1' },
  gateways: { name: 'h', url: '"nats://127.0.0.1:1"' },
  leafnodes: { port: '-1' },
  remotes: { url: '"nats://127.0.0.1:1"' },
  proxy: { url: '"https://127.0.0.1:1"', username: 'u', password: 'p' },
  compression: { mode: 's2_auto' },
  websocket: { port: '-1', no_tls: 'true' },
  mqtt: { port: '-1' },
  rate_limit: { msgs: '1', bytes: '1' },
  http_api: { port: '-1', no_tls: 'true' },
  jetstream: { key: 'k' },
  offload: {
    endpoint: '"https://s3.example.com"',
    bucket: 'logs',
    access_key: 'a',
    secret_key: 's',
    key: 'of-the-objects',
    server_side_encryption: '"aws:kms"',
  },
  'cluster.authorization': login,
  'gateway.authorization': login,
  web_identity: { token_file: tokenFile, role_arn: '"arn:a"', sts_url: '"https://127.0.0.1:1"' },
  'accounts.jetstream': {},
  streams: { name: 'S' },
  'streams.consumers': { durable_name: 'C' },
  buckets: { bucket: 'B' },
  object_stores: { bucket: 'B' },
  oidc: { issuer: '"https://127.0.0.1:1"', audience: 'a', rules: '[ {} ]' },
  trusted: { key: createUser().getPublicKey() },
};

/** Keys that take the place of one of those siblings. */
const replaces: Record<string, string[]> = {
  certs: ['cert_file', 'key_file'],
  nkey: ['user', 'password'],
  stream: ['service'],
  prefix: ['service'],
  'imports.allow_trace': ['service'],
  web_identity: ['access_key', 'secret_key'],
};

/** The entry of a table for a path, or for the longest end of it that has one. */
export function byEnd<T>(table: Readonly<Record<string, T>>, path: string): T | undefined {
  const keys = path.split('.');
  const ends = keys.map((_, index) => keys.slice(index).join('.'));
  return table[ends.find((end) => Object.hasOwn(table, end)) ?? ''];
}

/** The blocks around `path`, with `value` there; without one the key is left out. */
export function configWith(path: string, value?: string): string {
  const keys = path.split('.');
  let text = value;
  for (let key = keys.pop(); key !== undefined; key = keys.pop()) {
    const block = keys.join('.');
    const entries: Entries = { ...byEnd(siblings, block) };
    for (const other of byEnd(replaces, `${block}.${key}`) ?? []) {
      if (text !== undefined || other === 'service') delete entries[other];
    }
    if (block === 'accounts.imports' && !('service' in entries))
      entries.stream = '{ account: B, subject: s }';
    if (block.endsWith('rate_limit')) delete entries[key];
    if (text !== undefined) entries[key] = text;
    const lines = Object.entries(entries).map(([name, one]) => `${name}: ${one}`);
    text = wrapped(block, lines.join('\n'));
  }
  return path.includes('allowed_accounts') ? `${text}\naccounts { B {} }` : `${text}\n`;
}

function wrapped(block: string, lines: string): string {
  if (block === '') return lines;
  if (block === 'accounts') return `{ A {\n${lines}\n}, ${exporter} }`;
  const isList = shapes.get(block) === 'block array' || block === 'accounts.jetstream.streams';
  return isList ? `[ {\n${lines}\n} ]` : `{\n${lines}\n}`;
}

/** Values with a form of their own. */
const values: Entries = {
  cert_file: pem('server-ecdsa'),
  key_file: pem('server-ecdsa-key'),
  ca_file: pem('ca'),
  cipher_suites: '[TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256]',
  curve_preferences: '[X25519]',
  pinned_certs: `["${'a'.repeat(64)}"]`,
  cert_store: 'WindowsLocalMachine',
  cert_match_by: 'issuer',
  nkey: createUser().getPublicKey(),
  'accounts.nkey': accountKey,
  'remotes.nkey': Buffer.from(createUser().getSeed()).toString(),
  issuer: createAccount().getPublicKey(),
  'oidc.issuer': '"https://127.0.0.1:2"',
  offload:
    '{ endpoint: "https://s3.example.com", bucket: logs, access_key: a, secret_key: s, key: k }',
  'offload.endpoint': '"https://s3.example.org"',
  'offload.bucket': 'other',
  server_side_encryption: 'AES256',
  web_identity: `{ token_file: ${tokenFile}, role_arn: "arn:a", sts_url: "https://127.0.0.1:1" }`,
  'web_identity.token_file': tokenFile.replace('/fixtures/', '/fixtures/./'),
  role_arn: '"arn:b"',
  sts_url: '"https://127.0.0.1:2"',
  jwks_url: '"https://127.0.0.1:2"',
  jwks_file: `"${join(projectRoot, 'test/fixtures/jwks.json')}"`,
  token_file: pem('ca'),
  algorithms: 'ES256',
  match: '{ a: b }',
  rate_limit: '{ msgs: 7 }',
  'trusted.key': createUser().getPublicKey(),
  xkey: createCurve().getPublicKey(),
  trusted_keys: createOperator().getPublicKey(),
  allowed_connection_types: 'MQTT',
  allowed_accounts: '[B]',
  monitor_allowed_origins: '"https://app.example.com"',
  'http_api.allowed_origins': '"https://app.example.com"',
  'http_api.trusted_proxies': '"10.0.0.0/8"',
  allowed_algorithms: 'ed25519',
  default_permissions: '{ publish: a }',
  'authorization.users': '[ { user: u, password: p } ]',
  auth_callout: `{ issuer: ${accountKey}, auth_users: [u] }`,
  tpm: '{ keys_file: f }',
  mappings: '{ a: b }',
  resolver: 'MEMORY',
  'permissions.streams': '{ S: read }',
  'permissions.consumers': '{ "S.C": work }',
  'permissions.buckets': '{ B: read }',
  'permissions.object_stores': '{ O: read }',
  'default_permissions.streams': '{ S: read }',
  'default_permissions.consumers': '{ "S.C": work }',
  'default_permissions.buckets': '{ B: read }',
  'default_permissions.object_stores': '{ O: read }',
  declarations: `"${join(projectRoot, 'test/fixtures/declarations/shop.conf')}"`,
  'exports.accounts': '[B]',
  account_token_position: '0',
  'imports.stream.subject': 'w',
  'imports.service.subject': 'w',
  'leafnodes.min_version': '"2.10.0"',
  backoff: '["7s"]',
  rtt_thresholds: '["7ms"]',
  mode: 's2_best',
  'ocsp.mode': 'never',
  'proxy.url': '"https://127.0.0.1:2"',
  url: '"nats://127.0.0.1:2"',
  urls: '["nats://127.0.0.1:2"]',
  routes: '["nats://127.0.0.1:2"]',
  lame_duck_duration: '"77s"',
};

const ofShape: Entries = {
  string: 'x',
  strings: 'x',
  'string array': '[x]',
  'string map': '{ x: y }',
  'boolean map': '{ x: true }',
  duration: '"7s"',
  'duration text': '"7s"',
  'free duration': '"7s"',
};

function valueOfShape(shape: ValueShape, byDefault: string): string {
  if (shape === 'boolean') return byDefault === 'true' ? 'false' : 'true';
  if (typeof shape === 'string') return ofShape[shape] ?? '7';
  if ('oneOf' in shape) return valueOfShape(shape.oneOf[0] ?? 'any', byDefault);
  return `"${shape.values.findLast((value) => value !== byDefault)}"`;
}

/** A value that is not the default. */
export function sampleOf({ path, row }: PlacedRow): string {
  return byEnd(values, path) ?? valueOfShape(row.shape, row.byDefault);
}

/** As a start has them. Options that only contradict each other, such as names of nobody, pass. */
export function optionsOf(text: string): { options: Options; warningText: string } {
  const options = defaultOptions();
  const readFile = (path: string) =>
    path === 's.conf' ? Buffer.from(text) : nodeConfigFiles.readFile(path);
  const { warningText } = processConfigFile('s.conf', { ...nodeConfigFiles, readFile }, options);
  setBaselineOptions(options);
  try {
    validateOptions(options);
  } catch (error) {
    if (!(error instanceof OptionsError)) throw error;
  }
  return { options, warningText };
}

const bookkeeping = new Set(['configDigest', 'portOrigins', 'written', 'inConfig']);

/** The fields in which two values differ, each as its path and its value in the first. */
export function differences(one: unknown, other: unknown, path = ''): [string, unknown][] {
  const isObject = (value: unknown): value is Record<string, unknown> =>
    typeof value === 'object' && value !== null;
  if (!isObject(one) || !isObject(other)) return one === other ? [] : [[path, one]];
  return [...new Set([...Object.keys(one), ...Object.keys(other)])]
    .filter((key) => !bookkeeping.has(key))
    .flatMap((key) => differences(one[key], other[key], `${path}.${key}`));
}
