/**
 * A stream on another server cannot keep up. That server does not pause its connection to this one, which carries the messages of others
 * too. So this server pauses those of its own clients that publish to the stream. Their messages are passed on as usual.
 */
import type { Connection } from '../../connection/connection.ts';
import { type BrakeOrder, brakeMs } from '../../deliver/holds.ts';
import { InternalClient } from '../../deliver/internal-client.ts';
import type { Timer } from '../../platform/clock.ts';
import { scopes } from '../../subject/subscription.ts';
import type { ClusterHost } from '../cluster-host.ts';

type HostView = Pick<ClusterHost, 'accounts' | 'deliverer' | 'timers'>;

interface Brake {
  readonly client: InternalClient;
  readonly paused: Set<Connection>;
  timer: Timer | undefined;
}

export class Brakes {
  private readonly host: HostView;
  private readonly brakes = new Map<string, Brake>();

  constructor(host: HostView) {
    this.host = host;
  }

  /** It ends after `brakeMs`, unless the order is repeated. */
  apply(order: BrakeOrder): void {
    const isOn = order.subjects.length > 0;
    const brake = this.brakes.get(order.key) ?? (isOn ? this.begin(order) : undefined);
    if (brake === undefined) return;
    brake.timer?.clear();
    if (isOn) brake.timer = this.host.timers.after(brakeMs, () => this.end(order.key, brake));
    else this.end(order.key, brake);
  }

  close(): void {
    for (const [key, brake] of this.brakes) this.end(key, brake);
  }

  private begin({ key, account: name, subjects }: BrakeOrder): Brake | undefined {
    const account = this.host.accounts.get(name);
    if (account === undefined) return undefined;
    const client = new InternalClient(this.host.deliverer, account, true);
    const paused = new Set<Connection>();
    const sink = (from: Connection | null): boolean => {
      if (from === null || from.link || paused.has(from)) return false;
      paused.add(from);
      from.hold();
      return false;
    };
    for (const subject of subjects)
      client.subscribeSink(subject, sink, '', () => false, scopes.here);
    const brake = { client, paused, timer: undefined };
    this.brakes.set(key, brake);
    return brake;
  }

  private end(key: string, { client, paused, timer }: Brake): void {
    this.brakes.delete(key);
    timer?.clear();
    client.close();
    for (const connection of paused) connection.release();
  }
}
