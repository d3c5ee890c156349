import {
  allowsAlgorithm,
  isPostQuantumKey,
  type KeyAlgorithm,
  keyAlgorithmOf,
  postQuantum,
} from '../../auth/algorithms.ts';
import { decodeOperatorClaims } from '../../auth/jwt/token.ts';
import { TrustedKeys } from '../../auth/jwt/trust.ts';
import { claimText, shownClaims } from '../../auth/shown-claims.ts';
import type { Options } from '../../options/types.ts';

/** The keys that may sign accounts. */
export function trustedKeysOf({
  operatorJwts,
  trustedKeys,
  allowedAlgorithms,
}: Options): TrustedKeys {
  return new TrustedKeys(operatorJwts.map(decodeOperatorClaims), trustedKeys, allowedAlgorithms);
}

/** The server's own key is a post-quantum one if an operator's is, or if no other is allowed. */
export function serverAlgorithmOf(options: Options): KeyAlgorithm {
  const isClassical =
    allowsAlgorithm(options.allowedAlgorithms, 'ed25519-nkey') && ofOperators(options).length === 0;
  return (isClassical ? undefined : postQuantumAlgorithmOf(options)) ?? 'ed25519-nkey';
}

/** That of an operator, or else the fastest. Undefined: none is allowed. */
export function postQuantumAlgorithmOf(options: Options): KeyAlgorithm | undefined {
  return [...ofOperators(options), ...postQuantum].find((one) =>
    allowsAlgorithm(options.allowedAlgorithms, one),
  );
}

function ofOperators({ operatorJwts, trustedKeys }: Options): KeyAlgorithm[] {
  const subjects = operatorJwts.map((jwt) => claimText(shownClaims(jwt), 'sub'));
  return [...subjects, ...trustedKeys].filter(isPostQuantumKey).map(keyAlgorithmOf);
}
