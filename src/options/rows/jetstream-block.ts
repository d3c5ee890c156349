import { goQuote } from '../../base/go-quote.ts';
import { type ConfNode, isConfMap } from '../../conf/node.ts';
import { placeOf } from '../../conf/replacement.ts';
import { emptyJetStream } from '../default-options.ts';
import { minute } from '../duration.ts';
import { readFreeDuration } from '../read/free-readers.ts';
import { goStringValue, goTypeName, goValueText } from '../read/go-values.ts';
import { ConfigError, type ParseContext, TypeMismatch } from '../read/parse-context.ts';
import { asBool, asString, readDuration, readStrings } from '../read/readers.ts';
import { readStorageSize } from '../read/storage-size.ts';
import type { JetStreamOptions, Options } from '../types.ts';
import { declaredRows } from './declared-rows.ts';
import { plainDuration } from './listen-rows.ts';
import { checkOffloadKey, offloadRow } from './offload-block.ts';
import { asChildren, type OptionRow, readBlock, readEntries } from './option-row.ts';
import { boolRow, factsOf, intRow, stringRow } from './row-makers.ts';

/*
 * `jetstream`: a boolean, "enabled", "disabled", or a block. The rows write into Options because the
 * storage folder may also stand at the top level. nats-server reports a wrong type anywhere in this
 * block at the place of the word `jetstream`; readJetStream does the same.
 */

type Limits = JetStreamOptions['limits'];
type Tpm = NonNullable<JetStreamOptions['tpm']>;
type Row = OptionRow<Options>;

/** Names the test that covers a row, by the beginning of its name. */
const shows = (name: string) => `test/jetstream/options.slow.test.ts: ${name}`;
const compacts = 'test/replication/meta/meta-life.sim.test.ts: meta_compact and meta_compact_size';

const DEFAULT_SYNC_NS = 2n * minute;
const IOS_MIN = 4n;
const IOS_MAX = 8192n;

/** A row of the block that is one size; `name` is what nats-server calls it in errors. */
function size(
  keys: Row['keys'],
  doc: string,
  byDefault: string,
  shownBy: string,
  set: (jetstream: JetStreamOptions, value: bigint, node: ConfNode, key: string) => void,
  name?: string,
): Row {
  return {
    keys,
    shape: 'storage size',
    ...factsOf({ doc, byDefault, shownBy }),
    read: (_context, node, { jetstream }, key) => {
      set(jetstream, storageSize(node, name ?? key.toLowerCase()), node, key);
    },
  };
}

function storageSize(node: ConfNode, name: string): bigint {
  try {
    return readStorageSize(node.value);
  } catch (error) {
    throw new ConfigError(node, `${name} ${(error as Error).message}`);
  }
}

/** A row of the block that must be an integer, with nats-server's complaint when it is not. */
function count(
  key: string,
  doc: string,
  byDefault: string,
  shownBy: string,
  set: (jetstream: JetStreamOptions, value: bigint) => void,
): Row {
  return {
    keys: [key],
    shape: 'integer',
    ...factsOf({ doc, byDefault, shownBy }),
    read: (_context, node, { jetstream }, written) => {
      if (typeof node.value !== 'bigint') {
        throw wantsSize(node, 'a parseable size for', written);
      }
      set(jetstream, node.value);
    },
  };
}

function wantsSize(node: ConfNode, what: string, key: string, range = ''): ConfigError {
  const shown = goValueText(node.value);
  return new ConfigError(node, `Expected ${what} ${goQuote(key)}${range}, got ${shown}`);
}

function limit(
  key: string,
  field: keyof Limits,
  doc: string,
  shownBy = 'block',
): OptionRow<Limits> {
  return intRow([key], { doc, byDefault: 'unlimited', shownBy }, (limits, value) => {
    Object.assign(limits, { [field]: value });
  });
}

function limitDuration(
  key: string,
  field: 'duplicatesNs' | 'maxBatchTimeoutNs',
  doc: string,
): OptionRow<Limits> {
  return {
    keys: [key],
    shape: 'duration text',
    ...factsOf({ doc }),
    // nats-server names no place here.
    read: (_context, node, limits) => {
      limits[field] = plainDuration(undefined, asString(node));
    },
  };
}

