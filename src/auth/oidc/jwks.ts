/** The document in which a provider publishes its keys (RFC 7517). */
import { isObject, type Json, parseObject } from '../../base/foreign-json.ts';

export const keysMax = 100;

/** The keys that can verify a signature. Throws if the text is not a key set. */
export function decodeJwks(text: string): Json[] {
  const keys = parseObject(text)?.keys;
  if (!Array.isArray(keys)) throw new Error('the document is not a JSON Web Key Set');
  if (keys.length > keysMax) throw new Error(`the key set has more than ${keysMax} keys`);
  return keys.filter(isObject).filter(isPublicSigningKey);
}

function isPublicSigningKey({ kty, use = 'sig', d }: Json): boolean {
  return (kty === 'RSA' || kty === 'EC' || kty === 'OKP') && use === 'sig' && d === undefined;
}
