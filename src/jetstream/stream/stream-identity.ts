/** Tells whether a stream is still the one it was: another one for each stream that had its name. */

import { Buffer } from 'node:buffer';
import { nameHash } from '../../base/name-hash.ts';
import { rfc3339 } from '../../base/rfc3339.ts';
import type { StreamContext } from './stream-context.ts';

type StreamView = Pick<StreamContext, 'createdNs'>;

export const identityHeader = 'Nats-Stream-Identity';

export function streamIdentity({ createdNs }: StreamView): string {
  return nameHash(rfc3339(createdNs));
}

/** The header of an answer that names it; a complete block. */
export function identityBlock(stream: StreamView): Buffer {
  return Buffer.from(`NATS/1.0\r\n${identityHeader}: ${streamIdentity(stream)}\r\n\r\n`);
}
