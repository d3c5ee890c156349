/**
 * How servers tell each other when to hold messages, in the system account. Servers without JetStream take part too.
 *
 * | Notice | Sent by | Says |
 * | --- | --- | --- |
 * | `hold` | a leader that is about to hand over | what is to wait |
 * | `confirms` | a server of another cluster | that it holds. Within a cluster, a round trip shows that |
 * | `serves` | a new leader, or one that was asked | the keys that it serves |
 * | `asks` | a server that holds | the keys that it waits for, because it may have missed their notice |
 * | `needs` | a server that holds after a crash | the groups for which messages wait, so that these elect first |
 * | `brake` | a stream that cannot keep up | whose publishers are to be paused (brakes.ts) |
 */
import { isTexts, type Json, objectOf, parseObject, textOf } from '../../base/foreign-json.ts';
import { nameHash } from '../../base/name-hash.ts';
import type { Connection } from '../../connection/connection.ts';
import type { Passage } from '../../deliver/forward.ts';
import type { BrakeOrder, HoldCounts, HoldOrder, Holds } from '../../deliver/holds.ts';
import { InternalClient } from '../../deliver/internal-client.ts';
import type { Timer } from '../../platform/clock.ts';
import { within } from '../../platform/waits.ts';
import { scopes } from '../../subject/subscription.ts';
import type { PeerInfo } from '../../wire/peer-info.ts';
import type { ClusterHost } from '../cluster-host.ts';
import { Brakes, decodeBrake } from './brakes.ts';
import { holdLimits } from './hold.ts';
import { confirmedMsMax, decodeOrder, type HoldLinks } from './hold-notices.ts';
import { HoldTable } from './hold-table.ts';
import { HubHolds } from './hub-holds.ts';
import { LeafNotices } from './leaf-notices.ts';
import { isOverdue, roundTrips } from './round-trips.ts';

const prefix = '$JSC.TNATSD.HOLD.';
const everyCluster = `${prefix}ALL`;
const askEveryMs = 250;
const keysPerNotice = 2000;

export class HoldExchange implements Holds {
  private readonly host: ClusterHost;
  private readonly links: HoldLinks;
  private readonly table: HoldTable;
  private readonly brakes: Brakes;
  private readonly asHub: HubHolds;
  private readonly leafNotices: LeafNotices;
  private system: InternalClient | undefined;
  private timer: Timer | undefined;
  /** The hashes of the names of the servers at the other ends. */
  private readonly routeIds = new WeakMap<Connection, string>();
  private isAskDue = false;
  /** The keys that this server has begun to serve in this turn. */
  private readonly serving: string[] = [];
  /** When a leader last ended a hold, by the monotonic clock. */
  private releasedMs = Number.NEGATIVE_INFINITY;
  private isClosed = false;
  /** Called for each server of another cluster that has begun to hold, by key. */
  private readonly confirmations = new Map<string, () => void>();

  constructor(host: ClusterHost, links: HoldLinks) {
    this.host = host;
    this.links = links;
    this.table = new HoldTable(host, (id) => this.routesTo(id));
    this.brakes = new Brakes(host);
    this.asHub = new HubHolds(host, links, {
      begin: (order) => this.begin(order),
      release: (keys, leader) => void this.release(keys, leader, false),
      subjectBytesFor: (leafCluster) => this.table.subjectBytesFor(leafCluster),
    });
    this.leafNotices = new LeafNotices(host, this.asHub);
  }

  get isActive(): boolean {
    return this.table.holds.size > 0;
  }

  get counts(): HoldCounts {
    return this.table.counts;
  }

  intercept(passage: Passage): 'taken' | readonly string[] {
    return this.table.intercept(passage);
  }

  listen(): void {
    const { deliverer, systemAccount, clusterName } = this.host;
    if (this.system !== undefined || this.isClosed) return;
    this.system = new InternalClient(deliverer, systemAccount);
    for (const subject of [everyCluster, prefix + nameHash(clusterName)]) {
      this.system.subscribe(
        subject,
        (_subject, _reply, _header, payload) => this.process(parseObject(payload.toString()) ?? {}),
        '',
        scopes.others,
      );
    }
  }

  onLeafNotice(from: Connection, notice: Partial<PeerInfo>): void {
    this.leafNotices.process(from, notice);
  }

  close(): void {
    this.isClosed = true;
    this.asHub.close();
    this.system?.close();
    this.timer?.clear();
    this.brakes.close();
    for (const hold of this.table.holds.values()) this.table.end(hold);
  }

  private send(isWide: boolean, notice: Json): void {
    const { serverName: server, clusterName: cluster } = this.host;
    const subject = isWide ? everyCluster : prefix + nameHash(cluster);
    this.system?.publish(subject, Buffer.from(JSON.stringify({ server, cluster, ...notice })));
  }

  private process(notice: Json): void {
    const { clusterName, otherClusters = [] } = this.host;
    const cluster = textOf(notice.cluster);
    const isDistant = cluster !== clusterName;
    if (isDistant && !otherClusters.includes(cluster)) return;
    const order = decodeOrder(objectOf(notice.hold));
    if (order !== undefined) this.begin(order);
    if (order !== undefined && isDistant) void this.confirm(order.key);
    const brake = decodeBrake(objectOf(notice.brake));
    if (brake !== undefined) this.brakes.apply(brake);
    this.confirmations.get(textOf(notice.confirms))?.();
    if (isTexts(notice.needs)) for (const group of notice.needs) this.host.onGroupNeeded(group);
    if (isTexts(notice.asks)) void this.announce(notice.asks, isDistant);
    if (isTexts(notice.serves)) void this.release(notice.serves, textOf(notice.server), isDistant);
  }

