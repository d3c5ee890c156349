/**
 * The parsed, validated configuration of a server: what the configuration file, the flags and the
 * embed API all end in. Field names follow nats-server's `Options` in camelCase with units last;
 * durations are nanoseconds as bigint so that no value is ever rounded.
 *
 * Zero values mean "not set" as in nats-server until `setBaselineOptions` filled the defaults.
 */

import type { OidcProvider } from '../auth/oidc/oidc-options.ts';
import type { RateLimit, UserQuota } from '../auth/rate-limit.ts';
import type { GoUrl } from '../base/go-url.ts';
import type { S3Settings } from '../s3/s3-settings.ts';
import type { OcspPeerOptions } from './rows/ocsp-peer-block.ts';
import type { OcspCache } from './rows/ocsp-rows.ts';

/** A parsed URL that keeps its text; `hostname` has no brackets. Never log `href`: see redactUrl. */
export type OptionUrl = GoUrl;

/** Subjects allowed and denied; a subscribe entry may carry a queue: `"foo.* workers"`. */
export interface SubjectPermission {
  allow: string[] | undefined;
  deny: string[] | undefined;
}

/** `allow_responses`: how many replies, for how long. Defaults 1 and 2 minutes; -1 is unlimited. */
export interface ResponsePermission {
  maxMsgs: number;
  expiresNs: bigint;
}

export interface Permissions {
  publish: SubjectPermission | undefined;
  subscribe: SubjectPermission | undefined;
  response: ResponsePermission | undefined;
}

/** A user of `authorization` or of an account; exactly one of `nkey` or `username` is set. */
export interface UserOptions extends UserQuota {
  username: string;
  password: string;
  nkey: string;
  permissions: Permissions | undefined;
  /** Name of the account; undefined is the global account. */
  account: string | undefined;
  allowedConnectionTypes: string[] | undefined;
  connectionDeadline: number | undefined;
  proxyRequired: boolean;
}

/** A `tls {}` block, checked but not yet loaded: the transport layer builds contexts from it. */
export interface TlsOptions {
  certFile: string;
  keyFile: string;
  caFile: string;
  /** `certs: [{cert_file, key_file}]` */
  certificates: { certFile: string; keyFile: string }[];
  verify: boolean;
  /** A certificate is asked for, and verified if one is shown. */
  verifyOptional: boolean;
  insecure: boolean;
  map: boolean;
  checkKnownUrls: boolean;
  timeoutSeconds: number;
  connectionRateLimit: number;
  allowInsecureCiphers: boolean;
  /** Go names, e.g. TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256; empty means the default list. */
  cipherSuites: string[];
  /** Go names, e.g. CurveP256, X25519; empty means the default list. */
  curvePreferences: string[];
  pinnedCerts: string[] | undefined;
  handshakeFirst: boolean;
  handshakeFirstFallbackNs: bigint;
  /** `1.2` or `1.3`; empty is the default 1.2. */
  minVersion: '' | '1.2' | '1.3';
  certStore: string;
  certMatchBy: string;
  certMatch: string;
  caCertsMatch: string[];
  certMatchSkipInvalid: boolean;
  ocspPeer: OcspPeerOptions | undefined;
}

/** The listeners that accept connections. */
export type ListenerName =
  | 'client'
  | 'http'
  | 'https'
  | 'cluster'
  | 'gateway'
  | 'leafNode'
  | 'websocket'
  | 'mqtt'
  | 'httpApi';

export type WriteTimeoutPolicy = 'default' | 'close' | 'retry';

export interface CompressionOptions {
  mode: string;
  rttThresholdsNs: bigint[];
}

/** What the blocks of routes and of gateways both have. */
interface LinkOptions {
  name: string;
  host: string;
  port: number;
  username: string;
  password: string;
  /** The port accepts these too. An empty list says that servers with another password are to be disconnected. */
  otherPasswords?: string[];
  authTimeoutSeconds: number;
  tls: TlsOptions | undefined;
  advertise: string;
  connectRetries: number;
  connectBackoff: boolean;
  pingIntervalNs: bigint;
  maxPingsOut: number;
  writeDeadlineNs: bigint;
  writeTimeout: WriteTimeoutPolicy;
}

