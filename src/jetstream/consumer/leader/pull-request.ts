/**
 * Requests for messages (`$JS.API.CONSUMER.MSG.NEXT.<stream>.<consumer>` and `+NXT`): their bodies, and the
 * statuses that answer them. A body is empty (one message), a number, or a JSON object; any other text
 * stands for one message, as in nats-server.
 */
import { parseObject } from '../../../base/foreign-json.ts';
import { GoDecodeError, goStruct } from '../../../base/go-json-decode.ts';
import { decodeLeniently, type GoInt } from '../../../base/go-struct-decode.ts';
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

const types = {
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
} as const;
// nats-server's errors name no struct here.
const struct = goStruct('', types);

/** As it stands in JSON. */
type Members = {
  readonly [Key in keyof typeof types]?: (typeof types)[Key] extends 'string'
    ? string
    : (typeof types)[Key] extends 'bool'
      ? boolean
      : GoInt;
};

/** The body, or the status with which a consumer of this configuration refuses it. */
export function decodePull(payload: Buffer, config: ConsumerConfig): PullBody | Status {
  const text = payload.latin1Slice().trim();
  const formal = text.startsWith('{');
  let body: PullBody;
  try {
    const members = formal
      ? decodeMembers(payload)
      : { batch: /^[+-]?\d{1,15}$/.test(text) ? Number(text) : 1 };
    body = bodyOf(members, formal);
  } catch (error) {
    if (error instanceof GoDecodeError) return badRequest(error.message);
    throw error;
  }
  // Go's integers overflow.
  if (body.heartbeatNs > 0 && body.heartbeatNs < 2 ** 62 && body.heartbeatNs * 2 > body.expiresNs) {
    return badRequest('heartbeat value too large');
  }
  return pullRefusal(body, config) ?? body;
}

function badRequest(why: string): Status {
  return { code: 400, text: `Bad Request - ${why}` };
}

/** What `JSON.parse` finds stands, if it has only the known keys with their types. Go's rules decide about all else. */
function decodeMembers(payload: Buffer): Members {
  const parsed = parseObject(payload.utf8Slice());
  for (const key in parsed) {
    const value = parsed[key];
    const type: unknown = types[key as keyof Members];
    const isInteger = typeof type === 'string' && Number.isSafeInteger(value);
    const isUsual =
      type === 'string'
        ? typeof value === 'string'
        : type === 'bool'
          ? typeof value === 'boolean'
          : isInteger;
    if (!isUsual) return decodeLeniently(payload, struct);
  }
  return parsed ?? decodeLeniently(payload, struct);
}

function bodyOf(members: Members, formal: boolean): PullBody {
  return {
    batch: Number(members.batch ?? 0),
    maxBytes: Number(members.max_bytes ?? 0),
    noWait: members.no_wait ?? false,
    expiresNs: Number(members.expires ?? 0),
    heartbeatNs: Number(members.idle_heartbeat ?? 0),
    group: members.group ?? '',
    minPending: Number(members.min_pending ?? 0),
    minAckPending: Number(members.min_ack_pending ?? 0),
    id: members.id ?? '',
    priority: Number(members.priority ?? 0),
    formal,
  };
}

/** Why the consumer does not take this request, by its limits and its priority policy. */
function pullRefusal(body: PullBody, config: ConsumerConfig): Status | undefined {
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
