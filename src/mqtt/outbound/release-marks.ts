/**
 * Stores the marks of a session's PUBRELs (releases.ts), and keeps them in the order of their PUBRECs when another server fails.
 *
 * Marks that are sent together take the same way, so a failure loses none before one that is stored. The next ones are sent only when
 * all of these are confirmed. If the connection ends, the messages without a mark are sent again, as if their PUBRECs were lost.
 */

import { line } from '../message/headers.ts';
import { nothing } from '../message/msg-writer.ts';
import { tolerateLimit } from '../stored/js-error.ts';
import { prefixes } from '../stored/names.ts';
import type { InFlightMessage } from './in-flight-messages.ts';
import type { Window } from './window.ts';

/** Called for a mark that is not delivered in its turn. The sequence is 0 if the store was full. */
type Undelivered = (inFlight: InFlightMessage, sequence: number) => void;

export class ReleaseMarks {
  private readonly window: Window;
  private readonly subject: string;
  private readonly onUndelivered: Undelivered;
  private readonly unsent: InFlightMessage[] = [];
  private isSending = false;
  /** Marks that are stored and may not have been delivered yet, in their order. */
  private readonly stored: { readonly inFlight: InFlightMessage; readonly sequence: number }[] = [];
  /** All marks up to this sequence are confirmed. */
  private confirmedThrough = 0;
  /** Deliveries that have come before the confirmations. */
  private readonly early: (() => void)[] = [];

  constructor(window: Window, hash: string, onUndelivered: Undelivered) {
    this.window = window;
    this.subject = prefixes.releases + hash;
    this.onUndelivered = onUndelivered;
  }

  add(inFlight: InFlightMessage): void {
    this.unsent.push(inFlight);
    if (this.isSending) return;
    this.isSending = true;
    this.storeAll().catch((error: unknown) => this.window.parts.channel.fail(error));
  }

  /** A mark was delivered. Calls `release` after the earlier marks whose deliveries were lost have been reported. */
  inTurn(sequence: number, release: () => void): void {
    const proceed = (): void => {
      const { stored, window } = this;
      if (window.parts.channel.connection.closed) return;
      while (stored.length > 0 && stored[0]!.sequence < sequence) {
        const mark = stored.shift()!;
        this.onUndelivered(mark.inFlight, mark.sequence);
      }
      release();
    };
    const isEarly = this.isSending && sequence > this.confirmedThrough;
    if (isEarly || this.early.length > 0) this.early.push(proceed);
    else proceed();
  }

  private async storeAll(): Promise<void> {
    const { unsent, stored, window } = this;
    // The other PUBRECs of the same read join the first one.
    await Promise.resolve();
    do {
      const batch = unsent.splice(0);
      const sequences = await Promise.all(batch.map((inFlight) => this.store(inFlight)));
      if (window.parts.channel.connection.closed) return;
      for (const [index, sequence] of sequences.entries()) {
        const inFlight = batch[index]!;
        if (sequence === undefined) this.onUndelivered(inFlight, 0);
        else stored.push({ inFlight, sequence });
        this.confirmedThrough = sequence ?? this.confirmedThrough;
      }
      for (const proceed of this.early.splice(0)) proceed();
    } while (unsent.length > 0);
    this.isSending = false;
  }

  /** Resolves with undefined if the store is full. */
  private store({ packetId, ackSubject }: InFlightMessage): Promise<number | undefined> {
    const lines =
      line('Nmqtt-PubRel', packetId) + (ackSubject === '' ? '' : line('Nmqtt-Ack', ackSubject));
    return this.window.parts.js.put(this.subject, lines, nothing).catch(tolerateLimit);
  }
}
