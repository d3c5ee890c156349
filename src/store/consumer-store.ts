/**
 * Where a consumer keeps its state, the interface. The consumer owns the state (format/consumer-state.ts) and changes
 * it; the store writes it.
 *
 * There are two ways: `markDirty` writes the whole state (o.dat) a moment later, as nats-server does. `commit` makes
 * one change durable with the next batch and then calls back: for acknowledgements that are answered, and for those
 * that cause a deletion.
 */
import type { ConsumerState, ConsumerStateView } from './format/consumer-state.ts';

/** A change of a consumer's state, to be applied by `applyConsumerDelta` after a crash; idempotent. */
export interface ConsumerDelta {
  readonly kind: 'delivered' | 'ack' | 'ackAll' | 'term' | 'reset' | 'progress' | 'givenUp';
  readonly streamSequence: number;
  readonly consumerSequence: number;
  /** Of 'delivered': how often. Of 'givenUp': the count of its redeliveries. */
  readonly deliveries: number;
  readonly timeHi: number;
  readonly timeLo: number;
}

export interface ConsumerStore {
  /** The state that was found; undefined for a new consumer. */
  readonly recovered: ConsumerState | undefined;
  /** The consumer existed before, and its state is damaged, empty or missing. */
  readonly hasLostState?: boolean;
  /** Set by whoever makes the consumer: asked for the state that is to be written. Without it none is. */
  encode: (() => ConsumerStateView) | undefined;
  /** The state changed: write it within `consumerFlushMs`, or `withinMs`. `encode` is asked when the time has come. */
  markDirty(withinMs?: number): void;
  /**
   * `done` runs once the change is durable, with an error when it may not be. The state has the change already when
   * this is called. A reset is not committed: `flush` it.
   */
  commit(delta: ConsumerDelta, done: (error?: Error) => void): void;
  /**
   * A change for which nobody waits. It becomes durable with the next `commit` or state, and spares that `commit` to write
   * the whole state.
   */
  note(delta: ConsumerDelta): void;
  /** Replaces meta.inf (the definition); resolves once durable. */
  writeMeta(json: Buffer): Promise<void>;
  /**
   * Writes the state now; resolves once durable. `done` runs before anything else is written, with an error when it
   * may not be durable.
   */
  flush(done?: (error?: Error) => void): Promise<void>;
  /**
   * The same with another small file of the consumer. No later state is on disk without that file, also if this one
   * fails.
   */
  flushWith(name: string, bytes: Buffer): Promise<void>;
  close(): Promise<void>;
  /** Removes everything, durably. */
  destroy(): Promise<void>;
  /**
   * The same for a consumer that still runs. If this rejects, the store works as before. Otherwise the consumer is gone, and
   * `destroy` says whether that is durable.
   */
  tryDestroy?(): Promise<void>;
}

/** At most so long after a change its effect is on disk. */
export const consumerFlushMs = 100;
