/**
 * The checks of a token that need no key. They run before the signature is verified, so an expired token costs no
 * request to the provider, and they run again at a reload. Their errors go to the log and quote nothing from the token.
 */
import { isTexts } from '../../base/foreign-json.ts';
import type { OidcProvider } from './oidc-options.ts';
import type { OidcToken } from './token.ts';

export const keyIdLengthMax = 256;

type Check = (token: OidcToken, provider: OidcProvider, nowMs: number) => string | undefined;

/** Each returns why the token is refused, or undefined. */
export const tokenChecks = {
  header({ header }, { algorithms }) {
    const { alg, kid = '', crit } = header;
    if (typeof alg !== 'string' || !algorithms.includes(alg))
      return 'the algorithm (alg) is not allowed';
    if (typeof kid !== 'string' || kid.length > keyIdLengthMax)
      return 'the key id (kid) is not valid';
    // An extension could change what the signature covers.
    return crit === undefined ? undefined : 'the token requires an unsupported extension (crit)';
  },
  audience({ claims: { aud } }, { audience }) {
    const named = isTexts(aud) ? aud : [aud];
    if (audience.some((one) => named.includes(one))) return undefined;
    return 'the audience (aud) does not match any configured audience';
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
