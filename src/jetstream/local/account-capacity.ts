/** Whether the server can give an account what its limits promise, as nats-server judges it when one is enabled. */

import type { Account } from '../../account/account.ts';
import type { AccountSpec } from '../../account/account-spec.ts';
import { apiError } from '../errors/error-table.ts';
import type { JetStream } from './jetstream.ts';
import { offloadRefusal } from './offloaded-stream.ts';

interface Promised {
  readonly memory: bigint;
  readonly store: bigint;
}

const nothing: Promised = { memory: 0n, store: 0n };

/** The sum of what was promised at each account's last check. Accounts may have gone since, so it is made anew before one is refused. */
class Ledger implements Promised {
  memory = 0n;
  store = 0n;
  private readonly counted = new WeakMap<Account, Promised>();

  set(account: Account, promised: Promised): void {
    const before = this.counted.get(account) ?? nothing;
    this.memory += promised.memory - before.memory;
    this.store += promised.store - before.store;
    this.counted.set(account, promised);
  }
}

const ledgers = new WeakMap<JetStream, Ledger>();

/** Throws JSMemoryResourcesExceeded or JSStorageResourcesExceeded. */
export function checkAccountCapacity(js: JetStream, account: Account): void {
  // In a cluster the promise is kept by all servers together.
  if (!hasPromises(account) || js.cluster !== undefined) return;
  const promised = promisedOn(js, account);
  let others = ledgers.get(js) ?? new Ledger();
  others.set(account, nothing);
  if (shortageOf(js, others, promised) !== undefined) others = ledgerOfOthers(js, account);
  const shortage = shortageOf(js, others, promised);
  others.set(account, promised);
  ledgers.set(js, others);
  if (shortage !== undefined) throw apiError(shortage);
}

function shortageOf(js: JetStream, others: Promised, wanted: Promised) {
  if (larger(others.memory, js.reserved.memory) + wanted.memory > BigInt(js.maxMemory))
    return 'JSMemoryResourcesExceeded';
  // A limit that follows from what the disk has free is known when all streams are there.
  if (js.dynamicStore) return undefined;
  const isShort = larger(others.store, js.reserved.file) + wanted.store > BigInt(js.maxStore);
  return isShort ? 'JSStorageResourcesExceeded' : undefined;
}

function ledgerOfOthers(js: JetStream, account: Account): Ledger {
  const ledger = new Ledger();
  for (const { admitted, account: other } of js.accounts.values())
    if (admitted && other !== account && !other.expired) ledger.set(other, promisedOn(js, other));
  return ledger;
}

/** Whether its limits take something of what the server has. */
export function hasPromises({ spec }: Account): boolean {
  const { memory, store } = promisedTo(spec);
  return memory > 0n || store > 0n;
}

function larger(a: bigint, b: bigint): bigint {
  return a > b ? a : b;
}

/** The limit of an account that may offload counts messages in the bucket too, so it promises no space on disk. */
function promisedOn(js: JetStream, { name, spec }: Account): Promised {
  const { memory, store } = promisedTo(spec);
  return { memory, store: offloadRefusal(js, name) === undefined ? 0n : store };
}

function promisedTo(spec: AccountSpec | undefined): Promised {
  let [memory, store] = [0n, 0n];
  const tiers = spec?.jetstreamTiers?.values() ?? (spec?.jetstream ? [spec.jetstream] : []);
  for (const { maxMemory, maxStore } of tiers) {
    if (maxMemory > 0n) memory += maxMemory;
    if (maxStore > 0n) store += maxStore;
  }
  return { memory, store };
}
