/** The algorithms of keys and JWTs, and what `allowed_algorithms` says of them. */
import { Buffer } from 'node:buffer';

/** `ed25519` is that of JWTs of version 1. */
const classical = ['ed25519', 'ed25519-nkey'];
export const postQuantum = ['ML-DSA-44', 'ML-DSA-65', 'ML-DSA-87'] as const;

export type MlDsa = (typeof postQuantum)[number];
/** A classical curve key also counts as `ed25519-nkey`. */
export type KeyAlgorithm = 'ed25519-nkey' | MlDsa | 'X-Wing';

const byLetter: Readonly<Record<string, KeyAlgorithm>> = {
  2: 'ML-DSA-44',
  3: 'ML-DSA-65',
  5: 'ML-DSA-87',
  W: 'X-Wing',
};

/** Of a key, its id or its seed, by its first letters alone. */
export function keyAlgorithmOf(text: string): KeyAlgorithm {
  return byLetter[/^S?[AOUNCX]PQ([235W])/.exec(text)?.[1] ?? ''] ?? 'ed25519-nkey';
}

/** `configured` is `allowed_algorithms`, which allows all if it is empty. */
export function allowsAlgorithm(configured: readonly string[], algorithm: string): boolean {
  return configured.length === 0 || effectiveAlgorithms(configured).includes(algorithm);
}

export function allowsKey(configured: readonly string[], key: string): boolean {
  return allowsAlgorithm(configured, keyAlgorithmOf(key));
}

export const isPostQuantumAlgorithm = (name: string): name is MlDsa =>
  postQuantum.includes(name as MlDsa);

export function isKnownAlgorithm(name: string): boolean {
  return classical.includes(name.toLowerCase()) || isPostQuantumAlgorithm(name);
}

/** Of a key, its id or its seed: the letter of its kind, `PQ`, and that of its parameters. */
export function isPostQuantumKey(text: string): boolean {
  return text.length >= 60 && /^S?[AOUNCX]PQ[235W][A-Z2-7]+$/.test(text);
}

/** `allowed_algorithms` as it counts, each once: version 1 of JWTs brings version 2. */
export function effectiveAlgorithms(configured: readonly string[]): string[] {
  const names = configured.map((name) =>
    isPostQuantumAlgorithm(name) ? name : name.toLowerCase(),
  );
  return [...new Set(names.includes('ed25519') ? [...names, 'ed25519-nkey'] : names)];
}

export function hasPostQuantumHeader(jwt: string): boolean {
  const [header = ''] = jwt.slice(0, 200).split('.');
  return Buffer.from(header, 'base64url').includes('"ML-DSA-');
}
