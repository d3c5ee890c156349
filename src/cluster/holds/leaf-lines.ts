/** Carries orders over a leaf node connection. It may have no system account, so they are fields of INFO lines, which nats-server ignores. */
import type { Connection } from '../../connection/connection.ts';
import type { BrakeOrder } from '../../deliver/holds.ts';
import { encodePeerInfo, type PeerInfo, textsInParts } from '../../wire/peer-info.ts';
import type { Orders } from './orders.ts';

/** The connection says which account they are for. All subjects of a hold are in one list. */
export interface LeafOrders extends Pick<Orders, 'confirms' | 'serves'> {
  readonly brake?: Omit<BrakeOrder, 'account'> | undefined;
  readonly hold?: { readonly key: string; readonly stored: readonly string[] } | undefined;
}

/** A brake may go to a nats-server, and has to fit into its default `max_control_line`. A hub accepts four times the other limit. */
const lineBytesMax = { brake: 2000, other: 16_000 } as const;

/** A nats-server takes each INFO for a whole one, so `info` gives the other fields. */
export function sendToLeaf(to: Connection, orders: LeafOrders, info: Partial<PeerInfo> = {}): void {
  if (to.closed) return;
  for (const line of linesOf(orders)) to.sendUtf8(encodePeerInfo({ ...info, ...line }));
}

function* linesOf({ brake, hold, confirms, serves = [] }: LeafOrders): Iterable<Partial<PeerInfo>> {
  if (brake !== undefined) {
    // The lines after the first have keys of their own, and end when their time is up.
    const [first = [], ...rest] = textsInParts(brake.subjects, lineBytesMax.brake);
    yield* [first, ...rest].map((part, i) => ({
      tnatsd_brake: i === 0 ? brake.key : `${brake.key}_${i}`,
      tnatsd_brake_subjects: part,
      tnatsd_brake_urgent: brake.isUrgent || undefined,
    }));
  }
  if (hold !== undefined) {
    // The key is in the last line.
    const parts = textsInParts(hold.stored, lineBytesMax.other);
    const last = parts.pop();
    for (const part of parts) yield { tnatsd_hold_subjects: part };
    yield { tnatsd_hold: hold.key, tnatsd_hold_subjects: last };
  }
  if (confirms !== undefined) yield { tnatsd_held: confirms };
  for (const part of textsInParts(serves, lineBytesMax.other)) yield { tnatsd_serves: part };
}

/** Returns undefined if the line has no order. A hold has an empty key in all its lines but the last. */
export function ordersIn(info: Partial<PeerInfo>): LeafOrders | undefined {
  const { tnatsd_brake: key, tnatsd_brake_subjects: subjects = [] } = info;
  const { tnatsd_hold, tnatsd_hold_subjects: stored } = info;
  if (key !== undefined)
    return { brake: { key, subjects, isUrgent: info.tnatsd_brake_urgent === true } };
  if (tnatsd_hold ?? stored) return { hold: { key: tnatsd_hold ?? '', stored: stored ?? [] } };
  if (info.tnatsd_held !== undefined) return { confirms: info.tnatsd_held };
  return info.tnatsd_serves && { serves: info.tnatsd_serves };
}