export interface ClusterOptions extends LinkOptions {
  permissions:
    | { import: SubjectPermission | undefined; export: SubjectPermission | undefined }
    | undefined;
  listenStr: string;
  noAdvertise: boolean;
  poolSize: number;
  pinnedAccounts: string[];
  compression: CompressionOptions;
}

export interface RemoteGatewayOptions {
  name: string;
  tls: TlsOptions | undefined;
  urls: OptionUrl[];
}

export interface GatewayOptions extends LinkOptions {
  gateways: RemoteGatewayOptions[];
  rejectUnknown: boolean;
}

export interface RemoteLeafOptions {
  localAccount: string;
  noRandomize: boolean;
  urls: OptionUrl[];
  credentials: string;
  nkey: string;
  tls: TlsOptions | undefined;
  hub: boolean;
  denyImports: string[];
  denyExports: string[];
  firstInfoTimeoutNs: bigint;
  dialTimeoutNs: bigint;
  compression: CompressionOptions;
  websocketCompression: boolean;
  websocketNoMasking: boolean;
  proxy: {
    url: string;
    username: string;
    password: string;
    timeoutNs: bigint;
    tls: TlsOptions | undefined;
  };
  jetstreamClusterMigrate: boolean;
  jetstreamClusterMigrateDelayNs: bigint;
  localIsolation: boolean;
  requestIsolation: boolean;
  disabled: boolean;
  ignoreDiscoveredServers: boolean;
}

export interface LeafNodeOptions {
  pingIntervalNs: bigint;
  maxPingsOut: number;
  host: string;
  port: number;
  username: string;
  password: string;
  proxyRequired: boolean;
  nkey: string;
  account: string;
  users: UserOptions[];
  authTimeoutSeconds: number;
  tls: TlsOptions | undefined;
  advertise: string;
  noAdvertise: boolean;
  reconnectIntervalNs: bigint;
  writeDeadlineNs: bigint;
  writeTimeout: WriteTimeoutPolicy;
  compression: CompressionOptions;
  remotes: RemoteLeafOptions[];
  minVersion: string;
  isolateLeafnodeInterest: boolean;
  /** Whether leaf nodes may pause the publishers of this server. If it is not set, they may for 30 seconds at a time. */
  allowBackPressure?: boolean | undefined;
  dialTimeoutNs: bigint;
}

export interface WebsocketOptions {
  /** Our addition: for each connection. */
  rateLimit?: RateLimit;
  host: string;
  port: number;
  advertise: string;
  noAuthUser: string;
  jwtCookie: string;
  usernameCookie: string;
  passwordCookie: string;
  tokenCookie: string;
  username: string;
  password: string;
  token: string;
  authTimeoutSeconds: number;
  noTls: boolean;
  tls: TlsOptions | undefined;
  sameOrigin: boolean;
  allowedOrigins: string[];
  compression: boolean;
  handshakeTimeoutNs: bigint;
  pingIntervalNs: bigint;
  headers: Record<string, string>;
}

/** Our addition. */
export interface HttpApiOptions {
  /** For each login. */
  rateLimit?: RateLimit;
  host: string;
  port: number;
  noTls: boolean;
  tls: TlsOptions | undefined;
  /** As browsers write them in `Origin`, or `*`. */
  allowedOrigins: string[];
  /** Networks in CIDR notation whose `X-Forwarded-For` is believed. */
  trustedProxies?: string[];
  /** Open sockets. */
  maxConnections: number;
}

export interface MqttOptions {
  /** Our addition: for each connection. */
  rateLimit?: RateLimit;
  host: string;
  port: number;
  noAuthUser: string;
  username: string;
  password: string;
  token: string;
  jsDomain: string;
  streamReplicas: number;
  consumerReplicas: number;
  consumerMemoryStorage: boolean;
  consumerInactiveThresholdNs: bigint;
  authTimeoutSeconds: number;
  tls: TlsOptions | undefined;
  ackWaitNs: bigint;
  jsApiTimeoutNs: bigint;
  maxAckPending: number;
  rejectQoS2Publish: boolean;
  downgradeQoS2Subscribe: boolean;
  /** The expiry of MQTT 3.1.1 sessions; 0 means never. */
  sessionExpiryNs: bigint;
  /** For MQTT 5 clients. With 0, the client's own value applies. */
  maxKeepAliveNs: bigint;
  /** Whether the standard applies where nats-server departs from it. If undefined, it applies to MQTT 5 only. */
  strict: boolean | undefined;
  /** For a session or shared subscription whose client is away; 0: the default, negative: unlimited. */
  maxQueuedMessages: number;
  advertise: string;
}

