/**
 * The messages of shared subscriptions over the end of a member's connection. Other members get what it had. But a message
 * of QoS 2 that was sent must go to no other (MQTT 5, 4.8.2): it is kept with the session, or ends with it.
 */

import { mapConcurrently } from '../../base/concurrently.ts';
import { sharedPartsOf } from '../session/filter.ts';
import type { SessionRecord } from '../session/record.ts';
import type { Shares } from '../session/shares.ts';
import { InFlightMessage, type InFlightMessages } from './in-flight-messages.ts';
import type { Window } from './window.ts';

const copiedAtOnce = 16;

/** `record` says whether the session lasts. */
export async function giveBackShared(
  window: Window,
  shares: Shares,
  record: SessionRecord,
): Promise<void> {
  const { inFlightMessages, declines, js } = window.parts;
  const begun: InFlightMessage[] = [];
  for (const inFlight of inFlightMessages.all()) {
    const { subscription, consumer, qos, state } = inFlight;
    if (consumer === '' || !subscription?.part.group) continue;
    if (qos < 2 || state === 'waiting') {
      window.end(inFlight);
      declines.giveBack(inFlight);
    } else if (state === 'sent' && record.expirySeconds > 0 && !subscription.closed)
      begun.push(inFlight);
    else window.drop(inFlight);
  }
  await mapConcurrently(begun, copiedAtOnce, async (inFlight) => {
    const { subscription, packetId, sequence, ackSubject } = inFlight;
    await shares
      .keepBegun(subscription!.part, record.hash, packetId, sequence)
      .then(() => js.acknowledge(ackSubject))
      .catch(js.complain('keep a message for its member of a shared subscription'));
    window.end(inFlight);
  });
}

/** Before CONNACK: gives them their packet identifiers again. `Receiver.repeatKept` sends them. */
export async function takeBegunShared(
  into: InFlightMessages,
  shares: Shares,
  record: SessionRecord,
): Promise<void> {
  for (const part of record.releases === undefined ? [] : sharedPartsOf(record.filters.values())) {
    for await (const [packetId, begunSequence] of shares.begun(part, record.hash)) {
      const begun = { packetId, begunSequence, qos: 2, sid: part.sid };
      if (!into.byId.has(packetId))
        into.byId.set(packetId, Object.assign(new InFlightMessage(), begun));
    }
  }
}
