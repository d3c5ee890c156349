/**
 * Asks the authorization service of an account who a client is (auth callout): a request signed by
 * this server goes out on `$SYS.REQ.USER.AUTH` in that account, encrypted when the service has a curve
 * key, and the first answer on a subject of its own decides. No answer within the time for
 * authentication, or one that is not right in every respect, refuses the client; the log says why,
 * without anything that the client sent. If the answer was missing while many others were asked for,
 * the service is taken to be overloaded, and the client is told to try again.
 */

import type { Account } from '../../account/account.ts';
import type { Accounts } from '../../account/accounts.ts';
import type { AuthResult, AuthUser } from '../../auth/auth-user.ts';
import { requestClaims } from '../../auth/callout/request.ts';
import {
  type AnsweredUser,
  answeredUser,
  CalloutRefused,
  type ExpectedAnswer,
  placementOf,
} from '../../auth/callout/response.ts';
import {
  allowsConnection,
  claimedUser,
  connectionEnd,
  hasAuthorization,
  type UserAccount,
} from '../../auth/claimed-user.ts';
import type { CalloutQuestion, CalloutService, CalloutTerms } from '../../auth/delegation.ts';
import type { AuthorizationServer } from '../../auth/jwt/authorization-claims.ts';
import { JwtError } from '../../auth/jwt/shape.ts';
import { encodeJwt, type KeyOf } from '../../auth/jwt/token.ts';
import { keyOfAccount, scopedClaims, signersOf, type TrustedKeys } from '../../auth/jwt/trust.ts';
import type { UserClaims } from '../../auth/jwt/user-claims.ts';
import { KeyPair, nkeyId } from '../../auth/nkeys.ts';
import { InvalidPermission } from '../../auth/permissions.ts';
import { calloutSubject } from '../../auth/user-table.ts';
import { base62Digits as digits } from '../../base/base62.ts';
import type { Deliverer } from '../../deliver/deliver.ts';
import { InternalClient } from '../../deliver/internal-client.ts';
import type { Options } from '../../options/types.ts';
import type { Clock, Random, Scheduler, Timers } from '../../platform/clock.ts';
import type { Logger } from '../../platform/logger.ts';
import { isFromSource } from '../../platform/sockets/source-networks.ts';
import { type Turns, workTurns } from '../../platform/work-turns.ts';
import type { ServerInfo } from '../../wire/info.ts';
import type { ServerIdentity } from '../identity.ts';
import { CalloutKeys, type CalloutKeysHost, type OwnKeys } from './callout-keys.ts';
import { CalloutWindow } from './callout-window.ts';

export interface AuthCalloutsHost extends CalloutKeysHost {
  readonly options: Options;
  readonly accounts: Accounts;
  readonly deliverer: Deliverer;
  readonly identity: ServerIdentity;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly logger: Logger;
  readonly clusterName: string;
  copyInfo(): ServerInfo;
}

/** How often a request checks whether its client has left. */
const lookMs = 100;

const refused: AuthResult = { ok: false, reason: 'authorization' };
const busy: AuthResult = { ok: false, reason: 'busy' };
const unanswered: AuthResult = { ok: false, reason: 'unanswered' };

export class AuthCallouts implements CalloutService {
  private readonly host: AuthCalloutsHost;
  private readonly trustedKeys: () => TrustedKeys | undefined;
  private readonly inboxPrefix: string;
  private readonly keys: CalloutKeys;
  private readonly window: CalloutWindow;
  /** Requests are signed and responses verified as long work: hundreds may come in one turn. */
  private readonly turns: Turns;

  /** `trustedKeys` in operator mode. */
  constructor(host: AuthCalloutsHost, trustedKeys: () => TrustedKeys | undefined) {
    this.host = host;
    this.trustedKeys = trustedKeys;
    this.inboxPrefix = `$SYS._INBOX.${letters(host.random)}.`;
    this.window = new CalloutWindow(host.clock);
    this.turns = workTurns(host.scheduler).of(Symbol('callouts'));
    this.keys = new CalloutKeys(host);
  }

