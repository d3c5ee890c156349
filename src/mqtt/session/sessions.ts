/**
 * Which connection has which session of an account. A client id is connected once: a new connection ends the old one,
 * on this server by `claim`, on another tnatsd by recall.ts, and otherwise by the answer to its stored record, which all
 * servers hear. A full store refuses no connection: those who can empty it must get in.
 */

import { countOf, parseObject, textOf } from '../../base/foreign-json.ts';
import { goQuote } from '../../base/go-quote.ts';
import { closeReasons } from '../../connection/close-reason.ts';
import type { Connection } from '../../connection/connection.ts';
import { isAlone } from '../../options/baseline-options.ts';
import { certainMs } from '../../platform/clock.ts';
import { sleep } from '../../platform/waits.ts';
import type { InboundMsg } from '../../wire/inbound-msg.ts';
import { conflicts, JsError, tolerate } from '../stored/js-error.ts';
import { streams } from '../stored/names.ts';
import { checkOwner, foreignSession, type Login, mayReplace } from './ownership.ts';
import { SessionRecord } from './record.ts';
import { collision, type SessionStore } from './session-store.ts';
import type { WillOwner } from './stored-wills.ts';
import { Sweeper } from './sweeper.ts';

export interface Tenant extends WillOwner, Login {
  readonly connection: Connection;
  /** Not stored until `open` has succeeded, which may replace it. */
  record: SessionRecord;
  /** The session has gone to another server: this one must not touch it any more. */
  evicted: boolean;
  /** It has sent DISCONNECT, and is closed when its will has left the record. */
  isLeaving: boolean;
  readonly hasWill: boolean;
  /** It has asked for Response Information. */
  readonly hasInbox: boolean;
}

/** An id that comes again so soon after a takeover is held as long, and closed if the other connection is still there. */
export const jailMs = 1000;
const openTriesMax = 3;

export class Sessions {
  readonly store: SessionStore;
  readonly sweeper: Sweeper;
  takeoverCount = 0;
  /** By the hash of the id. */
  readonly tenants = new Map<string, Tenant>();
  /** When they were taken over; the oldest first. */
  private readonly takeovers = new Map<string, number>();
  /** Expired sessions whose client was back before the sweeper had removed them. */
  private expiredAtOpenCount = 0;

  constructor(store: SessionStore) {
    this.store = store;
    this.sweeper = new Sweeper(store, (hash) => this.tenants.get(hash)?.record);
    store.js.listen('$MQTT.JSA.*.SP.*.*', (msg) => this.onSaved(msg));
  }

  /** Is it the hash of a client that has asked for Response Information, here or on another server? */
  async hasInbox(hash: string): Promise<boolean> {
    const tenant = this.tenants.get(hash);
    if (tenant !== undefined || isAlone(this.store.js.host.options))
      return tenant?.hasInbox === true;
    return /^[0-9A-Za-z]{8}$/.test(hash) && (await this.store.peek(hash))?.hasInbox === true;
  }

  /** The lasting sessions that this server has removed because their time had run out. */
  expiredCount(): number {
    return this.sweeper.expiredCount + this.expiredAtOpenCount;
  }

  unstoredCount(): number {
    return [...this.tenants.values()].filter(
      ({ record }) => record.isUnsaved && record.sequence === 0,
    ).length;
  }

  /** The shared filters of the connected clients. */
  sharedCount(): number {
    let count = 0;
    for (const { record } of this.tenants.values())
      for (const { group } of record.filters.values()) if (group !== '') count++;
    return count;
  }

  isJailed(hash: string): boolean {
    return this.tenants.get(hash)?.isLeaving === false && this.wasJustTakenOver(hash);
  }

  private wasJustTakenOver(hash: string): boolean {
    const sinceMs = this.takeovers.get(hash);
    return sinceMs !== undefined && this.store.js.host.clock.monotonicMs() - sinceMs < jailMs;
  }

  /** Before anything happens to the session. Rejects with a Refusal. False: it may have the session only if that has no connection. */
  admit(tenant: Tenant): Promise<boolean> {
    const { store } = this;
    const { id, hash } = tenant.record;
    return store.inOrder(hash, async () => {
      const record = await store.peek(hash);
      if (record?.id !== id) return true;
      await checkOwner(store.js, tenant, record);
      return mayReplace(tenant, record);
    });
  }

  /** The connection that had the id is closed, and its end is in the session's queue when this returns. */
  claim(tenant: Tenant): void {
    const { id, hash } = tenant.record;
    const old = this.tenants.get(hash);
    if (old !== undefined) {
      if (old.record.id !== id) throw collision(id);
      if (!old.isLeaving && !mayReplace(tenant, old.record)) throw foreignSession(id);
      const text = `Replacing old client ${goQuote(old.connection.label)} since both have the same client ID ${goQuote(id)}`;
      this.turnOut(old, `${tenant.connection.label} - ${text}`);
    }
    this.tenants.set(hash, tenant);
  }

  /** Its connection has ended. */
  release(tenant: Tenant): void {
    this.store.wills.lease.holders.delete(tenant);
    if (this.tenants.get(tenant.record.hash) === tenant) this.tenants.delete(tenant.record.hash);
  }

  /** In the session's queue. Resolves with the sequence of the record that it goes on from; 0: the session is new. */
  async open(tenant: Tenant, cleanStart: boolean): Promise<number> {
    for (let tries = 1; tries < openTriesMax; tries++) {
      const resumed = await this.openOnce(tenant, cleanStart).catch(tolerate(...conflicts));
      if (resumed !== undefined) return resumed;
      await sleep(this.store.js.host.timers, 10 * tries);
    }
    return await this.openOnce(tenant, cleanStart);
  }

