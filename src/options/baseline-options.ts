import { isPostQuantumAlgorithm, isPostQuantumKey } from '../auth/algorithms.ts';
import { second } from './duration.ts';
import { joinHostPort, parseGoUrl } from './read/go-url.ts';
import type { CompressionOptions, Options, OptionUrl, TlsOptions } from './types.ts';

/*
 * Fills the defaults of what was not set, in place, as nats-server does when a server is made of
 * options. What `-1` for a random port means is settled here too: the port becomes 0.
 */

const defaultHost = '0.0.0.0';
const leafNodePort = 7422;
const tlsTimeoutSeconds = 2;
/** For the TLS handshake of an MQTT client, and again for its CONNECT: modems and small processors are slow. */
export const deviceTimeoutSeconds = 15;

/** Fills the defaults into `options`. */
export function setBaselineOptions(options: Options): void {
  setListeners(options);
  setClientDefaults(options);
  if (options.cluster.port !== 0 || options.cluster.listenStr !== '') setCluster(options);
  setLeafNode(options);
  setGateway(options);
  setOtherListeners(options);
  setJetStream(options);
}

function setListeners(options: Options): void {
  options.host ||= defaultHost;
  options.httpHost ||= options.host;
  if (options.port === 0) options.port = 4222;
  else if (options.port === -1) options.port = 0;
}

function setClientDefaults(options: Options): void {
  options.maxConn ||= 64 * 1024;
  options.pingIntervalNs ||= 120n * second;
  options.maxPingsOut ||= 2;
  options.tlsTimeoutSeconds ||= tlsTimeoutSeconds;
  options.authTimeoutSeconds ||= authTimeout(options.tls, options.tlsTimeoutSeconds);
  options.maxControlLine ||= 4096;
  options.maxConnectLine ||= connectLineOf(options);
  options.maxPayload ||= 1024 * 1024;
  options.maxPending ||= 64 * 1024 * 1024;
  options.writeDeadlineNs ||= 10n * second;
  options.maxClosedClients ||= 10_000;
  options.lameDuckDurationNs ||= 120n * second;
  options.lameDuckGracePeriodNs ||= 10n * second;
  options.connectErrorReports ||= 3600;
  options.reconnectErrorReports ||= 1;
}

/** JWTs and post-quantum keys can be long. Who has lowered `max_control_line` means CONNECT, too. */
function connectLineOf({
  maxControlLine,
  operatorJwts,
  trustedKeys,
  authCallout,
  oidc,
  allowedAlgorithms,
  nkeys,
  leafNode,
  proxies,
}: Options): number {
  const isLong =
    operatorJwts.length > 0 ||
    trustedKeys.length > 0 ||
    authCallout !== undefined ||
    oidc.length > 0 ||
    [...nkeys, leafNode].some(({ nkey }) => isPostQuantumKey(nkey)) ||
    proxies?.trusted.some(({ key }) => isPostQuantumKey(key)) ||
    allowedAlgorithms.some(isPostQuantumAlgorithm);
  return isLong && maxControlLine >= 4096 ? Math.max(64 * 1024, maxControlLine) : maxControlLine;
}

/** Two seconds, or one more than the handshake may take. */
function authTimeout(tls: TlsOptions | undefined, timeoutSeconds: number): number {
  return tls === undefined ? 2 : timeoutSeconds + 1;
}

/** The handshake's default timeout, filled in; returns the timeout for authentication. */
function setTimeouts(tls: TlsOptions | undefined, authTimeoutSeconds: number): number {
  if (tls !== undefined) tls.timeoutSeconds ||= tlsTimeoutSeconds;
  return authTimeoutSeconds || authTimeout(tls, tls?.timeoutSeconds ?? tlsTimeoutSeconds);
}

function setMode(compression: CompressionOptions, mode: string): void {
  compression.mode ||= mode;
}

function setCluster(options: Options): void {
  const { cluster } = options;
  cluster.host ||= defaultHost;
  cluster.authTimeoutSeconds = setTimeouts(cluster.tls, cluster.authTimeoutSeconds);
  cluster.poolSize ||= 3;
  setMode(cluster.compression, 'accept');
  if (cluster.poolSize < 0) return;
  // The system account has a route of its own.
  const system = options.systemAccount || (options.noSystemAccount ? '' : '$SYS');
  if (system !== '' && !cluster.pinnedAccounts.includes(system)) {
    cluster.pinnedAccounts.push(system);
  }
}

