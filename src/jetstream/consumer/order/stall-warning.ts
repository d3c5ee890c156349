/** A consumer that reads no further because too many messages are held says so: soon, and then once a minute. */
import type { Timer } from '../../../platform/clock.ts';
import { lookAheadKey } from '../../config/feature-keys.ts';
import { ackPendingLimit } from '../../context/account-tiers.ts';
import type { ConsumerContext } from '../consumer-context.ts';
import type { LineLength } from './key-lines.ts';

type ConsumerView = Pick<ConsumerContext, 'host' | 'label' | 'state' | 'stream' | 'config'>;

/** Not of a stall that the next acknowledgement ends. */
const firstAfterMs = 1000;
const againAfterMs = 60_000;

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
    const raised =
      state.pending.unsent < limit
        ? lookAheadKey.name
        : `the limit max_ack_pending of the server, the account or the stream, which is ${limit}`;
    host.logger.warn(
      `JetStream consumer ${label} reads no further: ${state.pending.unsent} messages are held behind their keys, ` +
        `${line.behind} of them behind sequence ${line.first}. Acknowledge or terminate that message, or raise ${raised}`,
    );
  };
}
