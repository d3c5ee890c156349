/**
 * Watches the leases of other servers (will-lease.ts), and removes one if its server neither renews it nor responds. A removal
 * names the sequence, so it misses a lease that was renewed meanwhile.
 *
 * No clocks are compared. A lease has run out when it is older than the end of the stream was some successful looks ago. So
 * neither a pause of this server nor an outage of JetStream counts against it. A leader that has lost its majority still responds
 * for a while, so such a look does not count either.
 */

import { countOf, listOf, objectOf } from '../../base/foreign-json.ts';
import { utf8FromLatin1 } from '../../base/go-json.ts';
import { RecentMap } from '../../base/recent-map.ts';
import { majorityOf } from '../../jetstream/meta/majority.ts';
import { isAlone } from '../../options/baseline-options.ts';
import type { Timer } from '../../platform/clock.ts';
import { within } from '../../platform/waits.ts';
import type { JsClient, Loaded } from '../stored/js-client.ts';
import { leaseSubject, prefixes, streams } from '../stored/names.ts';
import { renewalMs, serverOfLease, type WillLease } from './will-lease.ts';

const missedRenewalsMax = 3;
/** Between looks while no other server has a lease. A record with a will ends this wait. */
const idleMs = 60_000;
const responseMs = 2000;
/** Less than two renewals, so that an outage shows before the last look. */
const contactNs = 4e9;
/** A lease that is forgotten here is only looked up again. */
const remembered = { ms: 600_000, max: 1024 };

const nameOf = (subject: string): string => subject.split('.').slice(-2).join('.');

/** Whether the stream could store a renewal, going by `cluster` of its info. */
function hasMajority(cluster: unknown): boolean {
  if (cluster === undefined) return true;
  const { leader, replicas } = objectOf(cluster);
  const silences = listOf(replicas).map((one) => countOf(objectOf(one).active));
  const heard = silences.filter((ns) => ns > 0 && ns <= contactNs);
  return Boolean(leader) && 1 + heard.length >= majorityOf(1 + silences.length);
}

export class LeaseWatch {
  /** A lease has ended, and the records between these sequences may name it. */
  onEnded: (first: number, last: number) => void = () => {};
  private readonly js: JsClient;
  private readonly own: WillLease;
  /** By name: the sequence of the first record that is known to name the lease. */
  private readonly watched = new Map<string, number>();
  private readonly ended = new RecentMap<string, true>(remembered.ms, remembered.max);
  /** The last sequence of the stream at the latest looks, the oldest first. */
  private marks: number[] = [];
  private timer: Timer | undefined;
  /** No look is under way, or due soon. */
  private isIdle = true;

  constructor(js: JsClient, own: WillLease) {
    this.js = js;
    this.own = own;
  }

  /** Whether the connections of this lease are gone, unless this server has them. */
  hasEnded(name: string): boolean {
    const { options, serverHash, clock } = this.js.host;
    if (isAlone(options) || serverOfLease(name) === serverHash) return true;
    return this.ended.get(name, clock.monotonicMs()) === true;
  }

  /** The record with this sequence names the lease. */
  watch(name: string, sequence: number): void {
    this.watched.set(name, Math.min(sequence, this.watched.get(name) ?? sequence));
    this.wake();
  }

  wake(): void {
    if (this.isIdle && !isAlone(this.js.host.options)) this.lookAfter(0);
  }

  close(): void {
    this.timer?.clear();
  }

  private lookAfter(delayMs: number): void {
    const { js } = this;
    if (js.closed) return;
    this.isIdle = delayMs === idleMs;
    this.timer?.clear();
    this.timer = js.host.timers.after(delayMs, () => {
      this.isIdle = false;
      void this.look()
        .catch(() => {
          this.marks = [];
        })
        .then(() => this.lookAfter(this.watched.size > 0 ? renewalMs : idleMs));
    });
  }

  private async look(): Promise<void> {
    const { js, watched } = this;
    const subjects_filter = utf8FromLatin1(leaseSubject(js.domain, '*.*'));
    const info = await js.api('STREAM.INFO', streams.sessions, { subjects_filter });
    const state = objectOf(info.state);
    const last = countOf(state.last_seq);
    const stored = new Set(Object.keys(objectOf(state.subjects)).map(nameOf));
    for (const name of stored)
      if (name !== this.own.name && !watched.has(name)) watched.set(name, last + 1);
    this.marks = watched.size > 0 && hasMajority(info.cluster) ? [...this.marks, last] : [];
    if (this.marks.length > missedRenewalsMax) {
      const stale = await this.leasesThrough(this.marks.shift()!);
      await Promise.all(stale.map((lease) => this.removeIfSilent(lease)));
      for (const { subject } of stale) stored.delete(nameOf(subject));
    }
    for (const name of watched.keys()) if (!stored.has(name)) await this.noteIfGone(name, last);
  }

  private async leasesThrough(sequence: number): Promise<Loaded[]> {
    const { js } = this;
    const leases: Loaded[] = [];
    for (;;) {
      const from = (leases.at(-1)?.sequence ?? 0) + 1;
      const next = await js.loadNext(streams.sessions, leaseSubject(js.domain, '*.*'), from);
      if (next === undefined || next.sequence > sequence) return leases;
      leases.push(next);
    }
  }

  /** A server that responds cannot renew its lease because the store is full or slow. Or it has restarted, and does this itself. */
  private async removeIfSilent({ subject, sequence }: Loaded): Promise<void> {
    const { js } = this;
    const name = nameOf(subject);
    const server = serverOfLease(name);
    if (name === this.own.name) return;
    if (server !== js.host.serverHash && /^\w{8}$/.test(server)) {
      const asking = js.ask(prefixes.recall + server, {}).catch(() => undefined);
      if ((await within(js.host.timers, responseMs, asking)) !== undefined) return;
    }
    await js.remove(streams.sessions, sequence);
  }

  private async noteIfGone(name: string, last: number): Promise<void> {
    const { js, watched } = this;
    if ((await js.loadLast(streams.sessions, leaseSubject(js.domain, name))) !== undefined) return;
    this.ended.set(name, true, js.host.clock.monotonicMs());
    this.onEnded(watched.get(name)!, last);
    watched.delete(name);
  }
}