const batchRows: OptionRow<Limits>[] = [
  {
    ...limit(
      'max_inflight_per_stream',
      'maxBatchInflightPerStream',
      'Maximum number of open batches per stream.',
    ),
    byDefault: '50 atomic, 1000 fast',
  },
  {
    ...limit('max_inflight_total', 'maxBatchInflightTotal', 'Maximum number of open batches.'),
    byDefault: '1000 atomic, 50000 fast',
  },
  {
    ...limit('max_msgs', 'maxBatchSize', 'Maximum number of messages in an atomic batch.'),
    byDefault: '1000',
  },
  {
    ...limitDuration('timeout', 'maxBatchTimeoutNs', 'How long a batch may wait for a message.'),
    byDefault: '10s',
  },
];

const defaultMaxConsumersRow = limit(
  'default_max_consumers',
  'defaultMaxConsumers',
  'Maximum number of consumers per stream; -1 means no limit. It applies to the streams of MQTT only if you set it.',
);

const limitsRows: OptionRow<Limits>[] = [
  limit(
    'max_ack_pending',
    'maxAckPending',
    'Maximum number of unacknowledged messages per consumer.',
  ),
  limit(
    'max_ha_assets',
    'maxHaAssets',
    'Maximum number of replicated streams and consumers per server.',
    'test/replication/moves/peers-change.sim.test.ts: max_ha_assets',
  ),
  limit('max_request_batch', 'maxRequestBatch', 'Largest batch of a pull request.'),
  {
    ...defaultMaxConsumersRow,
    byDefault: '1000',
    read: (context, node, limits, key) => {
      defaultMaxConsumersRow.read(context, node, limits, key);
      limits.defaultMaxConsumersSet = limits.defaultMaxConsumers !== 0;
    },
  },
  limitDuration('duplicate_window', 'duplicatesNs', 'Maximum duplicate window of a stream.'),
  {
    keys: ['batch'],
    shape: 'block',
    children: asChildren(batchRows),
    ...factsOf({ shownBy: shows('limits { batch }'), doc: 'Limits of batch publishing.' }),
    read: (context, node, limits) => {
      readBlock(context, node, batchRows, limits, 'Expected a map to define batch limits, got ');
    },
  },
];

function readCipher(node: ConfNode): JetStreamOptions['cipher'] {
  const text = asString(node);
  const name = text.toLowerCase();
  if (name === 'aes') return 'aes';
  if (name === 'chacha' || name === 'chachapoly') return 'chacha';
  throw new ConfigError(node, `Unknown cipher type: ${goQuote(text)}`);
}

function cipherRow<Target>(of: (target: Target) => JetStreamOptions): OptionRow<Target> {
  return {
    keys: ['cipher'],
    shape: { values: ['chacha', 'aes'] },
    ...factsOf({
      shownBy: shows('key, prev_key and cipher'),
      doc: 'Cipher for encryption at rest.',
      byDefault: 'chacha',
    }),
    read: (_context, node, target) => {
      of(target).cipher = readCipher(node);
    },
  };
}

const tpmRows: OptionRow<{ tpm: Tpm; jetstream: JetStreamOptions }>[] = [
  stringRow(['keys_file'], { doc: 'File with the sealed key.' }, ({ tpm }, value) => {
    tpm.keysFile = value;
  }),
  stringRow(
    ['encryption_password'],
    { doc: 'Password of the key.', secret: true },
    ({ tpm }, value) => {
      tpm.keyPassword = value;
    },
  ),
  stringRow(
    ['srk_password'],
    { doc: 'Password of the storage root key.', secret: true },
    ({ tpm }, value) => {
      tpm.srkPassword = value;
    },
  ),
  intRow(['pcr'], { doc: 'Platform configuration register.' }, (target, value) => {
    target.tpm.pcr = value;
  }),
  cipherRow(({ jetstream }) => jetstream),
];

function readTpm(context: ParseContext, node: ConfNode, { jetstream }: Options): void {
  const tpm: Tpm = { keysFile: '', keyPassword: '', srkPassword: '', pcr: 0 };
  readBlock(
    context,
    node,
    tpmRows,
    { tpm, jetstream },
    'Expected a map to define JetStreamLimits, got ',
  );
  jetstream.tpm = tpm;
}

function readSync(context: ParseContext, node: ConfNode, options: Options, key: string): void {
  const { jetstream } = options;
  if (typeof node.value === 'string' && node.value.toLowerCase() === 'always') {
    jetstream.syncIntervalNs = DEFAULT_SYNC_NS;
    jetstream.syncAlways = true;
  } else {
    jetstream.syncIntervalNs = readDuration(context, key, node);
  }
  jetstream.syncSet = true;
}

