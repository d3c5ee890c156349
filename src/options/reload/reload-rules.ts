import { isDeepStrictEqual } from 'node:util';
import { decodeOperatorClaims } from '../../auth/jwt/token.ts';
import { goQuote } from '../../base/go-quote.ts';
import { goFieldName, shownValue } from '../read/field-names.ts';
import { advertiseError } from '../read/readers.ts';
import { remoteName } from '../rows/leaf-remote-name.ts';
import type {
  ClusterOptions,
  GatewayOptions,
  JetStreamOptions,
  LeafNodeOptions,
  Options,
  OptionUrl,
  RemoteLeafOptions,
  TlsOptions,
} from '../types.ts';

/*
 * Options of which some changes may be applied while the server runs and others not.
 * Each rule returns undefined when the change may be applied, `unsupported` for nats-server's usual
 * text, or a text of its own.
 */

type Rule = (oldOptions: Options, newOptions: Options) => string | undefined;

const notSupported = 'config reload not supported for';

const rules: Partial<Record<keyof Options, Rule>> = {
  port: (_before, { port }) => (port === 0 ? undefined : 'unsupported'),
  noAuthUser,
  systemAccount: (before, after) =>
    before.systemAccount === '$SYS' && after.systemAccount === '' ? undefined : 'unsupported',
  cluster: (before, after) => cluster(before.cluster, after.cluster),
  gateway: (before, after) => gateway(before.gateway, after.gateway),
  websocket: (before, after) =>
    unless(equalBut(before.websocket, after.websocket, ['tls', 'rateLimit'])),
  leafNode: (before, after) => leafNode(before.leafNode, after.leafNode),
  clientAdvertise: (_before, { clientAdvertise }) =>
    advertiseProblem('ClientAdvertise', clientAdvertise),
  mqtt: (before, after) => unless(equalBut(before.mqtt, after.mqtt, reloadableMqtt)),
  httpApi: ({ httpApi: before }, { httpApi: after }) =>
    before.host === after.host && before.port === after.port
      ? undefined
      : `${notSupported} the address of http_api`,
  jetstream,
  storeDir: (before, after) =>
    before.jetstream.enabled && after.storeDir !== ''
      ? 'config reload not supported for jetstream storage directory'
      : undefined,
  resolver: ({ resolver: before }, { resolver: after }) => {
    if (before === undefined || after === undefined)
      return `${notSupported} moving to or from an account resolver`;
    const type = before.type.toLowerCase();
    if (type !== after.type.toLowerCase()) return `${notSupported} changing account resolver type`;
    if (type !== 'full' && type !== 'cache') return undefined;
    return `${notSupported} changing ${type === 'cache' ? 'cache ' : ''}directory account resolver configuration`;
  },
  operatorJwts: (before, after) => {
    const why = operatorsChange(before.operatorJwts, after.operatorJwts);
    return why && `${notSupported} TrustedOperators: ${why}`;
  },
};

/** Each may be renewed by itself. */
function operatorsChange(before: readonly string[], after: readonly string[]): string | undefined {
  if (before.length !== after.length) return 'operator count changed';
  const renewed = after.filter((jwt) => !before.includes(jwt)).map(decodeOperatorClaims);
  for (const old of before.filter((jwt) => !after.includes(jwt)).map(decodeOperatorClaims)) {
    const now = renewed.find(({ sub }) => sub === old.sub);
    const name = goQuote(old.sub);
    if (now === undefined) return `operator subject change from ${name} requires a server restart`;
    if (now.nats.system_account !== old.nats.system_account)
      return `system_account changed for operator ${name}`;
    if (now.iss !== now.sub) return `updated operator ${name} must be self-signed`;
  }
  return undefined;
}

const reloadableMqtt = [
  'rateLimit',
  'tls',
  'ackWaitNs',
  'maxAckPending',
  'streamReplicas',
  'consumerReplicas',
  'consumerMemoryStorage',
  'consumerInactiveThresholdNs',
  'sessionExpiryNs',
  'maxKeepAliveNs',
  'maxQueuedMessages',
  'advertise',
] as const;

