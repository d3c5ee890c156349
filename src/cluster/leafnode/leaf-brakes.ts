/** Orders to pause the publishers of a slow stream (cluster/holds/brakes.ts), as they cross one leaf node connection. */
import { nameHash } from '../../base/name-hash.ts';
import type { Connection } from '../../connection/connection.ts';
import type { BrakeOrder } from '../../deliver/holds.ts';
import { type PeerInfo, textsInParts } from '../../wire/peer-info.ts';
import { Brakes, type BrakesHost, decodeBrake } from '../holds/brakes.ts';

type BrakeFields = Pick<PeerInfo, 'tnatsd_brake' | 'tnatsd_brake_subjects' | 'tnatsd_brake_urgent'>;

/** The line has to fit into the default `max_control_line` of a nats-server. */
const subjectBytesMax = 2000;

/** An order with many subjects takes several lines. Those after the first have keys of their own, and end when their time is up. */
export function brakeLinesOf({
  key,
  subjects,
  isUrgent,
}: Omit<BrakeOrder, 'account'>): BrakeFields[] {
  const [first = [], ...rest] = textsInParts(subjects, subjectBytesMax);
  return [first, ...rest].map((part, i) => ({
    tnatsd_brake: i === 0 ? key : `${key}_${i}`,
    tnatsd_brake_subjects: part,
    ...(isUrgent && { tnatsd_brake_urgent: true }),
  }));
}

export class LeafBrakes {
  private readonly host: BrakesHost;
  private readonly connection: Connection;
  private readonly brakes: Brakes;

  constructor(host: BrakesHost, connection: Connection) {
    this.host = host;
    this.connection = connection;
    this.brakes = new Brakes(host, connection);
  }

  /** The other end may slow down only the publishers of subjects that it receives. */
  follow(fields: BrakeFields): void {
    const { tnatsd_brake: key, tnatsd_brake_subjects: named = [] } = fields;
    const { account, subs, link } = this.connection;
    const subjects = named.filter((subject) => subs.has(subject));
    // One site must not stop the clients of a hub for good.
    const isUrgent = link!.spoke && fields.tnatsd_brake_urgent === true;
    const order = decodeBrake({ key, account: account.name, subjects, isUrgent });
    if (order === undefined) return;
    this.brakes.apply(order);
    if (link!.spoke) return;
    // The other servers of a hub send through this one. A leaf node cannot name the orders of others.
    const keyAtHub = `L${nameHash(JSON.stringify([account.name, link!.remoteId, order.key]))}`;
    this.host.deliverer.holds?.brakeElsewhere({ ...order, key: keyAtHub });
  }

  close(): void {
    this.brakes.close();
  }
}
