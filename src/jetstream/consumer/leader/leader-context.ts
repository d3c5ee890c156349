/** What the parts of a consumer's leader see of it (consumer-leader.ts), and of each other. */
import type { StoredMsg } from '../../../store/stored-msg.ts';
import type { CommitLog } from '../commit-log.ts';

/** See order/key-order.ts. */
export interface OrderGate {
  readonly lastDelivery: number;
  readonly releasedCount: number;
  readonly deferredCount: number;
  sending: number;
  firstReleased(): number;
  defers(sequence: number): boolean;
  admit(msg: StoredMsg): 'free' | 'held' | 'stalled';
  onDelivered(sequence: number, deliveries: number): void;
  onReleased(sequence: number, delivery: number): void;
  sentSequences(): Float64Array | undefined;
}

/** See dead-letters/dead-letters.ts. */
export interface DeadLetterGate {
  takesFailed(sequence: number): boolean;
  takesTerminated(sequence: number, text: string, reply: string): boolean;
}

export interface LeaderContext {
  /** Another one when the consumer joins or leaves a group: read it each time. */
  readonly log: CommitLog;
  /** It listens and delivers. */
  readonly isServing: boolean;
  /** The clocks, as they were read for all that arrives in this turn. */
  readonly turns: { readonly nowMs: number; readonly steadyMs: number };
  /** The next message is there, and waits for its time in a replay. */
  readonly isPacing: boolean;
  /** Set while the search for the next message waits for a disk or a bucket. */
  readonly unread: 'loading' | 'failing' | undefined;
  readonly features: {
    readonly order: OrderGate | undefined;
    readonly deadLetters: DeadLetterGate | undefined;
  };
  readonly ackWait: {
    /** Looks at what is pending at the latest after `ms`. */
    arm(ms: number): void;
    onDelivered(sequence: number): void;
    /** Deliveries of what is pending begin anew: the receiver is another one. */
    redeliverAll(): void;
  };
  readonly life: {
    /** An acknowledgement of any kind came. */
    onActivity(): void;
    /** Somebody began to listen on the deliver subject, or nobody does any more. */
    onInterest(interest: boolean): void;
  };
  /** There may be something to deliver. */
  signal(): void;
  /** A place became free under max_ack_pending. */
  signalIfCapacity(): void;
  /** Tries again in a while. */
  signalAfter(ms: number, kind?: 'pacing'): void;
  /** Sends a status, in its place among the messages. */
  sendStatus(to: string, header: Buffer): void;
  /** `+NXT`: an acknowledgement that asks for more. */
  onPull(reply: string, body: string): void;
}
