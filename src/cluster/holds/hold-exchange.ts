/** Gives and follows the orders for publishers (README.md), whichever link they come over. Servers without JetStream take part too. */
import { nameHash } from '../../base/name-hash.ts';
import type { Connection } from '../../connection/connection.ts';
import type { Passage } from '../../deliver/forward.ts';
import type {
  BrakeOrder,
  FlushOutcome,
  HoldCounts,
  HoldOrder,
  Holds,
  Patience,
  TripOutcome,
} from '../../deliver/holds.ts';
import type { Timer } from '../../platform/clock.ts';
import type { ClusterHost } from '../cluster-host.ts';
import { Brakes } from './brakes.ts';
import { holdLimits } from './hold.ts';
import { HoldTable } from './hold-table.ts';
import { countLateMessages } from './late-messages.ts';
import { LeafBorder } from './leaf-border.ts';
import { OrderChannel, type Sender } from './order-channel.ts';
import { confirmedMsMax, type Orders, type ServerConnections } from './orders.ts';
import { isOverdue, roundTrips } from './round-trips.ts';

const askEveryMs = 250;
const keysPerOrder = 2000;

export class HoldExchange implements Holds {
  private readonly host: ClusterHost;
  private readonly links: ServerConnections;
  readonly table: HoldTable;
  readonly brakes: Brakes;
  readonly channel: OrderChannel;
  readonly border: LeafBorder;
  private timer: Timer | undefined;
  /** The hashes of the names of the servers at the other ends. */
  private readonly routeIds = new WeakMap<Connection, string>();
  private isAskDue = false;
  /** The keys that this server has begun to serve in this turn. */
  private readonly serving: string[] = [];
  /** When a leader last ended a hold, by the monotonic clock. */
  private releasedMs = Number.NEGATIVE_INFINITY;
  private isClosed = false;
  private hubOrders = 0;

  constructor(host: ClusterHost, links: ServerConnections) {
    this.host = host;
    this.links = links;
    this.table = new HoldTable(host, (id) => this.routesTo(id));
    this.brakes = new Brakes(host);
    this.channel = new OrderChannel(host, (orders, sender) => this.process(orders, sender));
    this.border = new LeafBorder(host, this);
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
    this.channel.listen();
  }

  close(): void {
    this.isClosed = true;
    this.channel.close();
    this.timer?.clear();
    this.brakes.close();
    for (const hold of this.table.holds.values()) this.table.end(hold);
  }

  private send(isWide: boolean, orders: Orders): void {
    this.channel.send(isWide ? 'everywhere' : 'cluster', orders);
  }

  private process(orders: Orders, { server, isDistant }: Sender): void {
    const { brake, hold, id, confirms, needs = [], asks, serves } = orders;
    if (brake !== undefined) this.brakes.apply(brake);
    if (hold !== undefined) this.begin(hold);
    if (id !== undefined)
      void this.settle(orders).then(() => this.channel.send('hub', { confirms: id }));
    // A leader counts only the servers with JetStream of other clusters. Within its own, a round trip is confirmation enough.
    else if (hold !== undefined && isDistant && this.host.options.jetstream.enabled)
      void this.settle(orders).then(() => this.send(true, { confirms: hold.key }));
    if (confirms !== undefined) this.channel.onConfirmed(confirms);
    for (const group of needs) this.host.onGroupNeeded(group);
    if (asks !== undefined) void this.announce(asks, isDistant);
    if (serves !== undefined) void this.release(serves, server, isDistant);
  }

  /** Resolves when what this server had sent before the orders has taken its next step towards the leader. */
  private settle({ hold, drains }: Orders): Promise<unknown> {
    const { links, host } = this;
    if (hold?.leafCluster !== undefined) return roundTrips(host, links.routeConnections());
    if (hold !== undefined) return roundTrips(host, links.outboundGateways());
    const isDrained = ({ link }: Connection): boolean =>
      !link!.spoke && link!.remoteCluster === drains;
    return roundTrips(host, [...links.leafConnections()].filter(isDrained));
  }

