/**
 * Stores the marks of a session's PUBRELs (releases.ts), and keeps them in the order of their PUBRECs when another server fails.
 * If the connection ends, the messages without a mark are sent again, as if their PUBRECs were lost.
 */

import { line } from '../message/headers.ts';
import { nothing } from '../message/msg-writer.ts';
import { InRounds } from '../stored/in-rounds.ts';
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
  private readonly rounds = new InRounds();
  private unconfirmed = 0;
  /** Marks that are stored and may not have been delivered yet, in their order. */
  private readonly stored: { readonly inFlight: InFlightMessage; readonly sequence: number }[] = [];
  /** All marks up to this sequence are confirmed. */
  private confirmedThrough = 0;
  /** Deliveries wait here until the marks before them are confirmed. */
  private readonly delivered: { readonly sequence: number; readonly release: () => void }[] = [];

  constructor(window: Window, hash: string, onUndelivered: Undelivered) {
    this.window = window;
    this.subject = prefixes.releases + hash;
    this.onUndelivered = onUndelivered;
  }

  private get isClosed(): boolean {
    return this.window.parts.channel.connection.closed;
  }

  add(inFlight: InFlightMessage): void {
    this.unconfirmed++;
    this.rounds
      .run(() => this.store(inFlight))
      .then((sequence) => this.onConfirmed(inFlight, sequence))
      .catch((error: unknown) => this.window.parts.channel.fail(error));
  }

  /** A mark was delivered. Calls `release` after the earlier marks whose deliveries were lost have been reported. */
  inTurn(sequence: number, release: () => void): void {
    this.delivered.push({ sequence, release });
    this.releaseDue();
  }

  /** Resolves with undefined if the mark is not stored, because the store is full or the connection has ended. */
  private async store({ packetId, ackSubject }: InFlightMessage): Promise<number | undefined> {
    if (this.isClosed) return undefined;
    const lines =
      line('Nmqtt-PubRel', packetId) + (ackSubject === '' ? '' : line('Nmqtt-Ack', ackSubject));
    return this.window.parts.js.put(this.subject, lines, nothing).catch(tolerateLimit);
  }

  private onConfirmed(inFlight: InFlightMessage, sequence: number | undefined): void {
    if (this.isClosed) return;
    this.unconfirmed--;
    if (sequence === undefined) this.onUndelivered(inFlight, 0);
    else this.stored.push({ inFlight, sequence });
    this.confirmedThrough = sequence ?? this.confirmedThrough;
    this.releaseDue();
  }

  private releaseDue(): void {
    const { delivered, stored } = this;
    while (delivered.length > 0 && !this.isClosed) {
      if (this.unconfirmed > 0 && delivered[0]!.sequence > this.confirmedThrough) return;
      const { sequence, release } = delivered.shift()!;
      while (stored.length > 0 && stored[0]!.sequence < sequence) {
        const mark = stored.shift()!;
        this.onUndelivered(mark.inFlight, mark.sequence);
      }
      release();
    }
  }
}
