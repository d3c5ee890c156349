/** How large a block's file may become, as nats-server decides it. */

import { hasWildcard } from '../../subject/tokens.ts';
import { storeSizes } from '../sizes.ts';
import type { StoreConfig } from '../stream-store.ts';

const large = 8 << 20;
const medium = 4 << 20;
const encryptedMax = 2 << 20;
const small = 32_000;
const maxPayloadDefault = 1 << 20;

export function blockBytesFor(config: StoreConfig, encrypted: boolean): number {
  const size = Math.min(plainBytesFor(config), storeSizes.blockBytes);
  return encrypted ? Math.min(size, encryptedMax) : size;
}

function plainBytesFor(config: StoreConfig): number {
  if (config.maxBytes > 0) return partOf(config.maxBytes);
  if (config.maxMsgs > 0) return partOf(config.maxMsgs * messageBytes(config));
  if (config.maxMsgsPerSubject > 0) return medium;
  return config.retention === 'limits' ? large : medium;
}

function messageBytes(config: StoreConfig): number {
  const literals = config.subjects.filter((one) => !hasWildcard(one));
  const subject = literals.length === 0 ? 256 : Math.max(...literals.map((one) => one.length));
  return 34 + subject + (config.maxMsgSize > 0 ? config.maxMsgSize : maxPayloadDefault);
}

/** A quarter of the size, rounded and clamped to the usual block sizes. */
function partOf(bytes: number): number {
  const quarter = Math.ceil((Math.floor(bytes / 4) + 1) / 100) * 100;
  if (quarter <= small) return small;
  return quarter >= large ? large : medium;
}
