/** A consumer as a backup has it: `{"config","state"}`, the state in JSON as nats-server writes it. */
import { decodeLeniently, type GoStructValue } from '../../base/go-struct-decode.ts';
import type { ConsumerState } from '../../store/format/consumer-state.ts';
import { consumerConfigShape } from '../config/config-shapes.ts';
import { consumerConfigOf } from '../config/decode-config.ts';
import type { ConsumerConfig } from '../consumer/consumer-config.ts';

interface SequencePair {
  readonly consumer_seq?: number;
  readonly stream_seq?: number;
}

interface StateJson {
  readonly delivered?: SequencePair;
  readonly ack_floor?: SequencePair;
  readonly pending?: Readonly<Record<string, { Sequence?: number; Timestamp?: number }>>;
  readonly redelivered?: Readonly<Record<string, number>>;
}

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
  const value = decodeLeniently(json, shape) as { config?: GoStructValue; state?: StateJson };
  if (value.config === undefined) throw new Error(`consumer "${name}" is missing config`);
  if (!value.state) throw new Error(`consumer "${name}" is missing state`);
  return {
    config: consumerConfigOf({ ...value.config, name }),
    state: consumerStateOf(value.state),
  };
}

/** Throws for what is no state. */
export function consumerStateOf({
  delivered,
  ack_floor,
  pending = {},
  redelivered = {},
}: StateJson): ConsumerState {
  return {
    deliveredConsumer: sequenceOf(delivered?.consumer_seq),
    deliveredStream: sequenceOf(delivered?.stream_seq),
    ackFloorConsumer: sequenceOf(ack_floor?.consumer_seq),
    ackFloorStream: sequenceOf(ack_floor?.stream_seq),
    pending: new Map(
      Object.entries(pending).map(([sequence, { Sequence, Timestamp = 0 }]) => [
        sequenceOf(Number(sequence)),
        { consumerSequence: sequenceOf(Sequence), timeMs: Timestamp / 1e6 },
      ]),
    ),
    redelivered: new Map(
      Object.entries(redelivered).map(([sequence, count]) => [
        sequenceOf(Number(sequence)),
        sequenceOf(count),
      ]),
    ),
  };
}

function sequenceOf(value = 0): number {
  if (!Number.isSafeInteger(value) || value < 0) throw new Error('invalid consumer state');
  return value;
}
