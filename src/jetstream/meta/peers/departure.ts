/**
 * Before a server stops, its consumers with one replica move to other servers of their streams. Every watcher of a bucket is one.
 * Backups that are being read from it get the same time to finish, and so do groups that are
 * growing to three replicas, and have no majority without it yet.
 *
 * The server repeats its request until it stops. So it also reaches a meta leader that is new, or has missed its announcement.
 */

import { listOf, parseObject, textOf } from '../../../base/foreign-json.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { ClusterContext } from '../cluster-context.ts';
import { type Movable, movableConsumers, vacate, vacatingMax } from './vacate-server.ts';

type ClusterView = Pick<
  ClusterContext,
  'js' | 'self' | 'system' | 'meta' | 'peers' | 'delays' | 'isStopped' | 'assets'
>;

/** Takes a `LeaveRequest` as JSON, and has no response. All servers listen. */
const leaveSubject = '$JSC.TNATSD.LEAVE';

interface LeaveRequest {
  readonly peer: PeerId;
  readonly serverId: string;
  /** It has consumers that are to begin their moves. */
  readonly vacate: boolean;
  /** The groups of those for which a client is waiting. No others begin to move before these. */
  readonly urgent: readonly string[];
}

export const departureTimes = {
  /** Before the first request, so that servers which stop together hear of each other, and between two requests. */
  busyMs: 100,
  idleMs: 1000,
  /** If no move has finished for this long, the urgent ones no longer hold up the others. */
  stuckMs: 1000,
  /** How long a shutdown waits at most, without and with lame duck mode before it. */
  shutdownMs: 2000,
  lameDuckMs: 10_000,
  /** No move begins this close to the end. */
  lastMovesMs: 700,
} as const;

export class Departure {
  private readonly cluster: ClusterView;
  private hasBegun = false;
  /** Until then, lame duck mode keeps waiting as long as moves finish or a backup runs. */
  private latestMs = 0;
  private endMs = Number.POSITIVE_INFINITY;

  constructor(cluster: ClusterView) {
    this.cluster = cluster;
    cluster.system.subscribe(leaveSubject, (_subject, _reply, _header, payload) =>
      this.processLeave(payload),
    );
  }

  private get nowMs(): number {
    return this.cluster.js.host.clock.monotonicMs();
  }

  /** Lame duck mode begins. */
  begin(): void {
    if (this.hasBegun) return;
    this.hasBegun = true;
    if (this.endMs === Number.POSITIVE_INFINITY)
      this.latestMs = this.nowMs + Number(this.cluster.js.host.options.lameDuckDurationNs) / 1e6;
    this.cluster.peers.table.processLeaving(this.cluster.js.host.serverId);
    void this.keepAsking();
  }

  /** The shutdown begins. Resolves when the consumers have moved, or the time is up. Undefined: there is nothing to wait for. */
  finish(): Promise<void> | undefined {
    this.endMs = this.nowMs + departureTimes.shutdownMs;
    this.prolong();
    if (this.remaining().length === 0 && !this.hasBackups() && !this.isGrowing()) return undefined;
    this.begin();
    return this.awaitEnd();
  }

  private prolong(): void {
    const wantedMs = Math.min(this.nowMs + departureTimes.lameDuckMs, this.latestMs);
    this.endMs = Math.max(this.endMs, wantedMs);
  }

  private async awaitEnd(): Promise<void> {
    const { delays, js } = this.cluster;
    const { logger } = js.host;
    let left = this.remaining().length;
    if (left > 0) logger.notice('JetStream is moving consumers with one replica to other servers');
    if (this.hasBackups()) logger.notice('JetStream is waiting for backups to finish');
    while (this.nowMs < this.endMs && (await delays.wait(departureTimes.busyMs))) {
      const { length } = this.remaining();
      const isNeeded = this.hasBackups() || this.isGrowing();
      if (length === 0 && !isNeeded) return;
      if (length < left || isNeeded) this.prolong();
      left = length;
    }
    if (left === 0) return;
    logger.warn(
      `JetStream consumers that have not moved in time are unavailable until this server is back: ${left}`,
    );
  }

  private hasBackups(): boolean {
    return [...this.cluster.assets.all()].some(({ stream }) => stream.backups > 0);
  }

  private isGrowing(): boolean {
    const { assets, meta, self, peers } = this.cluster;
    return [...assets.all()].some(({ assignment, replica }) => {
      const desired = meta.applied.current(assignment)?.group.desired;
      if (desired === undefined || desired.scale_down) return false;
      const members = replica?.group.core.members.peers ?? [self];
      const others = desired.peers.filter((peer) => peer !== self && peers.table.isOnline(peer));
      return members.length < 3 && members.includes(self) && others.length >= 2;
    });
  }

  private remaining(): Movable[] {
    const { meta, peers, self, isStopped } = this.cluster;
    if (isStopped || !meta.hasCaughtUp) return [];
    const { leader } = meta.group.core;
    if (leader !== '' && !peers.table.hasFeature(leader, 'safe_moves')) return [];
    return movableConsumers(peers.planner, meta.applied, self);
  }

  private async keepAsking(): Promise<void> {
    const { delays, system, self, js } = this.cluster;
    const { busyMs, idleMs, lastMovesMs, stuckMs } = departureTimes;
    let isBusy = true;
    let progress = { left: 0, atMs: 0 };
    while (!this.cluster.isStopped && (await delays.wait(isBusy ? busyMs : idleMs))) {
      const remaining = this.nowMs < this.endMs - lastMovesMs ? this.remaining() : [];
      if (remaining.length !== progress.left)
        progress = { left: remaining.length, atMs: this.nowMs };
      const isStuck = this.nowMs - progress.atMs > stuckMs;
      const urgent = remaining
        .filter((one) => !isStuck && this.hasClient(one))
        .slice(0, vacatingMax)
        .map(({ consumer }) => consumer.group.name);
      isBusy = remaining.length > 0;
      const request: LeaveRequest = {
        peer: self,
        serverId: js.host.serverId,
        vacate: isBusy,
        urgent,
      };
      system.publish(leaveSubject, Buffer.from(JSON.stringify(request)));
    }
  }

  /** Each list of a bucket's keys leaves a consumer behind, so most may be of no use. */
  private hasClient({ consumer }: Movable): boolean {
    const leader = this.cluster.assets.of(consumer)?.consumer?.leader;
    return leader?.push?.active === true || leader?.pull?.hasWaiting() === true;
  }

  private processLeave(payload: Buffer): void {
    const { meta, peers, js, isStopped } = this.cluster;
    const request = parseObject(payload.toString()) ?? {};
    const [peer, serverId] = [textOf(request.peer), textOf(request.serverId)];
    if (serverId !== js.host.serverId) peers.table.processLeaving(serverId);
    if (isStopped || !meta.leads || request.vacate !== true || !peers.table.isLeaving(peer)) return;
    const urgent = new Set(listOf(request.urgent));
    const movable = movableConsumers(peers.planner, meta.proposed, peer).filter(
      ({ consumer }) => urgent.size === 0 || urgent.has(consumer.group.name),
    );
    for (const op of vacate(peers.planner, movable)) meta.propose(op);
  }
}
