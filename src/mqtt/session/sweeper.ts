/**
 * Handles what is due for sessions without a connection: delayed wills, the wills of a server that is gone, expiry, and sessions
 * that a crash of this server has left marked as connected. Every server reads the stored records at its start, and later those
 * that other servers write. A server that finds something due writes the record first, so only one of them acts. It also writes
 * the records of connected sessions that a full store has refused, or that can wait.
 */

import { isAlone } from '../../options/baseline-options.ts';
import { afterWallTime, certainMs, type Timer } from '../../platform/clock.ts';
import { conflicts, errorCodes, JsError, tolerate, tolerateLimit } from '../stored/js-error.ts';
import { sessionSubject, streams } from '../stored/names.ts';
import { decodeRecord, never, type SessionRecord } from './record.ts';
import type { SessionStore } from './session-store.ts';

/** The server that wrote a record has this long to act before others do. */
const graceMs = 2000;
const againMs = 5000;
const shownAfterMs = 250;
/** After a restart, subscribers have this long to reconnect before the wills of the crash are published. */
const restartMs = 3000;
/** Node's timers cannot wait longer than 24 days. */
const sleepMaxMs = 86_400_000;

export class Sweeper {
  /** The lasting sessions that it has removed. */
  expiredCount = 0;
  private readonly store: SessionStore;
  private readonly connected: (hash: string) => SessionRecord | undefined;
  /** By the hash of the session. */
  private readonly timers = new Map<string, Timer>();
  private scanTimer: Timer | undefined;
  private scanned = 0;
  private written = 0;
  /** The next scan goes back to this sequence. */
  private againFrom = Number.POSITIVE_INFINITY;
  private readonly startMs: number;

  constructor(store: SessionStore, connected: (hash: string) => SessionRecord | undefined) {
    this.store = store;
    this.connected = connected;
    this.startMs = store.js.host.clock.monotonicMs();
    store.wills.leases.onEnded = (first, last) => {
      this.againFrom = Math.min(this.againFrom, first);
      this.onWritten(Math.max(this.written, last), 0);
    };
  }

  /** There are records up to this sequence that it has not seen. */
  onWritten(sequence: number, delayMs = graceMs): void {
    const { js } = this.store;
    this.written = sequence;
    if (sequence === 0 || js.closed) return;
    this.scanTimer ??= afterWallTime(js.host.timers, delayMs, () => {
      void this.scan()
        .catch(js.complain('read the sessions'))
        .then(() => {
          this.scanTimer = undefined;
          if (this.againFrom <= this.scanned) this.onWritten(this.written, 0);
          else if (this.scanned < this.written) this.onWritten(this.written, againMs);
        });
    });
  }

  /** The stream may be another one than before. */
  restart(lastSequence: number): void {
    if (lastSequence < this.scanned) this.scanned = 0;
    this.onWritten(lastSequence, 0);
  }

  watch(record: SessionRecord): void {
    const { clock, expiryClock } = this.store.js.host;
    const { leases } = this.store.wills;
    const { liveWill, id, hash } = record;
    if (liveWill !== undefined) {
      if (!leases.hasEnded(liveWill.lease)) leases.watch(liveWill.lease, record.sequence);
      else this.lookAfter(this.startMs + restartMs - clock.monotonicMs(), id, hash);
      return;
    }
    const dueMs = this.dueMs(record);
    const leftMs = dueMs - expiryClock.nowMs();
    const isInDoubt = leftMs <= 0 && dueMs > certainMs(expiryClock);
    if (Number.isFinite(leftMs)) this.lookAfter(isInDoubt ? againMs : leftMs, id, hash);
  }

  forget(hash: string): void {
    this.timers.get(hash)?.clear();
    this.timers.delete(hash);
  }

  close(): void {
    this.scanTimer?.clear();
    for (const hash of this.timers.keys()) this.forget(hash);
  }