function setLeafNode(options: Options): void {
  const { leafNode } = options;
  if (leafNode.port !== 0) {
    leafNode.host ||= defaultHost;
    leafNode.authTimeoutSeconds = setTimeouts(leafNode.tls, leafNode.authTimeoutSeconds);
    setMode(leafNode.compression, 's2_auto');
  }
  for (const remote of leafNode.remotes) {
    remote.urls = remote.urls.map(withLeafNodePort);
    setMode(remote.compression, 's2_auto');
    if (remote.firstInfoTimeoutNs <= 0n) remote.firstInfoTimeoutNs = second;
  }
  leafNode.reconnectIntervalNs ||= second;
}

function withLeafNodePort(url: OptionUrl): OptionUrl {
  if (url.port !== '' || !url.href.includes('//')) return url;
  const host = joinHostPort(url.host, leafNodePort);
  const at = url.href.indexOf('//') + 2;
  const rest = url.href.slice(at);
  const end = rest.search(/[/?#]/);
  const authority = end < 0 ? rest : rest.slice(0, end);
  const credentials = authority.slice(0, authority.lastIndexOf('@') + 1);
  const tail = end < 0 ? '' : rest.slice(end);
  return parseGoUrl(`${url.href.slice(0, at)}${credentials}${host}${tail}`);
}

function setGateway(options: Options): void {
  const { gateway } = options;
  if (gateway.port === 0) return;
  gateway.host ||= defaultHost;
  gateway.authTimeoutSeconds = setTimeouts(gateway.tls, gateway.authTimeoutSeconds);
  for (const { tls } of gateway.gateways) {
    if (tls !== undefined) tls.timeoutSeconds ||= gateway.tls?.timeoutSeconds ?? tlsTimeoutSeconds;
  }
}

function setOtherListeners(options: Options): void {
  const { websocket, httpApi, mqtt, inConfig, inCmdLine } = options;
  if (httpApi.port !== 0) httpApi.host ||= defaultHost;
  if (httpApi.tls !== undefined) httpApi.tls.timeoutSeconds ||= tlsTimeoutSeconds;
  if (websocket.port !== 0) websocket.host ||= defaultHost;
  if (mqtt.port === 0) return;
  mqtt.host ||= defaultHost;
  if (mqtt.tls !== undefined) mqtt.tls.timeoutSeconds ||= deviceTimeoutSeconds;
  const isChosen = 'JetStream' in inConfig || 'JetStream' in inCmdLine;
  if (isAlone(options) && !isChosen) options.jetstream.enabled = true;
}

/** No other server can be connected to this one. */
export function isAlone({ cluster, gateway, leafNode }: Options): boolean {
  return (
    cluster.port === 0 && gateway.port === 0 && leafNode.port === 0 && leafNode.remotes.length === 0
  );
}

function setJetStream({ jetstream, serverName, tags }: Options): void {
  // Every kind of meta leader knows this tag, and places nothing on its server.
  if (jetstream.drain?.includes(serverName) && !tags.includes('!jetstream'))
    tags.push('!jetstream');
  if (jetstream.maxMemory === 0n && !jetstream.maxMemorySet) jetstream.maxMemory = -1n;
  if (jetstream.maxStore === 0n && !jetstream.maxStoreSet) jetstream.maxStore = -1n;
  if (jetstream.syncIntervalNs === 0n && !jetstream.syncSet) {
    jetstream.syncIntervalNs = 120n * second;
  }
  if (jetstream.requestQueueLimit <= 0n) jetstream.requestQueueLimit = 10_000n;
  if (jetstream.infoQueueLimit <= 0n) jetstream.infoQueueLimit = jetstream.requestQueueLimit;
  jetstream.maxCatchup ||= 64n << 20n;
  if (jetstream.concurrentIos <= 0) jetstream.concurrentIos = 4096;
  jetstream.limits.defaultMaxConsumers ||= 1000;
}
