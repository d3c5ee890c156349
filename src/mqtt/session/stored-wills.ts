/**
 * Wills in the records of sessions. A connection stores its will with its record, as `liveWill`, and takes it out at its end.
 * Any later connection of that client replaces the record, also on a nats-server, so a will never outlives the next CONNACK.
 *
 * If a server has not recorded the end of a connection, its will is taken over: by the sweeper when the lease has ended, or by the
 * client's next connection. Whoever publishes a stored will writes the record before, so that no other server does the same, and
 * takes the will out afterwards. A crash in between repeats the will, and never loses it.
 */

import { isAlone } from '../../options/baseline-options.ts';
import { certainMs } from '../../platform/clock.ts';
import { hasWildcard } from '../../subject/tokens.ts';
import type { Router } from '../inbound/router.ts';
import { line } from '../message/headers.ts';
import type { Message } from '../message/message.ts';
import { expiryLine } from '../message/property-lines.ts';
import type { JsClient } from '../stored/js-client.ts';
import { conflicts, tolerate } from '../stored/js-error.ts';
import { prefixes, streams } from '../stored/names.ts';
import { LeaseWatch } from './lease-watch.ts';
import type { LiveWill, SessionRecord } from './record.ts';
import { type LeaseHolder, WillLease } from './will-lease.ts';

/** After so long, other servers no longer wait for the one that has written the record. */
const claimMs = 2000;
const triesMax = 3;

export interface WillOwner extends LeaseHolder {
  readonly connection: { readonly closed: boolean };
  /** Undefined: it has none that it may publish. */
  storableWill(): Omit<LiveWill, 'lease'> | undefined;
}

export class StoredWills {
  readonly lease: WillLease;
  readonly leases: LeaseWatch;
  /**
   * The hashes of sessions whose connection has ended here, and whose will could be neither published nor stored as due. Any other
   * `liveWill` that this server has left under its present lease was published or withdrawn.
   */
  readonly owed = new Set<string>();
  private readonly js: JsClient;
  private readonly router: Router;

  constructor(js: JsClient, router: Router) {
    this.js = js;
    this.router = router;
    this.lease = new WillLease(js);
    this.leases = new LeaseWatch(js, this.lease);
  }

  /** Resolves with the `liveWill` for the record of this connection. Rejects with a JsError. */
  async keep(owner: WillOwner): Promise<LiveWill | undefined> {
    const { lease } = this;
    const will = owner.storableWill();
    lease.holders.delete(owner);
    if (will === undefined || !this.fits(will.message)) return undefined;
    if (!(await lease.ensure()) || owner.connection.closed) return undefined;
    lease.holders.add(owner);
    return { ...will, lease: lease.name };
  }

  /** A record that goes to another domain has to fit `max_payload`, beside its filters and encoded twice. */
  private fits({ subject, lines, payload }: Message): boolean {
    const { js } = this;
    const { jetstream, maxPayload } = js.host.options;
    const bytes = subject.length + lines.length + payload.length;
    if (js.domain === jetstream.domain || bytes <= maxPayload / 10) return true;
    js.warn(
      'a will is not stored in the other domain, because it exceeds a tenth of max_payload. It is lost if this server crashes',
    );
    return false;
  }

  /** Notes in the record that the connection of its `liveWill` has ended now. */
  takeOver(record: SessionRecord): void {
    const { liveWill } = record;
    if (liveWill === undefined) return;
    const { expiryClock } = this.js.host;
    const nowMs = Math.floor(expiryClock.nowMs());
    record.liveWill = undefined;
    record.leftMs = nowMs;
    if (liveWill.lease === this.lease.name && !this.owed.has(record.hash)) return;
    const { message, user, delaySeconds, messageExpiry } = liveWill;
    const delayMs = Math.min(delaySeconds, record.expirySeconds) * 1000;
    message.lines += expiryLine(messageExpiry, nowMs + delayMs);
    const dueMs = delayMs > 0 ? nowMs + delayMs : Math.floor(certainMs(expiryClock));
    record.will = { message, user, dueMs };
  }

  /**
   * Publishes the `will` of a stored record. `claim` writes the record, and rejects if another server has. The caller writes or
   * removes the record afterwards.
   */
  async publish(record: SessionRecord, claim: () => Promise<void>): Promise<void> {
    const { will } = record;
    if (will === undefined) return;
    const { clock, expiryClock } = this.js.host;
    record.will = { ...will, dueMs: Math.floor(certainMs(expiryClock)) };
    for (let tries = 1; ; tries++) {
      const isLast = tries === triesMax;
      const condition = isLast ? '' : await this.conditionOf(will.message);
      const claimedMs = clock.monotonicMs();
      await claim();
      if (!isLast && clock.monotonicMs() - claimedMs > claimMs) continue;
      const publishing = this.router.publishStoredWill(will.message, will.user, condition);
      if ((await publishing.then(() => true, tolerate(...conflicts))) || isLast) break;
    }
    record.will = undefined;
  }

  /**
   * This server may stall after its claim, while the client returns elsewhere and retains that it is online. So a will replaces only
   * the retained message from before the claim. Behind a leaf node connection, a second stream would refuse that condition.
   */
  private async conditionOf({ subject, retain }: Message): Promise<string> {
    const { js } = this;
    const { options } = js.host;
    const hasLeaves = options.leafNode.port !== 0 || options.leafNode.remotes.length > 0;
    if (!retain || isAlone(options) || hasLeaves || hasWildcard(subject.text())) return '';
    const last = await js.loadLast(streams.retained, prefixes.retained + subject.text());
    return line('Nats-Expected-Last-Subject-Sequence', last?.sequence ?? 0);
  }

  close(): void {
    this.lease.close();
    this.leases.close();
  }
}
