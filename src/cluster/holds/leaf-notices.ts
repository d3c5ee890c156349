/**
 * What a server in a cluster of leaf nodes and its hub (hub-holds.ts) tell each other about handovers, in INFO lines:
 *
 * | Field | From | Says |
 * | --- | --- | --- |
 * | `tnatsd_holds` | the leaf node in its handshake, and then the hub | that it knows these notices |
 * | `tnatsd_hold_subjects` | a leader that is about to hand over | what is to wait, in as many lines as that takes |
 * | `tnatsd_hold` | that leader, in the last of these lines | its key |
 * | `tnatsd_held` | the hub | the key for which nothing more is on its way |
 * | `tnatsd_serves` | a new leader, or a replica that has withdrawn from direct gets | the keys whose holds can end |
 */
import type { Connection } from '../../connection/connection.ts';
import type { HoldOrder } from '../../deliver/holds.ts';
import { within } from '../../platform/waits.ts';
import { isSubsetMatch } from '../../subject/match.ts';
import { encodePeerInfo, type PeerInfo, textsInParts } from '../../wire/peer-info.ts';
import type { ClusterHost } from '../cluster-host.ts';
import { confirmedMsMax } from './hold-notices.ts';
import type { HubHolds } from './hub-holds.ts';
import { isOverdue, roundTrips } from './round-trips.ts';

type HostView = Pick<ClusterHost, 'options' | 'systemAccount' | 'timers'>;

const keysPerNotice = 500;
/** A quarter of the line that a hub accepts by default. */
const subjectBytesPerNotice = 16_000;

export class LeafNotices {
  private readonly host: HostView;
  private readonly asHub: HubHolds;
  /** The hubs that hold, each with what waits for its confirmations, by key. */
  private readonly hubs = new Map<Connection, Map<string, () => void>>();

  constructor(host: HostView, asHub: HubHolds) {
    this.host = host;
    this.asHub = asHub;
  }

  process(from: Connection, notice: Partial<PeerInfo>): void {
    const { tnatsd_hold: key, tnatsd_hold_subjects: subjects, tnatsd_serves } = notice;
    if (from.link!.spoke) {
      if (notice.tnatsd_holds && !this.holdingHubs().includes(from)) this.hubs.set(from, new Map());
      this.hubs.get(from)?.get(notice.tnatsd_held ?? '')?.();
    } else if (notice.tnatsd_holds) {
      this.asHub.listen();
      tell(from, { tnatsd_holds: true });
    } else if (tnatsd_serves !== undefined) this.asHub.onServing(from, tnatsd_serves);
    else {
      this.asHub.noteSubjects(from, subjects ?? []);
      if (key !== undefined)
        void this.asHub.holdFor(from, key).then(() => tell(from, { tnatsd_held: key }));
    }
  }

  holdingHubs(): Connection[] {
    for (const hub of this.hubs.keys()) if (hub.closed) this.hubs.delete(hub);
    return [...this.hubs.keys()];
  }

  /** Resolves when the hubs hold, or have had their time. One that has stopped responding costs that time only once. */
  async holdAtHubs(order: HoldOrder, hubs: readonly Connection[]): Promise<void> {
    const { timers } = this.host;
    const ask = async (hub: Connection): Promise<void> => {
      const parts = textsInParts(this.subjectsAt(hub, order), subjectBytesPerNotice);
      const subjects = parts.pop();
      if (subjects === undefined || isOverdue(hub)) return;
      const awaited = this.hubs.get(hub)!;
      const held = new Promise<void>((resolve) => awaited.set(order.key, resolve));
      for (const part of parts) tell(hub, { tnatsd_hold_subjects: part });
      tell(hub, { tnatsd_hold: order.key, tnatsd_hold_subjects: subjects });
      const heard = roundTrips(timers, [hub]);
      await Promise.all([within(timers, confirmedMsMax, held), heard]);
      awaited.delete(order.key);
    };
    await Promise.all(hubs.map(ask));
  }

  announce(keys: readonly string[]): void {
    for (const hub of keys.length > 0 ? this.holdingHubs() : []) {
      for (let at = 0; at < keys.length; at += keysPerNotice)
        tell(hub, { tnatsd_serves: keys.slice(at, at + keysPerNotice) });
    }
  }

  /** The subjects of the order, and the names that they have outside the JetStream domain. */
  private subjectsAt({ account }: Connection, order: HoldOrder): string[] {
    const { options, systemAccount } = this.host;
    const { stored, requests, api, system } = order;
    if (account === systemAccount) return [...api, ...system];
    if (order.account !== '' && order.account !== account.name) return [];
    const own = [...stored, ...requests, ...api];
    const prefix = `$JS.${options.jetstream.domain}.API.`;
    const mapped = (account.mappings?.sources() ?? []).filter((one) => one.startsWith(prefix));
    const outside = own.flatMap((line) => {
      const [subject = ''] = line.split(' ');
      const name = prefix + subject.replace(/^\$JS\.API\./, '');
      if (mapped.some((source) => isSubsetMatch(name, source))) return [name];
      // The hold of the meta group leaves out the messages for buckets.
      return mapped.filter((one) => isSubsetMatch(one, name) && one[prefix.length] !== '$');
    });
    return [...outside, ...own];
  }
}

function tell(to: Connection, notice: Partial<PeerInfo>): void {
  if (!to.closed) to.sendUtf8(encodePeerInfo(notice));
}
