import type { JetStream } from './jetstream.ts';
import type { StorageType, StreamConfig } from './stream/stream-config.ts';

/** What max_bytes of all streams reserve of the server. */
export function reservedOfServer(js: JetStream, storage: StorageType): bigint {
  let reserved = 0n;
  const count = (config: StreamConfig): void => {
    if (config.storage === storage && config.max_bytes > 0n) reserved += config.max_bytes;
  };
  for (const account of js.accounts.values()) {
    for (const config of account.configsHere()) count(config);
    account.expected.forEach(count);
  }
  return reserved;
}