  private async scan(): Promise<void> {
    const { js } = this.store;
    this.scanned = Math.min(this.scanned, this.againFrom - 1);
    this.againFrom = Number.POSITIVE_INFINITY;
    for (const through = this.written; this.scanned < through;) {
      const next = await js.loadNext(
        streams.sessions,
        sessionSubject(js.domain, '*'),
        this.scanned + 1,
      );
      this.scanned = next?.sequence ?? through;
      const record = next && decodeRecord(next.payload, next.sequence);
      if (record !== undefined && this.connected(record.hash) === undefined) this.watch(record);
    }
  }

  /** When the next action is due for a session that has no connection here. */
  private dueMs(record: SessionRecord): number {
    const { origin, leftMs, endMs, expirySeconds, will, liveWill } = record;
    if (liveWill !== undefined)
      return this.store.wills.leases.hasEnded(liveWill.lease) ? 0 : Number.POSITIVE_INFINITY;
    const { options, serverHash } = this.store.js.host;
    // Without `server_name` a server has another hash at each start.
    const isOwn = origin === serverHash || isAlone(options);
    if (isOwn && leftMs === 0 && expirySeconds !== never) return 0;
    return Math.min(endMs, will?.dueMs ?? endMs) + (isOwn ? 0 : graceMs);
  }

  /** For a record that a full store has refused. */
  saveLater(record: SessionRecord): void {
    record.isUnsaved = true;
    this.lookAfter(againMs, record.id, record.hash);
  }

  /**
   * On a server that is alone, the record of a clean session is only shown to operators, until the session has something else in the
   * store. So its client need not wait for the disk, and a short connection leaves no record. False: it has to be saved now.
   */
  saveSoonIfOnlyShown(record: SessionRecord): boolean {
    const { id, hash, expirySeconds, liveWill, sequence } = record;
    if (expirySeconds > 0 || liveWill !== undefined || sequence > 0) return false;
    if (!isAlone(this.store.js.host.options)) return false;
    if (!record.isUnsaved) this.lookAfter(shownAfterMs, id, hash);
    record.isUnsaved = true;
    return true;
  }

  /** Checks the record of this session after the delay. */
  lookAfter(delayMs: number, id: string, hash: string): void {
    const { store } = this;
    if (store.js.closed) return;
    this.forget(hash);
    const look = (): void => {
      this.timers.delete(hash);
      store
        .inOrder(hash, () => this.sweep(id, hash))
        .catch(tolerate(...conflicts))
        .catch((error: unknown) => {
          store.js.complain('end a session')(error);
          if (!isFinal(error)) this.lookAfter(againMs, id, hash);
        });
    };
    this.timers.set(
      hash,
      afterWallTime(
        store.js.host.timers,
        Math.min(Math.max(0, Math.ceil(delayMs)), sleepMaxMs),
        look,
        delayMs <= 0,
      ),
    );
  }

  private async sweep(id: string, hash: string): Promise<void> {
    const { store } = this;
    const connected = this.connected(hash);
    if (connected?.isUnsaved) await store.save(connected);
    const record = connected !== undefined ? undefined : await store.load(id, hash);
    if (record === undefined) return;
    const { expiryClock } = store.js.host;
    if (this.dueMs(record) <= certainMs(expiryClock)) {
      store.wills.takeOver(record);
      const nowMs = Math.floor(certainMs(expiryClock));
      record.leftMs ||= expiryClock.doubtMs ? Math.floor(expiryClock.nowMs()) : nowMs;
      const ends = record.endMs <= nowMs;
      // A session that ends makes room.
      const save = (): Promise<void> =>
        ends ? store.save(record).catch(tolerateLimit) : store.save(record);
      if (ends || (record.will?.dueMs ?? 0) <= nowMs) await store.wills.publish(record, save);
      await save();
      if (ends) return await this.expire(record);
    }
    this.watch(record);
  }

  private async expire(record: SessionRecord): Promise<void> {
    await this.store.discard(record);
    if (record.expirySeconds > 0) this.expiredCount++;
  }
}

function isFinal(error: unknown): boolean {
  return !(error instanceof JsError) || error.code === errorCodes.streamNotFound;
}
