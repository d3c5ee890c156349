/**
 * A stream on another server cannot keep up. That server does not pause its connection to this one, which carries the messages of others
 * too. So this server pauses those of its own clients that publish to the stream. Their messages are passed on as usual.
 */
import { isTexts, type Json, textOf } from '../../base/foreign-json.ts';
import type { Connection } from '../../connection/connection.ts';
import { Brake } from '../../deliver/brake.ts';
import { type BrakeOrder, brakeMs, holdKeyForm } from '../../deliver/holds.ts';
import { InternalClient } from '../../deliver/internal-client.ts';
import type { Timer } from '../../platform/clock.ts';
import { scopes } from '../../subject/subscription.ts';
import { isValidSubject } from '../../subject/validate.ts';
import type { InboundMsg } from '../../wire/inbound-msg.ts';
import type { ClusterHost } from '../cluster-host.ts';

export type BrakesHost = Pick<ClusterHost, 'accounts' | 'deliverer' | 'clock' | 'timers'>;

interface Applied {
  readonly client: InternalClient;
  readonly brake: Brake;
  timer: Timer | undefined;
}

const easing = { stepMs: 5, firstBytes: 64 << 10, lastBytes: 64 << 20, growth: 4 } as const;

export class Brakes {
  private readonly host: BrakesHost;
  private readonly source: Connection | null;
  private readonly applied = new Map<string, Applied>();

  /** Orders never go back to their `source`, where they would keep themselves alive. */
  constructor(host: BrakesHost, source: Connection | null = null) {
    this.host = host;
    this.source = source;
  }

  /** It ends after `brakeMs`, unless the order is repeated. */
  apply(order: BrakeOrder): void {
    const isOn = order.subjects.length > 0;
    const applied = this.applied.get(order.key) ?? (isOn ? this.begin(order) : undefined);
    if (applied === undefined) return;
    applied.timer?.clear();
    if (isOn)
      applied.timer = this.host.timers.after(brakeMs, () => this.apply({ ...order, subjects: [] }));
    else this.ease(order.key, applied, easing.firstBytes);
    applied.brake.allowedBytes = 0;
    applied.brake.follow(order);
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
    const sink = (from: Connection | null, { size, hasReply }: InboundMsg): boolean => {
      if (from !== null && from !== this.source) brake.note(from, size, hasReply);
      return false;
    };
    for (const subject of subjects)
      client.subscribeSink(subject, sink, '', () => false, scopes.here);
    const applied = { client, brake, timer: undefined };
    this.applied.set(key, applied);
    return applied;
  }
}

export function decodeBrake({ key, account, subjects, isUrgent }: Json): BrakeOrder | undefined {
  const isValid =
    holdKeyForm.test(textOf(key)) &&
    isTexts(subjects) &&
    subjects.every((one) => isValidSubject(one));
  if (!isValid) return undefined;
  return { key: textOf(key), account: textOf(account), subjects, isUrgent: isUrgent === true };
}
