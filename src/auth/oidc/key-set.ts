/** Verifies signatures with `jose`. Only the provider's keys count: keys and URLs in a token's header are ignored. */
import { JWKSMultipleMatchingKeys } from 'jose/errors';
import { createLocalJWKSet } from 'jose/jwks/local';
import { compactVerify } from 'jose/jws/compact/verify';
import type { Json } from '../../base/foreign-json.ts';
import { signsFor } from './tenants.ts';

/** A token without a key id is tried with at most this many keys. */
export const candidatesMax = 4;

export class KeySet {
  readonly size: number;
  private readonly keys: readonly Json[];
  private readonly ids: ReadonlySet<unknown>;
  private readonly select: ReturnType<typeof createLocalJWKSet>;
  /** By the positions of their keys. So their number depends on the keys, and not on the tokens. */
  private readonly subsets = new Map<string, KeySet>();

  constructor(keys: Json[]) {
    this.size = keys.length;
    this.keys = keys;
    this.ids = new Set(keys.map(({ kid }) => kid));
    this.select = createLocalJWKSet({ keys });
  }

  /** An empty id stands for a token that names no key. */
  has(keyId: string): boolean {
    return keyId === '' || this.ids.has(keyId);
  }

  /** The keys that may sign a token with this `iss`. */
  forIssuer(iss: string): KeySet {
    const allowed = this.keys.map(({ issuer }) => signsFor(issuer, iss));
    if (!allowed.includes(false)) return this;
    const name = allowed.map(Number).join('');
    const subset = this.subsets.get(name) ?? new KeySet(this.keys.filter((_, i) => allowed[i]));
    this.subsets.set(name, subset);
    return subset;
  }

  /** Never rejects: a key that is damaged or too short verifies nothing. */
  async verifies(text: string, algorithms: readonly string[]): Promise<boolean> {
    const options = { algorithms: [...algorithms] };
    try {
      await compactVerify(text, this.select, options);
      return true;
    } catch (error) {
      if (!(error instanceof JWKSMultipleMatchingKeys)) return false;
      let tried = 0;
      for await (const key of error) {
        if (await compactVerify(text, key, options).then(Boolean, () => false)) return true;
        if (++tried === candidatesMax) break;
      }
      return false;
    }
  }
}
