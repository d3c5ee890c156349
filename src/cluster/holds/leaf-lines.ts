/**
 * Carries orders over a leaf node connection. It may have no system account, so their JSON is the field `tnatsd_orders` of INFO lines,
 * which nats-server ignores. The connection says which account they are for, and all subjects of a hold are in `stored`.
 */
import type { Connection } from '../../connection/connection.ts';
import { encodePeerInfo, type PeerInfo, textsInParts } from '../../wire/peer-info.ts';
import { decodeOrders, type LeafOrders, type Orders } from './orders.ts';

/** A brake may go to a nats-server, and has to fit into its default `max_control_line`. A hub accepts four times the other limit. */
const lineBytesMax = { brake: 2000, other: 16_000 } as const;

/** A nats-server takes each INFO for a whole one, so `info` gives the other fields. */
export function sendToLeaf(to: Connection, orders: LeafOrders, info: Partial<PeerInfo> = {}): void {
  if (to.closed) return;
  for (const part of partsOf(orders)) to.sendUtf8(encodePeerInfo({ ...info, tnatsd_orders: part }));
}

/** Each part fits into a line. */
function* partsOf({ brake, hold, id, confirms, serves = [] }: LeafOrders): Iterable<LeafOrders> {
  if (brake !== undefined) {
    // The parts after the first have keys of their own, and end when their time is up.
    const { key, isUrgent = false } = brake;
    const [first = [], ...rest] = textsInParts(brake.subjects, lineBytesMax.brake);
    yield { brake: { key, subjects: first, isUrgent } };
    yield* rest.map((subjects, i) => ({ brake: { key: `${key}_${i + 1}`, subjects, isUrgent } }));
  }
  if (hold !== undefined) {
    // The hub collects the subjects until a part asks for a confirmation.
    const parts = textsInParts(hold.stored, lineBytesMax.other);
    const last = parts.pop() ?? [];
    for (const stored of parts) yield { hold: { key: hold.key, stored } };
    yield { hold: { key: hold.key, stored: last }, id };
  }
  if (confirms !== undefined) yield { confirms };
  for (const part of textsInParts(serves, lineBytesMax.other)) yield { serves: part };
}

/** Returns undefined if the line has no orders. */
export function ordersIn(info: Partial<PeerInfo>): Orders | undefined {
  // In the handshake, the field is only an offer.
  const json = info.connect_info ? undefined : (info.tnatsd_orders ?? brakeIn(info));
  return json && decodeOrders({ ...json });
}

/** A hub of the previous release writes a brake in this way for a leaf node that has offered nothing. */
function brakeIn(info: Partial<PeerInfo>): LeafOrders | undefined {
  const { tnatsd_brake: key, tnatsd_brake_subjects: subjects = [] } = info;
  if (key === undefined) return undefined;
  return { brake: { key, subjects, isUrgent: info.tnatsd_brake_urgent === true } };
}