  async ask(question: CalloutQuestion): Promise<AuthResult> {
    const { window } = this;
    if (!(await window.enter(question.request.host, () => question.isGone()))) return busy;
    try {
      return await this.askNow(question);
    } catch (error) {
      const known = [CalloutRefused, JwtError, InvalidPermission];
      if (!known.some((kind) => error instanceof kind)) throw error;
      if (error instanceof ProxyRequired) return { ok: false, reason: 'proxyRequired' };
      this.host.logger.warn((error as Error).message);
      return refused;
    } finally {
      window.leave();
    }
  }

  private async askNow(question: CalloutQuestion): Promise<AuthResult> {
    const { terms } = question;
    const account = await this.host.accounts.lookup(terms.account);
    if (account === undefined) {
      throw new CalloutRefused(
        `No valid account "${terms.account}" for auth callout request: account missing`,
      );
    }
    const own = await this.keys.of(terms);
    await this.turns.next();
    if (question.isGone()) return refused;
    const pair = KeyPair.fromSeedBytes('user', this.host.random.bytes(32));
    const { window } = this;
    const askedMs = this.host.clock.monotonicMs();
    const response = await this.exchange(account, question, pair.publicKey, own);
    const timeoutMs = this.host.options.authTimeoutSeconds * 1000;
    if (response === undefined) window.onSilence(askedMs, timeoutMs);
    else window.onResult(askedMs, timeoutMs);
    if (question.isGone()) return refused;
    if (response === undefined) {
      this.host.logger.debug(
        `Authorization callout response not received in time on account "${account.name}"`,
      );
      return window.wasCrowdedSince(askedMs) ? busy : unanswered;
    }
    await this.turns.next();
    if (question.isGone()) return refused;
    const user = answeredUser(response, this.expected(question, account, pair.publicKey, own));
    return this.admit(question, user);
  }

  /** Undefined: no answer in time, or the client has left. */
  private exchange(
    account: Account,
    question: CalloutQuestion,
    userNkey: string,
    own: OwnKeys,
  ): Promise<Buffer | undefined> {
    const { clock, timers, options, deliverer } = this.host;
    const askedMs = clock.monotonicMs();
    const { payload, header } = this.encode(question, userNkey, own);
    const client = new InternalClient(deliverer, account);
    return new Promise((resolve) => {
      const done = (response: Buffer | undefined): void => {
        timer.clear();
        looks.clear();
        client.close();
        resolve(response);
      };
      const timer = timers.after(options.authTimeoutSeconds * 1000, () => done(undefined));
      const looks = timers.every(lookMs, () => {
        if (question.isGone() && !this.window.isQueuedAtService(askedMs)) done(undefined);
      });
      const reply = `${this.inboxPrefix}${letters(this.host.random)}`;
      client.subscribe(reply, (_subject, _reply, _header, response) => done(response));
      client.publish(calloutSubject, payload, { reply, ...header });
    });
  }

  private encode({ terms, request, sentinel }: CalloutQuestion, userNkey: string, own: OwnKeys) {
    const { clock, options, random } = this.host;
    const nowSeconds = Math.floor(clock.nowMs() / 1000);
    const claims = requestClaims({
      issuer: nkeyId(terms.issuer),
      userNkey,
      server: this.serverBlock(own),
      expiresSeconds: Math.floor(clock.nowMs() / 1000 + options.authTimeoutSeconds),
      request,
      sentinel,
    });
    const jwt = encodeJwt('authorization_request', claims, own.keyPair, nowSeconds);
    const plain = Buffer.from(jwt);
    const { xkey } = own;
    if (xkey === undefined) return { payload: plain, header: {} };
    const payload = xkey.seal(plain, terms.xkey, random.bytes(xkey.randomBytes));
    if (payload === undefined) {
      throw new CalloutRefused(`Error encrypting auth request claim on account "${terms.account}"`);
    }
    const header = Buffer.from(`NATS/1.0\r\nNats-Server-Xkey: ${xkey.publicKey}\r\n\r\n`);
    return { payload, header: { header } };
  }

  private serverBlock({ xkey, serverId: id, keyPair }: OwnKeys): AuthorizationServer {
    const { options, clusterName } = this.host;
    const { server_name: name, host, version } = this.host.copyInfo();
    const public_key = keyPair.publicKey === id ? '' : keyPair.publicKey;
    return {
      name,
      host,
      id,
      public_key,
      version,
      cluster: clusterName,
      tags: [...options.tags],
      xkey: xkey?.publicKey ?? '',
    };
  }

