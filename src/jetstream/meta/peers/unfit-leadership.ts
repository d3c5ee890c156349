/**
 * A server that is slow, whose clock is wrong, or whose disk takes no more, does not lead a group in which a better server can. It is still safe
 * for it to lead where the others are down or damaged, and it does when a group stays without a leader.
 */
import { nameHash } from '../../../base/name-hash.ts';
import type { Timer } from '../../../platform/clock.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { RaftGroup } from '../../replication/driver/raft-group.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { ClusterPart, LocalAsset } from '../cluster-part.ts';
import { accountOf } from '../group/assignment.ts';
import { isReadyToLead } from './step-down.ts';

type ClusterView = Pick<ClusterContext, 'js' | 'assets' | 'meta' | 'self' | 'groups'>;

const lookEveryMs = 1000;
/** In looks. With the time after which `hearsLeader` ends, `leaderless` is longer than an election, and `led` is longer than a caretaker is heard. */
const looks = { leaderless: 8, led: 4, ofNewGroup: 5, ofRescue: 60 } as const;

interface Watch {
  /** For so many more looks it may lead. */
  excused: number;
  /** Looks without a leader since the group was last led steadily, and looks in a row with one. */
  leaderless: number;
  led: number;
}

/**
 * A new leader serves only when all earlier entries are committed. If full disks prevent that, the old one has to stay, or nobody
 * would refuse messages and take a purge.
 */
function commitsAll({ core, changes }: RaftGroup): Promise<boolean> {
  const { lastIndex } = core;
  return changes.until(() => core.commitIndex >= lastIndex, lookEveryMs / 2);
}

export class UnfitLeadership implements ClusterPart {
  private readonly cluster: ClusterView;
  private readonly reason: 'wrongClock' | 'badDisk' | 'slow';
  /** The groups that it leads, and that wait for their handover. */
  private readonly waiting = new Set<RaftGroup>();
  private watches = new WeakMap<RaftGroup, Watch>();
  private better: readonly PeerId[] = [];
  private timer: Timer | undefined;

  constructor(cluster: ClusterView, reason: UnfitLeadership['reason']) {
    this.cluster = cluster;
    this.reason = reason;
  }

  /** `better` names the servers that lead instead of this one. It is empty while this server is fit. */
  leaveTo(better: readonly PeerId[]): void {
    if (better.join() === this.better.join()) return;
    this.better = better;
    this.eachGroup((group, asset) => this.update(group, asset));
    if (better.length > 0) {
      const look = (): void => this.eachGroup((group, asset) => this.look(group, asset));
      this.timer ??= this.cluster.js.host.timers.every(lookEveryMs, look);
      return;
    }
    this.stop();
    this.watches = new WeakMap();
  }

  onAssetChange(asset: LocalAsset): void {
    if (asset.replica !== undefined && this.better.length > 0)
      this.update(asset.replica.group, asset);
  }

  stop(): void {
    this.timer?.clear();
    this.timer = undefined;
    this.waiting.clear();
  }

  private eachGroup(visit: (group: RaftGroup, asset?: LocalAsset) => void): void {
    const { assets, meta } = this.cluster;
    visit(meta.group);
    for (const asset of assets.all())
      if (asset.replica !== undefined) visit(asset.replica.group, asset);
  }

  private watchOf(group: RaftGroup, asset: LocalAsset | undefined): Watch {
    let watch = this.watches.get(group);
    if (watch === undefined) {
      // A new group waits for its preferred leader, and would have none for seconds.
      const isAwaited =
        asset?.assignment.group.preferred === this.cluster.self && group.core.term === 0;
      const excused = isAwaited ? looks.ofNewGroup : 0;
      watch = { excused, leaderless: 0, led: 0 };
      this.watches.set(group, watch);
    }
    return watch;
  }

  /** A group that is being moved may need this very server as its leader. */
  private abstains(group: RaftGroup, asset: LocalAsset | undefined): boolean {
    const watch = this.watchOf(group, asset);
    const isNeeded = watch.excused > 0 || asset?.assignment.group.desired !== undefined;
    return !isNeeded && this.better.some((peer) => group.core.members.peers.includes(peer));
  }

  private update(group: RaftGroup, asset: LocalAsset | undefined): void {
    const holds = this.abstains(group, asset);
    if (holds === group.standing.has(this.reason)) return;
    if (!holds || !group.leads) void group.abstain(this.reason, holds);
    else if (!this.waiting.has(group)) {
      this.waiting.add(group);
      void this.cluster.groups.inTurn(group, async () => {
        const mayGo = !this.isRefusing(asset) || (await commitsAll(group));
        if (this.waiting.delete(group) && mayGo && this.abstains(group, asset))
          await group.abstain(this.reason, true, this.successorOf(group, asset));
      });
    }
  }

  /** Whether it is a stream that refuses messages because disks are full. */
  private isRefusing(asset: LocalAsset | undefined): boolean {
    if (asset?.assignment.kind !== 'stream') return false;
    return (
      this.cluster.js.lacksDiskSpace?.(accountOf(asset.assignment), asset.stream.name) === true
    );
  }

  /** Streams are spread over the better servers, and their consumers go with them. Empty: none of these is ready. */
  private successorOf(group: RaftGroup, asset: LocalAsset | undefined): PeerId {
    const nowMs = this.cluster.js.host.clock.monotonicMs();
    const ready = this.better.filter(
      (peer) =>
        group.core.members.peers.includes(peer) && isReadyToLead(group, peer, nowMs, asset?.stream),
    );
    return ready[nameHash(asset?.stream.name ?? '').charCodeAt(0) % ready.length] ?? '';
  }

  private look(group: RaftGroup, asset: LocalAsset | undefined): void {
    const watch = this.watchOf(group, asset);
    watch.led = group.hearsLeader || group.leads ? watch.led + 1 : 0;
    if (watch.led >= looks.led) watch.leaderless = 0;
    else if (watch.led === 0) watch.leaderless++;
    const rescues = group.standing.has(this.reason) && watch.leaderless >= looks.leaderless;
    if (rescues) watch.excused = looks.ofRescue;
    else if (watch.excused > 1 || (watch.excused === 1 && this.mayLeave(group, asset)))
      watch.excused--;
    this.update(group, asset);
    if (rescues) group.act((core, atMs) => core.campaignSoon(atMs));
  }

  /** Another server leads, or a better one is ready to. */
  private mayLeave(group: RaftGroup, asset: LocalAsset | undefined): boolean {
    if (!group.leads) return group.core.leader !== '';
    const nowMs = this.cluster.js.host.clock.monotonicMs();
    return this.better.some((peer) => isReadyToLead(group, peer, nowMs, asset?.stream));
  }
}
