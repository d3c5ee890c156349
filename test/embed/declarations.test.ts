/* The types of declared streams, consumers and buckets have the fields of their rows, and no others. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type {
  BucketDeclaration,
  ConsumerDeclaration,
  ObjectStoreDeclaration,
  StreamDeclaration,
} from '../../src/index.ts';
import { defaultOptions } from '../../src/options/default-options.ts';
import { processConfigString } from '../../src/options/process-config.ts';
import { consumerFields } from '../../src/options/rows/consumer-fields.ts';
import { streamFields } from '../../src/options/rows/stream-fields.ts';
import { ConfigText } from '../../src/server/embed/config-text.ts';
import type { JetStreamConfig } from '../../src/server/embed/server-config.ts';

const io = { readFile: () => Buffer.alloc(0), env: () => undefined, stat: () => undefined };
const time = '2030-01-01T00:00:00Z';
const transform = { src: 'a', dest: 'b' };

const consumer: Required<ConsumerDeclaration> = {
  durableName: 'C',
  description: 'd',
  deliverPolicy: 'new',
  optStartSeq: 1,
  optStartTime: time,
  ackPolicy: 'all',
  ackWait: '1s',
  maxDeliver: 1,
  backoff: ['1s'],
  filterSubject: 'a',
  filterSubjects: ['a'],
  replayPolicy: 'original',
  rateLimitBps: 1,
  sampleFreq: '1%',
  maxWaiting: 1,
  maxAckPending: 1,
  flowControl: true,
  headersOnly: true,
  maxBatch: 1,
  maxExpires: '1s',
  maxBytes: '1kb',
  deliverSubject: 'd',
  deliverGroup: 'g',
  idleHeartbeat: '1s',
  inactiveThreshold: '1s',
  numReplicas: 1,
  memStorage: true,
  metadata: {},
  pauseUntil: time,
  priorityGroups: ['g'],
  priorityPolicy: 'overflow',
  priorityTimeout: '1s',
};
const shared = {
  description: 'd',
  maxBytes: '1kb',
  storage: 'memory',
  numReplicas: 1,
  placement: { cluster: 'c', tags: ['t'] },
  compression: 's2',
  metadata: { ownerTeam: 't' },
  revision: 2,
} as const;
const source = {
  name: 'O',
  optStartSeq: 1,
  optStartTime: time,
  filterSubject: 'a',
  subjectTransforms: [transform],
  external: { api: 'a', deliver: 'd' },
  consumer: { name: 'C', deliverSubject: 'd' },
};
const republish = { ...transform, headersOnly: true };
const stream: Required<StreamDeclaration> = {
  ...shared,
  name: 'S',
  subjects: ['a'],
  consumers: [consumer],
  retention: 'interest',
  republish,
  maxConsumers: 1,
  maxMsgs: 1,
  maxAge: '1s',
  maxMsgsPerSubject: 1,
  maxMsgSize: '1kb',
  discard: 'new',
  discardNewPerSubject: true,
  noAck: true,
  duplicateWindow: '1s',
  mirror: source,
  sources: [source],
  firstSeq: 1,
  subjectTransform: transform,
  allowDirect: true,
  mirrorDirect: true,
  denyDelete: true,
  denyPurge: true,
  allowRollupHdrs: true,
  consumerLimits: { inactiveThreshold: '1s', maxAckPending: 1 },
  allowMsgTtl: true,
  subjectDeleteMarkerTtl: '1s',
  allowMsgCounter: true,
  allowAtomic: true,
  allowMsgSchedules: true,
  persistMode: 'async',
  allowBatched: true,
};
const objectStore: Required<ObjectStoreDeclaration> = { ...shared, bucket: 'B', ttl: '1s' };
const bucket: Required<BucketDeclaration> = {
  ...objectStore,
  history: 2,
  maxValueSize: '1kb',
  limitMarkerTtl: '2s',
  republish,
};

function read(...layers: JetStreamConfig[]) {
  const options = defaultOptions();
  for (const jetstream of layers)
    processConfigString(new ConfigText({ jetstream }).text, io, options);
  return options.jetstream.declared;
}

test('every typed field is read, and every row has one', () => {
  const [declared, values, objects] = read({
    streams: [stream],
    buckets: [bucket],
    objectStores: [objectStore],
  });
  assert.deepEqual([declared!.revision, values!.revision, objects!.revision], [2, 2, 2]);
  const keysOf = (rows: typeof streamFields): string[] => rows.map(({ keys }) => keys[0]).sort();
  assert.deepEqual([...Object.keys(declared!.config), 'consumers'].sort(), keysOf(streamFields));
  assert.deepEqual(Object.keys(declared!.consumers[0]!.config).sort(), keysOf(consumerFields));
  const {
    max_age,
    max_msgs_per_subject,
    max_msg_size,
    subject_delete_marker_ttl,
    allow_msg_ttl,
    metadata,
  } = values!.config;
  assert.deepEqual(
    [
      max_age,
      max_msgs_per_subject,
      max_msg_size,
      subject_delete_marker_ttl,
      allow_msg_ttl,
      metadata,
    ],
    [1_000_000_000n, 2n, 1024n, 2_000_000_000n, true, new Map([['ownerTeam', 't']])],
  );
  assert.deepEqual(objects!.config.subjects, ['$O.B.C.>', '$O.B.M.>']);
});

test('a stream of the options takes the place of one of the file with its name', () => {
  const declared = read(
    { streams: [{ name: 'A', maxMsgs: 1 }, { name: 'B' }] },
    { streams: [{ name: 'A' }] },
  );
  assert.deepEqual(
    declared.map(({ config }) => config),
    [{ name: 'A' }, { name: 'B' }],
  );
});
