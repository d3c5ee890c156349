/**
 * The servers of this JetStream domain by their peer id, from what they broadcast on STATSZ. One that said that it
 * goes, or has been silent for long, is offline and stays known: streams are still assigned to it.
 */

import { decodeFeatures, type Feature, ownFeatures } from '../../../base/features.ts';
import { nameHash } from '../../../base/name-hash.ts';
import { InternalClient } from '../../../deliver/internal-client.ts';
import type { Timer } from '../../../platform/clock.ts';
import type { PeerId } from '../../../raft/words.ts';
import { scopes } from '../../../subject/subscription.ts';
import { tokenAt } from '../../../subject/tokens.ts';
import { InterestWatch } from '../../context/interest-watch.ts';
import type { JetStream } from '../../local/jetstream.ts';
import type { JetStreamClusterHost } from '../cluster-host.ts';
import type { MetaGroup } from '../group/meta-group.ts';
import { decodeStatsz, freeBytes, type Peer, type ReportedPeer } from './peer.ts';
import type { RememberedPeer, RememberedPeers } from './remembered-peers.ts';

const statszSubject = '$SYS.SERVER.*.STATSZ';
/** Beyond that, the one that was silent for longest is forgotten, unless it is in the meta group. */
export const peersMax = 10_000;
/** Three broadcasts are missing. */
const silentMs = 35_000;
/** Until its next broadcast has come in any case. */
const askAgain = { afterMs: 500, times: 20 } as const;

/** How long a restart, or a server's own word, shows that it is catching up. */
const behindMs = 1500;

interface KnownPeer extends ReportedPeer {
  readonly features: readonly Feature[];
  readonly lastContactMs: number;
  isLeaving: boolean;
}

interface PeerTableParts {
  readonly js: JetStream;
  /** Of the cluster. */
  readonly name: string;
  readonly meta: Pick<MetaGroup, 'group' | 'hasCaughtUp'>;
  readonly remembered: RememberedPeers;
  readonly host: Pick<JetStreamClusterHost, 'otherClusters'>;
}

export class PeerTable {
  readonly self: PeerId;
  /** A server with JetStream is there that was unknown, offline, or another process. */
  onArrived: ((id: PeerId, isRestart: boolean) => void) | undefined;
  private readonly cluster: PeerTableParts;
  private readonly js: JetStream;
  private readonly client: InternalClient;
  private readonly own: Peer;
  private isSelfLeaving = false;
  /** When members of the meta group were last known to be catching up. */
  private readonly behind = new Map<PeerId, number>();
  private asking: Timer | undefined;
  private readonly listeners: InterestWatch;
  private greeting: Timer | undefined;
  /** In the order in which they were heard last. */
  private readonly heard = new Map<PeerId, KnownPeer>();

  constructor(cluster: PeerTableParts) {
    const { js } = cluster;
    const { deliverer, systemAccount, serverName } = js.host;
    this.cluster = cluster;
    this.js = js;
    this.self = nameHash(serverName);
    this.own = ownPeer(cluster);
    this.client = new InternalClient(deliverer, systemAccount);
    for (const subject of [statszSubject, this.inbox]) {
      this.client.subscribe(
        subject,
        (_subject, _reply, header, payload) => this.processStatsz(header, payload),
        '',
        scopes.others,
      );
    }
    for (const event of ['SHUTDOWN', 'LAMEDUCK']) {
      this.client.subscribe(`$SYS.SERVER.*.${event}`, (subject) =>
        this.processLeaving(tokenAt(subject, 3)),
      );
    }
    this.listeners = new InterestWatch(systemAccount);
    this.listeners.watch(statszSubject, () => {
      this.greeting ??= js.host.timers.after(0, () => this.greet());
    });
  }

  /**
   * A server that has restarted broadcasts as soon as a member can hear it. Until then that member takes it for gone, and if it stopped
   * too, it would conclude that the whole cluster stops, and move none of its consumers.
   */
  private greet(): void {
    this.greeting = undefined;
    if (this.members.every((id) => this.get(id) !== undefined)) return;
    this.client.publish(`$SYS.REQ.SERVER.${this.js.host.serverId}.STATSZ`, Buffer.alloc(0));
    this.ask();
  }

  private get inbox(): string {
    return `$JSC.R.${this.self}.STATSZ`;
  }

  get(id: PeerId): Peer | undefined {
    return id === this.self ? this.own : this.heard.get(id);
  }

  /** Empty: unknown. */
  nameOf(id: PeerId): string {
    return id === this.self ? this.own.name : (this.lastKnown(id)?.name ?? '');
  }

  hasFeature(id: PeerId, feature: Feature): boolean {
    return (id === this.self ? this.own : this.lastKnown(id))?.features?.includes(feature) === true;
  }

