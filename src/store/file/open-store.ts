/** Opens a file store: recovers its state from disk without notifications, and then attaches the owner's listener. */

import type { StoreConfig, StoreListener } from '../stream-store.ts';
import { censusKey, checkCensus } from './census.ts';
import { FileStreamStore } from './file-store.ts';
import { recoverStore } from './recovery.ts';
import { StoreCore } from './store-core.ts';
import { StoreKeys } from './store-keys.ts';
import type { FileStoreParts } from './store-parts.ts';

/**
 * Opens the store in a directory that has one, or makes one. Rejects when the disk fails. `clear` is for a store that
 * must be new: it is called if the directory exists, and removes it or rejects.
 */
export async function openFileStore(
  parts: FileStoreParts,
  config: StoreConfig,
  listener: StoreListener,
  clear?: () => Promise<void>,
): Promise<FileStreamStore> {
  const isNew = await parts.committer.makeDirectory(parts.path);
  if (!isNew && clear !== undefined) {
    await clear();
    return openFileStore(parts, config, listener);
  }
  await parts.committer.makeDirectory(`${parts.path}/msgs`);
  const core = new StoreCore(parts, config, new QuietListener(listener));
  const keys = new StoreKeys(parts);
  if (!isNew || keys.encrypted) await keys.open(true);
  const gone = isNew ? undefined : await recoverStore(core, keys);
  const store = new FileStreamStore(core, keys);
  await store.begin(gone);
  const census = parts.committer.takeNotes(censusKey(parts.path)).at(-1);
  const loss = census && checkCensus(store, census.toString(), parts.path);
  if (loss !== undefined) {
    await parts.beforeMending?.();
    listener.onDamage(loss);
  }
  parts.committer.dropNotes(censusKey(parts.path));
  store.listener = listener;
  return store;
}

/** Reports only damage. Messages that limits and age remove while a store is opened count as removed before. */
export class QuietListener implements StoreListener {
  private readonly owner: StoreListener;

  constructor(owner: StoreListener) {
    this.owner = owner;
  }

  onStored(): void {}
  onRemoved(): void {}
  onCut(): void {}
  onMarkerDue(): void {}
  onCommitted(): void {}
  onFailed(): void {}
  onDamage(report: Parameters<StoreListener['onDamage']>[0]): void {
    this.owner.onDamage(report);
  }
  insistOn<T>(work: () => Promise<T>): Promise<T> {
    return this.owner.insistOn?.(work) ?? work();
  }
  onLimitsStalled(file: string, error: Error): void {
    this.owner.onLimitsStalled?.(file, error);
  }
}
