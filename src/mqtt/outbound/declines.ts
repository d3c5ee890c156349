/**
 * What becomes of a stored message that this client does not get. To acknowledge it is to destroy it, so that is done only
 * if it is for nobody else: no other member of its shared subscription.
 * All of it may be called in the middle of a delivery.
 */

import { RecentMap } from '../../base/recent-map.ts';
import type { Channel } from '../channel.ts';
import { afterDeliveryOn } from '../channel.ts';
import type { Message } from '../message/message.ts';
import { nothing } from '../message/msg-writer.ts';
import { secondsLeft } from '../message/property-lines.ts';
import type { FilterPart } from '../session/filter.ts';
import type { Shares } from '../session/shares.ts';
import type { JsClient } from '../stored/js-client.ts';
import { streams } from '../stored/names.ts';
import { Span } from '../wire/span.ts';
import type { InFlightMessage } from './in-flight-messages.ts';

const nak = Span.of('-NAK');
/** Nanoseconds. */
const nakLater = Span.of('-NAK {"delay":1000000000}');
/** A consumer picks members by lot. After so many deliveries, none that would take the message seems to be connected. */
const promptDeliveriesMax = 32;
const verdicts = { max: 256, trustedMs: 1000 };

export class Declines {
  private readonly channel: Channel;
  private readonly js: JsClient;
  private readonly shares: Shares;
  /** By sid and subject: whether any member may read it. */
  private readers: RecentMap<string, Promise<boolean>> | undefined;

  constructor(channel: Channel, js: JsClient, shares: Shares) {
    this.channel = channel;
    this.js = js;
    this.shares = shares;
  }

  discard(ackSubject: string): void {
    this.respond(ackSubject, nothing);
  }

  /** Its subscription or connection has ended. */
  giveBack({ ackSubject, subscription }: InFlightMessage): void {
    this.respond(ackSubject, subscription?.part.group ? nak : nothing);
  }

  /** It has expired; or it is too large for this client or names a denied subject, and perhaps another member can take it. */
  onUnfit(inFlight: InFlightMessage, { lines }: Message): void {
    const hasExpired = secondsLeft(lines, this.channel.host.expiryClock) === 0;
    if (inFlight.begunSequence > 0) this.removeBegun(inFlight);
    else if (!hasExpired && inFlight.deliveries < promptDeliveriesMax) this.giveBack(inFlight);
    else this.discard(inFlight.ackSubject);
  }

  /** Removes the copy that the session has of a message of a shared subscription, if there is one. */
  removeBegun({ begunSequence }: InFlightMessage): void {
    const { js } = this;
    if (begunSequence === 0) return;
    afterDeliveryOn(this.channel, () => {
      js.remove(streams.sessions, begunSequence).catch(js.complain('remove a message'));
    });
  }

  onForbidden(
    { ackSubject, deliveries }: InFlightMessage,
    part: FilterPart,
    subject: string,
  ): void {
    if (ackSubject === '') return;
    if (part.group !== '') {
      const again = deliveries < promptDeliveriesMax ? nak : nakLater;
      this.hasReader(part, subject)
        .then((isThere) => this.respond(ackSubject, isThere ? again : nothing))
        .catch(this.js.complain('read the members of a shared subscription'));
    } else this.discard(ackSubject);
  }

  private hasReader(part: FilterPart, subject: string): Promise<boolean> {
    const key = `${part.sid} ${subject}`;
    const nowMs = this.channel.host.clock.monotonicMs();
    const readers = (this.readers ??= new RecentMap(verdicts.trustedMs, verdicts.max));
    const known = readers.get(key, nowMs);
    if (known !== undefined) return known;
    const isThere = this.shares.hasReader(part, subject);
    readers.set(key, isThere, nowMs);
    return isThere;
  }

  private respond(ackSubject: string, payload: Span): void {
    if (ackSubject !== '') afterDeliveryOn(this.channel, () => this.js.tell(ackSubject, payload));
  }
}
