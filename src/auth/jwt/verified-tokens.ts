/**
 * Remembers which post-quantum JWTs had a good signature. A check takes milliseconds, and anybody can have the same JWT checked
 * again: that of an operator through /healthz, or the default sentinel by connecting.
 */
import { createHash } from 'node:crypto';

export const verifiedTokensMax = 4096;
const verified = new Set<string>();

/** A JWT names its issuer, so the result of `verify` must depend on the token alone. */
export function verifyOnce(token: string, verify: () => boolean): boolean {
  const hash = createHash('sha512').update(token).digest('base64');
  if (!verified.delete(hash) && !verify()) return false;
  verified.add(hash);
  if (verified.size > verifiedTokensMax) verified.delete(verified.values().next().value!);
  return true;
}
