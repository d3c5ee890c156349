/**
 * Tells other servers that the connections behind this server's stored wills still exist. A lease is an empty message in
 * `$MQTT_sess` that its server keeps writing again. It is stored before any will that names it. When it is gone, those wills
 * are due, and no server writes a lease of that name again. lease-watch.ts is the other side.
 *
 * A server that was only paused or cut off finds its lease gone. It closes the connections of those wills, so that no device
 * stays connected after its will. A single server stores no lease: only a restart can end its own.
 */

import { isAlone } from '../../options/baseline-options.ts';
import type { Timer } from '../../platform/clock.ts';
import { line } from '../message/headers.ts';
import { nothing } from '../message/msg-writer.ts';
import type { JsClient } from '../stored/js-client.ts';
import { conflicts, JsError, tolerate, tolerateLimit } from '../stored/js-error.ts';
import { leaseSubject, streams } from '../stored/names.ts';

export const renewalMs = 3000;
/** A lease that no connection needs is given up after so many renewals. */
const idleRenewalsMax = 20;

/** A connection whose will is stored. */
export interface LeaseHolder {
  /** Closes it, and leaves its session and its will to whoever finds them in the store. */
  evict(why: JsError): void;
}

/** The name of a lease is `<hash of its server>.<random>`. */
export const serverOfLease = (name: string): string => name.slice(0, name.indexOf('.'));

export class WillLease {
  name: string;
  readonly holders = new Set<LeaseHolder>();
  private readonly js: JsClient;
  /** In the stream; 0: not stored. */
  private sequence = 0;
  private renewedMs = Number.NEGATIVE_INFINITY;
  private idleRenewals = 0;
  private renewing: Promise<void> | undefined;
  private timer: Timer | undefined;

  constructor(js: JsClient) {
    this.js = js;
    this.name = this.newName();
  }

  /** No other server can have ended it. */
  get isFresh(): boolean {
    return this.js.host.clock.monotonicMs() - this.renewedMs < 2 * renewalMs;
  }

  /** Resolves when wills may name it. False: the store is full. Rejects with a JsError. */
  async ensure(): Promise<boolean> {
    const { js } = this;
    if (isAlone(js.host.options)) return true;
    this.idleRenewals = 0;
    if (!js.closed) this.timer ??= js.host.timers.every(renewalMs, () => this.onTick());
    if (!this.isFresh) await this.renew().catch(tolerateLimit);
    return this.sequence > 0;
  }

  /** Other servers publish the wills that still name it. */
  async giveUp(): Promise<void> {
    this.close();
    if (this.renewing !== undefined) await this.renewing.catch(() => {});
    const { js, sequence } = this;
    if (sequence === 0) return;
    this.beginAnother();
    // Otherwise it runs out.
    await js.remove(streams.sessions, sequence).catch(() => {});
  }

  close(): void {
    this.timer?.clear();
    this.timer = undefined;
  }

  private onTick(): void {
    if (this.renewing !== undefined) return;
    this.idleRenewals = this.holders.size > 0 ? 0 : this.idleRenewals + 1;
    if (this.idleRenewals > idleRenewalsMax && this.isFresh) void this.giveUp();
    else this.renew().catch(this.js.complain('renew the lease of its wills'));
  }

  private renew(): Promise<void> {
    return (this.renewing ??= this.write().finally(() => {
      this.renewing = undefined;
    }));
  }

  private async write(): Promise<void> {
    if (await this.put().catch(tolerate(...conflicts))) return;
    // If it is still there, a renewal was stored whose response was lost.
    const stored = await this.js.loadLast(streams.sessions, this.subject);
    if (stored === undefined) this.onLost();
    else this.sequence = stored.sequence;
    await this.put();
  }

  private async put(): Promise<boolean> {
    const { js, subject } = this;
    const sentMs = js.host.clock.monotonicMs();
    const expected = line('Nats-Expected-Last-Subject-Sequence', this.sequence);
    this.sequence = await js.patiently(() => js.put(subject, expected, nothing));
    this.renewedMs = sentMs;
    return true;
  }

  private onLost(): void {
    const holders = [...this.holders];
    const why = new JsError('the other servers lost contact with this one, and publish its wills');
    this.holders.clear();
    this.beginAnother();
    for (const holder of holders) holder.evict(why);
  }

  private beginAnother(): void {
    this.name = this.newName();
    this.sequence = 0;
    this.renewedMs = Number.NEGATIVE_INFINITY;
  }

  private get subject(): string {
    return leaseSubject(this.js.domain, this.name);
  }

  private newName(): string {
    return `${this.js.host.serverHash}.${this.js.nuid.next()}`;
  }
}
