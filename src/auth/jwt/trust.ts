/**
 * Who may sign for whom: operators and their signing keys for accounts, accounts and their signing keys
 * for users. What is refused here is refused in nats-server's words.
 */

import { goQuote } from '../../base/go-quote.ts';
import { allowsKey, effectiveAlgorithms } from '../algorithms.ts';
import { isPublicNkey, nkeyId } from '../nkeys.ts';
import type { AccountClaims, UserScope } from './account-claims.ts';
import { validateAccountClaims } from './account-validation.ts';
import { ownKeyOf } from './key-bindings.ts';
import type { OperatorClaims } from './operator-claims.ts';
import { JwtError } from './shape.ts';
import { expandTemplates, type TemplateSubject } from './templates.ts';
import { algorithmOf, decodeAccountClaims, decodeOperatorClaims, type KeyOf } from './token.ts';
import type { UserClaims, UserPermissionLimits } from './user-claims.ts';

/** Keys that sign accounts, from `trusted_keys` and operators. */
export class TrustedKeys {
  /** With the operators that they sign for; none for a configured one. */
  private readonly keys = new Map<string, OperatorClaims[]>();
  private readonly wholeKeys = new Map<string, string>();
  private readonly strict: ReadonlySet<string>;
  private readonly algorithms: readonly string[];

  /** `operators` in the order of the configuration. `algorithms`: of `allowed_algorithms`. */
  constructor(
    operators: readonly OperatorClaims[],
    configured: readonly string[] = [],
    algorithms: readonly string[] = [],
  ) {
    this.algorithms = effectiveAlgorithms(algorithms);
    for (const key of configured) this.add(key, []);
    for (const operator of operators)
      for (const key of operatorKeys([operator])) this.add(key, [operator]);
    const strict = operators.filter((one) => one.nats.strict_signing_key_usage);
    this.strict = new Set(strict.flatMap((one) => one.nats.signing_keys.map(nkeyId)));
  }

  private add(key: string, operators: OperatorClaims[]): void {
    if (!this.allowsKey(key)) return;
    const id = nkeyId(key);
    this.keys.set(id, [...(this.keys.get(id) ?? []), ...operators]);
    this.wholeKeys.set(id, key);
  }

  readonly keyOf: KeyOf = (id) => this.wholeKeys.get(id);

  allowsKey(key: string): boolean {
    return allowsKey(this.algorithms, key);
  }

  get size(): number {
    return this.keys.size;
  }

  /** With a time: its operator's JWT is valid then. */
  has(issuer: string, nowSeconds?: number): boolean {
    const operators = this.keys.get(issuer);
    if (operators === undefined || operators.length === 0 || nowSeconds === undefined)
      return operators !== undefined;
    return operators.some((one) => operatorTimeError(one, nowSeconds) === undefined);
  }

  /** Of a JWT that was decoded. */
  allowsAlgorithmOf(token: string): boolean {
    return this.algorithms.length === 0 || this.algorithms.includes(algorithmOf(token));
  }

  /** Do accounts of this issuer need signing keys for their users too? */
  isStrict(issuer: string): boolean {
    return this.strict.has(issuer);
  }
}

/** Why the JWT of an operator does not count at that time. */
export function operatorTimeError(
  { sub, exp, nbf }: OperatorClaims,
  nowSeconds: number,
): string | undefined {
  const say = (what: string, seconds: number): string =>
    `trusted operator ${goQuote(sub)} JWT ${what} ${new Date(Math.min(seconds, 8e12) * 1000).toISOString().replace('.000', '')}`;
  if (exp > 0 && nowSeconds >= exp) return say('expired at', exp);
  return nbf > nowSeconds ? say('is not valid before', nbf) : undefined;
}

/** Throws JwtError for the first operator that is not valid now. */
export function checkOperatorTimes(jwts: readonly string[], nowMs: number): void {
  for (const operator of jwts.map(decodeOperatorClaims)) {
    if (operatorTimeError(operator, nowMs / 1000) === undefined) continue;
    const why = operator.nbf > nowMs / 1000 ? 'not yet valid' : 'expired';
    throw new JwtError(`operator ${operator.sub} is not valid: claim is ${why}`);
  }
}

/** Keys that sign for the operators; the own one of a strict operator does not. */
export function operatorKeys(operators: readonly OperatorClaims[]): string[] {
  return operators.flatMap((operator) => {
    const own = ownKeyOf(operator);
    const { signing_keys: keys, strict_signing_key_usage: isStrict } = operator.nats;
    return isStrict ? keys.filter((key) => key !== own) : [own, ...keys];
  });
}