  private lastKnown(id: PeerId): RememberedPeer | undefined {
    return this.heard.get(id) ?? this.cluster.remembered.get(id);
  }

  /** The members, or what is known of them, may have changed. */
  remember(): void {
    const { meta, remembered } = this.cluster;
    // Before that, the list of members may be that of an empty or damaged log.
    if (meta.hasCaughtUp)
      void remembered.keep(this.members.flatMap((id) => this.lastKnown(id) ?? []));
  }

  /** Known to name no feature of tnatsd. */
  isForeign(id: PeerId): boolean {
    return this.heard.get(id)?.features.length === 0;
  }

  /** Known to be of this cluster, or of one that a gateway leads to: not behind a leaf node connection. */
  isInside(id: PeerId): boolean {
    const { name, host } = this.cluster;
    const cluster = this.get(id)?.cluster;
    return cluster !== undefined && (cluster === name || host.otherClusters().includes(cluster));
  }

  /** It has announced lame duck mode or its shutdown. */
  isLeaving(id: PeerId): boolean {
    return id === this.self ? this.isSelfLeaving : this.heard.get(id)?.isLeaving === true;
  }

  isOnline(id: PeerId): boolean {
    const peer = this.heard.get(id);
    if (peer === undefined) return id === this.self;
    return !peer.isLeaving && this.js.host.clock.monotonicMs() - peer.lastContactMs < silentMs;
  }

  /** Asks everybody now, instead of waiting for their broadcasts; again while the route to a member may be coming. */
  ask(times: number = askAgain.times): void {
    this.client.publish('$SYS.REQ.SERVER.PING.STATSZ', Buffer.alloc(0), { reply: this.inbox });
    this.asking?.clear();
    this.asking = this.js.host.timers.after(askAgain.afterMs, () => {
      if (times > 0 && this.members.some((id) => this.get(id) === undefined)) this.ask(times - 1);
    });
  }

  private get members(): readonly PeerId[] {
    return this.cluster.meta.group.core.members.peers;
  }

  close(): void {
    this.asking?.clear();
    this.listeners.close();
    this.greeting?.clear();
    this.client.close();
  }

  private processStatsz(header: Buffer | undefined, payload: Buffer): void {
    const reported = decodeStatsz(payload);
    const { domain, host } = this.js;
    if (reported === undefined || reported.name === host.serverName) return;
    if (domain !== '' && reported.domain !== '' && reported.domain !== domain) return;
    const id = nameHash(reported.name);
    const before = this.heard.get(id);
    const isSame = before?.serverId === reported.serverId;
    const wasThere = isSame && before.free !== undefined && this.isOnline(id);
    const isLeaving = isSame && before.isLeaving;
    if (before !== undefined && !isSame) this.processBehind(id);
    this.heard.delete(id);
    if (this.heard.size >= peersMax) this.forgetOldest();
    this.heard.set(id, {
      ...reported,
      features: decodeFeatures(header),
      lastContactMs: host.clock.monotonicMs(),
      isLeaving,
    });
    if (!wasThere || this.cluster.remembered.get(id) === undefined) this.remember();
    if (!wasThere && !isLeaving && reported.free !== undefined)
      this.onArrived?.(id, before !== undefined && (!isSame || before.free === undefined));
  }

  private forgetOldest(): void {
    const { members } = this;
    for (const id of this.heard.keys()) if (!members.includes(id) && this.heard.delete(id)) return;
  }

  processBehind(id: PeerId): void {
    if (this.members.includes(id)) this.behind.set(id, this.js.host.clock.monotonicMs());
  }

  /** It has restarted and its streams are not current yet, or its disk takes no more. */
  isBehind(id: PeerId): boolean {
    const heardMs = this.behind.get(id);
    return heardMs !== undefined && this.js.host.clock.monotonicMs() - heardMs < behindMs;
  }

  /** It may be this server. */
  processLeaving(serverId: string): void {
    if (serverId === this.js.host.serverId) this.isSelfLeaving = true;
    for (const peer of this.heard.values()) if (peer.serverId === serverId) peer.isLeaving = true;
  }
}

/** Always as it is now. */
function ownPeer(cluster: PeerTableParts): Peer {
  const { js } = cluster;
  const { host } = js;
  return {
    name: host.serverName,
    domain: js.domain,
    features: ownFeatures(host.options.jetstream),
    get cluster() {
      return cluster.name;
    },
    get tags() {
      return host.options.tags;
    },
    get limits() {
      return { file: js.maxStore, memory: js.maxMemory };
    },
    free: {
      get file() {
        return freeBytes(js.maxStore, js.usedStore, Number(js.reserved.file));
      },
      get memory() {
        return freeBytes(js.maxMemory, js.usedMemory, Number(js.reserved.memory));
      },
    },
  };
}