/** The configuration of a stream or consumer with the fields and units of the API, as far as they were written. */
export type Definition = Record<string, unknown>;

/** A stream that is created where it is missing. A bucket is the stream that clients make for it. */
export interface DeclaredStream {
  name: string;
  config: Definition;
  consumers: { name: string; config: Definition; implied?: string[]; error?: string }[];
  /** Fields of `config` that were left out, and hold the value for a new one. */
  implied?: string[];
  /** It and its consumers are updated where they have a lower one. */
  revision?: number;
  /** The rule that it breaks. It is then neither created nor updated. */
  error?: string;
}

export interface JetStreamOptions {
  /** The declared streams of the global account. */
  declared: DeclaredStream[];
  enabled: boolean;
  strict: boolean;
  maxMemory: bigint;
  maxStore: bigint;
  maxMemorySet: boolean;
  maxStoreSet: boolean;
  domain: string;
  extensionHint: string;
  key: string;
  oldKey: string;
  cipher: '' | 'aes' | 'chacha';
  uniqueTag: string;
  limits: {
    maxRequestBatch: number;
    maxAckPending: number;
    maxHaAssets: number;
    duplicatesNs: bigint;
    maxBatchInflightPerStream: number;
    maxBatchInflightTotal: number;
    maxBatchSize: number;
    maxBatchTimeoutNs: bigint;
    defaultMaxConsumers: number;
    defaultMaxConsumersSet: boolean;
  };
  tpm: { keysFile: string; keyPassword: string; srkPassword: string; pcr: number } | undefined;
  maxCatchup: bigint;
  requestQueueLimit: bigint;
  infoQueueLimit: bigint;
  metaCompact: bigint;
  metaCompactSize: bigint;
  metaCompactSync: boolean;
  concurrentIos: number;
  streamMaxBufferedMsgs: number;
  streamMaxBufferedSize: bigint;
  syncIntervalNs: bigint;
  syncAlways: boolean;
  syncSet: boolean;
  /**
   * Our addition: whether a replicated stream waits for a majority to sync, or also accepts that all members have
   * written.
   */
  durability?: 'synced' | 'replicated';
  /** Our addition: whether the meta leader spreads the load by itself. */
  balance?: 'manual' | 'auto';
  /** Our addition: the names of servers that give their streams away. Each server looks only for its own name. */
  drain?: string[];
  /** Our addition: how long a deleted stream stays in quarantine while there is space. 0 turns that off. */
  keepDeletedNs?: bigint;
  /** Our addition: the S3 bucket for old messages. */
  offload?: OffloadOptions | undefined;
}

/** One destination of a subject mapping. `cluster` empty applies everywhere. */
export interface MappingDestination {
  subject: string;
  weight: number;
  cluster: string;
}

export interface SubjectMappingOptions {
  source: string;
  destinations: MappingDestination[];
}

/** `latency` of a service export: percentage of requests sampled, 0 when headers trigger it. */
export interface ServiceLatencyOptions {
  sampling: number;
  subject: string;
}

export interface StreamExportOptions {
  subject: string;
  /** Accounts that may import; undefined for everybody. */
  accounts: string[] | undefined;
  /** Token (from 1) that must be the importing account's name; 0 for none. */
  accountTokenPosition: number;
}

export interface ServiceExportOptions extends StreamExportOptions {
  responseType: 'singleton' | 'stream' | 'chunked';
  /** 0 for the default of 2 minutes. */
  responseThresholdNs: bigint;
  latency: ServiceLatencyOptions | undefined;
  allowTrace: boolean;
}

export interface StreamImportOptions {
  account: string;
  subject: string;
  to: string;
  prefix: string;
  allowTrace: boolean;
}

/** `subject` is the exporter's, `to` the local one. */
export interface ServiceImportOptions {
  account: string;
  subject: string;
  to: string;
  share: boolean;
}

