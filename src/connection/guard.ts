import type { SubscriptionFilter } from '../subject/subscription.ts';
import type { InboundMsg } from '../wire/inbound-msg.ts';

/** Sends a message on whose checks are done. */
export interface GuardedSender {
  sendAdmitted(msg: InboundMsg): void;
}

export interface Bytes {
  readonly buffer: Buffer;
  readonly start: number;
  readonly end: number;
}

/** Applies denials and rights to JetStream, for a connection whose user has any; see rights/. */
export interface Guard {
  /** False: the guard has taken the message. It refuses it, answers it, or gives it to `sender` later. */
  admits(msg: InboundMsg, sender: GuardedSender): boolean;
  /** Whether a message of an MQTT device is allowed, which must be known at once. Undefined: the lists of subjects decide. */
  admitsAtOnce(subject: Bytes, reply: string, payload: Bytes): boolean | undefined;
  /** For a leaf node or an MQTT device: whether a delivery or response of JetStream must not be sent to it. */
  withholds(msg: InboundMsg): boolean;
  /** The filter for a subscription, which includes `base`. */
  filterFor(subject: string, base: SubscriptionFilter | undefined): SubscriptionFilter | undefined;
}
