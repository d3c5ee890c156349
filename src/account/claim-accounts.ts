/**
 * Accounts of operator mode: fetched from the resolver when somebody asks for them, built from the
 * claims of their JWT, and changed when a newer JWT comes. Accounts that are imported from are
 * fetched first; where that fails, the import waits until the exporter appears (`incomplete`).
 * What a change means for connections is the business of the layers above (`onUpdated`).
 */

import type { AccountClaims } from '../auth/jwt/account-claims.ts';
import { newAccountClaims } from '../auth/jwt/account-claims.ts';
import { errorText } from '../base/error-text.ts';
import type { Clock, Timer, Timers } from '../platform/clock.ts';
import type { Logger } from '../platform/logger.ts';
import { inTurns, type Pieces, type Turns } from '../platform/work-turns.ts';
import type { Account } from './account.ts';
import { type AccountSpec, exportersOf } from './account-spec.ts';
import { type Accounts, accountsPerPiece } from './accounts.ts';
import { olderJwtText } from './resolver-store.ts';

/** A JWT is not asked for again within this time. */
const refetchMs = 1000;
/** Fetches under way at once; who comes later has to try again. */
const fetchesMax = 1024;
/** With so many under way, a fetch that fails may have failed because of the others. */
const crowdMin = 32;
const crowdedForMs = 5000;

export interface ClaimAccountsParts {
  readonly accounts: Accounts;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly turns: Turns;
  readonly logger: Logger;
  /** The JWT of an account. Rejects with the reason to log. */
  fetchJwt(name: string): Promise<string>;
  /** Verified claims of the account `name`; throws an Error to log. */
  verify(jwt: string, name: string): AccountClaims;
  specOf(claims: AccountClaims): AccountSpec;
  /** Members and limits follow. `before` is undefined for a new account. */
  onUpdated(account: Account, before: AccountClaims | undefined): void;
  onExpired(account: Account): void;
  /** Resolves when what the account has beside its connections is there: nobody logs in before. */
  settled(account: Account): Promise<void>;
}

export class ClaimAccounts {
  private readonly parts: ClaimAccountsParts;
  private readonly pending = new Map<string, Promise<Account | undefined>>();
  private readonly expiry = new Map<Account, Timer>();
  private readonly activations = new Map<Account, Timer>();
  /** By the name of an account: those whose JWT imports from it. */
  private readonly importers = new Map<string, Set<Account>>();
  private crowdedUntilMs = 0;

  constructor(parts: ClaimAccountsParts) {
    this.parts = parts;
  }

  /** Many accounts were fetched at once lately, so one that was not found may exist all the same. */
  get isCrowded(): boolean {
    return this.pending.size >= crowdMin || this.parts.clock.monotonicMs() < this.crowdedUntilMs;
  }

  /** The account, asked of the resolver; undefined when it is not there or not valid. */
  fetch(name: string): Promise<Account | undefined> {
    const known = this.pending.get(name);
    if (known !== undefined) return known;
    if (this.pending.size >= crowdMin)
      this.crowdedUntilMs = this.parts.clock.monotonicMs() + crowdedForMs;
    if (this.pending.size >= fetchesMax) {
      this.parts.logger.warn(`Account fetch failed: ${fetchesMax} fetches are already in flight`);
      return Promise.resolve(undefined);
    }
    const asked = this.fetchNow(name, new Set()).finally(() => this.pending.delete(name));
    this.pending.set(name, asked);
    return asked;
  }

  private async fetchNow(name: string, building: Set<string>): Promise<Account | undefined> {
    const { accounts, clock, logger } = this.parts;
    const known = accounts.get(name);
    const complete = known?.claims !== undefined && !known.incomplete;
    if (complete && clock.nowMs() - known.updatedMs < refetchMs) {
      return known.expired ? undefined : known;
    }
    let jwt: string;
    try {
      jwt = await this.parts.fetchJwt(name);
    } catch (error) {
      logger.warn(`Account fetch failed: ${errorText(error)}`);
      return undefined;
    }
    try {
      const account = await this.apply(name, jwt, building);
      this.completeImporters(account);
      return account.expired ? undefined : account;
    } catch (error) {
      logger.debug(`Account JWT lookup error: ${errorText(error)}`);
      return undefined;
    }
  }

  /** Until its JWT comes the account has no limits, and takes users that its own key has signed. */
  standIn(name: string, issuer: string): void {
    const claims = { ...newAccountClaims(name), iss: issuer };
    claims.nats.signing_keys = new Map([[name, undefined]]);
    void this.build(this.parts.accounts.ensure(name), claims, undefined);
  }

  /** Makes the account what this JWT says. Rejects with an Error to show. */
  async update(name: string, jwt: string): Promise<Account> {
    const account = await this.apply(name, jwt, new Set());
    this.completeImporters(account);
    return account;
  }

  private async apply(name: string, jwt: string, building: Set<string>): Promise<Account> {
    const { accounts } = this.parts;
    const before = accounts.get(name);
    if (before?.spec?.jwt === jwt && !before.incomplete) return before;
    const claims = this.parts.verify(jwt, name);
    if (this.issueOf(before?.spec?.jwt, name) > claims.iat) throw new Error(olderJwtText);
    building.add(name);
    // Known at once, so that accounts that import from each other find each other.
    const account = accounts.ensure(name);
    await this.fetchExporters(account, claims, building);
    const following = this.build(account, claims, jwt);
    await this.parts.settled(account);
    await following;
    return account;
  }

