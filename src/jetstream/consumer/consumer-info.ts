/** What CONSUMER.INFO tells, with nats-server's keys in nats-server's order. */

import { omitEmpty } from '../../base/omit-empty.ts';
import { rfc3339, zeroTimeText } from '../../base/rfc3339.ts';
import { MemoryConsumerStore } from '../../store/consumer/memory-consumer-store.ts';
import type { ConsumerConfig } from '../config/consumer-config.ts';
import type { ConsumerContext } from './consumer-context.ts';

export interface SequenceInfo {
  consumer_seq: number;
  stream_seq: number | bigint;
  last_active?: string | undefined;
}

export interface PriorityGroupState {
  group: string;
  pinned_client_id?: string | undefined;
  pinned_ts?: string | undefined;
}

export interface ConsumerInfo {
  stream_name: string;
  name: string;
  created: string;
  config: ConsumerConfig;
  delivered: SequenceInfo;
  ack_floor: SequenceInfo;
  num_ack_pending: number;
  num_redelivered: number;
  num_waiting: number;
  num_pending: number;
  cluster?: object | undefined;
  push_bound?: boolean | undefined;
  paused?: boolean | undefined;
  pause_remaining?: bigint | undefined;
  ts: string;
  priority_groups?: PriorityGroupState[] | undefined;
}

/** What only its leader knows. */
export interface ConsumerClients {
  /** Pull requests. */
  readonly waiting: number;
  /** Somebody listens on the deliver subject. */
  readonly isBound: boolean;
  readonly pin: { readonly id: string; readonly sinceNs: bigint } | undefined;
}

export function consumerInfo(
  consumer: ConsumerContext,
  clients: ConsumerClients | undefined,
  cluster: object | undefined,
): ConsumerInfo {
  const { state, config, settings } = consumer;
  const { clock } = consumer.host;

  const paused = consumer.isPaused;
  const leftMs = paused ? settings.pauseUntilMs - clock.nowMs() : 0;
  return {
    stream_name: consumer.stream.name,
    name: consumer.name,
    created: rfc3339(consumer.createdNs),
    config,
    delivered: {
      consumer_seq: state.deliveredConsumer,
      stream_seq: reportedSequence(consumer, deliveredOf(consumer)),
      last_active: timeOf(consumer.marks.lastDeliveredMs),
    },
    ack_floor: {
      consumer_seq: state.floorConsumer,
      stream_seq:
        state.floorStream === consumer.marks.groupFloor
          ? 0
          : reportedSequence(consumer, state.floorStream),
      last_active: timeOf(consumer.marks.lastAckedMs),
    },
    num_ack_pending: state.sentCount,
    // With one delivery there are no redeliveries to tell of.
    num_redelivered: settings.maxDeliver === 1 ? 0 : state.redeliveries.size,
    num_waiting: clients?.waiting ?? 0,
    num_pending: consumer.isLeader ? pendingOf(consumer) + state.pending.unsent : 0,
    cluster,
    push_bound: omitEmpty(clients?.isBound ?? false),
    paused: omitEmpty(paused),
    pause_remaining: paused ? BigInt(Math.max(0, Math.round(leftMs * 1e6))) : undefined,
    ts: rfc3339(clock.nowNs()),
    priority_groups: omitEmpty(groupsOf(config, clients)),
  };
}

/** Before a start that no number holds. */
function reportedSequence({ marks }: ConsumerContext, sequence: number): number | bigint {
  return sequence === Number.MAX_SAFE_INTEGER - 1 ? marks.requestedStart - 1n : sequence;
}

/** What was passed over counts only while nothing of the consumer was ever written. */
function deliveredOf({ state, store, keeper, config, stream }: ConsumerContext): number {
  const { deliveredConsumer, deliveredStream, nextSequence } = state;
  const written = deliveredConsumer > 0 || deliveredStream > 0;
  const isInMemory =
    keeper === undefined
      ? store instanceof MemoryConsumerStore
      : config.mem_storage === true || stream.config.storage === 'memory';
  return written || !isInMemory ? deliveredStream : nextSequence - 1;
}

/** Never more than there can be; from then on that counts, as in nats-server. */
function pendingOf({ count, state, stream, firstValues }: ConsumerContext): number {
  if (firstValues !== undefined && firstValues.size > 0) return count.reported;
  const { msgs, lastSequence } = stream.store.state();
  const left = lastSequence - state.nextSequence + 1;
  if (left <= 0) count.value = 0;
  else count.value = Math.min(count.value, msgs, left);
  return count.reported;
}

function groupsOf(
  config: ConsumerConfig,
  clients: ConsumerClients | undefined,
): PriorityGroupState[] {
  const group = config.priority_groups?.[0];
  if (group === undefined) return [];
  const pin = clients?.pin;
  const pinned = pin !== undefined && pin.id !== '';
  return [
    {
      group,
      pinned_client_id: omitEmpty(pin?.id ?? ''),
      pinned_ts: pinned ? rfc3339(pin.sinceNs) : zeroTimeText,
    },
  ];
}

function timeOf(ms: number): string | undefined {
  return ms === 0 ? undefined : rfc3339(BigInt(Math.round(ms * 1000)) * 1000n);
}
