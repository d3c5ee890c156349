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

type HostView = Pick<ClusterHost, 'accounts' | 'deliverer' | 'clock' | 'timers'>;

interface Applied {
  readonly client: InternalClient;
  readonly brake: Brake;
  timer: Timer | undefined;
}

export class Brakes {
  private readonly host: HostView;
  private readonly applied = new Map<string, Applied>();

  constructor(host: HostView) {
    this.host = host;
  }

  /** It ends after `brakeMs`, unless the order is repeated. */
  apply(order: BrakeOrder): void {
    const isOn = order.subjects.length > 0;
    const applied = this.applied.get(order.key) ?? (isOn ? this.begin(order) : undefined);
    if (applied === undefined) return;
    applied.timer?.clear();
    if (isOn)
      applied.timer = this.host.timers.after(brakeMs, () => this.apply({ ...order, subjects: [] }));
    else {
      this.applied.delete(order.key);
      applied.client.close();
    }
    applied.brake.follow(order);
  }

  close(): void {
    for (const key of this.applied.keys()) this.apply({ key, account: '', subjects: [] });
  }

  private begin({ key, account: name, subjects }: BrakeOrder): Applied | undefined {
    const account = this.host.accounts.get(name);
    if (account === undefined) return undefined;
    const client = new InternalClient(this.host.deliverer, account, true);
    const brake = new Brake(this.host.clock);
    const sink = (from: Connection | null, { size }: InboundMsg): boolean => {
      if (from !== null) brake.note(from, size);
      return false;
    };
    for (const subject of subjects)
      client.subscribeSink(subject, sink, '', () => false, scopes.here);
    const applied = { client, brake, timer: undefined };
    this.applied.set(key, applied);
    return applied;
  }
}

export function decodeBrake({ key, account, subjects }: Json): BrakeOrder | undefined {
  const isValid =
    holdKeyForm.test(textOf(key)) &&
    isTexts(subjects) &&
    subjects.every((one) => isValidSubject(one));
  return isValid ? { key: textOf(key), account: textOf(account), subjects } : undefined;
}
