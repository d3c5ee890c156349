/**
 * Typed options of the embed API. They are the configuration file's options in camelCase; every
 * value goes through the same parser and the same checks as a file, so that nothing behaves
 * differently in library mode. What has no name here can be given as `config` text.
 */

import type {
  BucketDeclaration,
  ObjectStoreDeclaration,
  StreamDeclaration,
} from './declarations.ts';

export interface PermissionConfig {
  publish?: string | string[] | { allow?: string | string[]; deny?: string | string[] };
  subscribe?: string | string[] | { allow?: string | string[]; deny?: string | string[] };
  allowResponses?: boolean | { max?: number; expires?: string };
  /** Rights, by names in which `*` is a wildcard. A user with any of them may do nothing else that the lists above do not allow. */
  streams?: Record<string, 'read' | 'manage' | RightSubjects<'read' | 'write' | 'manage'>>;
  /** By `stream.consumer`. */
  consumers?: Record<string, 'work'>;
  buckets?: Record<string, 'read' | 'write' | 'manage' | RightSubjects<'read' | 'write'>>;
  objectStores?: Record<string, 'read' | 'write' | 'manage'>;
}

type RightSubjects<Verb extends string> = { [Key in Verb]?: string | string[] };

/** Per second. A client that is over the limit is slowed down. */
export interface RateLimitConfig {
  msgs?: number;
  /** A number, or a size such as `"1MB"`. */
  bytes?: number | string;
  /** A duration; by default `"1s"`. */
  burst?: string;
}

/** The limits of one user on this server, across all its connections. */
export interface UserQuotaConfig {
  rateLimit?: RateLimitConfig;
  maxConnections?: number;
}

export interface UserConfig extends UserQuotaConfig {
  user: string;
  password: string;
  permissions?: PermissionConfig;
  allowedConnectionTypes?: string[];
}

export interface AuthorizationConfig {
  user?: string;
  password?: string;
  token?: string;
  /** Seconds, or a duration such as `"500ms"`. */
  timeout?: number | string;
  users?: UserConfig[];
  defaultPermissions?: PermissionConfig;
}

/** A claim matches if it has this value or contains it. A `*` at the end of a text matches any rest. */
export type ClaimValue = string | number | boolean;

export interface OidcRuleConfig extends UserQuotaConfig {
  /** Claims by name or JSON pointer. All must match; a list allows any of its values. Without it, every token matches. */
  match?: Record<string, ClaimValue | ClaimValue[]>;
  /** By default the global account. */
  account?: string;
  /** Subjects may contain `{{claim(name)}}` and `{{claim-hex(name)}}`. */
  permissions?: PermissionConfig;
  allowedConnectionTypes?: string[];
}

/** An OpenID Connect provider whose tokens are accepted as logins. */
export interface OidcConfig {
  issuer: string;
  audience: string | string[];
  /** The claim that holds the audience; by default `aud`. */
  audienceClaim?: string;
  /** Accept only tokens whose header has `typ: at+jwt`. */
  requireAtJwt?: boolean;
  /** The first rule that matches decides. */
  rules: OidcRuleConfig[];
  /** Without this and `jwksFile`, the keys are found by discovery. */
  jwksUrl?: string;
  jwksFile?: string;
  caFile?: string;
  /** A file with a bearer token for the requests to the provider. */
  tokenFile?: string;
  /** By default `sub`. */
  userClaim?: string;
  /** A duration; by default `"30s"`. */
  clockSkew?: string;
  algorithms?: string[];
}

export interface TlsConfig {
  certFile: string;
  keyFile: string;
  caFile?: string;
  verify?: boolean;
  timeout?: number | string;
  handshakeFirst?: boolean | string;
  minVersion?: '1.2' | '1.3';
  cipherSuites?: string[];
  curvePreferences?: string[];
}

/** Publishing, subscribing, streams and buckets over HTTP. It needs `tls` or `noTls`. */
export interface HttpApiConfig {
  /** By default the `host` of the server. */
  host?: string;
  /** -1 picks a free port. */
  port: number;
  tls?: TlsConfig;
  noTls?: boolean;
  /** Origins of the pages that may use it, such as `https://app.example.com`. */
  allowedOrigins?: string[];
  /** Addresses or networks of the proxies whose `X-Forwarded-For` is believed. */
  trustedProxies?: string[];
  maxConnections?: number;
  /** For each login. */
  rateLimit?: RateLimitConfig;
}