/** Undefined when the change of a field may be applied, else why not; see Rule. */
export function partlyReloadable(
  field: keyof Options,
  oldOptions: Options,
  newOptions: Options,
): string | undefined {
  const rule = rules[field];
  return rule === undefined ? 'unsupported' : rule(oldOptions, newOptions);
}

function unless(equal: boolean): string | undefined {
  return equal ? undefined : 'unsupported';
}

function equalBut<T extends object>(one: T, other: T, fields: readonly (keyof T)[]): boolean {
  const without = (value: T) => {
    const rest: Partial<T> = { ...value };
    for (const field of fields) delete rest[field];
    return rest;
  };
  return isDeepStrictEqual(without(one), without(other));
}

/** Taking the user away is fine once the user itself is gone; anything else is not. */
function noAuthUser(before: Options, after: Options): string | undefined {
  if (before.noAuthUser === '' || after.noAuthUser !== '') return 'unsupported';
  const stays = after.users.some((user) => user.username === before.noAuthUser);
  return stays ? 'unsupported' : undefined;
}

function cluster(before: ClusterOptions, after: ClusterOptions): string | undefined {
  const refused = (what: string, old: string | number, now: string | number) =>
    `config reload not supported for cluster ${what}: old=${old}, new=${now}`;
  if (before.host !== after.host) return refused('host', before.host, after.host);
  if (before.port !== after.port) return refused('port', before.port, after.port);
  return advertiseProblem('Cluster.Advertise', after.advertise);
}

/** Validates a `host:port` to advertise. The port may be left out. */
function advertiseProblem(name: string, text: string): string | undefined {
  const error = advertiseError(text);
  return error && `invalid ${name} value of ${text}, err=${error}`;
}

/** Certificates may be exchanged, also for those of single clusters, and others be pinned. */
function gateway(before: GatewayOptions, after: GatewayOptions): string | undefined {
  const shape = ({ tls, gateways, password: _, otherPasswords: __, ...rest }: GatewayOptions) => {
    const { timeout, map, checkKnownUrls } = fixedTls(tls);
    const remotes = gateways.map(({ name, urls }) => ({ name, urls: urls.map(withoutPassword) }));
    return { ...rest, remotes, timeout, map, checkKnownUrls };
  };
  return unless(isDeepStrictEqual(shape(before), shape(after)));
}

const withoutPassword = (url: OptionUrl) => ({ ...url, href: '', password: '' });

/** The TLS settings other than certificates, which nats-server mostly keeps for as long as it runs. */
function fixedTls(tls: TlsOptions | undefined) {
  return {
    timeout: tls?.timeoutSeconds || tlsTimeoutDefaultSeconds,
    map: tls?.map === true,
    pinnedCerts: [...new Set(tls?.pinnedCerts)].sort(),
    checkKnownUrls: tls?.checkKnownUrls === true,
  };
}

const tlsTimeoutDefaultSeconds = 2;

function leafNodeTls(before: LeafNodeOptions, after: LeafNodeOptions): string | undefined {
  const [old, now] = [fixedTls(before.tls), fixedTls(after.tls)];
  const pins = (keys: string[]): string => `map[${keys.map((key) => `${key}:{}`).join(' ')}]`;
  if (old.timeout !== now.timeout) return fieldChange('TLSTimeout', old.timeout, now.timeout);
  if (old.map !== now.map) return fieldChange('TLSMap', old.map, now.map);
  if (isDeepStrictEqual(old.pinnedCerts, now.pinnedCerts)) return undefined;
  return fieldChange('TLSPinnedCerts', pins(old.pinnedCerts), pins(now.pinnedCerts));
}

function fieldChange(name: string, old: unknown, now: unknown): string {
  return `field ${goQuote(name)}: old=${old}, new=${now}`;
}