  /** 0: there is no such JWT, or it does not count any more. */
  private issueOf(jwt: string | undefined, name: string): number {
    try {
      return jwt === undefined ? 0 : this.parts.verify(jwt, name).iat;
    } catch {
      return 0;
    }
  }

  private async fetchExporters(
    account: Account,
    claims: AccountClaims,
    building: Set<string>,
  ): Promise<void> {
    const { accounts, logger } = this.parts;
    for (const one of claims.nats.imports) {
      if (one === undefined || one.account === account.name) continue;
      const known = accounts.get(one.account);
      if ((known?.spec !== undefined && !known.expired) || building.has(one.account)) continue;
      building.add(one.account);
      const found = await this.fetchNow(one.account, building);
      if (found === undefined) {
        logger.error(
          `Can't locate account [${one.account}] for import of [${one.subject}] ${one.type}`,
        );
      }
    }
  }

  /** The account has changed when it returns. Of many importers the rest follows in pieces. */
  private build(
    account: Account,
    claims: AccountClaims,
    jwt: string | undefined,
  ): void | Promise<void> {
    const { accounts, logger } = this.parts;
    const before = account.claims;
    account.claims = claims;
    this.watchExpiry(account, claims);
    const spec = { ...this.parts.specOf(claims), ...(jwt !== undefined && { jwt }) };
    this.noteImports(account, spec);
    const problems = accounts.configure([spec]);
    this.watchActivations(account, spec);
    account.incomplete = problems.length > 0;
    for (const problem of problems) logger.debug(`${problem} [account ${account.name}]`);
    const following = inTurns(this.parts.turns, this.judgeImporters(account));
    this.parts.onUpdated(account, before);
    return following;
  }

  /** Whoever imports from it is judged again: a right may have come or gone. */
  private *judgeImporters(exporter: Account): Pieces<void> {
    const importers = [...(this.importers.get(exporter.name) ?? [])];
    for (let from = 0; from < importers.length; from += accountsPerPiece) {
      if (from > 0) yield;
      const piece = importers.slice(from, from + accountsPerPiece);
      this.parts.accounts.configure(
        piece.flatMap(({ spec }) => (spec === undefined ? [] : [spec])),
      );
    }
  }

  /** Call it while the account still has its old spec. */
  private noteImports(account: Account, spec: AccountSpec): void {
    const { importers } = this;
    const names = new Set(exportersOf(spec));
    names.delete(account.name);
    for (const name of account.spec === undefined ? [] : exportersOf(account.spec)) {
      if (!names.has(name)) importers.get(name)?.delete(account);
      if (importers.get(name)?.size === 0) importers.delete(name);
    }
    for (const name of names) importers.set(name, (importers.get(name) ?? new Set()).add(account));
  }

  /** An account that was missing is here: those that wait for it are built again. */
  private completeImporters(exporter: Account): void {
    const { accounts } = this.parts;
    for (const account of this.importers.get(exporter.name) ?? []) {
      const { incomplete, spec } = account;
      if (!incomplete || spec?.jwt === undefined) continue;
      account.incomplete = accounts.configure([spec]).length > 0;
    }
  }

  private watchExpiry(account: Account, claims: AccountClaims): void {
    account.expired = claims.exp !== 0 && claims.exp * 1000 <= this.parts.clock.nowMs();
    this.cancel(this.expiry, account);
    if (account.expired || claims.exp === 0) return;
    this.at(this.expiry, account, claims.exp * 1000, () => this.expire(account));
  }

  /** When an activation token of an import expires the imports are judged again. */
  private watchActivations(account: Account, spec: AccountSpec): void {
    this.cancel(this.activations, account);
    const nowMs = this.parts.clock.nowMs();
    const next = spec.activationsExpireMs?.find((ms) => ms > nowMs);
    if (next === undefined) return;
    this.at(this.activations, account, next, () => {
      const { spec: current } = account;
      if (current === undefined) return;
      account.incomplete = this.parts.accounts.configure([current]).length > 0;
      this.watchActivations(account, current);
    });
  }

  private at(timers: Map<Account, Timer>, account: Account, ms: number, action: () => void): void {
    const leftMs = Math.max(0, ms - this.parts.clock.nowMs());
    const timer = this.parts.timers.after(leftMs, () => {
      timers.delete(account);
      action();
    });
    timers.set(account, timer);
  }

  private cancel(timers: Map<Account, Timer>, account: Account): void {
    timers.get(account)?.clear();
    timers.delete(account);
  }

  private expire(account: Account): void {
    account.expired = true;
    this.parts.onExpired(account);
  }

  /** The account was deleted: its clients are disconnected and nobody gets in. */
  disable(account: Account): void {
    this.cancel(this.expiry, account);
    this.cancel(this.activations, account);
    account.limits = { maxConnections: 0, maxSubscriptions: 0, maxPayload: 0, maxLeafnodes: 0 };
    account.updatedMs = this.parts.clock.nowMs();
    this.parts.accounts.clearImports(account);
    // A later JWT, also the same, must count as a change.
    if (account.spec !== undefined) delete account.spec.jwt;
    this.expire(account);
    void this.parts.settled(account);
  }

  close(): void {
    for (const timers of [this.expiry, this.activations]) {
      for (const timer of timers.values()) timer.clear();
      timers.clear();
    }
  }
}
