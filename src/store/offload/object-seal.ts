/**
 * Protects the parts of one object. Each is bound to the object's key in the bucket and to its own number, so it is valid nowhere
 * else. Without a secret it ends with a HighwayHash. With one it is encrypted by AES-256-GCM, under a key of this object alone.
 */
import { createCipheriv, createDecipheriv, hkdfSync } from 'node:crypto';
import { checksumBytes, HighwayKey, hash64 } from '../../codec/highway-hash.ts';

export interface ObjectSeal {
  seal(part: number, content: Buffer): Buffer[];
  /** Undefined: the bytes are not that part. */
  open(part: number, sealed: Buffer): Buffer | undefined;
}

const tagBytes = 16;

/** `secret` is empty for no encryption. */
export function objectSeal(objectKey: string, secret: string): ObjectSeal {
  if (secret === '') return hashing(HighwayKey.from(objectKey));
  return encrypting(Buffer.from(hkdfSync('sha256', secret, objectKey, 'tnatsd offload', 32)));
}

function nonceOf(part: number): Buffer {
  const nonce = Buffer.alloc(12);
  nonce.writeInt32LE(part);
  return nonce;
}

function hashing(key: HighwayKey): ObjectSeal {
  return {
    seal: (part, content) => [content, hash64(key, content, nonceOf(part))],
    open(part, sealed) {
      const content = sealed.subarray(0, -checksumBytes);
      return hash64(key, content, nonceOf(part)).equals(sealed.subarray(-checksumBytes))
        ? content
        : undefined;
    },
  };
}

function encrypting(key: Buffer): ObjectSeal {
  return {
    seal(part, content) {
      const cipher = createCipheriv('aes-256-gcm', key, nonceOf(part));
      return [cipher.update(content), cipher.final(), cipher.getAuthTag()];
    },
    open(part, sealed) {
      const cipher = createDecipheriv('aes-256-gcm', key, nonceOf(part), {
        authTagLength: tagBytes,
      });
      try {
        cipher.setAuthTag(sealed.subarray(-tagBytes));
        const content = cipher.update(sealed.subarray(0, -tagBytes));
        cipher.final();
        return content;
      } catch {
        return undefined;
      }
    },
  };
}
