/**
 * Logins with the token of an OpenID Connect provider. A token whose issuer is configured is decided here and nowhere
 * else: first the checks that need no key, then the signature, then the rules.
 *
 * The signature is verified once for each connection. A reload repeats everything else, so it needs neither the
 * provider nor a key that has been rotated out since.
 */
import { textOf } from '../../base/foreign-json.ts';
import { goQuote } from '../../base/go-quote.ts';
import type { AuthRequest, AuthResult } from '../auth-user.ts';
import type { Pending, TokenJudge } from '../delegation.ts';
import { fetchKeys, type KeyIo } from './fetch-keys.ts';
import type { KeySet } from './key-set.ts';
import type { KeySource, OidcProvider } from './oidc-options.ts';
import type { LoginCounts, OidcStatus } from './oidc-status.ts';
import { type KeysHost, ProviderKeys } from './provider-keys.ts';
import { applyRules, type OidcOptions } from './rules.ts';
import { type SignedToken, signatureError, signatureErrors } from './signature-check.ts';
import { SignatureQueue } from './signature-queue.ts';
import { providerOf } from './tenants.ts';
import { type OidcToken, readToken } from './token.ts';
import { checkToken } from './token-checks.ts';

export type OidcHost = KeysHost & KeyIo;

/** Replaced at every reload. Its keys and counts are carried over. */
interface Issuer {
  readonly provider: OidcProvider;
  readonly options: OidcOptions;
  readonly keys: ProviderKeys;
  readonly logins: LoginCounts;
}

/** A token that has passed all checks but that of its signature. */
interface Unverified extends SignedToken {
  readonly issuer: Issuer;
}

/** For the tokens that wait for keys, and again for those that wait for their signature check. */
export const waitingBytesMax = 64 * 1024 * 1024;

const busy: AuthResult = { ok: false, reason: 'busy' };

const sourceFields = ['jwksUrl', 'jwksFile', 'caFile', 'tokenFile'] satisfies (keyof KeySource)[];

export class OidcLogins implements TokenJudge {
  private readonly host: OidcHost;
  private readonly signatures = new SignatureQueue();
  /** Counted apart, so that made-up key ids do not keep out tokens with known keys. */
  private readonly waitingBytes = { keys: 0, signatures: 0 };
  private providers: readonly OidcProvider[] = [];
  private issuers = new Map<string, Issuer>();

  constructor(host: OidcHost) {
    this.host = host;
  }

  get status(): OidcStatus[] {
    return [...this.issuers].map(([issuer, { keys, logins }]) => ({
      ...keys.status,
      issuer,
      logins,
    }));
  }

  /** At the start and at every reload. Begins to fetch the keys, and does not wait for them. */
  configure(options: OidcOptions): void {
    const old = this.issuers;
    this.providers = options.oidc;
    this.issuers = new Map(options.oidc.map((one) => [one.issuer, this.issuerOf(one, options)]));
    for (const [name, { keys }] of old) if (this.issuers.get(name)?.keys !== keys) keys.close();
    for (const { keys } of this.issuers.values()) keys.refresh();
  }

  close(): void {
    for (const { keys } of this.issuers.values()) keys.close();
  }

  judge(request: AuthRequest, isGone: () => boolean): Pending<AuthResult> | undefined {
    for (const sent of [request.token, request.pass]) {
      const token = readToken(sent);
      const issuer = token && this.findIssuer(token);
      if (token === undefined || issuer === undefined) continue;
      if (token.text === request.verifiedToken) return this.admit(token, issuer, request);
      const result = this.verify(token.text, request, isGone);
      return result.then((found) => counted(found, issuer.logins));
    }
    return undefined;
  }

  private findIssuer(token: OidcToken): Issuer | undefined {
    const provider = providerOf(this.providers, token.issuer);
    return provider && this.issuers.get(provider.issuer);
  }

  private issuerOf(provider: OidcProvider, options: OidcOptions): Issuer {
    const { host } = this;
    const old = this.issuers.get(provider.issuer);
    const hasSameSource = sourceFields.every((field) => old?.provider[field] === provider[field]);
    const keys =
      old !== undefined && hasSameSource
        ? old.keys
        : new ProviderKeys(provider.issuer, () => fetchKeys(provider, host), host);
    const logins = old?.logins ?? { accepted: 0, refused: 0, unavailable: 0, busy: 0 };
    return { provider, options, keys, logins };
  }

