/**
 * A server whose clock is wrong does not lead a group in which a server with a right clock can. It works with the cluster's
 * time, so it is safe for it to lead where the others are down or damaged, and it does when a group stays without a leader.
 */
import type { Timer } from '../../../platform/clock.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { RaftGroup } from '../../replication/driver/raft-group.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { ClusterPart, LocalAsset } from '../cluster-part.ts';

type ClusterView = Pick<ClusterContext, 'js' | 'assets' | 'meta' | 'self'>;

const reason = 'wrong clock';
const lookEveryMs = 1000;
/** A leader that was not heard for so long counts as none. */
const silentMs = 2500;
/** In looks. With `silentMs`, `leaderless` is longer than an election, and `led` is longer than a caretaker is heard. */
const looks = { leaderless: 8, led: 4, ofNewGroup: 5, ofRescue: 60 } as const;

interface Standing {
  isAside: boolean;
  /** For so many more looks it may lead. */
  excused: number;
  /** Looks without a leader since the group was last led steadily, and looks in a row with one. */
  leaderless: number;
  led: number;
}

export class ClockLeadership implements ClusterPart {
  private readonly cluster: ClusterView;
  private standings = new WeakMap<RaftGroup, Standing>();
  private better: readonly PeerId[] = [];
  private timer: Timer | undefined;

  constructor(cluster: ClusterView) {
    this.cluster = cluster;
  }

  /** `better` names the servers that lead instead of this one. It is empty while this server's clock is right. */
  leaveTo(better: readonly PeerId[]): void {
    if (better.length === 0 && this.better.length === 0) return;
    this.better = better;
    this.eachGroup((group, asset) => this.update(group, asset));
    if (better.length > 0) {
      const look = (): void => this.eachGroup((group, asset) => this.look(group, asset));
      this.timer ??= this.cluster.js.host.timers.every(lookEveryMs, look);
      return;
    }
    this.stop();
    this.standings = new WeakMap();
  }

  onAssetChange(asset: LocalAsset): void {
    if (asset.replica !== undefined && this.better.length > 0)
      this.update(asset.replica.group, asset);
  }

  stop(): void {
    this.timer?.clear();
    this.timer = undefined;
  }

  private eachGroup(visit: (group: RaftGroup, asset?: LocalAsset) => void): void {
    const { assets, meta } = this.cluster;
    visit(meta.group);
    for (const asset of assets.all())
      if (asset.replica !== undefined) visit(asset.replica.group, asset);
  }

  private standingOf(group: RaftGroup, asset: LocalAsset | undefined): Standing {
    let standing = this.standings.get(group);
    if (standing === undefined) {
      // A new group waits for its preferred leader, and would have none for seconds.
      const isAwaited =
        asset?.assignment.group.preferred === this.cluster.self && group.core.term === 0;
      const excused = isAwaited ? looks.ofNewGroup : 0;
      standing = { isAside: false, excused, leaderless: 0, led: 0 };
      this.standings.set(group, standing);
    }
    return standing;
  }

  /** A group that is being moved may need this very server as its leader. */
  private update(group: RaftGroup, asset: LocalAsset | undefined): void {
    const standing = this.standingOf(group, asset);
    const isNeeded = standing.excused > 0 || asset?.assignment.group.desired !== undefined;
    const holds = !isNeeded && this.better.some((peer) => group.core.members.peers.includes(peer));
    if (holds === standing.isAside) return;
    standing.isAside = holds;
    void group.standAside(reason, holds);
  }

  private look(group: RaftGroup, asset: LocalAsset | undefined): void {
    const standing = this.standingOf(group, asset);
    const nowMs = this.cluster.js.host.clock.monotonicMs();
    const isLed = group.core.leader !== '' && nowMs - group.lastContactMs < silentMs;
    standing.led = isLed || group.leads ? standing.led + 1 : 0;
    if (standing.led >= looks.led) standing.leaderless = 0;
    else if (standing.led === 0) standing.leaderless++;
    const rescues = standing.isAside && standing.leaderless >= looks.leaderless;
    if (rescues) standing.excused = looks.ofRescue;
    else if (standing.excused > 1 || (standing.excused === 1 && this.mayLeave(group, asset, nowMs)))
      standing.excused--;
    this.update(group, asset);
    if (rescues) group.act((core, atMs) => core.campaignSoon(atMs));
  }

  /** Another server leads, or one with a right clock is ready to. */
  private mayLeave(group: RaftGroup, asset: LocalAsset | undefined, nowMs: number): boolean {
    if (!group.leads) return group.core.leader !== '';
    return this.better.some(
      (peer) => group.core.isCaughtUp(peer, nowMs) && !asset?.stream.replica?.lagOf(peer),
    );
  }
}
