/**
 * Keeps the keys of one provider current. They are fetched at the start, at a reload, every ten minutes, and when a
 * token names a key that is not known. One fetch runs at a time. Strangers can make up key ids, so a fetch that a
 * login has asked for is followed by a pause, and so is one that has failed.
 *
 * A key counts as unknown only if a fetch that began after somebody asked for it did not bring it. So a valid token
 * that arrives during the pause waits for the next fetch, and is not refused like a wrong one.
 *
 * A signature that does not fit its key causes a fetch too, because a provider can replace a key and keep its id, or
 * use no ids. These fetches have a pause of their own, and nobody waits for its end: most such tokens are just wrong.
 */
import { errorText } from '../../base/error-text.ts';
import { goQuote } from '../../base/go-quote.ts';
import type { Clock, Timer, Timers } from '../../platform/clock.ts';
import type { Logger } from '../../platform/logger.ts';
import { LoginQueue, type WaitingLogin } from '../login-queue.ts';
import type { KeySet } from './key-set.ts';
import { type KeyStatus, keysErrorPrefix } from './oidc-status.ts';

export const refreshMs = 10 * 60_000;
export const pauseMs = 10_000;
/** While the provider is down, the last keys are used for this long after they were fetched. */
export const keysAgeMsMax = 24 * 3_600_000;
/** How many different key ids may wait for the next fetch. */
export const wantedKeysMax = 1024;

export interface KeysHost {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
}

/** `unknown`: the provider has no such key. `unavailable`: it cannot be asked. `busy`: too many logins wait. */
export type KeyLookup = KeySet | 'unknown' | 'unavailable' | 'busy';

interface Waiting extends WaitingLogin {
  resume(): void;
}

export class ProviderKeys {
  private readonly issuer: string;
  private readonly fetch: () => Promise<KeySet>;
  private readonly host: KeysHost;
  private readonly waiting = new LoginQueue<Waiting>();
  private readonly fetches = { ok: 0, failed: 0 };
  private last: { keys: KeySet; fetchedMs: number } | undefined;
  /** Why the last fetch failed; empty if it did not. */
  private error = '';
  private state: 'idle' | 'fetching' | 'closed' = 'idle';
  private timer: Timer | undefined;
  private pauseEndMs = Number.NEGATIVE_INFINITY;
  private recheckPauseEndMs = Number.NEGATIVE_INFINITY;
  /** A reload or a recheck came during the running fetch, which may have read the old keys. */
  private isOutdated = false;
  /** The key ids that logins want from the next fetch, and those that they wanted from the last one. */
  private wanted = new Set<string>();
  private asked = new Set<string>();

  constructor(issuer: string, fetch: () => Promise<KeySet>, host: KeysHost) {
    this.issuer = issuer;
    this.fetch = fetch;
    this.host = host;
  }

  get status(): KeyStatus {
    const { last, error, fetches } = this;
    const keysAgeMs = last && this.nowMs - last.fetchedMs;
    return { keys: this.usable?.size ?? 0, keysAgeMs, error, fetches };
  }

  /** Fetches the keys now. */
  refresh(): void {
    if (this.state === 'idle') void this.run();
    else this.isOutdated = true;
  }

  /** The key set, if it has this key now. */
  known(keyId: string): KeySet | undefined {
    const keys = this.usable;
    return keys?.has(keyId) ? keys : undefined;
  }

  /** As `known`, but waits for a fetch if that can help. `address` is where the login comes from. */
  async find(keyId: string, address: string, isGone: () => boolean): Promise<KeyLookup> {
    for (;;) {
      const keys = this.known(keyId);
      if (keys !== undefined) return keys;
      if (this.state === 'closed') return 'unavailable';
      if (this.state === 'idle' && this.nowMs < this.pauseEndMs) {
        if (this.error !== '') return 'unavailable';
        if (this.asked.has(keyId)) return 'unknown';
      }
      if (!this.want(keyId) || !(await this.waitForFetch(address, isGone))) return 'busy';
    }
  }

  /**
   * After a signature has failed: resolves when the keys are as new as the pause allows. While the provider is down,
   * the regular attempts are enough. False: too many logins wait.
   */
  async recheck(address: string, isGone: () => boolean): Promise<boolean> {
    if (this.error !== '') return true;
    if (this.nowMs >= this.recheckPauseEndMs) {
      this.recheckPauseEndMs = this.nowMs + pauseMs;
      this.refresh();
    }
    for (let left = this.isOutdated ? 2 : 1; left > 0 && this.state === 'fetching'; left--) {
      if (!(await this.waitForFetch(address, isGone))) return false;
    }
    return true;
  }

  close(): void {
    this.state = 'closed';
    this.timer?.clear();
    this.resumeWaiting();
  }

  private get nowMs(): number {
    return this.host.clock.monotonicMs();
  }

  private get usable(): KeySet | undefined {
    const { last } = this;
    if (last === undefined || last.keys.size === 0) return undefined;
    return this.nowMs - last.fetchedMs < keysAgeMsMax ? last.keys : undefined;
  }

  /** False: too many keys are wanted already. A running fetch may be enough, so it leads to no further one. */
  private want(keyId: string): boolean {
    if (this.state !== 'idle' || this.wanted.has(keyId)) return true;
    if (this.wanted.size >= wantedKeysMax) return false;
    if (this.wanted.add(keyId).size === 1) this.fetchAfter(this.pauseEndMs - this.nowMs);
    return true;
  }

  private waitForFetch(address: string, isGone: () => boolean): Promise<boolean> {
    return new Promise((resolve) => {
      const login = { isGone, drop: () => resolve(false), resume: () => resolve(true) };
      if (!this.waiting.add(address, login)) resolve(false);
    });
  }

  private resumeWaiting(): void {
    for (let login = this.waiting.next(); login; login = this.waiting.next()) login.resume();
  }

  private fetchAfter(delayMs: number): void {
    this.timer?.clear();
    this.timer = this.host.timers.after(Math.max(0, delayMs), () => this.refresh());
  }

  private async run(): Promise<void> {
    this.state = 'fetching';
    this.isOutdated = false;
    this.timer?.clear();
    this.asked = this.wanted;
    this.wanted = new Set();
    this.onFetched(await this.fetch().catch(errorText));
  }

  /** `result` is the keys, or the text of an error. */
  private onFetched(result: KeySet | string): void {
    if (this.state === 'closed') return;
    this.state = 'idle';
    // An empty set replaces the old keys too: that is how a provider withdraws its only key.
    if (typeof result !== 'string') this.last = { keys: result, fetchedMs: this.nowMs };
    const isEmpty = typeof result !== 'string' && result.size === 0;
    if (typeof result === 'string') this.onError(result || 'unknown error');
    else if (isEmpty) this.onError('the key set has no public signing key');
    else this.onKeys();
    if (this.error !== '' || this.asked.size > 0) this.pauseEndMs = this.nowMs + pauseMs;
    if (this.isOutdated) void this.run();
    else this.fetchAfter(this.error === '' ? refreshMs : pauseMs);
    this.resumeWaiting();
  }

  private onKeys(): void {
    if (this.error !== '' || this.fetches.ok === 0)
      this.host.logger.notice(`Got the keys of the OIDC issuer ${goQuote(this.issuer)}`);
    this.fetches.ok++;
    this.error = '';
  }

  private onError(error: string): void {
    if (error !== this.error)
      this.host.logger.warn(`${keysErrorPrefix} ${goQuote(this.issuer)}: ${error}`);
    this.fetches.failed++;
    this.error = error;
  }
}
