/**
 * Turns JetStream on and off in accounts: at start, by a reload, by a JWT. The limits of an account come from its
 * specification, which is replaced when the account changes. An account whose name cannot be a directory has no
 * JetStream, so that it cannot write elsewhere in the file system.
 *
 * What an account will have is decided at once; of thousands, in pieces. From then on its requests wait for streams that are
 * not open yet, or are refused. Opening and stopping streams takes time, which each account does by itself, so that
 * none waits for another. If an account comes back under its name, it waits for the files of the earlier one.
 */

import { Buffer } from 'node:buffer';
import { type Account, globalAccountName } from '../../account/account.ts';
import type { AccountSpec } from '../../account/account-spec.ts';
import { accountsPerPiece } from '../../account/accounts.ts';
import { errorText } from '../../base/error-text.ts';
import { friendlyBytes } from '../../base/friendly-bytes.ts';
import { goQuote } from '../../base/go-quote.ts';
import { ApiError } from '../../jetstream/errors/api-error.ts';
import { checkAccountCapacity, hasPromises } from '../../jetstream/local/account-capacity.ts';
import type { JetStream } from '../../jetstream/local/jetstream.ts';
import type { JsAccount } from '../../jetstream/local/js-account.ts';
import { recoverAccount } from '../../jetstream/local/recover-account.ts';
import { clusterOf } from '../../jetstream/meta/cluster-of.ts';
import { unlimitedAccountJetStream } from '../../options/default-options.ts';
import type { Disk } from '../../platform/disk.ts';
import { workTurns } from '../../platform/work-turns.ts';
import { isOperatorMode } from '../logins/is-operator-mode.ts';
import type { Server } from '../server.ts';
import { hasJetStream } from './jetstream-domains.ts';
import { describeMisplacedAccounts } from './misplaced-accounts.ts';
import { findUnserved } from './unserved-streams.ts';

export class JetStreamAccounts {
  private readonly server: Server;
  private readonly disk: Disk;
  private readonly current: () => JetStream | undefined;
  private followed: readonly Account[] = [];
  /** With which limits each was admitted. Only new limits are checked. */
  private readonly admittedWith = new WeakMap<JsAccount, AccountSpec | undefined>();

  constructor(server: Server, disk: Disk, current: () => JetStream | undefined) {
    this.server = server;
    this.disk = disk;
    this.current = current;
  }

  private get jetstream(): JetStream | undefined {
    return this.current();
  }

  /** Returns the first problem; accounts without one are not held up by it. */
  async applyAll(): Promise<string | undefined> {
    const { jetstream, server } = this;
    if (jetstream === undefined || jetstream.closing) return undefined;
    const accounts = [...server.accounts.all()];
    const known = new Set(accounts);
    const gone = [...jetstream.accounts.values()].filter(({ account }) => !known.has(account));
    const left = gone.map(({ name }) => jetstream.removeAccount(name));
    const using = this.follow(jetstream, accounts);
    // Each listens when its turn has come. This is for those that are gone.
    const isAnyGone = this.followed.some((account) => !known.has(account));
    if (isAnyGone) jetstream.listenInAccounts(accounts);
    const isFirst = this.followed.length === 0;
    this.followed = accounts;
    const error = await using;
    await Promise.all(left);
    await this.findUnserved();
    if (isFirst) {
      const misplaced = await describeMisplacedAccounts(this.disk, jetstream.storeDir);
      if (misplaced !== undefined) server.logger.warn(`JetStream store: ${misplaced}`);
    }
    return error;
  }

  async findUnserved(): Promise<void> {
    const { jetstream, server, disk } = this;
    if (jetstream === undefined) return;
    const { storeDir, accounts } = jetstream;
    const accountOf = (name: string) => server.accounts.get(name);
    jetstream.unserved = await findUnserved(disk, storeDir, accounts, accountOf);
  }

  /** One account whose specification came, changed or went. Resolves when its streams are there, with what is wrong. */
  async use(account: Account): Promise<string | undefined> {
    const { jetstream, server } = this;
    if (jetstream === undefined || jetstream.closing) return undefined;
    // Others of its name may have been built since.
    if (server.accounts.get(account.name) !== account) return undefined;
    return await this.follow(jetstream, [account]);
  }

