/**
 * Post-quantum nkeys as text. Each begins with the letter of its kind, `PQ`, and a character for the algorithm. A public key has
 * thousands of characters, so JWTs, subjects and file names use its id, which is a hash. A classical key is its own id.
 */
import { createHash } from 'node:crypto';
import { type KeyAlgorithm, keyAlgorithmOf } from '../algorithms.ts';
import { decodeBase32, decodeChecked, encodeChecked } from '../key-text.ts';

export type PostQuantumAlgorithm = Exclude<KeyAlgorithm, 'ed25519-nkey'>;

const formats = {
  'ML-DSA-44': { mark: '2', keyBytes: 1312, idBytes: 32 },
  'ML-DSA-65': { mark: '3', keyBytes: 1952, idBytes: 48 },
  'ML-DSA-87': { mark: '5', keyBytes: 2592, idBytes: 64 },
  'X-Wing': { mark: 'W', keyBytes: 1216 + 1312, idBytes: 32 },
} as const;
const charsMax = 4156;
const seedBytes = 32;

/** For each form: the letters around kind and algorithm, filled up to whole bytes. */
const forms = { key: ['', 'A'], id: ['', 'Q'], seed: ['S', 'AA'] } as const;
type Form = keyof typeof forms;

export interface PostQuantumKey {
  /** The letter of its kind, such as `U`. */
  readonly letter: string;
  readonly algorithm: PostQuantumAlgorithm;
  readonly bytes: Uint8Array;
}

function headerOf(form: Form, { letter, algorithm }: PostQuantumKey): Uint8Array {
  const [before, after] = forms[form];
  return decodeBase32(`${before}${letter}PQ${formats[algorithm].mark}${after}`)!;
}

export function encodePostQuantum(form: Form, key: PostQuantumKey): string {
  return encodeChecked(headerOf(form, key), key.bytes);
}

/** Undefined for anything but the one spelling of that form. */
export function decodePostQuantum(form: Form, text: string): PostQuantumKey | undefined {
  const algorithm = keyAlgorithmOf(text);
  if (algorithm === 'ed25519-nkey' || text.length > charsMax) return undefined;
  const letter = text.charAt(forms[form][0].length);
  const { keyBytes, idBytes } = formats[algorithm];
  const size = { key: keyBytes, id: idBytes, seed: seedBytes }[form];
  const bytes = decodeChecked(text)?.subarray(-size);
  if (bytes?.length !== size || (letter === 'X') !== (algorithm === 'X-Wing')) return undefined;
  const key = { letter, algorithm, bytes };
  return encodePostQuantum(form, key) === text ? key : undefined;
}

/** The bytes of the id of a public key. */
export function digestOf(key: PostQuantumKey): Buffer {
  const hash = createHash(`sha${formats[key.algorithm].idBytes * 8}`);
  return hash.update(headerOf('key', key)).update(key.bytes).digest();
}