/** -1 is unlimited. */
export interface AccountLimits {
  maxConnections: number;
  maxSubscriptions: number;
  maxPayload: number;
  maxLeafnodes: number;
  /** Our addition. */
  rateLimit?: RateLimit;
}

/** -1 is unlimited. */
export interface AccountJetStreamOptions {
  maxMemory: bigint;
  maxStore: bigint;
  maxStreams: number;
  maxConsumers: number;
  maxAckPending: number;
  memoryMaxStreamBytes: bigint;
  storeMaxStreamBytes: bigint;
  maxBytesRequired: boolean;
}

/** `accounts {}` as configured and validated; the account layer turns it into live accounts. */
export interface AccountOptions {
  name: string;
  nkey: string;
  streamExports: StreamExportOptions[];
  serviceExports: ServiceExportOptions[];
  streamImports: StreamImportOptions[];
  serviceImports: ServiceImportOptions[];
  limits: AccountLimits;
  /** Undefined when JetStream is not enabled for the account. */
  jetstream: AccountJetStreamOptions | undefined;
  /** Absent without any. */
  declared?: DeclaredStream[];
  /** `cluster_traffic: owner`: replication traffic runs in this account. */
  clusterTrafficOwner: boolean;
  traceDest: string;
  traceSampling: number;
  mappings: SubjectMappingOptions[];
  defaultPermissions: Permissions | undefined;
}

export interface AuthCalloutOptions {
  issuer: string;
  account: string;
  authUsers: string[];
  xkey: string;
  allowedAccounts: string[];
}

/** An option as its author wrote it, for messages that come after the reading. */
export interface WrittenOption {
  /** As in the table: `leafnodes.remotes.account`. */
  readonly path: string;
  /** The key in a file, the property in a program, or the flag. */
  readonly option: string;
  /** `file:line:column`; empty without a file. */
  readonly place: string;
  /** The account or user that it names; else empty. */
  readonly name: string;
}

