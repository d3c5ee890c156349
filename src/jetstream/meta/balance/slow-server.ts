/**
 * A server that still answers heartbeats is never replaced by an election, however slow it is. So it measures itself, and leaves
 * the lead to faster servers (slowness.ts).
 *
 * Its delay is the longest of three times:
 *
 * - The shortest round trip of its pulses to any other server. A slow peer lengthens only the round trip to that peer, but a slow link
 *   here lengthens all of them.
 * - The time that its Raft logs wait for the disk.
 * - How late a timer fires. A server that runs in short bursts has fast round trips within them, while its clients wait in between.
 */
import type { Timer } from '../../../platform/clock.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { ClusterPart } from '../cluster-part.ts';
import { reportBehind } from '../peers/comeback.ts';
import { UnfitLeadership } from '../peers/unfit-leadership.ts';
import { Slowness } from './slowness.ts';

type ClusterView = Pick<
  ClusterContext,
  'js' | 'self' | 'system' | 'meta' | 'peers' | 'groups' | 'assets' | 'add'
>;

const lookEveryMs = 1000;
/** Steps of the golden ratio spread the probes evenly over the interval, so they cannot fall in step with regular stalls. */
const probeStepMs = 618;

export class SlowServer implements ClusterPart {
  private readonly cluster: ClusterView;
  private readonly slowness = new Slowness();
  private readonly leadership: UnfitLeadership;
  private readonly timer: Timer;
  /** How long the last wait for the disk took, and when the present one began. */
  private diskMs = 0;
  private diskSinceMs: number | undefined;
  private probe: Timer | undefined;
  private probeAfterMs = 0;
  private lateMs = 0;

  constructor(cluster: ClusterView) {
    this.cluster = cluster;
    this.leadership = cluster.add(new UnfitLeadership(cluster, 'slow'));
    this.timer = cluster.js.host.timers.every(lookEveryMs, () => this.look());
  }

  /** It leaves the lead to others. */
  get isRelieved(): boolean {
    return this.slowness.better.length > 0;
  }

  private look(): void {
    const { cluster, slowness, isRelieved } = this;
    const { pulses } = cluster.groups;
    const { table } = cluster.peers;
    if (pulses === undefined) return;
    const nowMs = cluster.js.host.clock.monotonicMs();
    const timings = pulses.timings();
    const roundTrips = timings.map(({ roundTripMs }) => roundTripMs);
    const networkMs = roundTrips.length === 0 ? 0 : Math.min(...roundTrips);
    const offers = timings.filter(
      ({ peer }) => table.isOnline(peer) && !table.isLeaving(peer) && !table.isBehind(peer),
    );
    const delayMs = Math.max(networkMs, this.sampleDisk(nowMs), this.sampleLateness(nowMs));
    slowness.note(delayMs, offers, nowMs, pulses.allowanceMs);
    pulses.offerMs = slowness.offerMs;
    if (this.isRelieved !== isRelieved) this.log();
    if (this.isRelieved) reportBehind(cluster);
    this.leadership.leaveTo(slowness.better);
  }

  /** A disk that refuses writes is not slow; full-disks.ts looks after it. */
  private sampleDisk(nowMs: number): number {
    const { groups, js } = this.cluster;
    if (groups.error !== undefined) return 0;
    if (this.diskSinceMs !== undefined) return nowMs - this.diskSinceMs;
    const { diskMs } = this;
    this.diskSinceMs = nowMs;
    groups.whenStored(() => {
      this.diskMs = js.host.clock.monotonicMs() - nowMs;
      this.diskSinceMs = undefined;
    });
    return diskMs;
  }

  /** Returns how late the last probe was, and starts the next one. */
  private sampleLateness(nowMs: number): number {
    const { clock, timers } = this.cluster.js.host;
    this.probeAfterMs = (this.probeAfterMs + probeStepMs) % lookEveryMs;
    const dueMs = nowMs + this.probeAfterMs;
    this.probe?.clear();
    this.probe = timers.after(this.probeAfterMs, () => {
      this.lateMs = clock.monotonicMs() - dueMs;
    });
    return this.lateMs;
  }

  private log(): void {
    const { logger } = this.cluster.js.host;
    const { better, medianMs } = this.slowness;
    const names = better.map((peer) => this.cluster.peers.table.nameOf(peer)).join(', ');
    if (better.length === 0) logger.notice('JetStream may lead streams and consumers again');
    else {
      logger.warn(
        `JetStream transfers its leaders to ${names}, because this server needs ${Math.round(medianMs)} ms to respond or to sync: ` +
          'check its processor, disk and network',
      );
    }
  }

  stop(): void {
    this.timer.clear();
    this.probe?.clear();
  }
}
