/**
 * Requests of the system account that change, list and exchange the JWTs of accounts, and with them
 * the accounts in use here: what `nsc push` and `nsc pull` speak, and other servers.
 *
 *     $SYS.REQ.ACCOUNT.<account>.CLAIMS.UPDATE   and, of old, $SYS.ACCOUNT.<account>.CLAIMS.UPDATE
 *     $SYS.REQ.CLAIMS.UPDATE, .DELETE, .LIST     with a folder of JWTs
 *     $SYS.REQ.ACCOUNT.<account>.CLAIMS.LOOKUP   where the folder is complete (claims-exchange.ts)
 *     $SYS.REQ.CLAIMS.PACK                       the same
 *
 * With other resolvers, or none, an update changes an account in use and nothing else. Only what a
 * trusted key has signed is stored. Requests are served one after the
 * other, but for single lookups.
 */

import type { KnownAccounts } from '../account/resolver.ts';
import type { DirectoryResolver } from '../account/resolver-directory.ts';
import { decodeAccountClaims, type KeyOf } from '../auth/jwt/token.ts';
import { errorText } from '../base/error-text.ts';
import { goQuote } from '../base/go-quote.ts';
import type { InternalClient } from '../deliver/internal-client.ts';
import { tokenAt } from '../subject/tokens.ts';
import { type DeleteContext, deleteClaims, isDeletion } from './claims-delete.ts';
import { ClaimsExchange } from './claims-exchange.ts';
import { type Outcome, updateClaims } from './claims-update.ts';
import type { EventPublisher } from './event-publisher.ts';
import { RequestLine } from './request-line.ts';

export interface ClaimsParts {
  /** The key signs for an operator now. */
  readonly trusts: (issuer: string) => boolean;
  readonly keyOf: KeyOf;
  readonly publisher: EventPublisher;
  /** In the system account, and for this only. */
  readonly client: InternalClient;
  readonly accounts: KnownAccounts;
}

export class ClaimsRequests {
  private readonly parts: ClaimsParts;
  /** With a folder that requests work on. */
  private readonly resolver: DirectoryResolver | undefined;
  private readonly line: RequestLine;
  private exchange: ClaimsExchange | undefined;

  constructor(parts: ClaimsParts, resolver?: DirectoryResolver) {
    this.parts = parts;
    this.resolver = resolver;
    this.line = new RequestLine(parts.publisher.host.logger);
  }

  start(): void {
    this.subscribeUpdate('$SYS.REQ.ACCOUNT.*.CLAIMS.UPDATE', 4);
    this.subscribeUpdate('$SYS.ACCOUNT.*.CLAIMS.UPDATE', 3);
    if (this.resolver !== undefined) this.startFolder(this.resolver);
  }

  private startFolder(resolver: DirectoryResolver): void {
    const { client, publisher, trusts, keyOf } = this.parts;
    const { jwts, kind } = resolver;
    const { host } = publisher;
    jwts.events = {
      onChanged: (key, jwt) => this.onChanged(kind, key, jwt),
      onDeleted: (key) => this.onDeleted(key),
    };
    const deleting = (): DeleteContext => ({
      jwts,
      trusts,
      keyOf,
      nowSeconds: this.nowSeconds,
      systemAccount: host.systemAccount.name,
    });
    jwts.trust = {
      isTrusted: (jwt) => trusts(issuerOf(jwt, keyOf)),
      isDeletion: (key, jwt) => isDeletion(key, jwt, deleting()),
    };
    this.subscribeUpdate('$SYS.REQ.CLAIMS.UPDATE', undefined);
    client.subscribe('$SYS.REQ.CLAIMS.DELETE', (_subject, reply, _header, payload) => {
      this.serve(reply, payload, (jwt) => deleteClaims(jwt, deleting()));
    });
    client.subscribe('$SYS.REQ.CLAIMS.LIST', (_subject, reply) => {
      if (reply !== '') this.line.add(0, () => this.list(resolver, reply));
    });
    this.exchange = new ClaimsExchange(client, host, resolver, this.line);
    this.exchange.start();
    const what = kind === 'full' ? 'all' : 'some';
    host.logger.notice(`Managing ${what} jwt in exclusive directory ${jwts.options.directory}`);
  }

