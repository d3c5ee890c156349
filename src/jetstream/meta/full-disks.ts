/**
 * Servers tell each other when their disks are full (store/disk-reserve.ts). A stream refuses messages if the disk of its leader is
 * full, or if no majority of its replicas has space. So a majority keeps its reserve, and can still commit a purge or a delete.
 *
 * A server that cannot store messages leaves all leading to the others. Its consumers would not even learn of new messages.
 */

import { utf8FromLatin1 } from '../../base/go-json.ts';
import type { PeerId } from '../../raft/words.ts';
import { DiskReserve } from '../../store/disk-reserve.ts';
import { StreamReplica } from '../replication/stream/stream-replica.ts';
import type { ClusterContext } from './cluster-context.ts';
import type { ClusterPart } from './cluster-part.ts';
import { majorityOf } from './majority.ts';
import { reportBehind, reportEveryMs } from './peers/comeback.ts';
import { UnfitLeadership } from './peers/unfit-leadership.ts';

type ClusterView = Pick<
  ClusterContext,
  'js' | 'self' | 'system' | 'meta' | 'peers' | 'groups' | 'delays' | 'assets' | 'add' | 'isStopped'
>;

/** The payload is the id of the server, a blank, and `full` or `free`. A full one repeats it. */
const subject = '$JSC.TNATSD.DISK';
const repeatMs = 1000;
const snapshotAfterMs = 1000;
const validMs = 10_000;
/** A disk that is only behind for a moment is no reason to hand over. */
const overrunMsMax = 2000;
const removal = /^\$JS\.API\.STREAM\.(?:PURGE|DELETE|UPDATE)\.([^.]+)$/;
const fullError = 'no space left on the disk, except the reserve for purges and deletes';

export class FullDisks implements ClusterPart {
  readonly reserve: DiskReserve;
  private readonly cluster: ClusterView;
  /** When each of the other servers has last said that its disk is full. */
  private readonly full = new Map<PeerId, number>();
  private readonly leadership: UnfitLeadership;
  private reportedMs = 0;
  private withdrewMs = 0;
  /** When the Raft logs were last seen to keep up. */
  private writableMs = Number.POSITIVE_INFINITY;
  /** The groups whose logs are about to be compacted. */
  private readonly compacting = new Set<string>();

  constructor(cluster: ClusterView) {
    const { js, system } = cluster;
    const { host, storeDir, committer } = js;
    this.cluster = cluster;
    this.leadership = cluster.add(new UnfitLeadership(cluster, 'badDisk'));
    this.reserve = new DiskReserve({
      host,
      directory: storeDir,
      usedBytes: () => js.usedStore,
      availableBytes: () => (js.hangError ? undefined : host.availableBytes?.(storeDir)),
      isOutOfSpace: () => committer.isOutOfSpace === true,
      onChecked: () => this.onChecked(),
    });
    system.subscribe(subject, (_subject, _reply, _header, payload) => this.onReport(payload));
  }

  /** Every server hears every API request, also if it cannot store the entry that follows. */
  onRequest(account: string, requested: string): void {
    const { js } = this.cluster;
    const name = js.lacksDiskSpace && removal.exec(requested)?.[1];
    const stream = name ? js.account(account)?.streams.get(utf8FromLatin1(name)) : undefined;
    if (stream === undefined) return;
    this.reserve.onRemovalAsked();
    if (stream.replica !== undefined) void this.compact(stream.replica.group.name);
  }

  /** The log still has the removed messages. A follower that is behind would have to store them before it reaches the removal. */
  private async compact(group: string): Promise<void> {
    const { groups, delays } = this.cluster;
    if (this.compacting.has(group)) return;
    this.compacting.add(group);
    const goesOn = await delays.wait(snapshotAfterMs);
    this.compacting.delete(group);
    if (goesOn) await groups.all.get(group)?.snapshots.take();
  }

  private onChecked(): void {
    const { js, self, system } = this.cluster;
    const { logger, clock } = js.host;
    const [isFull, wasFull] = [this.reserve.isFull, js.fullError !== undefined];
    js.fullError = isFull ? fullError : undefined;
    js.isDiskExhausted = this.reserve.isExhausted;
    if (isFull && !wasFull)
      logger.error(
        `JetStream has ${fullError}: purge or delete streams, or enlarge the volume of ${js.storeDir}`,
      );
    if (wasFull && !isFull) logger.notice('JetStream has space on the disk again');
    if (isFull !== wasFull || (isFull && clock.monotonicMs() - this.reportedMs >= repeatMs)) {
      this.reportedMs = clock.monotonicMs();
      system.publish(subject, Buffer.from(`${self} ${isFull ? 'full' : 'free'}`));
    }
    for (const [peer, atMs] of this.full)
      if (clock.monotonicMs() - atMs > validMs) this.full.delete(peer);
    this.apply();
  }

  private onReport(payload: Buffer): void {
    const { js, self, meta } = this.cluster;
    const [peer = '', state] = payload.toString('latin1', 0, 64).split(' ');
    // A report may come before the meta group is open.
    if (js.cluster === undefined || peer === self) return;
    if (state === 'full' && meta.group.core.members.peers.includes(peer))
      this.full.set(peer, js.host.clock.monotonicMs());
    else if (state === 'free') this.full.delete(peer);
    this.apply();
  }

  private apply(): void {
    const isAnyFull = this.reserve.isFull || this.full.size > 0;
    const { js, self, meta, peers, groups } = this.cluster;
    const nowMs = js.host.clock.monotonicMs();
    js.lacksDiskSpace = isAnyFull ? this.lacksSpace : undefined;
    if (!groups.isOverrun || nowMs < this.writableMs) this.writableMs = nowMs;
    if (this.cluster.isStopped) return;
    const isStalled = this.reserve.isExhausted || nowMs - this.writableMs >= overrunMsMax;
    const isUnfit = this.reserve.isFull || isStalled;
    if (isUnfit && nowMs - this.withdrewMs >= reportEveryMs) this.withdraw(isStalled, nowMs);
    const isBetter = (peer: PeerId): boolean =>
      peer !== self &&
      !this.full.has(peer) &&
      peers.table.isOnline(peer) &&
      !peers.table.isBehind(peer);
    this.leadership.leaveTo(isUnfit ? meta.group.core.members.peers.filter(isBetter) : []);
  }

  /** `isStalled`: its replicas no longer get new messages, so their readers have to go elsewhere. */
  private withdraw(isStalled: boolean, nowMs: number): void {
    this.withdrewMs = nowMs;
    reportBehind(this.cluster, isStalled);
    if (!isStalled) return;
    for (const { replica } of this.cluster.assets.all())
      if (replica instanceof StreamReplica) replica.reads.leaveToOthers();
  }

  private readonly lacksSpace = (account: string, stream: string): boolean => {
    const { js, peers } = this.cluster;
    if (this.reserve.isFull) return true;
    const members = js.account(account)?.streams.get(stream)?.replica?.group.core.members.peers;
    if (members?.some((peer) => this.full.has(peer)) !== true) return false;
    const able = members.filter((peer) => !this.full.has(peer) && peers.table.isOnline(peer));
    return able.length < majorityOf(members.length);
  };

  stop(): void {
    void this.reserve.stop();
  }
}