/** Clients that speak MQTT 3.1, 3.1.1 or 5. On a single server it switches `jetstream` on. Durations are texts such as `30s`. */
export interface MqttConfig {
  /** By default the `host` of the server. */
  host?: string;
  /** -1 picks a free port. */
  port: number;
  advertise?: string;
  tls?: TlsConfig;
  authorization?: Pick<AuthorizationConfig, 'user' | 'password' | 'token' | 'timeout'>;
  noAuthUser?: string;
  ackWait?: string;
  maxAckPending?: number;
  jsApiTimeout?: string;
  jsDomain?: string;
  streamReplicas?: number;
  consumerMemoryStorage?: boolean;
  consumerInactiveThreshold?: string;
  rejectQos2Publish?: boolean;
  downgradeQos2Subscribe?: boolean;
  sessionExpiry?: string;
  maxKeepAlive?: string;
  strict?: boolean;
  maxQueuedMessages?: number;
  /** For each connection. */
  rateLimit?: RateLimitConfig;
}

/** Clients over WebSocket. Needs `tls`, or `noTls: true`. */
export interface WebSocketConfig {
  /** By default the `host` of the server. */
  host?: string;
  /** -1 picks a free port. */
  port: number;
  advertise?: string;
  tls?: TlsConfig;
  noTls?: boolean;
  sameOrigin?: boolean;
  allowedOrigins?: string[];
  compression?: boolean;
  handshakeTimeout?: string;
  pingInterval?: string;
  authorization?: Pick<AuthorizationConfig, 'user' | 'password' | 'token' | 'timeout'>;
  noAuthUser?: string;
  jwtCookie?: string;
  userCookie?: string;
  passCookie?: string;
  tokenCookie?: string;
  /** For each connection. */
  rateLimit?: RateLimitConfig;
  /** Added to the answer of an upgrade. */
  headers?: Record<string, string>;
}

/** The S3 bucket for old messages. This is a preview. */
export interface OffloadConfig {
  /** The URL of the service, without the bucket. */
  endpoint: string;
  /** By default `us-east-1`. */
  region?: string;
  bucket: string;
  /** The path in the bucket below which all objects are. */
  prefix?: string;
  /** These two are required without `webIdentity`. */
  accessKey?: string;
  secretKey?: string;
  /** The token in the file is exchanged at STS for the temporary credentials of the role. */
  webIdentity?: { tokenFile: string; roleArn: string; stsUrl: string };
  /** Name the bucket in the path of requests, not in the host name. */
  pathStyle?: boolean;
  /** Allow an `http` endpoint that is not on loopback. */
  insecure?: boolean;
  /** CA certificates (PEM) for verifying the service; by default those of the system. */
  caFile?: string;
  /** For a bucket whose policy demands the header `x-amz-server-side-encryption`. */
  serverSideEncryption?: 'AES256' | 'aws:kms' | 'aws:kms:dsse';
  kmsKeyId?: string;
  /** Encrypts new objects. It is required if the store is encrypted. */
  key?: string;
  /** Former values of `key`. */
  oldKeys?: readonly string[];
  /** The accounts whose streams may be offloaded; by default all. */
  accounts?: readonly string[];
  /** Durations, by default `1h`, `1h` and `24h`. */
  uploadAfter?: string;
  sweepInterval?: string;
  deleteAfter?: string;
}

