/** Whether the provider has signed a token. The server and `tnatsd oidc check` both use this. */
import type { KeySet } from './key-set.ts';

export const signatureErrors = {
  unknownKey: "the provider has no key with the token's key id (kid)",
  otherIssuer: "the provider's key is for another issuer or tenant",
  invalid: 'the signature is not valid',
} as const;

export interface SignedToken {
  readonly text: string;
  /** Empty if the token names no key. */
  readonly keyId: string;
  readonly iss: string;
}

/** Resolves with the reason to refuse the token, or with an empty text. Never rejects. */
export async function signatureError(
  { text, keyId, iss }: SignedToken,
  keys: KeySet,
  algorithms: readonly string[],
): Promise<string> {
  if (!keys.has(keyId)) return signatureErrors.unknownKey;
  const own = keys.forIssuer(iss);
  if (own.size === 0 || !own.has(keyId)) return signatureErrors.otherIssuer;
  return (await own.verifies(text, algorithms)) ? '' : signatureErrors.invalid;
}