function readDurability(_context: ParseContext, node: ConfNode, { jetstream }: Options): void {
  const value = asString(node).toLowerCase();
  if (value !== 'synced' && value !== 'replicated')
    throw new ConfigError(
      node,
      `durability takes "synced" or "replicated", not ${JSON.stringify(node.value)}`,
    );
  jetstream.durability = value;
}

function readBalance(_context: ParseContext, node: ConfNode, { jetstream }: Options): void {
  const value = asString(node).toLowerCase();
  if (value !== 'manual' && value !== 'auto')
    throw new ConfigError(
      node,
      `balance takes "manual" or "auto", not ${JSON.stringify(node.value)}`,
    );
  jetstream.balance = value;
}

/** The folder may stand in the block or at the top level, but once. */
export function readStoreDir(_context: ParseContext, node: ConfNode, options: Options): void {
  if (options.storeDir !== '') throw new ConfigError(node, "Duplicate 'store_dir' configuration");
  options.storeDir = asString(node);
}

function readStrict(_context: ParseContext, node: ConfNode, { jetstream }: Options): void {
  if (typeof node.value !== 'boolean') {
    const wanted = "Expected 'true' or 'false' for bool value";
    throw new ConfigError(node, `${wanted}, got '${goStringValue(node.value)}'`);
  }
  jetstream.strict = node.value;
}

function readDrain(context: ParseContext, node: ConfNode, { jetstream }: Options): void {
  jetstream.drain = readStrings(context, node, 'drain') ?? [];
  const option = `Option "drain" (${placeOf(node)})`;
  for (const name of jetstream.drain) {
    const parts = name.split(/[\s,;]+/).filter((part) => part !== '');
    const list = `[${parts.map((part) => goQuote(part)).join(', ')}]`;
    if (parts.length === 0)
      context.slips.push(
        `${option} has an empty name, which drains no server: name one, or write []`,
      );
    else if (parts[0] !== name)
      context.slips.push(
        `${option} takes ${goQuote(name)} as the name of one server: write ${list}`,
      );
  }
}

function readKeepDeleted(_context: ParseContext, node: ConfNode, { jetstream }: Options): void {
  const ns = readFreeDuration(node);
  if (ns < 0n) {
    const advice = 'use a duration such as 24h, or 0 to turn it off';
    throw new ConfigError(node, `keep_deleted cannot be negative: ${advice}`);
  }
  jetstream.keepDeletedNs = ns;
}

function readConcurrentIos(
  _context: ParseContext,
  node: ConfNode,
  { jetstream }: Options,
  key: string,
): void {
  const { value } = node;
  if (typeof value !== 'bigint' || value < IOS_MIN || value > IOS_MAX) {
    throw wantsSize(node, 'an absolute size for', key, ` between ${IOS_MIN} and ${IOS_MAX}`);
  }
  jetstream.concurrentIos = Number(value);
}

function readMetaCompact(
  _context: ParseContext,
  node: ConfNode,
  { jetstream }: Options,
  key: string,
): void {
  const { value } = node;
  if (typeof value !== 'bigint' || value < 0n) throw wantsSize(node, 'an absolute size for', key);
  jetstream.metaCompact = value;
}

function text(
  keys: Row['keys'],
  doc: string,
  shownBy: string,
  set: (jetstream: JetStreamOptions, value: string) => void,
): Row {
  return stringRow(keys, { doc, shownBy }, ({ jetstream }, value) => set(jetstream, value));
}

function secretText(...of: Parameters<typeof text>): Row {
  return { ...text(...of), secret: true };
}

