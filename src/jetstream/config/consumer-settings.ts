/** What a consumer needs of its configuration while it works, in the units it works with. */
import { parseRfc3339 } from '../../base/rfc3339.ts';
import { everything } from '../../store/stream-store.ts';
import { wireSubject } from '../../subject/tokens.ts';
import type { ConsumerConfig, PriorityPolicy } from './consumer-config.ts';
import {
  type DeadLetterReason,
  deadLettersOf,
  type OrderSettings,
  orderOf,
} from './feature-keys.ts';

export interface ConsumerSettings {
  readonly push: boolean;
  /** '' for a pull consumer. */
  readonly deliverSubject: string;
  readonly deliverGroup: string;
  /** `>` when the consumer has none. */
  readonly filters: readonly string[];
  readonly filtered: boolean;
  readonly ackWaitMs: number;
  readonly backoffMs: readonly number[];
  /** 0: without end. */
  readonly maxDeliver: number;
  /** 0: without end. */
  readonly maxAckPending: number;
  readonly headersOnly: boolean;
  readonly flowControl: boolean;
  /** 0: none. */
  readonly heartbeatMs: number;
  /** Percent; 0: none. */
  readonly sampling: number;
  /** Bytes a second; 0: no limit. */
  readonly bytesPerSecond: number;
  /** Milliseconds since 1970; 0: not paused. */
  readonly pauseUntilMs: number;
  readonly priority: PriorityPolicy;
  readonly pinnedMs: number;
  readonly replayOriginal: boolean;
  /** Order per key; undefined: none. */
  readonly order: OrderSettings | undefined;
  /** For which reasons a message becomes a dead letter; undefined: for none. */
  readonly deadLetters: readonly DeadLetterReason[] | undefined;
}

export function settingsOf(config: ConsumerConfig): ConsumerSettings {
  const filters = filtersOf(config);
  return {
    push: (config.deliver_subject ?? '') !== '',
    deliverSubject: wireSubject(config.deliver_subject ?? ''),
    deliverGroup: wireSubject(config.deliver_group ?? ''),
    filters: filters.length === 0 ? everything : filters,
    filtered: filters.length > 0,
    ackWaitMs: millis(config.ack_wait),
    backoffMs: (config.backoff ?? []).map(millis),
    maxDeliver: Math.max(0, Number(config.max_deliver ?? 0)),
    maxAckPending: Math.max(0, Number(config.max_ack_pending ?? 0)),
    headersOnly: config.headers_only === true,
    flowControl: config.flow_control === true,
    heartbeatMs: millis(config.idle_heartbeat),
    sampling: Number.parseInt(config.sample_freq ?? '0', 10) || 0,
    bytesPerSecond: Number(config.rate_limit_bps ?? 0n) / 8,
    pauseUntilMs: Number(parseRfc3339(config.pause_until ?? '') ?? 0n) / 1e6,
    priority: config.priority_policy ?? 'none',
    pinnedMs: millis(config.priority_timeout),
    replayOriginal: config.replay_policy === 'original',
    order: orderOf(config),
    deadLetters: deadLettersOf(config),
  };
}

/** The filters as subjects on the wire; none: everything. */
export function filtersOf(config: ConsumerConfig): string[] {
  const { filter_subject = '', filter_subjects = [] } = config;
  const all = filter_subject === '' ? filter_subjects : [...filter_subjects, filter_subject];
  return all.map(wireSubject);
}

function millis(ns: bigint | undefined): number {
  return ns === undefined ? 0 : Number(ns) / 1e6;
}
