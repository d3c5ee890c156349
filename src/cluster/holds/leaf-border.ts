/**
 * Orders at a leaf node connection, whose ends do not trust each other as the servers of a cluster do. An order from there counts only
 * for subjects that its sender receives, gets a key that nobody else can name, and has limits. After that it is an order like any
 * other, and a hub passes it on to its other servers.
 */
import { nameHash } from '../../base/name-hash.ts';
import type { Connection } from '../../connection/connection.ts';
import type { BrakeOrder, HoldOrder } from '../../deliver/holds.ts';
import { isSubsetMatch } from '../../subject/match.ts';
import type { Subscription } from '../../subject/subscription.ts';
import type { ClusterHost } from '../cluster-host.ts';
import type { Brakes } from './brakes.ts';
import type { HoldTable } from './hold-table.ts';
import { sendToLeaf } from './leaf-lines.ts';
import type { OrderChannel } from './order-channel.ts';
import { confirmedMsMax, type Orders, subjectBytesOf } from './orders.ts';
import { isOverdue, roundTrips } from './round-trips.ts';

interface Exchange {
  readonly channel: OrderChannel;
  readonly brakes: Brakes;
  readonly table: Pick<HoldTable, 'subjectBytesFor'>;
  routedServers(): string[];
  /** Has all servers of the hub follow the orders. A `hold` or `drains` is awaited. */
  orderHub(orders: Orders): Promise<void>;
}

/** That is enough for some thousand groups at once. A server hands over 128 at a time. */
const subjectBytesPerClusterMax = 8 << 20;
/** A site whose stream is stuck must not stop the clients of a hub for good. */
const brakedMsMax = 30_000;
const warnEveryMs = 60_000;

export class LeafBorder {
  private readonly host: ClusterHost;
  private readonly exchange: Exchange;
  /** The hubs that hold for this server. */
  private readonly hubs = new Set<Connection>();
  /** The subjects of the hold that a leaf node is asking for. */
  private readonly noted = new WeakMap<Connection, { lines: string[]; bytes: number }>();
  private warnedMs = Number.NEGATIVE_INFINITY;

  constructor(host: ClusterHost, exchange: Exchange) {
    this.host = host;
    this.exchange = exchange;
  }

  /** Call it when the other end has said in its handshake that it knows holds. */
  onKnowsHolds(other: Connection): void {
    if (!other.link!.spoke) this.exchange.channel.listen();
    else if (!this.holdingHubs().includes(other)) this.hubs.add(other);
  }

  followsBrakes({ link }: Connection): boolean {
    return link!.spoke || this.host.options.leafNode.allowBackPressure !== false;
  }

  process(from: Connection, { brake, hold, id, confirms, serves }: Orders): void {
    const { channel, table } = this.exchange;
    const { spoke, remoteCluster } = from.link!;
    if (brake !== undefined && this.followsBrakes(from)) this.brakeFor(from, brake);
    if (confirms !== undefined) channel.onConfirmed(`${from.id} ${confirms}`);
    if (spoke) return;
    if (hold !== undefined) this.noteSubjects(from, hold.stored);
    if (hold !== undefined && id !== undefined)
      void this.holdFor(from, hold.key).then(() => sendToLeaf(from, { confirms: id }));
    if (serves !== undefined && table.subjectBytesFor(remoteCluster) > 0)
      void this.exchange.orderHub({ serves: serves.map((key) => keyOf(from, remoteCluster, key)) });
  }

  private brakeFor(from: Connection, order: BrakeOrder): void {
    const { brakes, channel } = this.exchange;
    const { spoke, remoteId } = from.link!;
    const brake = {
      key: keyOf(from, remoteId, order.key),
      account: from.account.name,
      subjects: order.subjects.filter((one) => !one.includes(' ') && receives(from, one)),
      isUrgent: spoke && order.isUrgent === true,
    };
    const isTrusted = spoke || this.host.options.leafNode.allowBackPressure === true;
    // The other servers of a hub send through this one. Those of a leaf cluster have connections of their own.
    if (!brakes.apply(brake, from, isTrusted ? undefined : brakedMsMax) || spoke) return;
    channel.listen();
    channel.send('everywhere', { brake });
  }

