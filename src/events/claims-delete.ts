import type { JwtStore } from '../account/resolver-store.ts';
import {
  decodeGenericClaims,
  type GenericClaims,
  type KeyOf,
  memberOf,
} from '../auth/jwt/token.ts';
import { isNkeyId, nkeyId } from '../auth/nkeys.ts';
import { errorText } from '../base/error-text.ts';
import type { Outcome } from './claims-update.ts';

export interface DeleteContext {
  readonly jwts: JwtStore;
  readonly trusts: (issuer: string) => boolean;
  readonly keyOf: KeyOf;
  readonly nowSeconds: number;
  /** Cannot be deleted. */
  readonly systemAccount: string;
}

/** Removes the accounts that a JWT signed by the operator names, and tells how it went. */
export async function deleteClaims(jwt: string, context: DeleteContext): Promise<Outcome> {
  let subject = '';
  let accounts: string[];
  try {
    const claims = decodeGenericClaims(jwt, context.keyOf);
    if (!isOtherType(claims) || !context.trusts(claims.iss)) subject = claims.sub;
    accounts = accountsToDelete(claims, context);
    if (claims.exp > 0 && context.nowSeconds >= claims.exp)
      throw new Error('delete claim is expired');
    if (context.jwts.options.deletes === 'refused')
      throw new Error('delete must be enabled in server config');
  } catch (error) {
    const message = `delete accounts request by ${subject} failed`;
    return { account: '', message, error: errorText(error) };
  }
  const errors: string[] = [];
  for (const account of accounts) {
    await context.jwts
      .delete(account, jwt)
      .catch((error: unknown) => errors.push(errorText(error)));
  }
  const message = `deleted ${accounts.length - errors.length} accounts`;
  if (errors.length === 0) return { account: '', message };
  const shown = `${message}, failed for ${errors.length}`;
  return { account: '', message: shown, error: errors.join('\n') };
}

/** Of a request that another server has kept: it counts also when it has expired since. */
export function isDeletion(key: string, jwt: string, context: DeleteContext): boolean {
  try {
    return accountsToDelete(decodeGenericClaims(jwt, context.keyOf), context).includes(key);
  } catch {
    return false;
  }
}

function isOtherType(claims: GenericClaims): boolean {
  return ['operator', 'account', 'user', 'activation'].includes(
    memberOf(claims.nats, 'type') as string,
  );
}

/** Throws an Error with nats-server's text for a request that is not granted. */
function accountsToDelete(
  claims: GenericClaims,
  { trusts, nowSeconds, systemAccount }: DeleteContext,
): string[] {
  if (!trusts(claims.iss)) throw new Error('not trusted');
  if (isOtherType(claims)) throw new Error('malformed request');
  if (nkeyId(claims.sub) !== claims.iss) throw new Error('not self signed');
  if (claims.nbf > nowSeconds) throw new Error('delete claim is not yet valid');
  const list = memberOf(claims.nats, 'accounts');
  if (!Array.isArray(list)) throw new Error('malformed request');
  return list.map((key) => {
    if (typeof key !== 'string' || !isNkeyId(key, 'account')) {
      throw new Error('malformed request');
    }
    if (key === systemAccount) throw new Error('not allowed to delete system account');
    return key;
  });
}