/** The first field that differs, in nats-server's order, names the refusal. */
function leafNode(before: LeafNodeOptions, after: LeafNodeOptions): string | undefined {
  const refused = 'config reload not supported for LeafNode:';
  for (const field of Object.keys(before) as (keyof LeafNodeOptions)[]) {
    if (['remotes', 'compression'].includes(field)) continue;
    const change =
      field === 'tls' ? leafNodeTls(before, after) : changeOf(field, before[field], after[field]);
    if (change !== undefined) return `${refused} ${change}`;
  }
  const known = new Map(before.remotes.map((remote) => [remoteName(remote, false), remote]));
  for (const remote of after.remotes) {
    const old = known.get(remoteName(remote, false));
    const problem = old && remoteChange(old, remote);
    if (problem === undefined) continue;
    return `${refused} remote ${remoteName(remote, true)}: ${problem}`;
  }
  return undefined;
}

function changeOf(field: string, before: unknown, after: unknown): string | undefined {
  if (isDeepStrictEqual(before, after)) return undefined;
  return fieldChange(goFieldName(field), shownValue(field, before), shownValue(field, after));
}

function remoteChange(before: RemoteLeafOptions, after: RemoteLeafOptions): string | undefined {
  for (const field of Object.keys(before) as (keyof RemoteLeafOptions)[]) {
    if (['tls', 'compression', 'disabled', 'proxy'].includes(field)) continue;
    const change = changeOf(field, before[field], after[field]);
    if (change !== undefined) return change;
  }
  return equalBut(before.proxy, after.proxy, ['tls'])
    ? undefined
    : 'field "Proxy": only the proxy TLS configuration can be changed';
}

function jetstream({ jetstream: before }: Options, { jetstream: after }: Options) {
  if (before.enabled && after.enabled) {
    const limits = limitsChange(before.maxMemory, after.maxMemory);
    const reason = limits ?? limitsChange(before.maxStore, after.maxStore);
    if (reason !== undefined) return `config reload not supported for ${reason}`;
  }
  const offload = offloadChange(before.offload, after.offload);
  if (offload !== undefined) return `config reload not supported for ${offload}`;
  const free = after.enabled ? reloadableJetStream : [...reloadableJetStream, 'concurrentIos'];
  for (const field of Object.keys(before) as (keyof JetStreamOptions)[]) {
    if (free.includes(field) || isDeepStrictEqual(before[field], after[field])) continue;
    const name = jetStreamNames[field] ?? `JetStream${goFieldName(field)}`;
    const [old, now] = [shownValue(field, before[field]), shownValue(field, after[field])];
    return `config reload not supported for ${name}: old=${old}, new=${now}`;
  }
  return undefined;
}

const reloadableJetStream: string[] = [
  'enabled',
  'declared',
  'limits',
  'maxMemory',
  'maxStore',
  'maxMemorySet',
  'maxStoreSet',
  'metaCompact',
  'metaCompactSize',
  'metaCompactSync',
  'syncSet',
  'durability',
  'balance',
  'drain',
  'keepDeletedNs',
  'offload',
];

/** Fields that nats-server's options name otherwise. */
const jetStreamNames: Partial<Record<keyof JetStreamOptions, string>> = {
  strict: 'NoJetStreamStrict',
  extensionHint: 'JetStreamExtHint',
  concurrentIos: 'JetStreamConcurrentIOs',
  streamMaxBufferedMsgs: 'StreamMaxBufferedMsgs',
  streamMaxBufferedSize: 'StreamMaxBufferedSize',
  syncIntervalNs: 'SyncInterval',
  syncAlways: 'SyncAlways',
};

/** The objects of running streams must stay where they are. */
function offloadChange(
  before: JetStreamOptions['offload'],
  after: JetStreamOptions['offload'],
): string | undefined {
  if (before === undefined || after === undefined)
    return before === after ? undefined : 'adding or removing the offload block';
  const changed = (['endpoint', 'bucket', 'prefix'] as const).find(
    (key) => before[key] !== after[key],
  );
  return changed && `the ${changed} of the offload block`;
}

/** Limits may grow while JetStream runs, not shrink, and not change to or from "dynamic" (-1). */
function limitsChange(before: bigint, after: bigint): string | undefined {
  if (before === after) return undefined;
  if (before === -1n) return 'jetstream dynamic max memory and store';
  if (after === -1n) return 'jetstream max memory and max store';
  return after > before ? undefined : 'decreasing jetstream max memory and store';
}