/** A key that should be one of an operator and is not. */
export function trustedKeyProblem(keys: readonly string[]): string | undefined {
  const bad = keys.find((key) => !isPublicNkey(key, 'operator'));
  return bad === undefined
    ? undefined
    : `trusted Keys ${goQuote(bad)} are required to be a valid public operator nkey`;
}

/** nats-server's error for accounts whose claims it does not take. */
export const accountValidationText = 'account validation failed';

/**
 * Decodes the JWT of account `name`, which must be signed by a trusted key and valid at `nowSeconds`.
 * Throws JwtError.
 */
export function verifyAccountJwt(
  token: string,
  name: string,
  trusted: Pick<TrustedKeys, 'has' | 'keyOf' | 'allowsAlgorithmOf'>,
  nowSeconds: number,
): AccountClaims {
  const claims = decodeAccountClaims(token, trusted.keyOf);
  const valid =
    trusted.has(claims.iss, nowSeconds) &&
    trusted.allowsAlgorithmOf(token) &&
    claims.sub === name &&
    !validateAccountClaims(claims, nowSeconds).blocks(true);
  if (!valid) throw new JwtError(accountValidationText);
  return claims;
}

/** Keys that sign users of an account, with their scopes. */
export type Signers = ReadonlyMap<string, UserScope | undefined>;

/** Every login needs the ids, and each is a hash of kilobytes. */
const keysOfAccounts = new WeakMap<AccountClaims, ReadonlyMap<string, string>>();

/** The whole keys of an account by their ids: its own, and its signing keys. */
function keysOf(claims: AccountClaims): ReadonlyMap<string, string> {
  const keys =
    keysOfAccounts.get(claims) ??
    new Map(
      [...claims.nats.signing_keys.keys(), ownKeyOf(claims)].map((key) => [nkeyId(key), key]),
    );
  keysOfAccounts.set(claims, keys);
  return keys;
}

export function keyOfAccount(claims: AccountClaims | undefined): KeyOf {
  return (id) => claims && keysOf(claims).get(id);
}

/** By their ids. The account's own key is one of them, unless it or its operator is strict. */
export function signersOf(claims: AccountClaims, strict: boolean): Signers {
  const signers = new Map<string, UserScope | undefined>();
  for (const [id, key] of keysOf(claims)) {
    if (key !== ownKeyOf(claims)) signers.set(id, claims.nats.signing_keys.get(key));
    else if (!strict && !claims.nats.strict_signing_key_usage) signers.set(id, undefined);
  }
  return signers;
}

/** The account that a user belongs to. */
export function accountOf({ iss, nats }: UserClaims): string {
  return nats.issuer_account || iss;
}

/** The account of a user, for its scope. */
export interface ScopeAccount {
  readonly name: string;
  readonly tags: readonly string[];
  readonly signers: Signers;
}

/**
 * The user's claims as they count: those of a scoped signing key's user get the key's template.
 * Throws JwtError with the text that nats-server logs.
 */
export function scopedClaims(user: UserClaims, account: ScopeAccount): UserClaims {
  if (!account.signers.has(user.iss)) throw new JwtError('User JWT issuer is not known');
  const scope = account.signers.get(user.iss);
  if (scope === undefined) return user;
  if (!hasEmptyPermissions(user.nats)) {
    const why = 'scoped users require no permissions or limits set';
    throw new JwtError(`User JWT is not valid: ${why}`);
  }
  return { ...user, nats: { ...user.nats, ...expandScope(scope, user, account) } };
}

function expandScope(
  scope: UserScope,
  user: UserClaims,
  account: ScopeAccount,
): UserPermissionLimits {
  const subject: TemplateSubject = {
    userName: user.name,
    userSubject: user.sub,
    userTags: user.nats.tags,
    accountName: account.name,
    accountSubject: user.nats.issuer_account,
    accountTags: account.tags,
  };
  try {
    return { ...scope.template, ...expandTemplates(scope.template, subject) };
  } catch (error) {
    if (error instanceof JwtError) throw new JwtError('User JWT generated invalid permissions');
    throw error;
  }
}

/** No permission and no limit is set; a limit of 0 is none. */
export function hasEmptyPermissions(limits: UserPermissionLimits): boolean {
  const { pub, sub, resp, src, times, allowed_connection_types: types } = limits;
  const lists = [pub.allow, pub.deny, sub.allow, sub.deny, src, times, types];
  const flags = limits.bearer_token || limits.proxy_required || limits.times_location !== '';
  const { subs, data, payload } = limits;
  const numbers = [subs, data, payload].some((one) => one !== 0);
  return !flags && !numbers && resp === undefined && lists.every((one) => one.length === 0);
}
