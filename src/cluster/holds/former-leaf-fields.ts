/** Version 0.9.0 has a field of INFO for each part of an order. Whoever has not offered `tnatsd_orders` gets these. */
import type { PeerInfo } from '../../wire/peer-info.ts';
import { isValidLine, type LeafOrders } from './orders.ts';

export function formerFieldsOf(orders: LeafOrders): Partial<PeerInfo> {
  const { brake, hold, id, confirms, serves } = orders;
  return {
    tnatsd_brake: brake?.key,
    tnatsd_brake_subjects: brake?.subjects,
    tnatsd_brake_urgent: brake?.isUrgent || undefined,
    tnatsd_hold: id,
    tnatsd_hold_subjects: hold?.stored,
    tnatsd_held: confirms,
    tnatsd_serves: serves,
  };
}

export function ordersInFormerFields(info: Partial<PeerInfo>): LeafOrders | undefined {
  const { tnatsd_brake: key, tnatsd_brake_subjects: subjects = [] } = info;
  const { tnatsd_hold: id, tnatsd_hold_subjects: stored } = info;
  if (key !== undefined)
    return { brake: { key, subjects, isUrgent: info.tnatsd_brake_urgent === true } };
  // Only the last line of a hold has its key.
  if (id ?? stored)
    return { hold: { key: id ?? '_', stored: stored?.filter(isValidLine) ?? [] }, id };
  if (info.tnatsd_held !== undefined) return { confirms: info.tnatsd_held };
  return info.tnatsd_serves && { serves: info.tnatsd_serves };
}
