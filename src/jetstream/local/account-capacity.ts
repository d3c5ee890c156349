/** Whether the server can give an account what its limits promise, as nats-server judges it when one is enabled. */

import type { Account } from '../../account/account.ts';
import type { AccountSpec } from '../../account/account-spec.ts';
import { apiError } from '../errors/error-table.ts';
import type { JetStream } from './jetstream.ts';
import { reservedOfServer } from './server-reservations.ts';

/** Throws JSMemoryResourcesExceeded or JSStorageResourcesExceeded. */
export function checkAccountCapacity(js: JetStream, account: Account): void {
  // In a cluster the promise is kept by all servers together.
  if (!hasPromises(account) || js.cluster !== undefined) return;
  const promised = promisedTo(account.spec);
  let [memory, store] = [0n, 0n];
  for (const other of js.accounts.values()) {
    if (!other.admitted || other.account === account || other.account.expired) continue;
    const limits = promisedTo(other.account.spec);
    memory += limits.memory;
    store += limits.store;
  }
  const exceeds = (reserved: bigint, wanted: bigint, limit: number) =>
    reserved + wanted > BigInt(limit);
  const memoryTaken = larger(memory, reservedOfServer(js, 'memory'));
  if (exceeds(memoryTaken, promised.memory, js.maxMemory)) {
    throw apiError('JSMemoryResourcesExceeded');
  }
  // A limit that follows from what the disk has free is known when all streams are there.
  if (js.dynamicStore) return;
  const storeTaken = larger(store, reservedOfServer(js, 'file'));
  if (exceeds(storeTaken, promised.store, js.maxStore)) {
    throw apiError('JSStorageResourcesExceeded');
  }
}

/** Whether its limits take something of what the server has. */
export function hasPromises({ spec }: Account): boolean {
  const { memory, store } = promisedTo(spec);
  return memory > 0n || store > 0n;
}

function larger(a: bigint, b: bigint): bigint {
  return a > b ? a : b;
}

function promisedTo(spec: AccountSpec | undefined): { memory: bigint; store: bigint } {
  let [memory, store] = [0n, 0n];
  const tiers = spec?.jetstreamTiers?.values() ?? (spec?.jetstream ? [spec.jetstream] : []);
  for (const { maxMemory, maxStore } of tiers) {
    if (maxMemory > 0n) memory += maxMemory;
    if (maxStore > 0n) store += maxStore;
  }
  return { memory, store };
}
