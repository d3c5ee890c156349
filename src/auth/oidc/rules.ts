/** Turns the claims of a verified token into a user. The server and `tnatsd oidc check` both use this. */

import { goQuote } from '../../base/go-quote.ts';
import { type AuthUser, plainUser } from '../auth-user.ts';
import { withoutCallouts } from '../claimed-user.ts';
import { PermissionSet, type PermissionsInput } from '../permissions.ts';
import { quotaOf } from '../rate-limit.ts';
import { expandClaims, TemplateError } from './claim-templates.ts';
import { claimAt, claimText, conditionHolds } from './claims.ts';
import type { OidcProvider, OidcRule } from './oidc-options.ts';
import type { OidcToken } from './token.ts';
import { connectionEndMs } from './token-checks.ts';

/** The part of the server's options that the rules depend on. */
export interface OidcOptions {
  readonly oidc: readonly OidcProvider[];
  readonly defaultPermissions: PermissionsInput | undefined;
  readonly accounts: readonly {
    readonly name: string;
    readonly defaultPermissions: PermissionsInput | undefined;
  }[];
  readonly authCallout: { readonly account: string } | undefined;
}

export type Grant =
  | { readonly error: string }
  | { readonly error?: undefined; readonly rule: OidcRule; readonly user: AuthUser };

/** The name appears in logs and events. */
const userName = /^[^\p{Cc}\p{Cs}]{1,512}$/u;

/** The first rule that matches decides. An error may name the user, and nothing else from the token. */
export function applyRules(
  token: OidcToken,
  provider: OidcProvider,
  options: OidcOptions,
  nowMs: number,
): Grant {
  const name = claimText(claimAt(token.claims, provider.userClaim)) ?? '';
  if (!userName.test(name))
    return { error: `the claim ${goQuote(provider.userClaim)} is missing or is not a user name` };
  const rule = provider.rules.find(({ match }) =>
    match.every((condition) => conditionHolds(condition, token.claims)),
  );
  if (rule === undefined) return { error: `no rule matches the user ${goQuote(name)}` };
  try {
    const permissions = permissionsOf(rule, token, options);
    const user: AuthUser = {
      ...plainUser(name),
      account: rule.account,
      permissions: permissions && new PermissionSet(permissions, name),
      expiresMs: connectionEndMs(token, provider, nowMs),
      verifiedToken: token.text,
      quota: quotaOf(rule),
    };
    return { rule, user };
  } catch (error) {
    if (!(error instanceof TemplateError)) throw error;
    return { error: `for the user ${goQuote(name)}, ${error.message}` };
  }
}

function permissionsOf(
  { account, permissions }: OidcRule,
  { claims }: OidcToken,
  options: OidcOptions,
): PermissionsInput | undefined {
  const granted = permissions ? expandClaims(permissions, claims) : defaultsOf(account, options);
  return options.authCallout?.account === account ? withoutCallouts(granted) : granted;
}

function defaultsOf(account: string, options: OidcOptions): PermissionsInput | undefined {
  if (account === '$G') return options.defaultPermissions;
  return options.accounts.find(({ name }) => name === account)?.defaultPermissions;
}
