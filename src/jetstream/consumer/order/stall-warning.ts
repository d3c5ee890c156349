/** A consumer that reads no further because too many messages are held says so: soon, and then once a minute. */
import type { Timer } from '../../../platform/clock.ts';
import { featurePrefix, lookAheadKey } from '../../config/feature-keys.ts';
import { ackPendingLimit } from '../../context/account-tiers.ts';
import type { ConsumerContext } from '../consumer-context.ts';
import type { LineLength } from './key-lines.ts';

type ConsumerView = Pick<
  ConsumerContext,
  'host' | 'label' | 'state' | 'stream' | 'config' | 'settings'
>;

/** Not of a stall that the next acknowledgement ends. */
const firstAfterMs = 1000;
const againAfterMs = 60_000;

/**
 * The operator's `max_ack_pending` is what bounds the state of a consumer, so it bounds what is held too. It is looked up
 * each time: a reload, a new JWT or an update of the stream may change it, and none of them changes the consumer.
 */
export function heldMax({ stream, config, settings }: ConsumerView): number {
  return Math.min(settings.order?.lookAhead ?? 0, ackPendingLimit(stream, config));
}

export class StallWarning {
  private readonly consumer: ConsumerView;
  private readonly blocking: () => LineLength | undefined;
  private timer: Timer | undefined;

  /** `blocking`: the line that is to blame; undefined: the consumer is not stalled. */
  constructor(consumer: ConsumerView, blocking: () => LineLength | undefined) {
    this.consumer = consumer;
    this.blocking = blocking;
  }

  onStalled(): void {
    this.timer ??= this.consumer.host.timers.after(firstAfterMs, this.warn);
  }

  close(): void {
    this.timer?.clear();
  }

  private readonly warn = (): void => {
    const { host, label, state, stream, config } = this.consumer;
    const line = this.blocking();
    this.timer = line && host.timers.after(againAfterMs, this.warn);
    if (line === undefined) return;
    const limit = ackPendingLimit(stream, config);
    // Below both limits, it is a member of the group that keeps messages from being held.
    if (state.pending.unsent < heldMax(this.consumer)) {
      host.logger.warn(
        `JetStream consumer ${label} has stopped reading until sequence ${line.first} is acknowledged or terminated. It cannot hold ` +
          `messages back, because a server of its group is not known to support ${featurePrefix}order. Start or upgrade that ` +
          'server, or move the stream to other servers',
      );
      return;
    }
    const raised =
      state.pending.unsent < limit
        ? lookAheadKey.name
        : `the max_ack_pending limit of the server, the account or the stream, which is ${limit}`;
    host.logger.warn(
      `JetStream consumer ${label} has stopped reading: ${state.pending.unsent} messages are waiting for earlier messages with the same key, ` +
        `${line.behind} of them for sequence ${line.first}. Acknowledge or terminate that message, or raise ${raised}`,
    );
  };
}