export const jetstreamRows: Row[] = [
  {
    keys: ['strict'],
    shape: 'boolean',
    ...factsOf({
      shownBy: shows('strict'),
      doc: 'Refuse API requests with unknown fields.',
      byDefault: 'true',
    }),
    read: readStrict,
  },
  {
    keys: ['store_dir', 'storedir', 'store'],
    shape: 'string',
    ...factsOf({
      shownBy: shows('jetstream in all its forms'),
      doc: 'Directory of the store.',
      byDefault: '~/.local/state/tnatsd',
    }),
    read: readStoreDir,
  },
  {
    keys: ['sync_interval', 'sync'],
    shape: { oneOf: ['duration', { values: ['always'] }] },
    ...factsOf({
      shownBy: shows('sync_interval'),
      doc: 'With a duration, the store is synced to disk at this interval, and messages are acknowledged before the sync. With `always`, messages are acknowledged after the sync. In a cluster, `durability` decides instead.',
      byDefault: 'always',
    }),
    read: readSync,
  },
  {
    keys: ['durability'],
    shape: { values: ['synced', 'replicated'] },
    ...factsOf({
      shownBy:
        'test/replication/streams/durability.sim.test.ts: a publisher does not wait for a sync',
      doc: 'When a stream or consumer with three or more replicas acknowledges. With `synced`, a majority of its servers has synced the change. With `replicated`, it is also enough that all of them have written it ([what that promises](SAFETY.md#choosing-the-durability-of-a-cluster)). Only tnatsd has this option.',
      byDefault: 'synced',
    }),
    read: readDurability,
  },
  {
    keys: ['balance'],
    shape: { values: ['manual', 'auto'] },
    ...factsOf({
      shownBy: 'test/replication/moves/balance.slow.test.ts: by default no data moves',
      doc: 'With `auto`, the meta leader moves leaders and replicas to [spread the load](BALANCE.md). With `manual`, a finding shows the plan. Only tnatsd has this option.',
      byDefault: 'manual',
    }),
    read: readBalance,
  },
  {
    keys: ['drain'],
    shape: 'strings',
    ...factsOf({
      shownBy: 'test/replication/leaders/drain.sim.test.ts: a drained server',
      doc: 'Names of servers. A server that finds its own name here [gives all its streams to other servers](BALANCE.md#emptying-a-server). Only tnatsd has this option.',
    }),
    read: readDrain,
  },
  {
    keys: ['keep_deleted'],
    shape: 'free duration',
    ...factsOf({
      shownBy: 'test/recovery/undelete.slow.test.ts: with keep_deleted it comes back',
      doc: 'How long a deleted stream stays in [quarantine](QUARANTINE.md) while the disk has space, so that you can undelete it. With 0, its files are removed at once. Only tnatsd has this option.',
      byDefault: '0',
    }),
    read: readKeepDeleted,
  },
  size(
    ['max_memory_store', 'max_mem_store', 'max_mem'],
    'Maximum memory for streams in memory.',
    '75 % of the memory',
    shows('max_memory_store and max_file_store'),
    (jetstream, value) => {
      jetstream.maxMemory = value;
      jetstream.maxMemorySet = true;
    },
    'max_mem_store',
  ),
  size(
    ['max_file_store', 'max_file'],
    'Maximum disk space for streams in files.',
    '75 % of the free space',
    shows('max_memory_store and max_file_store'),
    (jetstream, value) => {
      jetstream.maxStore = value;
      jetstream.maxStoreSet = true;
    },
    'max_file_store',
  ),
  text(
    ['domain'],
    'Name by which other servers and leaf nodes address this JetStream.',
    shows('domain'),
    (jetstream, value) => {
      jetstream.domain = value;
    },
  ),
  {
    keys: ['enabled', 'enable'],
    shape: 'boolean',
    ...factsOf({
      shownBy: shows('jetstream in all its forms'),
      doc: 'Whether the block takes effect.',
      byDefault: 'true',
    }),
    read: (_context, node, { jetstream }) => {
      jetstream.enabled = asBool(node);
    },
  },
  secretText(
    ['key', 'ek', 'encryption_key'],
    'Key for encryption at rest. Data that is not yet encrypted is encrypted when the server starts.',
    shows('key, prev_key and cipher'),
    (jetstream, value) => {
      jetstream.key = value;
    },
  ),
  secretText(
    ['prev_key', 'prev_ek', 'prev_encryption_key'],
    'Key with which the store was encrypted before. Needed for one start.',
    shows('key, prev_key and cipher'),
    (jetstream, value) => {
      jetstream.oldKey = value;
    },
  ),
  cipherRow(({ jetstream }) => jetstream),
  text(
    ['extension_hint'],
    'For a leaf node that shares the system account with its hub. `will_extend`: one without a cluster joins the JetStream of the hub. `no_extend`: a cluster never does.',
    'test/replication/links/hub-extension.sim.test.ts: a leaf node joins the meta group of its hub',
    (jetstream, value) => {
      jetstream.extensionHint = value;
    },
  ),
  {
    keys: ['limits'],
    shape: 'block',
    children: asChildren(limitsRows),
    ...factsOf({
      shownBy: shows('limits: of acknowledgements'),
      doc: 'Limits of streams and consumers.',
    }),
    read: (context, node, { jetstream }) => {
      jetstream.limits = emptyJetStream().limits;
      readBlock(
        context,
        node,
        limitsRows,
        jetstream.limits,
        'Expected a map to define JetStreamLimits, got ',
      );
    },
  },
  {
    keys: ['tpm'],
    shape: 'block',
    children: asChildren(tpmRows),
    ...factsOf({ doc: 'Key from a trusted platform module.' }),
    read: readTpm,
  },
  text(
    ['unique_tag'],
    'Tag prefix that replicas must not share.',
    'src/jetstream/meta/place/choose-peers.test.ts: unique_tag',
    (jetstream, value) => {
      jetstream.uniqueTag = value.trim().toLowerCase();
    },
  ),
  size(
    ['max_outstanding_catchup'],
    'Maximum bytes in flight to replicas that are catching up. At most half of `max_pending` is used.',
    '64MB',
    'test/replication/streams/streams.sim.test.ts: max_outstanding_catchup',
    (jetstream, value) => {
      jetstream.maxCatchup = value;
    },
  ),
  size(
    ['max_buffered_size'],
    'Maximum bytes waiting to be stored per stream.',
    '128MB',
    shows('max_buffered_msgs and max_buffered_size'),
    (jetstream, value) => {
      jetstream.streamMaxBufferedSize = value;
    },
  ),
  count(
    'max_buffered_msgs',
    'Maximum number of messages waiting to be stored per stream.',
    '500000',
    shows('max_buffered_msgs and max_buffered_size'),
    (jetstream, value) => {
      jetstream.streamMaxBufferedMsgs = Number(value);
    },
  ),
  count(
    'request_queue_limit',
    'Maximum number of waiting API requests.',
    '10000',
    shows('request_queue_limit'),
    (jetstream, value) => {
      jetstream.requestQueueLimit = value;
    },
  ),
  count(
    'info_queue_limit',
    'Maximum number of waiting info requests.',
    'as `request_queue_limit`',
    shows('request_queue_limit and info_queue_limit'),
    (jetstream, value) => {
      jetstream.infoQueueLimit = value;
    },
  ),
  {
    keys: ['meta_compact'],
    shape: 'integer',
    ...factsOf({ shownBy: compacts, doc: 'Number of entries at which the meta log is compacted.' }),
    read: readMetaCompact,
  },
  size(
    ['meta_compact_size'],
    'Size at which the meta log is compacted.',
    '',
    compacts,
    (jetstream, value, node, key) => {
      if (value < 0n) throw wantsSize(node, 'an absolute size for', key);
      jetstream.metaCompactSize = value;
    },
  ),
  boolRow(
    ['meta_compact_sync'],
    {
      doc: 'Compact the meta log in the foreground, not in the background.',
      byDefault: 'false',
    },
    ({ jetstream }, value) => {
      jetstream.metaCompactSync = value;
    },
  ),
  {
    keys: ['max_concurrent_io'],
    shape: 'integer',
    ...factsOf({ doc: 'Maximum number of concurrent disk operations, 4 to 8192.' }),
    read: readConcurrentIos,
  },
  offloadRow,
  ...declaredRows<Options>(({ jetstream }) => jetstream.declared),
];

