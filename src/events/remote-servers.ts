/**
 * The other servers of the system. Whoever tells its numbers or its accounts' connections is there; whoever says that
 * it goes, or says nothing for long, is gone, and what it told of connections with it.
 */
import type { Timer } from '../platform/clock.ts';
import type { EventsHost } from './events-host.ts';

/** More are not followed. */
export const remoteServersMax = 10_000;
const sweepMs = 90_000;
const silentMs = 150_000;

interface RemoteServer {
  /** Number of its last event. */
  seq: number;
  heardMs: number;
  /** See `isMemberBehindLeaf`. */
  isMember: boolean;
}

export class RemoteServers {
  private readonly host: EventsHost;
  private readonly onNew: () => void;
  private readonly servers = new Map<string, RemoteServer>();
  private timer: Timer | undefined;

  constructor(host: EventsHost, onNew: () => void) {
    this.host = host;
    this.onNew = onNew;
  }

  get size(): number {
    return this.servers.size;
  }

  /** False: it is not followed. */
  hear(id: string, seq: number): boolean {
    const heardMs = this.host.clock.monotonicMs();
    const known = this.servers.get(id);
    if (known === undefined) {
      if (this.servers.size >= remoteServersMax) return false;
      this.servers.set(id, { seq, heardMs, isMember: false });
      this.timer ??= this.host.timers.after(sweepMs, () => this.sweep());
      this.onNew();
      return true;
    }
    if (seq <= known.seq) {
      this.host.logger.error(
        `Received out of order remote server update from: ${JSON.stringify(id)}`,
      );
    } else Object.assign(known, { seq, heardMs });
    return true;
  }

  /** It is behind a leaf node connection of the system account, and has the JetStream domain of this server. */
  isMemberBehindLeaf(id: string): boolean {
    return this.servers.get(id)?.isMember === true;
  }

  setMemberBehindLeaf(id: string, isMember: boolean): void {
    const known = this.servers.get(id);
    if (known !== undefined) known.isMember = isMember;
  }

  forget(id: string): void {
    if (!this.servers.delete(id)) return;
    for (const account of this.host.accounts()) account.remote.forget(id);
  }

  private sweep(): void {
    this.timer = undefined;
    const until = this.host.clock.monotonicMs() - silentMs;
    for (const [id, { heardMs }] of [...this.servers]) {
      if (heardMs >= until) continue;
      this.host.logger.debug(`Detected orphan remote server: ${JSON.stringify(id)}`);
      this.forget(id);
    }
    if (this.servers.size > 0) this.timer = this.host.timers.after(sweepMs, () => this.sweep());
  }

  stop(): void {
    this.timer?.clear();
  }
}