  private expected(
    { terms }: CalloutQuestion,
    account: UserAccount,
    userNkey: string,
    { serverId, xkey }: OwnKeys,
  ): ExpectedAnswer {
    const { options, clock } = this.host;
    const signers = this.signers(account);
    return {
      terms,
      userNkey,
      serverId,
      xkey,
      keyOf: issuerKeys(terms, account),
      allowedAlgorithms: options.allowedAlgorithms,
      nowSeconds: Math.floor(clock.nowMs() / 1000),
      isSigner: (key) => signers.has(key) && signers.get(key) === undefined,
    };
  }

  private signers({ claims }: UserAccount): ReturnType<typeof signersOf> {
    if (claims === undefined) return new Map();
    return signersOf(claims, this.trustedKeys()?.isStrict(claims.iss) ?? false);
  }

  private async admit(question: CalloutQuestion, user: AnsweredUser): Promise<AuthResult> {
    const issued = user.claims;
    const { terms, request, trustedProxy } = question;
    checkProxy(issued, trustedProxy);
    const placement = placementOf(issued, terms);
    const target = placement === '' ? undefined : await this.host.accounts.lookup(placement);
    const { iss } = target?.claims ?? {};
    const isTrusted =
      iss === undefined || this.trustedKeys()?.has(iss, this.host.clock.nowMs() / 1000);
    if (target === undefined || target.expired || !isTrusted) {
      throw new CalloutRefused(
        `No valid account "${placement}" for auth callout response on account "${terms.account}": account missing`,
      );
    }
    user.verify(issuerKeys(terms, target));
    const claims = terms.operatorMode ? this.scoped(issued, target) : issued;
    checkProxy(claims, trustedProxy);
    if (!isFromSource(claims.nats.src, request.host)) {
      throw new CalloutRefused(
        `Authorized user on account "${terms.account}" not allowed from source "${request.host}"`,
      );
    }
    const expiresMs = connectionEnd(claims, this.host.clock.nowMs());
    if (expiresMs === 'late') {
      throw new CalloutRefused(
        `Authorized user on account "${terms.account}" outside of valid connect times`,
      );
    }
    if (!allowsConnection(claims, request.connectionType)) {
      throw new CalloutRefused(
        `Authorized user on account "${terms.account}" not allowed to use connection type`,
      );
    }
    const deniesCallouts = target.name === terms.account || hasAuthorization(target);
    return admitted(
      question,
      claims,
      claimedUser(claims, target, { expiresMs, deniesCallouts, isDelegated: true }),
    );
  }

  private scoped(claims: UserClaims, target: UserAccount): UserClaims {
    const { claims: owner } = target;
    if (owner === undefined) throw new CalloutRefused('User JWT issuer is not known');
    const { name } = owner;
    return scopedClaims(claims, { name, tags: owner.nats.tags, signers: this.signers(target) });
  }
}

/**
 * Returns eight random characters. Even an attacker who guesses our subject cannot sign the response that we
 * expect there.
 */
function letters(random: Random): string {
  return Array.from({ length: 8 }, () => digits[random.below(digits.length)]).join('');
}

function issuerKeys(terms: CalloutTerms, account: UserAccount): KeyOf {
  return terms.operatorMode ? keyOfAccount(account.claims) : () => terms.issuer;
}

class ProxyRequired extends CalloutRefused {}

function checkProxy({ nats }: UserClaims, trustedProxy: boolean): void {
  if (nats.proxy_required && !trustedProxy) throw new ProxyRequired('Proxy connection required');
}

/**
 * The service may give the user a name, which is then all that counts. The JWT that the client sent
 * is forgotten: it stood for somebody else.
 */
function admitted({ request }: CalloutQuestion, { name }: UserClaims, user: AuthUser): AuthResult {
  const shown = name || request.nkey || request.user;
  const named = name === '' ? {} : { user: name, nkey: '', token: '' };
  return {
    ok: true,
    user: { ...user, name: shown, isNameClaimed: name === '', bearer: false, isDelegated: true },
    adopt: { ...named, jwt: '' },
  };
}
