/**
 * Requests for messages (`$JS.API.CONSUMER.MSG.NEXT.<stream>.<consumer>` and `+NXT`): their bodies, and the
 * statuses that answer them. A body is empty (one message), a number, or a JSON object; any other text
 * stands for one message, as in nats-server.
 */
import { isText } from '../../../base/foreign-json.ts';
import {
  decodeGoStruct,
  GoDecodeError,
  type GoRecord,
  goStruct,
} from '../../../base/go-json-decode.ts';
import { formatDuration } from '../../../options/duration.ts';
import type { ConsumerConfig } from '../../config/consumer-config.ts';

/** A body, decoded. Durations in nanoseconds; 0 and '' where nothing was said. */
export interface PullBody {
  readonly batch: number;
  readonly maxBytes: number;
  readonly noWait: boolean;
  readonly expiresNs: number;
  readonly heartbeatNs: number;
  readonly group: string;
  readonly minPending: number;
  readonly minAckPending: number;
  readonly id: string;
  readonly priority: number;
  /** It was a JSON object: rules about groups hold for it. */
  readonly formal: boolean;
}

export interface Status {
  readonly code: number;
  readonly text: string;
}

// nats-server's errors name no struct here.
const struct = goStruct('', {
  expires: 'time.Duration',
  batch: 'int',
  max_bytes: 'int',
  no_wait: 'bool',
  idle_heartbeat: 'time.Duration',
  group: 'string',
  min_pending: 'int64',
  min_ack_pending: 'int64',
  id: 'string',
  priority: 'int',
});

/** The body, or the status that refuses it. */
export function decodePull(payload: Buffer): PullBody | Status {
  const text = payload.latin1Slice().trim();
  if (text === '') return informal(1);
  if (!text.startsWith('{')) return informal(/^[+-]?\d{1,15}$/.test(text) ? Number(text) : 1);
  let body: PullBody;
  try {
    body = decodeQuickly(payload) ?? formal(decodeGoStruct(payload, struct));
  } catch (error) {
    if (error instanceof GoDecodeError) return badRequest(error.message);
    throw error;
  }
  // Go's integers overflow.
  if (body.heartbeatNs > 0 && body.heartbeatNs < 2 ** 62 && body.heartbeatNs * 2 > body.expiresNs) {
    return badRequest('heartbeat value too large');
  }
  return body;
}

export function isStatus(value: PullBody | Status): value is Status {
  return 'code' in value;
}

function badRequest(why: string): Status {
  return { code: 400, text: `Bad Request - ${why}` };
}

function informal(batch: number): PullBody {
  return { ...nothing, batch };
}

const nothing: PullBody = {
  batch: 0,
  maxBytes: 0,
  noWait: false,
  expiresNs: 0,
  heartbeatNs: 0,
  group: '',
  minPending: 0,
  minAckPending: 0,
  id: '',
  priority: 0,
  formal: false,
};

/** As it stands in JSON. */
interface RawPull {
  batch?: number;
  max_bytes?: number;
  no_wait?: boolean;
  expires?: number;
  idle_heartbeat?: number;
  group?: string;
  min_pending?: number;
  min_ack_pending?: number;
  id?: string;
  priority?: number;
}

/** What clients send, without the detour; undefined: something is unusual. */
function decodeQuickly(payload: Buffer): PullBody | undefined {
  let value: RawPull & Record<string, unknown>;
  try {
    value = JSON.parse(payload.utf8Slice()) as RawPull & Record<string, unknown>;
  } catch {
    return undefined;
  }
  for (const key of Object.keys(value)) {
    if (usual.get(key)?.(value[key]) !== true) return undefined;
  }
  return {
    batch: value.batch ?? 0,
    maxBytes: value.max_bytes ?? 0,
    noWait: value.no_wait ?? false,
    expiresNs: value.expires ?? 0,
    heartbeatNs: value.idle_heartbeat ?? 0,
    group: value.group ?? '',
    minPending: value.min_pending ?? 0,
    minAckPending: value.min_ack_pending ?? 0,
    id: value.id ?? '',
    priority: value.priority ?? 0,
    formal: true,
  };
}

const isInteger = (value: unknown): boolean => Number.isSafeInteger(value);
const isFlag = (value: unknown): boolean => typeof value === 'boolean';
const usual = new Map<string, (value: unknown) => boolean>([
  ['batch', isInteger],
  ['max_bytes', isInteger],
  ['no_wait', isFlag],
  ['expires', isInteger],
  ['idle_heartbeat', isInteger],
  ['group', isText],
  ['min_pending', isInteger],
  ['min_ack_pending', isInteger],
  ['id', isText],
  ['priority', isInteger],
]);

function formal(record: GoRecord): PullBody {
  return {
    batch: Number(record.int('batch')),
    maxBytes: Number(record.int('max_bytes')),
    noWait: record.bool('no_wait'),
    expiresNs: Number(record.int('expires')),
    heartbeatNs: Number(record.int('idle_heartbeat')),
    group: record.text('group'),
    minPending: Number(record.int('min_pending')),
    minAckPending: Number(record.int('min_ack_pending')),
    id: record.text('id'),
    priority: Number(record.int('priority')),
    formal: true,
  };
}

/** Why the consumer does not take this request, by its limits and its priority policy. */
export function pullRefusal(body: PullBody, config: ConsumerConfig): Status | undefined {
  const { max_batch = 0, max_expires = 0n, max_bytes = 0 } = config;
  if (max_batch > 0 && body.batch > max_batch) {
    return { code: 409, text: `Exceeded MaxRequestBatch of ${max_batch}` };
  }
  if (max_expires > 0n && body.expiresNs > Number(max_expires)) {
    return { code: 409, text: `Exceeded MaxRequestExpires of ${formatDuration(max_expires)}` };
  }
  if (max_bytes > 0 && body.maxBytes > max_bytes) {
    return { code: 409, text: `Exceeded MaxRequestMaxBytes of ${max_bytes}` };
  }
  return body.formal ? groupRefusal(body, config) : undefined;
}

function groupRefusal(body: PullBody, config: ConsumerConfig): Status | undefined {
  const policy = config.priority_policy ?? 'none';
  if ((body.minPending !== 0 || body.minAckPending !== 0) && policy !== 'overflow') {
    return badRequest('Not a Overflow Priority consumer');
  }
  if (body.id !== '' && policy !== 'pinned_client') {
    return badRequest('Not a Pinned Client Priority consumer');
  }
  if (body.priority < 0 || body.priority > 9) {
    return badRequest('Priority must be between 0 and 9');
  }
  if (policy === 'none') return undefined;
  if (body.group === '') return badRequest('Priority Group missing');
  if (!(config.priority_groups ?? []).includes(body.group)) {
    return badRequest('Invalid Priority Group');
  }
  return undefined;
}

// ---- statuses ----

/** A header block that carries a status. */
export function statusHeader(code: number, text: string, lines = ''): Buffer {
  return Buffer.from(`NATS/1.0 ${code} ${text}\r\n${lines}\r\n`, 'utf8');
}

/** A status that tells what of a request is left. */
export function pendingStatus(code: number, text: string, left: PullLeft): Buffer {
  const { messages, bytes } = left;
  const lines = `Nats-Pending-Messages: ${messages}\r\nNats-Pending-Bytes: ${bytes}\r\n`;
  return statusHeader(code, text, lines);
}

export interface PullLeft {
  readonly messages: number;
  readonly bytes: number;
}
