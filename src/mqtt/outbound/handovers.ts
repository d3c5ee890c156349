/**
 * A message of a shared subscription that a member gets with QoS 2 must go to no other (MQTT 5, 4.8.2), whichever server
 * fails. So it leaves the group before it is sent: it is copied to the member's session, if that lasts, and then
 * acknowledged to the group's consumer. After a crash between the two the consumer delivers it again; so whoever gets a
 * message that was delivered before looks for such a copy first.
 */

import type { Message } from '../message/message.ts';
import type { Shares } from '../session/shares.ts';
import type { JsClient } from '../stored/js-client.ts';
import { tolerateLimit } from '../stored/js-error.ts';
import type { InFlightMessage } from './in-flight-messages.ts';
import { inProgress } from './shared-in-progress.ts';

const underWayBytesMax = 4 * 1024 * 1024;

export class Handovers {
  private readonly js: JsClient;
  private readonly shares: Shares;
  private readonly hash: string;
  private readonly lasts: boolean;
  private underWayBytes = 0;
  /** They end in the order of their beginning. Never rejects. */
  settled: Promise<unknown> | undefined = undefined;

  /** `hash` and `lasts` are the session's. */
  constructor(js: JsClient, shares: Shares, hash: string, lasts: boolean) {
    this.js = js;
    this.shares = shares;
    this.hash = hash;
    this.lasts = lasts;
  }

  get isBusy(): boolean {
    return this.underWayBytes > underWayBytesMax;
  }

  /**
   * Resolves with the sequence of the copy; 0: the session needs none. Undefined: the store is full, and the message stays
   * the group's. It is sent all the same, for that makes room.
   */
  take(inFlight: InFlightMessage, message: Message): Promise<number | undefined> {
    this.underWayBytes += message.weight;
    const taking = Promise.resolve().then(() => this.move(inFlight, message));
    const taken = Promise.allSettled([this.settled, taking]).then(() => {
      this.underWayBytes -= message.weight;
      return taking;
    });
    this.settled = taken.catch(() => {});
    return taken;
  }

  /** Has any member's session a copy? */
  isTaken({ subscription, sequence }: InFlightMessage): Promise<boolean> {
    return this.shares.isBegun(subscription!.part, sequence);
  }

  private async move(inFlight: InFlightMessage, message: Message): Promise<number | undefined> {
    const copy = this.lasts ? await this.copy(inFlight, message) : 0;
    if (copy !== undefined) await this.js.acknowledge(inFlight.ackSubject);
    return copy;
  }

  private async copy(inFlight: InFlightMessage, message: Message): Promise<number | undefined> {
    const { part } = inFlight.subscription!;
    // Or after a crash the consumer would not know that it has delivered the message before.
    await this.js.acknowledge(inFlight.ackSubject, inProgress);
    return await this.shares.keepBegun(part, this.hash, inFlight, message).catch(tolerateLimit);
  }
}