/** Streams and consumers; `true` for all defaults. */
export interface JetStreamConfig {
  /** Folder of the store; by default a new one for temporary files, which goes when the server stops. */
  storeDir?: string;
  /** Most memory of streams in memory; by default three quarters of what there is. */
  maxMemory?: number | string;
  /** Most disk space of streams in files; by default three quarters of what is free. */
  maxFile?: number | string;
  /** A duration: acknowledge before syncing, and sync so often. By default nothing is acknowledged before it is synced. */
  syncInterval?: string;
  /** In a cluster, `replicated` also acknowledges what all replicas have written and not yet synced. By default `synced`. */
  durability?: 'synced' | 'replicated';
  /** In a cluster, `auto` moves leaders and replicas to spread the load. By default `manual`. */
  balance?: 'manual' | 'auto';
  /** In a cluster, a server that finds its own name here gives all its streams to other servers. */
  drain?: string[];
  /** A duration: how long a deleted stream stays in quarantine while there is space. By default it is removed at once. */
  keepDeleted?: string;
  domain?: string;
  /** Refuse API requests with unknown fields: the default. */
  strict?: boolean;
  /** Encryption at rest. */
  key?: string;
  /** The previous key, for reading the data that it encrypted. */
  prevKey?: string;
  cipher?: 'aes' | 'chacha';
  uniqueTag?: string;
  limits?: {
    maxAckPending?: number;
    maxRequestBatch?: number;
    defaultMaxConsumers?: number;
    duplicateWindow?: string;
    batch?: {
      maxInflightPerStream?: number;
      maxInflightTotal?: number;
      maxMsgs?: number;
      timeout?: string;
    };
  };
  maxBufferedMsgs?: number;
  maxBufferedSize?: number | string;
  requestQueueLimit?: number;
  infoQueueLimit?: number;
  offload?: OffloadConfig;
  /** These three are created where they are missing, before clients connect. Only a higher `revision` updates one, and nothing is deleted. */
  streams?: readonly StreamDeclaration[];
  buckets?: readonly BucketDeclaration[];
  objectStores?: readonly ObjectStoreDeclaration[];
}

export interface MappingDestination {
  destination: string;
  weight: number | string;
  cluster?: string;
}

/** The configuration of an embedded server. Sizes take units (`"64kb"`), durations are `"2s"`. */
export interface ServerConfig {
  /** For all listeners that have no host of their own. Without `config` and `configFile`, it is 127.0.0.1 by default. */
  host?: string;
  /** -1 picks a free port: the default of an embedded server. 0 means 4222, as for nats-server. */
  port?: number;
  serverName?: string;
  serverTags?: string[];
  clientAdvertise?: string;
  authorization?: AuthorizationConfig;
  oidc?: OidcConfig | OidcConfig[];
  noAuthUser?: string;
  tls?: TlsConfig;
  allowNonTls?: boolean;
  websocket?: WebSocketConfig;
  mqtt?: MqttConfig;
  httpApi?: HttpApiConfig;
  jetstream?: JetStreamConfig | boolean;
  /** Paths of files with declared streams and buckets. */
  declarations?: readonly string[];
  /** Monitoring: port or `"host:port"`; -1 picks a free port. */
  http?: number | string;
  https?: number | string;
  httpBasePath?: string;
  maxConnections?: number;
  maxControlLine?: number | string;
  maxConnectLine?: number | string;
  maxPayload?: number | string;
  maxPending?: number | string;
  maxSubscriptions?: number;
  maxSubTokens?: number;
  pingInterval?: string;
  pingMax?: number;
  writeDeadline?: string;
  lameDuckDuration?: string;
  lameDuckGracePeriod?: string;
  writeTimeout?: 'default' | 'close' | 'retry';
  maxClosedClients?: number;
  /** Drop what a lagging receiver cannot take instead of slowing the publishers down. */
  noFastProducerStall?: boolean;
  /** A subject to its destination, or to several by weight: a number of percent, or `"40%"`. */
  mappings?: Record<string, string | MappingDestination[]>;
  noHeaderSupport?: boolean;
  serverMetadata?: Record<string, string>;
  /** Answer `?callback=` of the monitoring pages with JSONP. */
  jsonp?: boolean;
  /** The origins of the web pages that may read the monitoring port. By default all may. */
  monitorAllowedOrigins?: string[];
  /** False: no dashboard under `/ui` of the monitoring port. */
  dashboard?: boolean;
  /** Subjects whose messages get the headers `Sender-Account` and `Sender-User`. */
  senderHeader?: string | string[];
  /** Threads that serve sockets, TLS, WebSocket and compression; 0 by default. */
  ioWorkers?: number | 'auto';
  /** The dashboard may connect as a client on the monitoring port, for its views Messages and Data. */
  dashboardLogin?: boolean;
  /** Host names under which it may do so; addresses and `localhost` need none. */
  dashboardHosts?: string[];
  /** The dashboard and `/findings` show the whole cluster without a login. */
  monitorCluster?: boolean;
  /** A duration: how long a consumer may make no progress before that is a finding. */
  stalledAfter?: string;
  debug?: boolean;
  trace?: boolean;
  traceHeaders?: boolean;
  maxTracedMsgLen?: number;
  pidFile?: string;
  portsFileDir?: string;
}
