/** Monitoring needs this at every start. It has a file of its own so that a server without JetStream does not load the table of errors. */

import type { StorageType, StreamConfig } from '../config/stream-config.ts';
import type { JetStream } from './jetstream.ts';

/** What max_bytes of all streams reserve of the server. */
export function reservedOfServer(js: JetStream, storage: StorageType): bigint {
  let reserved = 0n;
  const count = (config: StreamConfig): void => {
    if (config.max_bytes > 0n && config.storage === storage) reserved += config.max_bytes;
  };
  for (const account of js.accounts.values()) {
    reserved += account.streams.reserved[storage];
    account.making.forEach(count);
    account.expected.forEach(count);
  }
  return reserved;
}
