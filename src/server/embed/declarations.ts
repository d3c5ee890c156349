/**
 * Streams, consumers and buckets that an embedded server creates. The fields are those of the JetStream API in camelCase.
 * Durations are texts such as `'30s'` or `'7d'`, sizes numbers or texts such as `'1.5gb'`, times RFC 3339.
 */

export interface StreamMetadata {
  /** `strong`: a get sees every write that was acknowledged before it was sent. */
  'tnatsd.read_consistency'?: 'strong' | 'stale' | 'default';
  /** `synced`: the stream waits for syncs although its servers have `durability: replicated`. */
  'tnatsd.durability'?: 'synced' | 'default';
  /** `s3`: old messages move to the bucket of the `offload` block. `none` brings them back. */
  'tnatsd.offload'?: 's3' | 'none';
  /** So much of the newest messages stays on disk; by default `1GB`. */
  'tnatsd.offload.local_bytes'?: string;
  [name: string]: string | undefined;
}

export interface ConsumerMetadata {
  /** The key by which messages are ordered. */
  'tnatsd.order'?: 'subject' | `tokens:${string}` | `header:${string}` | 'none';
  /** How many messages may wait behind their keys; by default 10000. */
  'tnatsd.order.look_ahead'?: `${number}`;
  /** Which messages are copied to `_DLQ.<stream>.<consumer>.<subject>`. */
  'tnatsd.dead_letter'?: 'max_deliver' | 'term' | 'all' | 'none';
  [name: string]: string | undefined;
}

export interface SubjectTransformDeclaration {
  src?: string;
  dest: string;
}

export interface SourceDeclaration {
  name: string;
  optStartSeq?: number;
  optStartTime?: string;
  filterSubject?: string;
  subjectTransforms?: readonly SubjectTransformDeclaration[];
  external?: { api: string; deliver?: string };
  consumer?: { name: string; deliverSubject: string };
}

/** The fields that streams and buckets share. */
export interface StoreDeclaration {
  description?: string;
  maxBytes?: number | string;
  storage?: 'file' | 'memory';
  numReplicas?: number;
  placement?: { cluster?: string; tags?: readonly string[] };
  compression?: 'none' | 's2';
  metadata?: StreamMetadata;
  /**
   * Requests updates: an existing asset with a lower revision gets the declared values. It applies to the consumers too.
   */
  revision?: number;
}

export interface StreamDeclaration extends StoreDeclaration {
  name: string;
  subjects?: readonly string[];
  consumers?: readonly ConsumerDeclaration[];
  retention?: 'limits' | 'interest' | 'workqueue';
  republish?: SubjectTransformDeclaration & { headersOnly?: boolean };
  maxConsumers?: number;
  maxMsgs?: number;
  maxAge?: string;
  maxMsgsPerSubject?: number;
  maxMsgSize?: number | string;
  discard?: 'old' | 'new';
  discardNewPerSubject?: boolean;
  noAck?: boolean;
  duplicateWindow?: string;
  mirror?: SourceDeclaration;
  sources?: readonly SourceDeclaration[];
  firstSeq?: number;
  subjectTransform?: SubjectTransformDeclaration;
  allowDirect?: boolean;
  mirrorDirect?: boolean;
  denyDelete?: boolean;
  denyPurge?: boolean;
  allowRollupHdrs?: boolean;
  consumerLimits?: { inactiveThreshold?: string; maxAckPending?: number };
  allowMsgTtl?: boolean;
  subjectDeleteMarkerTtl?: string;
  allowMsgCounter?: boolean;
  allowAtomic?: boolean;
  allowMsgSchedules?: boolean;
  persistMode?: 'default' | 'async';
  allowBatched?: boolean;
}

export interface ConsumerDeclaration {
  durableName: string;
  description?: string;
  deliverPolicy?:
    | 'all'
    | 'last'
    | 'new'
    | 'by_start_sequence'
    | 'by_start_time'
    | 'last_per_subject';
  optStartSeq?: number;
  optStartTime?: string;
  /** By default `explicit`. */
  ackPolicy?: 'explicit' | 'all' | 'none' | 'flow_control';
  ackWait?: string;
  maxDeliver?: number;
  backoff?: readonly string[];
  filterSubject?: string;
  filterSubjects?: readonly string[];
  replayPolicy?: 'instant' | 'original';
  rateLimitBps?: number;
  sampleFreq?: string;
  maxWaiting?: number;
  maxAckPending?: number;
  flowControl?: boolean;
  headersOnly?: boolean;
  maxBatch?: number;
  maxExpires?: string;
  maxBytes?: number | string;
  deliverSubject?: string;
  deliverGroup?: string;
  idleHeartbeat?: string;
  inactiveThreshold?: string;
  numReplicas?: number;
  memStorage?: boolean;
  metadata?: ConsumerMetadata;
  pauseUntil?: string;
  priorityGroups?: readonly string[];
  priorityPolicy?: 'none' | 'overflow' | 'pinned_client' | 'prioritized';
  priorityTimeout?: string;
}

export interface ObjectStoreDeclaration extends StoreDeclaration {
  bucket: string;
  /** How long a value is kept. */
  ttl?: string;
}

/** A key-value bucket. */
export interface BucketDeclaration extends ObjectStoreDeclaration {
  /** Values kept for each key, 1 to 64; by default 1. */
  history?: number;
  maxValueSize?: number | string;
  limitMarkerTtl?: string;
  republish?: SubjectTransformDeclaration & { headersOnly?: boolean };
}
