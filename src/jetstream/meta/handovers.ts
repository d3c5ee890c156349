/**
 * Decides when servers hold requests (deliver/holds.ts): before a leader on this server hands over, and when the route to a leader
 * is lost. A hold needs a successor that will end it, so all peers of the group must have the feature, and a majority must be there.
 */

import { nameHash } from '../../base/name-hash.ts';
import {
  type HoldOrder,
  type Holds,
  holdKey,
  type Patience,
  type TripOutcome,
} from '../../deliver/holds.ts';
import type { PeerId } from '../../raft/words.ts';
import { wireSubject } from '../../subject/tokens.ts';
import type { RequestPace } from '../api/request-pace.ts';
import { hasStrongReads } from '../config/feature-keys.ts';
import type { Stream } from '../local/stream.ts';
import type { RaftGroup } from '../replication/driver/raft-group.ts';
import type { Handover } from '../replication/replica.ts';
import type { ClusterContext } from './cluster-context.ts';
import type { ClusterPart, LocalAsset } from './cluster-part.ts';
import { type Assignment, accountOf } from './group/assignment.ts';
import { keyOf, metaOrder, orderFor, readOrders } from './hold-orders.ts';
import { majorityOf } from './majority.ts';
import { isReadyToLead } from './peers/step-down.ts';
import { awaitSuccessor } from './peers/successor.ts';
import type { Peers } from './place/peer-sets.ts';

type ClusterView = Pick<
  ClusterContext,
  'js' | 'host' | 'name' | 'self' | 'meta' | 'peers' | 'groups' | 'assets' | 'isStopped'
> & {
  readonly api: { readonly dispatch: { readonly pace: RequestPace } };
  readonly readers: {
    leave(): Promise<void>;
    onRouteClosed(): void;
  };
};

const metaCommitMsMax = 2000;
/** The clients of a server with a longer round trip would wait for longer than a hold lasts. */
const roundTripMsMax = 1500;
/** A leader that has to go waits so long for slow servers, from the beginning of the hold. The rest is left for the election. */
const slowServersMsMax = 3500;
const pullPrefix = '$JS.API.CONSUMER.MSG.NEXT.';

const serversOf = ({ slow }: TripOutcome): string =>
  [...new Set([...slow.keys()].map(({ link }) => link?.remoteName))].join(' and ');

export class Handovers implements ClusterPart {
  private readonly cluster: ClusterView;
  /** The keys of what this server leads, and is not handing over. */
  private readonly served = new Set<string>();
  private warnAgainMs = Number.NEGATIVE_INFINITY;

  constructor(cluster: ClusterView) {
    this.cluster = cluster;
  }

  private get holds(): Holds | null {
    return this.cluster.js.host.deliverer.holds;
  }

  private get nowMs(): number {
    return this.cluster.js.host.clock.monotonicMs();
  }

  private get systemAccount(): string {
    return this.cluster.js.host.systemAccount.name;
  }

  serves(key: string): boolean {
    return this.served.has(key);
  }

  onAssetLeader({ assignment }: LocalAsset, leads: boolean): void {
    this.setServed(keyOf(this.cluster.js.domain, assignment), leads);
  }

  onAssetGone(asset: LocalAsset): void {
    this.onAssetLeader(asset, false);
  }

  onStreamDeleted(assignment: Assignment): void {
    this.holds?.onStreamDeleted(keyOf(this.cluster.js.domain, assignment));
  }

  onMetaLeader(leads: boolean): void {
    this.setServed(holdKey(this.cluster.js.domain), leads);
  }

  stop(): void {
    this.served.clear();
  }

  private setServed(key: string, isServed: boolean): void {
    if (!isServed) this.served.delete(key);
    else {
      this.served.add(key);
      this.holds?.onServing(key);
    }
  }

  // ---- planned changes ----

