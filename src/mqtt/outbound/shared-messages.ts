/** The messages of shared subscriptions over the end of a member's connection. See also handovers.ts. */

import { sharedPartsOf } from '../session/filter.ts';
import type { SessionRecord } from '../session/record.ts';
import type { Shares } from '../session/shares.ts';
import { InFlightMessage, type InFlightMessages } from './in-flight-messages.ts';
import type { Window } from './window.ts';

/** Other members get what is still the group's. */
export async function giveBackShared(window: Window): Promise<void> {
  const { inFlightMessages, declines, handovers } = window.parts;
  await handovers.settled;
  for (const inFlight of inFlightMessages.all()) {
    if (inFlight.consumer === '' || !inFlight.subscription?.part.group) continue;
    if (inFlight.state === 'received') window.drop(inFlight);
    else {
      window.end(inFlight);
      declines.giveBack(inFlight);
    }
  }
}

/** Before CONNACK: gives them their packet identifiers again. `Receiver.repeatKept` sends them. */
export async function takeBegunShared(
  into: InFlightMessages,
  shares: Shares,
  record: SessionRecord,
): Promise<void> {
  for (const part of record.releases === undefined ? [] : sharedPartsOf(record.filters.values())) {
    for (const { packetId, begunSequence } of await shares.settleBegun(part, record.hash)) {
      const begun = { packetId, begunSequence, qos: 2, sid: part.sid };
      if (!into.byId.has(packetId))
        into.byId.set(packetId, Object.assign(new InFlightMessage(), begun));
    }
  }
}
