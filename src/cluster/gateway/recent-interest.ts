/**
 * Subscriptions that are less than two seconds old, so that another cluster may not know of them. A request with such
 * a reply subject names the server to which the reply must go. As in nats-server.
 */
import type { Account } from '../../account/account.ts';
import { RecentMap } from '../../base/recent-map.ts';
import type { Clock } from '../../platform/clock.ts';
import type { QueueMatch } from '../../subject/match-result.ts';
import type { Subscription } from '../../subject/subscription.ts';
import type { InboundMsg } from '../../wire/inbound-msg.ts';

const recentMs = 2000;
/** After a storm of subscriptions the oldest are taken for known. */
const recentMax = 262_144;

export class RecentInterest {
  private readonly clock: Clock;
  private readonly subs = new RecentMap<Subscription, true>(recentMs, recentMax);

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** A subscription came (`change` above 0) or went. */
  note(sub: Subscription, change: number): void {
    if (change > 0) this.subs.set(sub, true, this.clock.monotonicMs());
    else this.subs.delete(sub);
  }

  /** Is the reply subject that of a new subscription? */
  covers(account: Account, { buffer, replyStart, replyEnd }: InboundMsg): boolean {
    const { subs } = this;
    if (subs.size === 0) return false;
    const nowMs = this.clock.monotonicMs();
    const isRecent = (sub: Subscription): boolean => subs.get(sub, nowMs) === true;
    const inGroup = ({ members, remotes }: QueueMatch): boolean =>
      members.subs.some(isRecent) || remotes.some(isRecent);
    const { sublist } = account;
    const matched = sublist.matchUncached(buffer, replyStart, replyEnd);
    const found =
      matched.plain.subs.some(isRecent) ||
      matched.remotes.some(isRecent) ||
      matched.groups.some(inGroup);
    sublist.release(matched);
    return found;
  }
}
