/**
 * The checks of a token that need no key. They run before the signature is verified, so an expired token costs no
 * request to the provider, and they run again at a reload. Their errors go to the log and quote nothing from the token.
 */
import { isTexts, objectOf, textOf } from '../../base/foreign-json.ts';
import { claimAt } from './claims.ts';
import type { OidcProvider } from './oidc-options.ts';
import { hasManyTenants, tenantOf } from './tenants.ts';
import type { OidcToken } from './token.ts';

export const keyIdLengthMax = 256;

/** Every token of OpenID Connect Back-Channel Logout has this member in `events`. Its `typ` is optional. */
const logoutEvent = 'http://schemas.openid.net/event/backchannel-logout';

type Check = (token: OidcToken, provider: OidcProvider, nowMs: number) => string | undefined;

/** Each returns why the token is refused, or undefined. */
export const tokenChecks = {
  issuer({ issuer, claims: { tid } }, provider) {
    if (!hasManyTenants(provider.issuer)) return undefined;
    // Keys are limited to the tenant in `iss`, while rules look at `tid`.
    const isSame = tid !== undefined && tid === tenantOf(issuer);
    return isSame ? undefined : 'the tenant (tid) is not the one in the issuer (iss)';
  },
  header({ header }, { algorithms }) {
    const { alg, kid = '', crit } = header;
    if (typeof alg !== 'string' || !algorithms.includes(alg))
      return 'the algorithm (alg) is not allowed';
    if (typeof kid !== 'string' || kid.length > keyIdLengthMax)
      return 'the key id (kid) is not valid';
    // An extension could change what the signature covers.
    return crit === undefined ? undefined : 'the token requires an unsupported extension (crit)';
  },
  type({ header, claims: { cnf, events } }, { requireAtJwt }) {
    // A media type has no case, and RFC 7515 lets a token leave out its prefix.
    const type = textOf(header.typ)
      .toLowerCase()
      .replace(/^application\//, '');
    if (type === 'logout+jwt' || logoutEvent in objectOf(events))
      return 'the token is a logout token';
    // Nothing here proves that the client has that key, so a stolen token would work.
    if (cnf !== undefined) return 'the token is bound to a key (cnf), and is not a bearer token';
    return requireAtJwt && type !== 'at+jwt' ? 'the type (typ) is not at+jwt' : undefined;
  },
  audience({ claims }, { audience, audienceClaim }) {
    const found = claimAt(claims, audienceClaim);
    const named = isTexts(found) ? found : [found];
    if (audience.some((one) => named.includes(one))) return undefined;
    return `the audience (${audienceClaim}) does not match any configured audience`;
  },
  lifetime({ claims: { exp, nbf = 0 } }, { clockSkewMs }, nowMs) {
    if (!isTime(exp)) return 'the token has no valid expiry time (exp)';
    if (!isTime(nbf)) return 'the start time (nbf) is not valid';
    if (nowMs >= exp * 1000 + clockSkewMs) return 'the token has expired (exp)';
    return nowMs < nbf * 1000 - clockSkewMs ? 'the token is not valid yet (nbf)' : undefined;
  },
} satisfies Record<string, Check>;

/** The error of the first check that fails. */
export const checkToken: Check = (token, provider, nowMs) =>
  Object.values<Check>(tokenChecks).reduce<string | undefined>(
    (error, check) => error ?? check(token, provider, nowMs),
    undefined,
  );

/**
 * When the connection of a checked token ends: at its expiry. A client whose clock is behind comes back with the same
 * token, and may then stay for the rest of the clock skew.
 */
export function connectionEndMs(token: OidcToken, provider: OidcProvider, nowMs: number): number {
  const expiryMs = Number(token.claims.exp) * 1000;
  return nowMs < expiryMs ? expiryMs : expiryMs + provider.clockSkewMs;
}

/** Seconds since 1970, up to the last day of the year 9999. */
export function isTime(value: unknown): value is number {
  return typeof value === 'number' && value >= 0 && value < 253_402_300_800;
}
