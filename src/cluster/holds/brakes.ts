/**
 * A stream on another server cannot keep up. That server does not pause its connection to this one, which carries the messages of others
 * too. So this server pauses those of its own clients that publish to the stream. Their messages are passed on as usual.
 */
import type { Connection } from '../../connection/connection.ts';
import { Brake } from '../../deliver/brake.ts';
import { type BrakeOrder, brakeMs } from '../../deliver/holds.ts';
import { InternalClient } from '../../deliver/internal-client.ts';
import type { Timer } from '../../platform/clock.ts';
import { scopes } from '../../subject/subscription.ts';
import type { InboundMsg } from '../../wire/inbound-msg.ts';
import type { ClusterHost } from '../cluster-host.ts';

type HostView = Pick<ClusterHost, 'accounts' | 'deliverer' | 'clock' | 'timers'>;

interface Applied {
  readonly client: InternalClient;
  readonly brake: Brake;
  timer?: Timer;
  /** The order never goes back to the leaf node connection that it came from, where it would keep itself alive. */
  source?: Connection | undefined;
  /** Since then it has been in force without a break, by the monotonic clock. */
  sinceMs?: number | undefined;
}

const easing = { stepMs: 5, firstBytes: 64 << 10, lastBytes: 64 << 20, growth: 4 } as const;
/** From so many brakes on, leaf node connections cannot add any. */
const brakesMax = 10_000;

export class Brakes {
  private readonly host: HostView;
  private readonly applied = new Map<string, Applied>();

  constructor(host: HostView) {
    this.host = host;
  }

  /** It ends after `brakeMs`, unless the order is repeated. Returns false if it is not followed, as when it has lasted `limitMs`. */
  apply(order: BrakeOrder, source?: Connection, limitMs = Number.POSITIVE_INFINITY): boolean {
    const isOn = order.subjects.length > 0;
    const mayBegin = isOn && (source === undefined || this.applied.size < brakesMax);
    const applied = this.applied.get(order.key) ?? (mayBegin ? this.begin(order) : undefined);
    if (applied === undefined) return false;
    const nowMs = this.host.clock.monotonicMs();
    const ended = { ...order, subjects: [] };
    applied.source = source;
    applied.sinceMs = isOn ? (applied.sinceMs ?? nowMs) : undefined;
    applied.timer?.clear();
    if (isOn) applied.timer = this.host.timers.after(brakeMs, () => this.apply(ended, source));
    else this.ease(order.key, applied, easing.firstBytes);
    const isFollowed = nowMs - (applied.sinceMs ?? nowMs) < limitMs;
    applied.brake.allowedBytes = isFollowed ? 0 : Number.POSITIVE_INFINITY;
    applied.brake.follow(isFollowed ? order : ended);
    return isFollowed;
  }

  close(): void {
    for (const [key, applied] of this.applied) this.end(key, applied);
  }

  /** What paused clients have queued would arrive all at once, before the next order could stop it. So it passes in growing portions. */
  private ease(key: string, applied: Applied, bytes: number): void {
    applied.timer = this.host.timers.after(easing.stepMs, () => {
      if (bytes > easing.lastBytes) return this.end(key, applied);
      this.ease(key, applied, easing.growth * bytes);
      applied.brake.allowedBytes = bytes;
      applied.brake.release();
    });
  }

  private end(key: string, { timer, client, brake }: Applied): void {
    this.applied.delete(key);
    timer?.clear();
    client.close();
    brake.follow({ key, account: '', subjects: [] });
  }

  private begin({ key, account: name, subjects }: BrakeOrder): Applied | undefined {
    const account = this.host.accounts.get(name);
    if (account === undefined) return undefined;
    const client = new InternalClient(this.host.deliverer, account, true);
    const brake = new Brake(this.host.clock, { stopsAtOnce: true });
    const applied: Applied = { client, brake };
    const sink = (from: Connection | null, { size, hasReply }: InboundMsg): boolean => {
      if (from !== null && from !== applied.source) brake.note(from, size, hasReply);
      return false;
    };
    for (const subject of subjects)
      client.subscribeSink(subject, sink, '', () => false, scopes.here);
    this.applied.set(key, applied);
    return applied;
  }
}