  /** Resolves when what was asked until now is done. */
  async close(): Promise<void> {
    this.parts.client.close();
    this.exchange?.close();
    await this.line.settled();
  }

  private get nowSeconds(): number {
    return Math.floor(this.parts.publisher.host.clock.nowMs() / 1000);
  }

  // ---- what the folder tells ----

  private async onChanged(kind: 'full' | 'cache', key: string, jwt: string): Promise<void> {
    const { accounts, publisher } = this.parts;
    if (!accounts.isKnown(key)) return;
    try {
      await accounts.updateClaims(key, jwt);
    } catch (error) {
      const which = kind === 'full' ? ` for account ${goQuote(key)}` : '';
      const what = `DirResolver - Update${which} resulted in error ${errorText(error)}`;
      publisher.host.logger.error(what);
    }
  }

  private onDeleted(key: string): void {
    if (this.parts.accounts.isKnown(key)) this.parts.accounts.disable(key);
  }

  // ---- requests ----

  /** `keyAt`: the token of the subject that names the account. */
  private subscribeUpdate(subject: string, keyAt: number | undefined): void {
    const { client } = this.parts;
    client.subscribe(subject, (asked, reply, _header, payload) => {
      const named = keyAt === undefined ? undefined : tokenAt(asked, keyAt);
      this.serve(reply, payload, (jwt) => this.update(jwt, named));
    });
  }

  private update(jwt: string, named: string | undefined): Promise<Outcome> {
    const { accounts, trusts, keyOf } = this.parts;
    const { resolver } = this;
    return updateClaims(jwt, named, {
      kind: resolver?.kind ?? 'none',
      accounts,
      trusts,
      keyOf,
      nowSeconds: this.nowSeconds,
      save: async (key) => {
        if (resolver === undefined) await accounts.updateClaims(key, jwt);
        else await resolver.jwts.save(key, jwt);
      },
    });
  }

  private serve(reply: string, payload: Buffer, run: (jwt: string) => Promise<Outcome>): void {
    const jwt = payload.toString('latin1');
    const taken = this.line.add(payload.length, async () => this.respond(reply, await run(jwt)));
    if (taken) return;
    this.respond(reply, {
      account: '',
      message: 'jwt update',
      error: 'too many requests are waiting',
    });
  }

  private async list({ jwts }: DirectoryResolver, reply: string): Promise<void> {
    const { publisher } = this.parts;
    const { logger } = publisher.host;
    try {
      const data = await jwts.keys();
      logger.debug(`list request responded with ${data.length} account ids`);
      publisher.publish(reply, { data, server: publisher.nextServerBlock() });
    } catch (error) {
      logger.error(`list request error: ${errorText(error)}`);
    }
  }

  private respond(reply: string, { account, message, error }: Outcome): void {
    const { publisher } = this.parts;
    const { logger } = publisher.host;
    const which = account === '' ? '' : ` - ${account}`;
    if (error === undefined) logger.debug(`${message}${which}`);
    else logger.error(`${message}${which} - ${error}`);
    if (reply === '') return;
    const named = account === '' ? undefined : account;
    const server = publisher.nextServerBlock();
    if (error === undefined) {
      publisher.publish(reply, { server, data: { account: named, code: 200, message } });
    } else {
      const description = `${message} - ${error}`;
      publisher.publish(reply, { server, error: { account: named, code: 500, description } });
    }
  }
}

/** Empty: it is no JWT of an account. */
function issuerOf(jwt: string, keyOf: KeyOf): string {
  try {
    return decodeAccountClaims(jwt, keyOf).iss;
  } catch {
    return '';
  }
}
