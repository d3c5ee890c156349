/** The `oidc` block of the configuration. */

import type { PermissionsInput } from '../permissions.ts';
import type { UserQuota } from '../rate-limit.ts';

/** Only algorithms with public keys. With HS256, anybody who knows the published key could sign a token. */
export const oidcAlgorithms: readonly string[] = [
  ...['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512'],
  ...['ES256', 'ES384', 'ES512', 'EdDSA', 'Ed25519'],
];

/** The claim must have one of the values. A value that ends in `*` is a prefix. */
export interface ClaimCondition {
  /** The name of a claim, or a JSON pointer if it begins with a slash. */
  readonly claim: string;
  readonly values: readonly string[];
}

export interface OidcRule extends UserQuota {
  /** All conditions must hold. A rule without any matches every token. */
  match: ClaimCondition[];
  account: string;
  /** May contain claim templates. Undefined: the default permissions of the account apply. */
  permissions: PermissionsInput | undefined;
  /** In upper case. Undefined or empty allows all. */
  allowedConnectionTypes: string[] | undefined;
}

/** Where the public keys of a provider come from. Fields that are not set are empty. */
export interface KeySource {
  issuer: string;
  jwksUrl: string;
  jwksFile: string;
  caFile: string;
  tokenFile: string;
}

export interface OidcProvider extends KeySource {
  audience: string[];
  /** The claim that must contain one of `audience`. */
  audienceClaim: string;
  /** The header must say that the token is an access token (RFC 9068). */
  requireAtJwt: boolean;
  userClaim: string;
  clockSkewMs: number;
  algorithms: readonly string[];
  rules: OidcRule[];
}

/** Why keys may not be fetched from this URL, as the end of a sentence. Undefined if they may. */
export function keyUrlError(text: string): string | undefined {
  if (!URL.canParse(text)) return 'is not a URL';
  const { protocol, hostname, username, password } = new URL(text);
  if (username !== '' || password !== '') return 'must not contain a user or a password';
  const isLoopback = /^(localhost|127(\.\d+){3}|\[::1\])$/.test(hostname);
  if (protocol === 'https:' || (protocol === 'http:' && isLoopback)) return undefined;
  return 'must be an https URL, or an http URL of a loopback address';
}