  /** In the session's queue, after the connection has ended. What fails here is left to the sweeper. */
  async leave(record: SessionRecord, mayHold: boolean): Promise<void> {
    const { store, sweeper } = this;
    if (record.will !== undefined) store.wills.owed.add(record.hash);
    else if (record.expirySeconds === 0) {
      if (record.sequence === 0) sweeper.forget(record.hash);
      return await store.discard(record, mayHold);
    }
    record.leftMs = Math.floor(store.js.host.expiryClock.nowMs());
    const isSaved = await this.saveWhenPossible(record).catch(tolerate(...conflicts));
    if (isSaved) sweeper.watch(record);
    // The other record may be one of this server, whose response was lost.
    else if (isSaved === undefined) sweeper.lookAfter(jailMs, record.id, record.hash);
  }

  /** False: the store is full, and the record is saved later. */
  async saveWhenPossible(record: SessionRecord): Promise<boolean> {
    try {
      await this.store.save(record);
      return true;
    } catch (error) {
      if (!(error instanceof JsError && error.isLimit)) throw error;
      this.store.js.complain('store a session')(error);
      this.sweeper.saveLater(record);
      return false;
    }
  }

  /** Call it before a QoS 2 message is stored. After a crash, only the record leads to the messages that a clean session has left. */
  async whenRecorded({ record, connection }: Tenant): Promise<void> {
    // The end of the session is in its queue already, and waits for that message.
    if (connection.closed) return;
    await this.store.inOrder(record.hash, async () => {
      if (record.sequence === 0) await this.saveWhenPossible(record);
    });
  }

  /** Closes the connection of a session that another server asks for. */
  giveUp(tenant: Tenant): void {
    const text = `Closing because a remote connection has started with the same client ID: ${goQuote(tenant.record.id)}`;
    this.turnOut(tenant, `${tenant.connection.label} - ${text}`);
  }

  private async openOnce(tenant: Tenant, cleanStart: boolean): Promise<number> {
    const { store } = this;
    const { id, hash, expirySeconds } = tenant.record;
    const liveWill = tenant.hasWill ? await store.wills.keep(tenant) : undefined;
    const found = await store.load(id, hash);
    const resumed = found?.sequence ?? 0;
    if (found !== undefined) {
      // It may have been written since `admit`.
      await checkOwner(store.js, tenant, found);
      store.wills.takeOver(found);
    }
    const nowMs = certainMs(store.js.host.expiryClock);
    const resumes =
      found !== undefined && !cleanStart && found.expirySeconds > 0 && found.endMs > nowMs;
    const hasExpired = found !== undefined && found.expirySeconds > 0 && found.endMs <= nowMs;
    if (found !== undefined && !resumes) await store.clear(found);
    else if (found?.will !== undefined && found.will.dueMs <= nowMs) await store.publishWill(found);
    const sequence = found?.sequence ?? 0;
    const record = resumes ? found : new SessionRecord(id);
    const { user, rights, hasInbox } = tenant;
    const now = {
      sequence,
      expirySeconds,
      leftMs: 0,
      will: undefined,
      liveWill,
      owner: user === hash ? user : record.owner || user,
      rights,
      hasInbox,
    };
    // Other servers learn of the connection by the record.
    const isStored =
      resumes &&
      isAlone(store.js.host.options) &&
      Object.entries(now).every(([name, value]) => Reflect.get(record, name) === value);
    Object.assign(record, now);
    const canWait = this.sweeper.saveSoonIfOnlyShown(record);
    const isSaved = isStored || (!canWait && (await this.saveWhenPossible(record)));
    if (isSaved) this.sweeper.forget(hash);
    else if (!resumes && sequence > 0) {
      await store.js.remove(streams.sessions, sequence);
      record.sequence = 0;
    }
    if (hasExpired) this.expiredAtOpenCount++;
    tenant.record = record;
    return resumes ? resumed : 0;
  }

  private onSaved(msg: InboundMsg): void {
    const { host, domain } = this.store.js;
    const [, , server, , hash = ''] = msg.subject().split('.');
    if (server === host.serverHash) return;
    const ack = parseObject(msg.payload().toString()) ?? {};
    const sequence = countOf(ack.seq);
    if (sequence === 0 || ack.error !== undefined || textOf(ack.domain) !== domain) return;
    this.sweeper.onWritten(sequence);
    const tenant = this.tenants.get(hash);
    if (tenant === undefined) return;
    // In the session's queue, where the sequence of its own record is known.
    const evicting = this.store.inOrder(hash, async () => {
      if (sequence < tenant.record.sequence || tenant.connection.closed) return;
      if (!(await this.store.js.isSuperseded(tenant.record)) || tenant.connection.closed) return;
      tenant.evicted = true;
      this.giveUp(tenant);
    });
    void tenant.connection.watch(evicting);
  }

  private turnOut({ record, connection, isLeaving }: Tenant, warning: string): void {
    const { takeovers } = this;
    if (isLeaving) {
      connection.close(closeReasons.clientClosed);
      return;
    }
    this.store.js.host.logger.warn(warning);
    this.takeoverCount++;
    takeovers.delete(record.hash);
    for (const hash of takeovers.keys()) {
      if (this.wasJustTakenOver(hash)) break;
      takeovers.delete(hash);
    }
    takeovers.set(record.hash, this.store.js.host.clock.monotonicMs());
    connection.close(closeReasons.duplicateClientId);
  }
}
