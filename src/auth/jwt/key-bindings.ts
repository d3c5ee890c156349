/** The keys in a JWT have to fit its subject, and a classical key never vouches for a post-quantum one. Each check throws JwtError. */
import { goQuote } from '../../base/go-quote.ts';
import { isPostQuantumKey } from '../algorithms.ts';
import { isNkeyId, isPublicNkey, nkeyId } from '../nkeys.ts';
import type { AccountClaims } from './account-claims.ts';
import type { OperatorClaims } from './operator-claims.ts';
import { JwtError } from './shape.ts';
import type { UserClaims } from './user-claims.ts';

type Claims = OperatorClaims | AccountClaims | UserClaims;

export const algorithmMismatch = 'jwt: token algorithm does not match key';

/** The whole key with which the subject signs. */
export const ownKeyOf = ({ sub, nats }: Claims): string => nats.public_key || sub;

export function checkKeyBindings(kind: 'operator' | 'account' | 'user', claims: Claims): void {
  const { iss, sub, nats } = claims;
  const listed = 'signing_keys' in nats ? nats.signing_keys : [];
  const signing = Array.isArray(listed) ? listed : [...listed.keys()];
  const own = ownKeyOf(claims);
  if (![sub, own, ...signing].some(isPostQuantumKey)) {
    if (own !== sub) throw new JwtError('public_key does not match classical subject');
    return;
  }
  if (!isPostQuantumKey(iss))
    throw new JwtError(`${algorithmMismatch}: classical issuer cannot sign post-quantum ${kind}`);
  if (!isNkeyId(sub, kind)) throw new JwtError(`subject is not a valid ${kind} ID`);
  if (!isPublicNkey(own, kind)) throw new JwtError('post-quantum subject requires public_key');
  // An account keeps its name when it changes to another post-quantum key.
  if (nkeyId(own) !== sub && !(kind === 'account' && isPostQuantumKey(own)))
    throw new JwtError('public_key does not match subject ID');
  if (kind === 'operator' && !isPostQuantumKey(sub))
    throw new JwtError('classical operator cannot have post-quantum signing keys');
  for (const key of signing.filter(isPostQuantumKey)) {
    if (!isPublicNkey(key, kind))
      throw new JwtError(`${goQuote(key)} is not a valid ${kind} public signing key`);
    if (kind === 'account' && key === own)
      throw new JwtError(
        `account principal key ${goQuote(nkeyId(own))} cannot also be listed in signing_keys`,
      );
  }
}
