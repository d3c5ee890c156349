/** The checks of `oidc` that depend on other options. */
import { goQuote } from '../../base/go-quote.ts';
import type { Options } from '../types.ts';

export function oidcProblem(options: Options): string | undefined {
  const { oidc, operatorJwts, trustedKeys, accounts, systemAccount, noSystemAccount } = options;
  if (oidc.length === 0) return undefined;
  if (operatorJwts.length > 0 || trustedKeys.length > 0)
    return 'oidc cannot be used in operator mode, where clients log in only with user JWTs';
  const system = systemAccount || '$SYS';
  const known = new Set(['$G', ...accounts.map(({ name }) => name)]);
  if (systemAccount === '' && !noSystemAccount) known.add(system);
  for (const { account, match } of oidc.flatMap(({ rules }) => rules)) {
    if (!known.has(account)) return `oidc: the account ${goQuote(account)} is not configured`;
    if (account === system && match.length === 0)
      return `oidc: a rule for the system account ${goQuote(account)} needs a match`;
  }
  return undefined;
}

/** Some providers have one issuer for all their customers, and let each of them choose the audience of a token. */
export function oidcWarnings({ oidc }: Options): string[] {
  return oidc.flatMap(({ issuer, rules }) => {
    const index = rules.findIndex(({ match }) => match.length === 0);
    if (index < 0) return [];
    const rule = `Rule ${index + 1} of the OIDC issuer ${goQuote(issuer)}`;
    return `${rule} has no "match": it admits everybody who can get a token for the audience from this issuer`;
  });
}
