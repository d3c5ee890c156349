/** The shortest declaration that creates a stream or consumer with a given configuration of the API. */

import { isDeepStrictEqual } from 'node:util';
import { formatDuration, hour } from '../base/duration.ts';
import { isObject, type Json, listOf, objectOf, textOf } from '../base/foreign-json.ts';
import { goJson } from '../base/go-json.ts';
import { zeroTimeText } from '../base/rfc3339.ts';
import { revisionOf } from '../jetstream/declared/revision.ts';
import { consumerFields } from '../options/rows/consumer-fields.ts';
import { bucketFields, objectStoreFields } from '../options/rows/declared-rows.ts';
import { asChildren, type OptionRow, rowOf } from '../options/rows/option-row.ts';
import { isServersKey } from '../options/rows/pasted-info.ts';
import { streamFields } from '../options/rows/stream-fields.ts';

type Rows = readonly OptionRow<never>[];
type Warn = (line: string) => void;

export interface ListedDeclaration {
  readonly list: 'streams' | 'buckets' | 'object_stores';
  readonly declaration: Json;
}

/** Beside these, all that is zero or empty is left out. The defaults that follow from limits are always printed. */
const streamDefaults: Json = {
  retention: 'limits',
  max_consumers: -1,
  max_msgs: -1,
  max_bytes: -1,
  max_msgs_per_subject: -1,
  max_msg_size: -1,
  discard: 'old',
  storage: 'file',
  num_replicas: 1,
  compression: 'none',
  persist_mode: 'default',
};
const consumerDefaults: Json = {
  deliver_policy: 'all',
  ack_policy: 'explicit',
  max_deliver: -1,
  replay_policy: 'instant',
  max_waiting: 512,
  priority_policy: 'none',
  pause_until: zeroTimeText,
};
const duplicatesDefaultNs = 120e9;

/** `stream` is the configuration of its stream. */
export function consumerDeclaration(
  { name: _name, ...config }: Json,
  stream: Json,
  warn: Warn,
): Json {
  const defaults = { ...consumerDefaults, ...dependentDefaults(config, stream) };
  return fieldsOf(config, asChildren(consumerFields), defaults, warn);
}

/** The defaults of a consumer that depend on its other fields (jetstream/config/consumer-defaults.ts). */
function dependentDefaults({ ack_policy, backoff, priority_policy }: Json, stream: Json): Json {
  const defaults: Json = {};
  const isLimited = Number(objectOf(stream.consumer_limits).max_ack_pending ?? 0) !== 0;
  if (ack_policy === 'explicit' || ack_policy === 'all') defaults.ack_wait = 30e9;
  if (listOf(backoff).length > 0) defaults.ack_wait = listOf(backoff)[0];
  if (ack_policy !== 'none' && !isLimited) defaults.max_ack_pending = 1000;
  if (priority_policy === 'pinned_client') defaults.priority_timeout = 120e9;
  if (ack_policy === 'flow_control') {
    defaults.flow_control = true;
    defaults.idle_heartbeat = 1e9;
  }
  return defaults;
}

export function streamDeclaration(
  config: Json,
  consumers: readonly Json[],
  warn: Warn,
): ListedDeclaration {
  const hasOrigin = config.mirror !== undefined || listOf(config.sources).length > 0;
  const window = Math.min(duplicatesDefaultNs, Number(config.max_age) || duplicatesDefaultNs);
  const defaults = { ...streamDefaults, duplicate_window: hasOrigin ? 0 : window };
  const fields = fieldsOf(config, asChildren(streamFields), defaults, warn);
  if (revisionOf(config) > 0) fields.revision = revisionOf(config);
  if (consumers.length > 0) return { list: 'streams', declaration: { ...fields, consumers } };
  return asBucket(fields) ?? { list: 'streams', declaration: fields };
}

