/** The algorithms of keys and JWTs that nats-server knows. tnatsd has Ed25519, and recognises the post-quantum ones to say so. */
import { Buffer } from 'node:buffer';

/** `ed25519` is that of JWTs of version 1. */
const classical = ['ed25519', 'ed25519-nkey'];
const postQuantum = ['ML-DSA-44', 'ML-DSA-65', 'ML-DSA-87'];

export const noPostQuantum =
  'tnatsd does not support post-quantum keys (ML-DSA, X-Wing): use Ed25519 and X25519';

export const isPostQuantumAlgorithm = (name: string): boolean => postQuantum.includes(name);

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
