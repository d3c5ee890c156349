import { decodeOperatorClaims } from '../../auth/jwt/token.ts';
import { TrustedKeys } from '../../auth/jwt/trust.ts';
import type { Options } from '../../options/types.ts';

/** The keys that may sign accounts. */
export function trustedKeysOf({
  operatorJwts,
  trustedKeys,
  allowedAlgorithms,
}: Options): TrustedKeys {
  return new TrustedKeys(operatorJwts.map(decodeOperatorClaims), trustedKeys, allowedAlgorithms);
}