  /** Keeps only the text of the token while it waits, because decoded claims can take many times as much memory. */
  private async verify(
    text: string,
    request: AuthRequest,
    isGone: () => boolean,
  ): Promise<AuthResult> {
    const checked = this.checkClaims(text);
    if ('ok' in checked) return checked;
    const { issuer } = checked;
    const failure = await this.checkSignature(checked, request.host, isGone);
    // After a reload, the new configuration decides.
    if (this.issuers.get(issuer.provider.issuer) !== issuer)
      return this.verify(text, request, isGone);
    return failure ?? this.admit(readToken(text)!, issuer, request);
  }

  private checkClaims(text: string): Unverified | AuthResult {
    const token = readToken(text)!;
    const issuer = this.findIssuer(token);
    if (issuer === undefined) return refused(token, 'the issuer is no longer configured');
    const error = checkToken(token, issuer.provider, this.host.clock.nowMs());
    if (error !== undefined) return refused(token, error);
    return { text, keyId: textOf(token.header.kid), iss: token.issuer, issuer };
  }

  /** Resolves with undefined if the signature is valid. */
  private async checkSignature(
    token: Unverified,
    address: string,
    isGone: () => boolean,
  ): Promise<AuthResult | undefined> {
    const { text, keyId } = token;
    const { keys, provider } = token.issuer;
    const find = () => keys.find(keyId, address, isGone);
    const found = keys.known(keyId) ?? (await this.wait('keys', text, find)) ?? 'busy';
    if (found === 'unknown') return refused(provider, signatureErrors.unknownKey);
    if (typeof found === 'string') return { ok: false, reason: found };
    const failure = await this.verifyWith(found, token, address, isGone);
    if (failure === undefined || failure === busy) return failure;
    // The provider may have replaced the key without giving it a new id.
    if (!(await this.wait('keys', text, () => keys.recheck(address, isGone)))) return busy;
    const newer = keys.known(keyId) ?? found;
    return newer === found ? failure : this.verifyWith(newer, token, address, isGone);
  }

  private async verifyWith(
    keys: KeySet,
    token: Unverified,
    address: string,
    isGone: () => boolean,
  ): Promise<AuthResult | undefined> {
    const { provider } = token.issuer;
    const verify = () => signatureError(token, keys, provider.algorithms);
    const inTurn = () => this.signatures.run(address, isGone, verify);
    const error = await this.wait('signatures', token.text, inTurn);
    if (error === undefined) return busy;
    return error === '' ? undefined : refused(provider, error);
  }

  /** Resolves with undefined if the tokens that wait for the same thing take too much memory. */
  private async wait<T>(
    what: keyof OidcLogins['waitingBytes'],
    { length }: string,
    work: () => Promise<T>,
  ): Promise<T | undefined> {
    if (this.waitingBytes[what] + length > waitingBytesMax) return undefined;
    this.waitingBytes[what] += length;
    try {
      return await work();
    } finally {
      this.waitingBytes[what] -= length;
    }
  }

  /** For a token whose signature is valid. It may have expired while it waited. */
  private admit(token: OidcToken, { provider, options }: Issuer, request: AuthRequest): AuthResult {
    const nowMs = this.host.clock.nowMs();
    const error = checkToken(token, provider, nowMs);
    const grant = error === undefined ? applyRules(token, provider, options, nowMs) : { error };
    if (grant.error !== undefined) return refused(token, grant.error);
    const { rule, user } = grant;
    const types = rule.allowedConnectionTypes;
    if (types?.length && !types.includes(request.connectionType)) {
      const of = `the rule of the user ${goQuote(user.name)}`;
      return refused(token, `${of} does not allow the connection type ${request.connectionType}`);
    }
    // Logs, events and monitoring show the name from the token, whatever name or key the client has sent.
    const adopt = { user: user.name, token: token.text, pass: '', nkey: '', jwt: '' };
    return { ok: true, user, adopt };
  }
}

function refused({ issuer }: { readonly issuer: string }, error: string): AuthResult {
  const why = `Token of the OIDC issuer ${goQuote(issuer)} refused: ${error}`;
  return { ok: false, reason: 'authorization', why, loud: true };
}

function counted(result: AuthResult, logins: LoginCounts): AuthResult {
  if (result.ok) logins.accepted++;
  else if (result.reason === 'busy' || result.reason === 'unavailable') logins[result.reason]++;
  else logins.refused++;
  return result;
}
