/** Statuses of code 100: what tells a client that a consumer lives, and what asks it to keep up. */
import type { ConsumerContext } from '../consumer-context.ts';

/**
 * `stalled`: the flow control request that was not answered; '' without. `lastDelivery`: the consumer sequence of what was sent
 * last, which clients compare with what they got last; 0: the highest.
 */
export function heartbeatHeader(
  { state }: Pick<ConsumerContext, 'state'>,
  stalled: string,
  lastDelivery = 0,
): Buffer {
  const lines =
    `Nats-Last-Consumer: ${lastDelivery || state.deliveredConsumer}\r\n` +
    `Nats-Last-Stream: ${state.nextSequence - 1}\r\n`;
  const more = stalled === '' ? '' : `Nats-Consumer-Stalled: ${stalled}\r\n`;
  return Buffer.from(`NATS/1.0 100 Idle Heartbeat\r\n${lines}${more}\r\n`, 'latin1');
}

export const flowControlHeader = Buffer.from('NATS/1.0 100 FlowControl Request\r\n\r\n', 'latin1');