  async orderHub(orders: Orders): Promise<void> {
    const { channel, host } = this;
    this.process(orders, { server: host.serverName, isDistant: false });
    if (orders.serves !== undefined) return channel.send('hub', orders);
    const id = `${nameHash(host.serverName)}${++this.hubOrders}`;
    const confirmed = channel.whenConfirmed(id, this.routedServers().length, confirmedMsMax / 2);
    const settled = this.settle(orders);
    channel.send('hub', { ...orders, id });
    await Promise.all([settled, confirmed]);
  }

  routedServers(): string[] {
    return [...new Set([...this.links.routeConnections()].map(({ link }) => link!.remoteName))];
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
    const { border, channel, host } = this;
    // The hubs go first, so that the clients here do not wait for them.
    if (!order.isWide && border.holdingHubs().length > 0) await border.holdAtHubs(order);
    await new Promise<void>((resolve) => host.deliverer.afterwards(resolve));
    this.begin(order);
    this.send(order.isWide, { hold: order });
    await Promise.all([this.flush(), channel.whenConfirmed(order.key, distant, confirmedMsMax)]);
  }

  /** A server of a hub cannot pass on a request that another one has sent it for a leaf node which has just withdrawn. */
  async withdrawInterest(orders: readonly HoldOrder[], withdraw: () => void): Promise<void> {
    const { border } = this;
    if (border.holdingHubs().length > 0)
      await Promise.all(orders.map((one) => border.holdAtHubs(one)));
    withdraw();
    await this.flush();
    border.announce(orders.map(({ key }) => key));
  }

  async flush(patience?: Patience): Promise<FlushOutcome> {
    const routes = [...this.links.routeConnections()];
    const all = [...routes, ...this.border.holdingHubs()];
    const { slow, hasResponse } = await roundTrips(this.host, all, patience);
    const overdue = routes.filter(isOverdue);
    return { slow, hasResponse, overdue, isCutOff: overdue.length === routes.length };
  }

  probe(patience: Patience): Promise<TripOutcome> {
    return roundTrips(this.host, [], patience);
  }

  countLate(order: HoldOrder, outcome: FlushOutcome, isStored: () => boolean): void {
    void countLateMessages(this.host, this.counts, order, outcome, isStored);
  }

  // ---- the end ----

  onServing(key: string): void {
    const { table, serving, host } = this;
    if (!table.holds.has(key) || serving.push(key) > 1) return;
    host.scheduler.endOfTurn(() => {
      const keys = serving.splice(0).filter((one) => host.servesAsset(one));
      const isWide = keys.some((one) => table.holds.get(one)?.order.isWide);
      this.border.announce(keys);
      void this.announce(keys, isWide);
      void this.release(keys, host.serverName, false);
    });
  }

  onStreamDeleted(key: string): void {
    const hold = this.table.holds.get(key);
    // It must be gone before a new stream with this name can get messages.
    if (hold?.isInOvertime) this.table.end(hold);
    else hold?.forgoOvertime();
  }

  /** Other clusters learn of this server's subscriptions through the servers of its own. */
  private async announce(keys: readonly string[], isWide: boolean): Promise<void> {
    const served = (): string[] => keys.filter((key) => this.host.servesAsset(key));
    if (isWide && served().length > 0) await this.flush();
    const serves = served();
    if (serves.length > 0) this.send(isWide, { serves });
  }

  /** The leader's subscriptions travel on other connections than its order, and have to be here first. */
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
    await roundTrips(this.host, ways);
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
    for (let at = 0; at < waiting.length; at += keysPerOrder) {
      const some = waiting.slice(at, at + keysPerOrder);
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

  whenOwnPassed(key: string, withinMs: number): Promise<void> {
    return this.table.whenOwnPassed(key, withinMs);
  }

  whenEmpty(): Promise<void> {
    return this.table.whenEmpty();
  }
}
