/** A consumer as a backup has it: `{"config","state"}`, the state in JSON as nats-server writes it. */
import { countOf, isObject, type Json, objectOf, textOf } from '../../base/foreign-json.ts';
import { decodeLeniently, type GoStructValue } from '../../base/go-struct-decode.ts';
import type { ConsumerState } from '../../store/format/consumer-state.ts';
import { consumerConfigShape } from '../config/config-shapes.ts';
import type { ConsumerConfig } from '../config/consumer-config.ts';
import { consumerConfigOf } from '../config/decode-config.ts';
import type { StreamConfig } from '../config/stream-config.ts';

const shape = {
  name: 'SnapshotConsumerState',
  fields: [
    { key: 'config', type: { struct: consumerConfigShape, pointer: true } },
    { key: 'state', type: { custom: (raw: string): unknown => JSON.parse(raw) } },
  ],
} as const;

/** Throws for what is no such consumer. */
export function restoredConsumer(
  name: string,
  json: Buffer,
): { config: ConsumerConfig; state: ConsumerState } {
  const value = decodeLeniently(json, shape) as { config?: GoStructValue; state?: unknown };
  if (value.config === undefined) throw new Error(`consumer "${name}" is missing config`);
  if (!value.state) throw new Error(`consumer "${name}" is missing state`);
  return {
    config: consumerConfigOf({ ...value.config, name }),
    state: consumerStateOf(value.state),
  };
}

/** A stream may be restored with another number of replicas. A consumer whose own number is not allowed then inherits it. */
export function withFittingReplicas(config: ConsumerConfig, stream: StreamConfig): ConsumerConfig {
  const own = config.num_replicas || stream.num_replicas;
  const fits =
    stream.retention === 'limits' ? own <= stream.num_replicas : own === stream.num_replicas;
  return fits ? config : consumerConfigOf({ ...config, num_replicas: 0 });
}

/** Throws for what is no state. */
export function consumerStateOf(json: unknown): ConsumerState {
  const { delivered, ack_floor, pending, redelivered, tnatsd_resets, tnatsd_term_texts } =
    membersOf(json);
  return {
    deliveredConsumer: sequenceOf(membersOf(delivered).consumer_seq),
    deliveredStream: sequenceOf(membersOf(delivered).stream_seq),
    ackFloorConsumer: sequenceOf(membersOf(ack_floor).consumer_seq),
    ackFloorStream: sequenceOf(membersOf(ack_floor).stream_seq),
    pending: bySequence(pending, (entry) => {
      const { Sequence, Timestamp } = membersOf(entry);
      return { consumerSequence: sequenceOf(Sequence), timeMs: nanosOf(Timestamp) / 1e6 };
    }),
    redelivered: bySequence(redelivered, sequenceOf),
    ...(tnatsd_resets ? { resets: sequenceOf(tnatsd_resets) } : {}),
    ...(tnatsd_term_texts ? { termTexts: bySequence(tnatsd_term_texts, textOf) } : {}),
  };
}

const invalid = (): Error => new Error('invalid consumer state');

function bySequence<T>(json: unknown, decode: (value: unknown) => T): Map<number, T> {
  const entries = Object.entries(membersOf(json));
  return new Map(entries.map(([key, value]) => [sequenceOf(Number(key)), decode(value)]));
}

// As in Go, `null` is the same as nothing.

function membersOf(value: unknown): Json {
  if (!isObject(value ?? {})) throw invalid();
  return objectOf(value);
}

function sequenceOf(value: unknown): number {
  if (countOf(value) !== (value ?? 0)) throw invalid();
  return countOf(value);
}

function nanosOf(value: unknown): number {
  const ns = value ?? 0;
  if (typeof ns !== 'number' || Math.abs(ns) >= 2 ** 63) throw invalid();
  return ns;
}
