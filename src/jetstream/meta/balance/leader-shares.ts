/** How many of the busy, replicated streams each server leads while a plan is made. */
import type { PeerId } from '../../../raft/words.ts';
import type { LoadedGroup } from './plan-types.ts';

const counts = ({ consumer, peers, leaderLoad }: LoadedGroup): boolean =>
  consumer === undefined && peers.length > 1 && leaderLoad > 0;

export class LeaderShares {
  private readonly serverCount: number;
  private readonly led = new Map<PeerId, number>();
  private total = 0;

  constructor(serverCount: number) {
    this.serverCount = serverCount;
  }

  count(group: LoadedGroup): void {
    if (!counts(group)) return;
    this.total++;
    this.add(group.leader, 1);
  }

  /** Whether `from` still leads about its share after it has given up its part in this group. */
  canSpare(group: LoadedGroup, from: PeerId): boolean {
    if (group.leader !== from || !counts(group)) return true;
    return this.led.get(from)! > Math.round(this.total / this.serverCount);
  }

  pass(group: LoadedGroup, from: PeerId, to: PeerId): void {
    if (group.leader !== from || !counts(group)) return;
    this.add(from, -1);
    this.add(to, 1);
  }

  private add(peer: PeerId, count: number): void {
    this.led.set(peer, (this.led.get(peer) ?? 0) + count);
  }
}