/** Reads `jetstream` in all its forms. */
export function readJetStream(context: ParseContext, node: ConfNode, options: Options): void {
  const { value } = node;
  options.inConfig.JetStream = true;
  if (typeof value === 'boolean') options.jetstream.enabled = value;
  else if (typeof value === 'string') options.jetstream.enabled = isEnabled(node, value);
  else if (isConfMap(value)) {
    options.jetstream.enabled = true;
    const before = context.errors.length;
    readEntries(context, value, jetstreamRows, options);
    moveMismatches(context, before, node);
    checkOffloadKey(node, options);
  } else {
    const type = goTypeName(value);
    const wanted = 'Expected map, bool or string to define JetStream';
    throw new ConfigError(node, `${wanted}, got ${type}`);
  }
}

function isEnabled(node: ConfNode, value: string): boolean {
  const word = value.toLowerCase();
  if (word === 'enabled' || word === 'enable') return true;
  if (word === 'disabled' || word === 'disable') return false;
  const wanted = "Expected 'enabled' or 'disabled' for string value";
  throw new ConfigError(node, `${wanted}, got '${value}'`);
}

/** Gives wrong types since `before` the place where nats-server reports them. */
function moveMismatches(context: ParseContext, before: number, node: ConfNode): void {
  for (let i = before; i < context.errors.length; i++) {
    const error = context.errors[i];
    if (error instanceof TypeMismatch) context.errors[i] = error.at(node);
  }
}
