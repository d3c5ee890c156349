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
import { confirmedMsMax, decodeOrder, type HoldLinks, subjectBytesOf } from './hold-notices.ts';
import { roundTrips } from './round-trips.ts';

type HostView = Pick<
  ClusterHost,
  | 'deliverer'
  | 'systemAccount'
  | 'clock'
  | 'timers'
  | 'scheduler'
  | 'clusterName'
  | 'serverName'
  | 'logger'
>;

export interface HoldKeeper {
  begin(order: HoldOrder): void;
  release(keys: readonly string[], leader: string): void;
  /** The size of all that is to wait for that cluster, by `subjectBytesOf`. */
  subjectBytesFor(leafCluster: string): number;
}

const prefix = '$JSC.TNATSD.LEAFHOLD.';
/** That is enough for some thousand groups at once. A server hands over 128 at a time. */
const subjectBytesPerClusterMax = 8 << 20;
const warnEveryMs = 60_000;

export class HubHolds {
  private readonly host: HostView;
  private readonly links: HoldLinks;
  private readonly keeper: HoldKeeper;
  private system: InternalClient | undefined;
  /** Called for each confirmation, by the number of the notice. */
  private readonly awaited = new Map<string, () => void>();
  private asked = 0;
  /** The subjects of the hold that a leaf node is asking for. */
  private readonly noted = new WeakMap<Connection, { lines: string[]; bytes: number }>();
  private warnedMs = Number.NEGATIVE_INFINITY;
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

  noteSubjects(leaf: Connection, subjects: readonly string[]): void {
    const noted = this.noted.get(leaf) ?? { lines: [], bytes: 0 };
    const lines = subjects.filter((line) => receives(leaf, line));
    this.noted.set(leaf, noted);
    noted.bytes += subjectBytesOf(lines);
    if (noted.bytes <= subjectBytesPerClusterMax) for (const line of lines) noted.lines.push(line);
  }

  /** Holds the noted subjects. Resolves when nothing more is on its way to that cluster, or at once if the hub cannot hold. */
  async holdFor(leaf: Connection, key: string): Promise<void> {
    const { lines = [], bytes = 0 } = this.noted.get(leaf) ?? {};
    this.noted.delete(leaf);
    const leafCluster = leaf.link!.remoteCluster;
    const order = decodeOrder({
      key: keyAtHub(leaf, key),
      label: `in the leaf node cluster ${JSON.stringify(leafCluster)}`,
      account: leaf.account.name,
      stored: lines,
      requests: [],
      api: [],
      leafCluster,
    });
    if (!order?.stored.length || order.leafCluster === undefined) return;
    const obstacle = this.obstacleTo(this.keeper.subjectBytesFor(leafCluster) + bytes);
    if (obstacle !== undefined) return this.warn(order.label, obstacle);
    await this.askAll({ hold: order });
    await this.askAll({ drains: leafCluster });
  }

  private obstacleTo(subjectBytes: number): string | undefined {
    if (subjectBytes > subjectBytesPerClusterMax)
      return 'too many subjects would wait at once. Change fewer leaders at a time';
    const [deaf] = this.serversThatDoNotListen();
    return deaf && `the server ${JSON.stringify(deaf)} cannot hold. Upgrade it`;
  }

  private warn(label: string, obstacle: string): void {
    const nowMs = this.host.clock.monotonicMs();
    if (nowMs - this.warnedMs < warnEveryMs) return;
    this.warnedMs = nowMs;
    this.host.logger.warn(
      `Messages do not wait for a change of leader ${label}, because ${obstacle}`,
    );
  }

  onServing(leaf: Connection, keys: readonly string[]): void {
    if (this.keeper.subjectBytesFor(leaf.link!.remoteCluster) === 0) return;
    const notice = { server: this.host.serverName, serves: keys.map((key) => keyAtHub(leaf, key)) };
    this.send(notice);
    this.process(notice);
  }

  private routedServers(): Set<string> {
    return new Set([...this.links.routeConnections()].map(({ link }) => link!.remoteName));
  }

  /** Another kind of server would pass a held message on to the leaf nodes, which would then get it twice. */
  private serversThatDoNotListen(): Set<string> {
    const missing = this.routedServers();
    for (const { owner, subject } of this.host.systemAccount.sublist.matchString(this.subject)
      .remotes)
      if (subject === this.subject) missing.delete((owner as Connection).link!.remoteName);
    return missing;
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