  /**
   * A change of leader that can wait. It begins only if it can end within a hold, and otherwise resolves with the reason.
   * `candidates` has the best successor first. Without `asset` it is about the meta group.
   */
  handOver(group: RaftGroup, candidates: Peers, asset?: LocalAsset): Promise<string | undefined> {
    const { cluster } = this;
    const { term } = group.core;
    const isOver = (): boolean => !group.leads || group.core.term !== term;
    const isFit = (peer: PeerId): boolean =>
      !cluster.peers.table.isLeaving(peer) &&
      !(asset !== undefined && cluster.peers.isBeingFilled(asset, peer)) &&
      isReadyToLead(group, peer, this.nowMs, asset?.stream);
    return cluster.groups.inTurn(group, async () => {
      if (isOver()) return undefined;
      const account = asset === undefined ? this.systemAccount : accountOf(asset.assignment);
      const trips = await this.holds?.probe(this.patienceFor([account], roundTripMsMax));
      // If no server responds in time, this one is the slow one, and had better go.
      if (trips?.hasResponse && trips.slow.size > 0 && !isOver())
        return `${serversOf(trips)} did not respond within ${roundTripMsMax / 1000} seconds; try again later`;
      const successor = await awaitSuccessor(group, candidates, this.nowMs, isFit);
      if (isOver()) return undefined;
      if (successor === undefined && !group.isHandingOver)
        return 'no other replica is ready to lead; try again when one has caught up';
      await group.stepDown(successor);
      return undefined;
    });
  }

  of(asset: LocalAsset): Handover {
    let heldMs = 0;
    return {
      hold: () => {
        const { assignment, replica } = asset;
        const members = replica?.group.core.members.peers ?? [this.cluster.self];
        const order = orderFor(this.cluster.js.domain, assignment, this.isWide(members));
        heldMs = this.nowMs;
        return this.hold(order, members);
      },
      flush: () => this.flush(heldMs, asset),
      passOn: async () => {
        const key = keyOf(this.cluster.js.domain, asset.assignment);
        await this.holds?.whenOwnPassed(key, heldMs + slowServersMsMax - this.nowMs);
        await this.holds?.flush();
      },
    };
  }

  async drainMeta(): Promise<void> {
    const { js, meta } = this.cluster;
    const { peers } = meta.group.core.members;
    const heldMs = this.nowMs;
    if (!(await this.hold(metaOrder(js.domain, this.isWide(peers)), peers))) return;
    await this.flush(heldMs);
    await meta.group.changes.until(() => !meta.leads || meta.inFlight === 0, metaCommitMsMax);
  }

  private async hold(order: HoldOrder, members: readonly PeerId[]): Promise<boolean> {
    const { holds } = this;
    const { groups, self, peers, meta, isStopped } = this.cluster;
    this.served.delete(order.key);
    if (holds === null || isStopped || !this.canElect(members, this.routed())) return false;
    const stays = (id: PeerId): boolean =>
      id === self ? !groups.isLeaving : peers.table.isOnline(id);
    if (!members.some(stays)) return false;
    // Marks have to pass through servers outside the group on their way to another cluster.
    const all = order.isWide ? meta.group.core.members.peers : [];
    if (!all.every((id) => peers.table.hasFeature(id, 'handover'))) return false;
    await holds.holdEverywhere(order, all.filter((id) => this.isDistant(id) && stays(id)).length);
    return true;
  }

  /** Without `asset` it is about the meta group. */
  private async flush(heldMs: number, asset?: LocalAsset): Promise<boolean> {
    const accounts = asset === undefined ? [] : [accountOf(asset.assignment)];
    const patience = this.patienceFor(accounts, heldMs + slowServersMsMax - this.nowMs);
    const trips = await this.holds?.flush(patience);
    if (trips !== undefined && asset?.assignment.kind === 'stream') {
      const order = orderFor(this.cluster.js.domain, asset.assignment, false);
      this.holds?.countLate(order, trips, () => asset.stream.leads);
    }
    if (trips !== undefined && trips.slow.size > 0) this.warnOfSlow(trips);
    await this.cluster.api.dispatch.pace.whenBegun();
    return trips?.isCutOff === false;
  }

  private warnOfSlow(trips: TripOutcome): void {
    if (this.nowMs < this.warnAgainMs) return;
    this.warnAgainMs = this.nowMs + slowServersMsMax;
    const slow = serversOf(trips);
    // If no server has responded, this one is the slow one.
    const suspect = trips.hasResponse ? slow : 'this server';
    this.cluster.js.host.logger.warn(
      `JetStream changes leaders although it has had no response in time from ${slow}, so messages from there may be lost. Check the load and the network of ${suspect}`,
    );
  }

  /** For the routes that carry the messages and API requests of these accounts. */
  private patienceFor(accounts: Iterable<string>, ms: number): Patience {
    const names = [...accounts, this.systemAccount];
    const routes = new Set(names.flatMap((name) => [...this.cluster.host.routesOf(name)]));
    return { routes: [...routes], ms };
  }