  brakeElsewhere(brake: BrakeOrder): void {
    this.send(true, { brake });
  }

  // ---- the beginning ----

  private begin(order: HoldOrder): void {
    if (this.isClosed) return;
    this.table.begin(order);
    this.timer ??= this.host.timers.every(askEveryMs, () => this.review());
  }

  holdHere(order: HoldOrder): void {
    this.begin(order);
    if (this.isAskDue) return;
    this.isAskDue = true;
    this.host.scheduler.endOfTurn(() => this.review());
  }

  async holdEverywhere(order: HoldOrder, distant: number): Promise<void> {
    const { timers, deliverer } = this.host;
    // The hubs go first, so that the clients here do not wait for them.
    const hubs = order.isWide ? [] : this.leafNotices.holdingHubs();
    if (hubs.length > 0) await this.leafNotices.holdAtHubs(order, hubs);
    let missing = distant;
    const confirmed = new Promise<void>((resolve) => {
      this.confirmations.set(order.key, () => --missing === 0 && resolve());
    });
    await new Promise<void>((resolve) => deliverer.afterwards(resolve));
    this.begin(order);
    this.send(order.isWide, { hold: order });
    await Promise.all([this.flush(), distant > 0 && within(timers, confirmedMsMax, confirmed)]);
    this.confirmations.delete(order.key);
  }

  /** A server of a hub cannot pass on a request that another one has sent it for a leaf node which has just withdrawn. */
  async withdrawInterest(orders: readonly HoldOrder[], withdraw: () => void): Promise<void> {
    const { leafNotices } = this;
    const hubs = leafNotices.holdingHubs();
    if (hubs.length > 0) await Promise.all(orders.map((one) => leafNotices.holdAtHubs(one, hubs)));
    withdraw();
    await this.flush();
    leafNotices.announce(orders.map(({ key }) => key));
  }

  /** What this server has sent before its hold began is in the leader's cluster by then. */
  private async confirm(key: string): Promise<void> {
    await roundTrips(this.host.timers, this.links.outboundGateways());
    this.send(true, { confirms: key });
  }

  async flush(): Promise<boolean> {
    const routes = [...this.links.routeConnections()];
    await roundTrips(this.host.timers, [...routes, ...this.leafNotices.holdingHubs()]);
    return !routes.every(isOverdue);
  }

  // ---- the end ----

  onServing(key: string): void {
    const { table, serving, host } = this;
    if (!table.holds.has(key) || serving.push(key) > 1) return;
    host.scheduler.endOfTurn(() => {
      const keys = serving.splice(0).filter((one) => host.servesAsset(one));
      const isWide = keys.some((one) => table.holds.get(one)?.order.isWide);
      this.leafNotices.announce(keys);
      void this.announce(keys, isWide);
      void this.release(keys, host.serverName, false);
    });
  }

  /** Other clusters learn of this server's subscriptions through the servers of its own. */
  private async announce(keys: readonly string[], isWide: boolean): Promise<void> {
    const served = (): string[] => keys.filter((key) => this.host.servesAsset(key));
    if (isWide && served().length > 0) await this.flush();
    const serves = served();
    if (serves.length > 0) this.send(isWide, { serves });
  }

  /** The leader's subscriptions travel on other connections than its notice, and have to be here first. */
  private async release(
    keys: readonly string[],
    leader: string,
    isDistant: boolean,
  ): Promise<void> {
    const { table, links } = this;
    const orders = keys.flatMap((key) => table.holds.get(key)?.order ?? []);
    if (orders.length === 0) return;
    const id = nameHash(leader);
    const ways = isDistant ? links.outboundGateways() : this.routesTo(id);
    await roundTrips(this.host.timers, ways);
    this.releasedMs = this.host.clock.monotonicMs();
    for (const order of orders) {
      const hold = table.holds.get(order.key);
      if (hold?.order === order) table.end(hold, { id, isDistant });
    }
  }

  private routesTo(id: string): Connection[] {
    return [...this.links.routeConnections()].filter((route) => {
      if (!this.routeIds.has(route)) this.routeIds.set(route, nameHash(route.link!.remoteName));
      return this.routeIds.get(route) === id;
    });
  }

  private review(): void {
    const { table, host } = this;
    const nowMs = host.clock.monotonicMs();
    this.isAskDue = false;
    const areElecting = nowMs - this.releasedMs < holdLimits.ms;
    for (const hold of table.holds.values()) {
      if (areElecting) hold.awaitTurn(nowMs);
      if (host.servesAsset(hold.key)) this.onServing(hold.key);
      else table.review(hold, nowMs);
    }
    const waiting = [...table.holds.values()].filter(({ order }) => !order.leafCluster);
    const isWide = waiting.some(({ order }) => order.isWide);
    for (let at = 0; at < waiting.length; at += keysPerNotice) {
      const some = waiting.slice(at, at + keysPerNotice);
      const needs = some.flatMap(
        ({ messages, order }) => (messages.length > 0 && order.group) || [],
      );
      this.send(isWide, { asks: some.map(({ key }) => key), needs });
      for (const group of needs) this.host.onGroupNeeded(group);
    }
    if (table.holds.size > 0) return;
    this.timer?.clear();
    this.timer = undefined;
  }

  whenEmpty(): Promise<void> {
    return this.table.whenEmpty();
  }
}