  private async follow(
    jetstream: JetStream,
    accounts: readonly Account[],
  ): Promise<string | undefined> {
    const turns = workTurns(this.server.scheduler);
    const ends: Promise<string | undefined>[] = [];
    const served: JsAccount[] = [];
    for (const [i, account] of accounts.entries()) {
      if (i > 0 && i % accountsPerPiece === 0) await turns.next();
      if (jetstream.closing) break;
      const { shown, left } = this.show(jetstream, account);
      jetstream.listenInAccount(account);
      if (left !== undefined) ends.push(left.then(() => undefined));
      if (shown !== undefined) served.push(shown);
    }
    let listed = 0;
    let error: string | undefined;
    for (const [i, shown] of served.entries()) {
      if (this.needsCheck(shown)) {
        // As for nats-server counts what the streams of accounts before it reserve.
        await Promise.all(served.slice(listed, i).map(({ life }) => life.listed));
        listed = i;
      }
      // A refusal has looked at all other accounts.
      if (i > 0 && (i % accountsPerPiece === 0 || error !== undefined)) await turns.next();
      if (jetstream.closing) break;
      error = this.admit(jetstream, shown);
      ends.push(error === undefined ? this.recover(shown) : Promise.resolve(error));
    }
    return (await Promise.all(ends)).find((one) => one !== undefined);
  }

  /** The account as JetStream has it from now on; undefined: it has none. `left`: one that had to go. */
  private show(
    jetstream: JetStream,
    account: Account,
  ): { shown?: JsAccount; left?: Promise<void> } {
    const { name } = account;
    const mayUse = this.mayUse(account);
    const known = jetstream.account(name);
    // An account of the same name may be another one: configured anew.
    const goes = known !== undefined && (known.account !== account || !mayUse);
    const left = goes ? { left: jetstream.removeAccount(name) } : {};
    if (!mayUse) return left;
    if (isDirectoryName(name)) return { ...left, shown: jetstream.addAccount(account) };
    this.server.logger.error(
      `JetStream is not enabled for account ${goQuote(name)}: its name cannot be used as a directory name in the store`,
    );
    return left;
  }

  private needsCheck(shown: JsAccount): boolean {
    const { account } = shown;
    return hasPromises(account) && this.admittedWith.get(shown) !== account.spec;
  }

  /** Says why the server cannot give it what it is promised; then one that is new has no JetStream. */
  private admit(jetstream: JetStream, shown: JsAccount): string | undefined {
    try {
      if (this.needsCheck(shown)) checkAccountCapacity(jetstream, shown.account);
      this.admittedWith.set(shown, shown.account.spec);
      shown.admitted = true;
      // An ordered consumer may be waiting at a `max_ack_pending` of the server or the account that is higher now.
      for (const stream of shown.streams.values()) stream.consumers.signal();
      return undefined;
    } catch (error) {
      const { message } = error as Error;
      if (!shown.admitted && jetstream.of(shown.account) === shown) {
        void jetstream.removeAccount(shown.name);
      }
      return error instanceof ApiError ? `${message} (${error.errCode})` : message;
    }
  }

  /** Resolves with what is wrong. */
  private async recover(shown: JsAccount): Promise<string | undefined> {
    const { logger } = this.server;
    const { name, account, life } = shown;
    void life.settled.then(() => life.isClosed || clusterOf(shown.js)?.onAccount(name));
    if (life.isBegun || life.isClosed) return life.settled.then(() => undefined);
    const { spec } = account;
    logger.debug(`Enabled JetStream for account ${goQuote(name)}`);
    const whole = ['', spec?.jetstream ?? unlimitedAccountJetStream()] as const;
    for (const [tier, limits] of spec?.jetstreamTiers ?? [whole]) {
      const indent = tier === '' ? '  ' : '    ';
      if (tier !== '') logger.debug(`  Tier: ${tier}`);
      logger.debug(`${indent}Max Memory:      ${friendlyBytes(Number(limits.maxMemory))}`);
      logger.debug(`${indent}Max Storage:     ${friendlyBytes(Number(limits.maxStore))}`);
    }
    try {
      await recoverAccount(shown);
      logger.debug(`JetStream state for account ${goQuote(name)} recovered`);
      return undefined;
    } catch (error) {
      return errorText(error);
    }
  }

  /** Without configured accounts it is the global one; else those that say so. */
  private mayUse(account: Account): boolean {
    const { server } = this;
    if (account === server.systemAccount) return false;
    // A JWT that was deleted.
    if (account.claims !== undefined && account.spec?.jwt === undefined) return false;
    if (hasJetStream(account)) return true;
    return account.name === globalAccountName && this.globalAccountOnly();
  }

  private globalAccountOnly(): boolean {
    const { server } = this;
    if (isOperatorMode(server.options)) return false;
    for (const account of server.accounts.all()) {
      if (account !== server.globalAccount && account !== server.systemAccount) return false;
    }
    return true;
  }
}

/** May it be the name of a folder below the store's? A leading dot is kept for what is no account. */
function isDirectoryName(name: string): boolean {
  return name !== '' && !/^\.|[/\\\0]/.test(name) && Buffer.byteLength(name) <= 255;
}