  // ---- holds, at the hub ----

  private noteSubjects(leaf: Connection, subjects: readonly string[]): void {
    const noted = this.noted.get(leaf) ?? { lines: [], bytes: 0 };
    const lines = subjects.filter((line) => receives(leaf, line));
    this.noted.set(leaf, noted);
    noted.bytes += subjectBytesOf(lines);
    if (noted.bytes <= subjectBytesPerClusterMax) for (const line of lines) noted.lines.push(line);
  }

  /** Holds the noted subjects. Resolves when nothing more is on its way to that cluster, or at once if the hub cannot hold. */
  private async holdFor(leaf: Connection, leafKey: string): Promise<void> {
    const { lines: stored, bytes } = this.noted.get(leaf)!;
    const { account, link } = leaf;
    const leafCluster = link!.remoteCluster;
    this.noted.delete(leaf);
    if (stored.length === 0 || leafCluster === '') return;
    const label = `in the leaf node cluster ${JSON.stringify(leafCluster)}`;
    const obstacle = this.obstacleTo(this.exchange.table.subjectBytesFor(leafCluster) + bytes);
    if (obstacle !== undefined) return this.warn(label, obstacle);
    const names = { key: keyOf(leaf, leafCluster, leafKey), label, account: account.name };
    const subjects = { stored, requests: [], api: [], system: [] };
    await this.exchange.orderHub({ hold: { ...names, ...subjects, isWide: false, leafCluster } });
    await this.exchange.orderHub({ drains: leafCluster });
  }

  /** Another kind of server would pass a held message on to the leaf nodes, which would then get it twice. */
  private obstacleTo(subjectBytes: number): string | undefined {
    if (subjectBytes > subjectBytesPerClusterMax)
      return 'too many subjects would wait at once. Change fewer leaders at a time';
    const able = this.exchange.channel.hubServers();
    const unable = this.exchange.routedServers().find((name) => !able.includes(name));
    return unable && `the server ${JSON.stringify(unable)} cannot hold. Upgrade it`;
  }

  private warn(label: string, obstacle: string): void {
    const nowMs = this.host.clock.monotonicMs();
    if (nowMs - this.warnedMs < warnEveryMs) return;
    this.warnedMs = nowMs;
    this.host.logger.warn(
      `Messages do not wait for a change of leader ${label}, because ${obstacle}`,
    );
  }

  // ---- holds, at the leaf node ----

  holdingHubs(): Connection[] {
    for (const hub of this.hubs) if (hub.closed) this.hubs.delete(hub);
    return [...this.hubs];
  }

  /** Resolves when the hubs hold, or have had their time. One that has stopped responding costs that time only once. */
  async holdAtHubs(order: HoldOrder): Promise<void> {
    const ask = async (hub: Connection): Promise<void> => {
      const stored = this.subjectsAt(hub, order);
      if (stored.length === 0 || isOverdue(hub)) return;
      sendToLeaf(hub, { hold: { key: order.key, stored }, id: order.key });
      const held = this.exchange.channel.whenConfirmed(`${hub.id} ${order.key}`, 1, confirmedMsMax);
      await Promise.all([held, roundTrips(this.host, [hub])]);
    };
    await Promise.all(this.holdingHubs().map(ask));
  }

  announce(serves: readonly string[]): void {
    for (const hub of this.holdingHubs()) sendToLeaf(hub, { serves });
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

/** `owner` is the server or the cluster at the other end. */
function keyOf({ account }: Connection, owner: string, key: string): string {
  return `L${nameHash(JSON.stringify([account.name, owner, key]))}`;
}

function receives(other: Connection, line: string): boolean {
  const [subject = '', queue = ''] = line.split(' ');
  const { remotes, groups } = other.account.sublist.matchString(subject);
  const subs = queue === '' ? remotes : groups.find(({ name }) => name === queue)?.remotes;
  const isOwn = (sub: Subscription): boolean =>
    sub.owner === other &&
    isSubsetMatch(subject, sub.subject) &&
    sub.filter?.denies(subject) !== true;
  return subs?.some(isOwn) === true;
}