/** Undefined: a declared bucket would give another stream. */
function asBucket(fields: Json): ListedDeclaration | undefined {
  const { name, subjects, discard, allow_rollup_hdrs, allow_direct, ...rest } = fields;
  const [, kind, bucket] = /^(KV|OBJ)_([\w-]+)$/.exec(textOf(name)) ?? [];
  const expected = kind === 'KV' ? [`$KV.${bucket}.>`] : [`$O.${bucket}.C.>`, `$O.${bucket}.M.>`];
  const isUsual = discard === 'new' && allow_rollup_hdrs === true && allow_direct === true;
  if (bucket === undefined || !isUsual || !isDeepStrictEqual(subjects, expected)) return undefined;
  const { max_age: ttl, ...others } = rest;
  const own = kind === 'KV' ? keyValueFields(others) : others;
  if (own === undefined) return undefined;
  const rows = kind === 'KV' ? bucketFields : objectStoreFields;
  const entries = Object.entries({ bucket, ttl, ...own }).filter(([, one]) => one !== undefined);
  if (entries.some(([key]) => rowOf(rows, key) === undefined)) return undefined;
  return {
    list: kind === 'KV' ? 'buckets' : 'object_stores',
    declaration: Object.fromEntries(entries),
  };
}

function keyValueFields(fields: Json): Json | undefined {
  const { deny_delete, max_msgs_per_subject: history, max_msg_size, ...rest } = fields;
  const { allow_msg_ttl, subject_delete_marker_ttl: markerTtl, ...shared } = rest;
  const hasHistory = typeof history === 'number' && history >= 1 && history <= 64;
  if (deny_delete !== true || !hasHistory) return undefined;
  if ((allow_msg_ttl === true) !== (markerTtl !== undefined)) return undefined;
  return {
    history: history === 1 ? undefined : history,
    max_value_size: max_msg_size,
    limit_marker_ttl: markerTtl,
    ...shared,
  };
}

function isEmpty(value: unknown): boolean {
  if (value instanceof Map) return value.size === 0;
  return typeof value === 'object' && value !== null ? Object.keys(value).length === 0 : !value;
}

function fieldsOf(config: Json, rows: Rows, defaults: Json, warn: Warn): Json {
  const fields: Json = {};
  for (const [key, given] of Object.entries(config)) {
    if (isEmpty(given) || given === defaults[key]) continue;
    const row = rowOf(rows, key);
    if (row === undefined) warn(`${key} cannot be declared, and is left out`);
    const value = row && writtenValue(given, row, warn);
    if (!isEmpty(value)) fields[key] = value;
  }
  return fields;
}

function writtenValue(
  value: unknown,
  { shape, children = [] }: OptionRow<never>,
  warn: Warn,
): unknown {
  if (shape === 'free duration') return durationText(value);
  if (shape === 'free durations') return listOf(value).map(durationText);
  if (shape === 'size') return sizeText(value);
  if (shape === 'string map') return ownMetadata(objectOf(value));
  if (shape === 'block array')
    return listOf(value).map((item) => fieldsOf(objectOf(item), children, {}, warn));
  return isObject(value) ? fieldsOf(value, children, {}, warn) : value;
}

function ownMetadata(metadata: Json): Map<string, unknown> {
  return new Map(Object.entries(metadata).filter(([key]) => !isServersKey(key)));
}

function durationText(value: unknown): unknown {
  if (typeof value !== 'number' || !Number.isInteger(value)) return value;
  const ns = BigInt(goJson(value));
  if (ns > 0n && ns % (24n * hour) === 0n) return `${ns / (24n * hour)}d`;
  return formatDuration(ns).replace(/(?<=[hm])(0m)?0s$/, '');
}

function sizeText(value: unknown): unknown {
  if (typeof value !== 'number' || !Number.isSafeInteger(value) || value <= 0) return value;
  const power = [4, 3, 2, 1].find((one) => value % 1024 ** one === 0);
  return power === undefined ? value : `${value / 1024 ** power}${' KMGT'[power]}B`;
}
