/**
 * An update of an account's JWT, from the request to the words of its answer. Each kind of resolver
 * has its own checks in its own order, as in nats-server: which of two faults is named depends on it.
 */

import { accountClaimsProblem } from '../account/claims-problem.ts';
import type { KnownAccounts } from '../account/resolver.ts';
import { untrustedText } from '../account/resolver-store.ts';
import type { AccountClaims } from '../auth/jwt/account-claims.ts';
import { validateAccountClaims } from '../auth/jwt/account-validation.ts';
import { decodeAccountClaims, type KeyOf } from '../auth/jwt/token.ts';
import { accountValidationText } from '../auth/jwt/trust.ts';
import { errorText } from '../base/error-text.ts';

/** What an answer tells. */
export interface Outcome {
  readonly account: string;
  readonly message: string;
  readonly error?: string;
}

export interface UpdateContext {
  /** `none`: no folder. */
  readonly kind: 'full' | 'cache' | 'none';
  readonly accounts: KnownAccounts;
  readonly trusts: (issuer: string) => boolean;
  readonly keyOf: KeyOf;
  readonly nowSeconds: number;
  /** Takes the JWT in. */
  save(key: string, jwt: string): Promise<void>;
}

interface Update {
  readonly claims: AccountClaims;
  /** The account in the subject, where there is one. */
  readonly named: string | undefined;
  readonly context: UpdateContext;
}

const words = {
  full: { failed: 'jwt update', invalid: 'jwt validation failed', done: 'jwt updated' },
  cache: {
    failed: 'jwt update cache',
    invalid: 'jwt update cache validation failed',
    done: 'jwt updated cache',
  },
  none: { failed: 'jwt update', invalid: '', done: 'jwt updated' },
};

type Check = (update: Update) => Outcome | undefined;

const valid: Check = ({ claims, context }) => {
  const error = accountClaimsProblem(claims, context.nowSeconds);
  const message = words[context.kind].invalid;
  return error === undefined ? undefined : { account: claims.sub, message, error };
};

const sameSubject: Check = (update) => {
  const { claims, named } = update;
  if (named === undefined || claims.sub === named) return undefined;
  return failure(update, 'subject does not match jwt content');
};

const trusted: Check = (update) => {
  const { claims, named, context } = update;
  if (context.trusts(claims.iss)) return undefined;
  if (context.kind === 'none')
    return failure(update, 'jwt: unknown issuer: jwt: issuer public key required');
  const outcome = failure(update, untrustedText);
  return context.kind === 'full' && named !== undefined ? { ...outcome, account: 'n/a' } : outcome;
};

const validNow: Check = (update) => {
  const issues = validateAccountClaims(update.claims, update.context.nowSeconds);
  return issues.blocks(true) ? failure(update, accountValidationText) : undefined;
};

/** Not a failure: whoever needs the account gets the new JWT then. */
const inUse: Check = ({ claims, context }) => {
  if (context.accounts.isKnown(claims.sub)) return undefined;
  return { account: claims.sub, message: `${words[context.kind].failed} skipped` };
};

const checks: Record<UpdateContext['kind'], { named: Check[]; unnamed: Check[] }> = {
  full: { named: [trusted, valid, sameSubject], unnamed: [trusted, valid] },
  cache: { named: [trusted, sameSubject, inUse, valid], unnamed: [trusted, inUse, valid] },
  none: { named: [trusted, validNow, sameSubject, inUse], unnamed: [] },
};

function failure({ claims, named, context }: Update, error: string): Outcome {
  const message = `${words[context.kind].failed} resulted in error`;
  return { account: named ?? claims.sub, message, error };
}

/** Updates and tells how it went. */
export async function updateClaims(
  jwt: string,
  named: string | undefined,
  context: UpdateContext,
): Promise<Outcome> {
  const { kind } = context;
  if (kind === 'none' && jwt === '') {
    return { account: named ?? '', message: 'jwt update error', error: 'request body is empty' };
  }
  const decoded = decode(jwt, named, context);
  if ('error' in decoded) return decoded;
  const update: Update = { claims: decoded.claims, named, context };
  for (const check of checks[kind][named === undefined ? 'unnamed' : 'named']) {
    const outcome = check(update);
    if (outcome !== undefined) return outcome;
  }
  try {
    await context.save(update.claims.sub, jwt);
  } catch (error) {
    return failure(update, errorText(error));
  }
  return { account: update.claims.sub, message: words[kind].done };
}

function decode(
  jwt: string,
  named: string | undefined,
  { kind, keyOf }: UpdateContext,
): { claims: AccountClaims } | (Outcome & { error: string }) {
  try {
    return { claims: decodeAccountClaims(jwt, keyOf) };
  } catch (error) {
    const message = `${words[kind].failed} resulted in error`;
    const account = kind === 'full' || named === undefined ? 'n/a' : named;
    return { account, message, error: errorText(error) };
  }
}
