/** What `max_bytes` of streams reserves of the server. The sums are kept up to date, so a new stream or account need not add them up. */

import { reservedBytesOf } from '../config/offload-keys.ts';
import type { StorageType, StreamConfig } from '../config/stream-config.ts';

export type Reserved = Record<StorageType, bigint>;

/** The part of one account. */
export class Reservations {
  /** Undefined: the account has gone. */
  private ofServer: Reserved | undefined;
  private readonly reserved = new Map<string, readonly StreamConfig[]>();

  constructor(ofServer: Reserved) {
    this.ofServer = ofServer;
  }

  /** Replaces what was reserved under this key. */
  set(key: string, configs: readonly StreamConfig[]): void {
    const limited = configs.filter(({ max_bytes }) => max_bytes > 0n);
    this.add(this.reserved.get(key) ?? [], -1n);
    this.add(limited, 1n);
    if (limited.length === 0) this.reserved.delete(key);
    else this.reserved.set(key, limited);
  }

  /** Nothing counts any more, whatever becomes of the streams. */
  close(): void {
    for (const configs of this.reserved.values()) this.add(configs, -1n);
    this.ofServer = undefined;
  }

  private add(configs: readonly StreamConfig[], sign: bigint): void {
    const { ofServer } = this;
    if (ofServer === undefined) return;
    for (const config of configs) ofServer[config.storage] += sign * reservedBytesOf(config);
  }
}
