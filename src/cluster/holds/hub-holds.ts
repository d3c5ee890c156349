/**
 * A hub's part in a handover inside a cluster of leaf nodes. Each server of that cluster has its own connection to the hub, so a
 * message has to wait where it enters the hub. Only the way to that cluster is closed to it: everybody else gets it at once.
 *
 * The server that the leader is connected to speaks for it, in the system account:
 *
 * | Notice | Says |
 * | --- | --- |
 * | `hold` | what is to wait. Each server confirms when the others have what it had sent until then |
 * | `drains` | that all hold. Each server confirms when its leaf nodes have what it had sent them |
 * | `confirms` | which of these notices a server has followed |
 * | `serves` | the keys whose new leader is connected to the sender |
 */
import { isTexts, type Json, objectOf, parseObject, textOf } from '../../base/foreign-json.ts';
import { nameHash } from '../../base/name-hash.ts';
import type { Connection } from '../../connection/connection.ts';
import type { HoldOrder } from '../../deliver/holds.ts';
import { InternalClient } from '../../deliver/internal-client.ts';
import { within } from '../../platform/waits.ts';
import { type Subscription, scopes } from '../../subject/subscription.ts';
import type { ClusterHost } from '../cluster-host.ts';
import { confirmedMsMax, decodeOrder, type HoldLinks } from './hold-notices.ts';
import { roundTrips } from './round-trips.ts';

type HostView = Pick<
  ClusterHost,
  'deliverer' | 'systemAccount' | 'timers' | 'scheduler' | 'clusterName' | 'serverName'
>;

export interface HoldKeeper {
  begin(order: HoldOrder): void;
  release(keys: readonly string[], leader: string): void;
  countFor(leafCluster: string): number;
}

const prefix = '$JSC.TNATSD.LEAFHOLD.';
/** A server hands over 128 groups at a time. */
const holdsPerClusterMax = 1024;

export class HubHolds {
  private readonly host: HostView;
  private readonly links: HoldLinks;
  private readonly keeper: HoldKeeper;
  private system: InternalClient | undefined;
  /** Called for each confirmation, by the number of the notice. */
  private readonly awaited = new Map<string, () => void>();
  private asked = 0;
  /** When one server of the hub listens, all others do. */
  private readonly onSubscription = ({ subject }: Subscription, change: number): void => {
    if (change > 0 && subject.startsWith(prefix) && subject === this.subject)
      this.host.scheduler.endOfTurn(() => this.listen());
  };

  constructor(host: HostView, links: HoldLinks, keeper: HoldKeeper) {
    this.host = host;
    this.links = links;
    this.keeper = keeper;
    host.systemAccount.sublist.watch(this.onSubscription);
  }

  private get subject(): string {
    return prefix + nameHash(this.host.clusterName);
  }

  /** Call it when a leaf node has connected that will ask for holds. */
  listen(): void {
    if (this.system !== undefined) return;
    this.system = new InternalClient(this.host.deliverer, this.host.systemAccount);
    this.system.subscribe(
      this.subject,
      (_subject, _reply, _header, payload) => this.process(parseObject(payload.toString()) ?? {}),
      '',
      scopes.others,
    );
  }

  close(): void {
    this.host.systemAccount.sublist.unwatch(this.onSubscription);
    this.system?.close();
  }

  /** Resolves when nothing more is on its way to that cluster, or at once if the hub cannot hold. */
  async holdFor(leaf: Connection, key: string, subjects: readonly string[]): Promise<void> {
    const leafCluster = leaf.link!.remoteCluster;
    const order = decodeOrder({
      key: keyAtHub(leaf, key),
      label: `in the leaf node cluster ${JSON.stringify(leafCluster)}`,
      account: leaf.account.name,
      stored: subjects.filter((line) => receives(leaf, line)),
      requests: [],
      api: [],
      leafCluster,
    });
    if (!order?.stored.length || order.leafCluster === undefined || !this.doAllListen()) return;
    if (this.keeper.countFor(leafCluster) >= holdsPerClusterMax) return;
    await this.askAll({ hold: order });
    await this.askAll({ drains: leafCluster });
  }

  onServing(leaf: Connection, keys: readonly string[]): void {
    if (this.keeper.countFor(leaf.link!.remoteCluster) === 0) return;
    const notice = { server: this.host.serverName, serves: keys.map((key) => keyAtHub(leaf, key)) };
    this.send(notice);
    this.process(notice);
  }

  private routedServers(): Set<string> {
    return new Set([...this.links.routeConnections()].map(({ link }) => link!.remoteName));
  }

  /** Another kind of server would pass a held message on to the leaf nodes, which would then get it twice. */
  private doAllListen(): boolean {
    const missing = this.routedServers();
    for (const { owner, subject } of this.host.systemAccount.sublist.matchString(this.subject)
      .remotes)
      if (subject === this.subject) missing.delete((owner as Connection).link!.remoteName);
    return missing.size === 0;
  }

  private async askAll(notice: Json): Promise<void> {
    const id = `${nameHash(this.host.serverName)}${++this.asked}`;
    let missing = this.routedServers().size;
    const confirmed = new Promise<void>((resolve) => {
      this.awaited.set(id, () => --missing === 0 && resolve());
    });
    const followed = this.follow(notice);
    this.send({ ...notice, id });
    await Promise.all([
      followed,
      missing > 0 && within(this.host.timers, confirmedMsMax / 2, confirmed),
    ]);
    this.awaited.delete(id);
  }

  private send(notice: Json): void {
    this.system?.publish(this.subject, Buffer.from(JSON.stringify(notice)));
  }

  private process(notice: Json): void {
    const id = textOf(notice.id);
    if (id !== '') void this.follow(notice).then(() => this.send({ confirms: id }));
    this.awaited.get(textOf(notice.confirms))?.();
    if (isTexts(notice.serves)) this.keeper.release(notice.serves, textOf(notice.server));
  }

  private follow(notice: Json): Promise<void> {
    const { links, host } = this;
    const order = decodeOrder(objectOf(notice.hold));
    if (order?.leafCluster !== undefined) {
      this.keeper.begin(order);
      return roundTrips(host.timers, links.routeConnections());
    }
    const leaves = [...links.leafConnections()];
    return roundTrips(
      host.timers,
      leaves.filter(({ link }) => !link!.spoke && link!.remoteCluster === notice.drains),
    );
  }
}

/** A leaf node cannot name the holds of others. */
function keyAtHub({ account, link }: Connection, key: string): string {
  return `L${nameHash(JSON.stringify([account.name, link!.remoteCluster, key]))}`;
}

/** A leaf node can pause only the publishers of subjects that it receives. */
function receives(leaf: Connection, line: string): boolean {
  const [subject = '', queue = ''] = line.split(' ');
  const { remotes, groups } = leaf.account.sublist.matchString(subject);
  const subs = queue === '' ? remotes : groups.find(({ name }) => name === queue)?.remotes;
  const isOwn = ({ owner, filter }: Subscription): boolean =>
    owner === leaf && filter?.denies(subject) !== true;
  return subs?.some(isOwn) === true;
}