  /** Lets the other replicas take over the direct gets of these streams, and responds to those that are on their way. */
  async endReads(streams: readonly Stream[]): Promise<void> {
    const { js, self } = this.cluster;
    const withdraw = (): void => {
      for (const { directGet } of streams) directGet.withdraw();
    };
    const orders = readOrders(js.domain, self, streams);
    if (orders.length === 0 || this.holds === null) withdraw();
    else await this.holds.withdrawInterest(orders, withdraw);
    const reading = streams.filter(({ directGet }) => directGet.requests.length > 0);
    await Promise.all(reading.map(({ directGet }) => directGet.finish()));
  }

  async handOverAll(which: 'all' | 'replicated'): Promise<void> {
    const { groups, js } = this.cluster;
    // A hold is shorter if it is known which servers are slow (cluster/holds/round-trips.ts).
    if (this.served.size > 0) await this.holds?.probe(this.patienceFor([], slowServersMsMax));
    await groups.transferLeadership(which, Number(js.host.options.lameDuckDurationNs) / 1e6);
  }

  /** Call it before the server stops. Hands over all that it leads, and passes on what it holds. */
  async leave(): Promise<void> {
    const { assets, js } = this.cluster;
    const hasLed = this.served.size > 0;
    await this.handOverAll('all');
    await this.cluster.readers.leave();
    await this.holds?.whenEmpty();
    const replicas = [...assets.all()].filter((one) => one.replica && !one.consumer);
    await this.endReads(replicas.map(({ stream }) => stream));
    // A connection that is closed with unread data can lose the last responses.
    if (hasLed) await this.holds?.probe(this.patienceFor(js.accounts.keys(), roundTripMsMax));
  }

  // ---- crashes ----

  /** `interest` has the subjects that the server had subscribed to over that connection, by account. */
  onRouteClosed(server: string, interest: ReadonlyMap<string, ReadonlySet<string>>): void {
    const { js, meta, isStopped } = this.cluster;
    if (isStopped) return;
    this.cluster.readers.onRouteClosed();
    const lost = nameHash(server);
    const routed = this.routed();
    routed.delete(lost);
    const hold = (order: HoldOrder, peers: readonly PeerId[]): void => {
      if (!peers.includes(lost) || this.isWide(peers) || this.serves(order.key)) return;
      if (this.canElect(peers, routed)) this.holds?.holdHere(order);
    };
    const { leader, members } = meta.group.core;
    if (leader === lost) hold(metaOrder(js.domain, false), members.peers);
    for (const assignment of this.ledWith(interest)) {
      const order = { ...orderFor(js.domain, assignment, false), group: assignment.group.name };
      // Followers go on responding to direct gets.
      const keepsGets = assignment.kind === 'stream' && !hasStrongReads(assignment.config);
      hold(keepsGets ? { ...order, requests: [] } : order, assignment.group.peers);
    }
  }

  /** A client may have had the same subscription. The real leader then ends the hold at once. */
  private *ledWith(interest: ReadonlyMap<string, ReadonlySet<string>>): Iterable<Assignment> {
    const { js, meta } = this.cluster;
    if (interest.size === 0) return;
    const inSystem = interest.get(js.host.systemAccount.name);
    for (const one of meta.applied.all()) {
      const subject =
        one.kind === 'stream' ? one.config.subjects?.[0] : `${pullPrefix}${one.stream}.${one.name}`;
      const isLed =
        subject === undefined
          ? one.kind === 'stream' && inSystem?.has(one.sync)
          : interest.get(accountOf(one))?.has(wireSubject(subject));
      if (isLed) yield one;
    }
  }

  // ---- peers ----

  private routed(): Set<PeerId> {
    const { host, self } = this.cluster;
    return new Set([self, ...host.routedServers().map(({ name }) => nameHash(name))]);
  }

  private canElect(members: readonly PeerId[], routed: ReadonlySet<PeerId>): boolean {
    const { table } = this.cluster.peers;
    const present = members.filter(
      (id) => routed.has(id) || (this.isDistant(id) && table.isOnline(id)),
    );
    const isBehindLeaf = (id: PeerId): boolean => table.isOnline(id) && !table.isInside(id);
    return (
      present.length >= majorityOf(members.length) &&
      members.every((id) => table.hasFeature(id, 'handover') && !isBehindLeaf(id))
    );
  }

  private isWide(members: readonly PeerId[]): boolean {
    return members.some((id) => this.isDistant(id));
  }

  /** Whether a gateway leads to it. */
  private isDistant(id: PeerId): boolean {
    const { peers, name } = this.cluster;
    return peers.table.isInside(id) && peers.table.get(id)?.cluster !== name;
  }
}