export interface Options {
  configFile: string;
  /** `sha256:…` of the parsed file; empty without one. */
  configDigest: string;
  /** Where the port of a listener was given, as it was typed: `"-p 4222"`. */
  portOrigins: Partial<Record<ListenerName, string>>;
  /** Options without effect, and those that name something: see written-options.ts. */
  written: WrittenOption[];
  /** Warnings about settings that are valid, but probably not what was meant. */
  slips?: string[];
  /** Set if the key of the store is not the whole content of its variable: the sentence that says so. */
  misreadKey?: string;
  /** What `jetstream` blocks said about the store before later ones replaced them. */
  replacedStores?: { storeDir: string; hasKey: boolean; place: string }[];
  checkConfig: boolean;
  serverName: string;
  host: string;
  port: number;
  dontListen: boolean;
  /** `tnatsd -t` and the library: a declaration that is wrong by itself ends the start. */
  needsDeclared?: boolean;
  /** `tnatsd store fold`: replicas are opened and closed, and do not begin. */
  onlyFolds?: boolean;
  clientAdvertise: string;
  trace: boolean;
  debug: boolean;
  traceVerbose: boolean;
  traceHeaders: boolean;
  noLog: boolean;
  noSigs: boolean;
  noSublistCache: boolean;
  noHeaderSupport: boolean;
  disableShortFirstPing: boolean;
  logtime: boolean;
  logtimeUtc: boolean;
  /** Our addition: `text` (nats-server's lines) or `json`. */
  logFormat: 'text' | 'json';
  maxConn: number;
  maxSubs: number;
  maxSubTokens: number;
  users: UserOptions[];
  nkeys: UserOptions[];
  accounts: AccountOptions[];
  /** Top-level `mappings` of the global account. */
  mappings: SubjectMappingOptions[];
  defaultPermissions: Permissions | undefined;
  noAuthUser: string;
  defaultSentinel: string;
  systemAccount: string;
  noSystemAccount: boolean;
  username: string;
  password: string;
  /** The token. */
  authorization: string;
  authBlockDefined: boolean;
  proxyRequired: boolean;
  proxyProtocol: boolean;
  authCallout: AuthCalloutOptions | undefined;
  /** The OpenID Connect providers whose tokens are logins. */
  oidc: OidcProvider[];
  /** Our addition: subjects whose messages name their publisher. */
  senderHeader: string[];
  pingIntervalNs: bigint;
  maxPingsOut: number;
  httpHost: string;
  httpPort: number;
  httpBasePath: string;
  httpsPort: number;
  /** Our addition: answer `?callback=` with JSONP, as the gnatsd 0.8 manual has it. */
  jsonp: boolean;
  /** Our addition: the origins of the web pages that may read the monitoring port. Undefined allows all. */
  monitorAllowedOrigins?: string[] | undefined;
  /** Our addition: the page under /ui of the monitoring port. */
  dashboard: boolean;
  /** Our addition: threads that serve the sockets. Undefined: the environment decides. */
  ioWorkers: number | 'auto' | undefined;
  /** Our addition: that page may connect as a client, on the monitoring port. */
  dashboardLogin: boolean;
  /** Names under which it may do so, in lower case; addresses and `localhost` need none. */
  dashboardHosts: string[];
  /** Ours: the dashboard and /findings show the whole cluster without a login. */
  monitorCluster: boolean;
  /** Ours: how long a consumer may make no progress before that is a finding. */
  stalledAfterNs: bigint;
  /** In the place of `gnatsd` and `jetstream` in the names of metrics; empty: none. */
  metricsPrefix: string;
  authTimeoutSeconds: number;
  maxControlLine: number;
  maxConnectLine: number;
  /** The signature algorithms allowed in JWTs. Empty allows all. */
  allowedAlgorithms: string[];
  maxPayload: number;
  maxPending: number;
  noFastProducerStall: boolean;
  cluster: ClusterOptions;
  gateway: GatewayOptions;
  leafNode: LeafNodeOptions;
  jetstream: JetStreamOptions;
  storeDir: string;
  jsAccDefaultDomain: Record<string, string>;
  websocket: WebsocketOptions;
  mqtt: MqttOptions;
  httpApi: HttpApiOptions;
  profPort: number;
  profBlockRate: number;
  pidFile: string;
  portsFileDir: string;
  logFile: string;
  logSizeLimit: bigint;
  logMaxFiles: bigint;
  syslog: boolean;
  remoteSyslog: string;
  routes: OptionUrl[];
  routesStr: string;
  tls: TlsOptions | undefined;
  tlsTimeoutSeconds: number;
  /** The `--tls…` flags, before `tls` is made of them. */
  tlsFlag: boolean;
  tlsVerify: boolean;
  tlsVerifyOptional: boolean;
  tlsCert: string;
  tlsKey: string;
  tlsCaCert: string;
  allowNonTls: boolean;
  writeDeadlineNs: bigint;
  writeTimeout: WriteTimeoutPolicy;
  maxClosedClients: number;
  lameDuckDurationNs: bigint;
  lameDuckGracePeriodNs: bigint;
  maxTracedMsgLen: number;
  connectErrorReports: number;
  reconnectErrorReports: number;
  tags: string[];
  metadata: Record<string, string>;
  featureFlags: Record<string, boolean>;
  trustedKeys: string[];
  /** Operator JWTs as text, validated. */
  operatorJwts: string[];
  resolver: { type: string; definition: Record<string, unknown> } | undefined;
  resolverTls: TlsOptions | undefined;
  resolverPreloads: Record<string, string>;
  /** Undefined: all; empty: none, not even the system account. */
  resolverPinnedAccounts: string[] | undefined;
  ocsp: { mode: string; overrideUrls: string[]; clockSkewNs?: bigint } | undefined;
  ocspCache: OcspCache | undefined;
  proxies: { trusted: { key: string }[] } | undefined;
  disableJetStreamBanner: boolean;
  /** Keys of boolean options that the file (or a flag) set explicitly. */
  inConfig: Record<string, boolean>;
  inCmdLine: Record<string, boolean>;
}

export interface OffloadOptions extends S3Settings {
  /** Encrypts new objects, unless it is empty. */
  key: string;
  oldKeys: string[];
  /** Whose streams may be offloaded. Undefined: those of all accounts. */
  accounts: string[] | undefined;
  uploadAfterMs: number;
  sweepIntervalMs: number;
  deleteAfterMs: number;
}
