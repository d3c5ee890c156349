/** Opens a file store: recovers its state from disk without notifications, and then attaches the owner's listener. */

import { expireAll } from '../expire-all.ts';
import type { StoreConfig, StoreListener } from '../stream-store.ts';
import { assembleStore, type StoreAssembly } from './assemble-store.ts';
import { censusKey, checkCensus } from './census.ts';
import { FileStreamStore } from './file-store.ts';
import type { GoneMessages } from './gone-file.ts';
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
  const assembly = assembleStore(core, keys);
  const store = new FileStreamStore(assembly);
  if (!isNew && config.mayHaveStubs === true) {
    await assembly.ledger.open();
    await assembly.lineage.open();
  }
  await begin(store, assembly, gone);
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

/** Sets the configured first sequence, completes what a crash has interrupted, and enforces limits and age. */
async function begin(
  store: FileStreamStore,
  parts: StoreAssembly,
  gone: GoneMessages | undefined,
): Promise<void> {
  const { core, staging, changes, unfinished, lostSubjects, remover } = parts;
  if (gone !== undefined) await parts.indexer.begin();
  await parts.gone.begin(gone);
  const first = core.config.firstSequence;
  if (first > 1 && core.lastSequence < first - 1) staging.position(first - 1, 0, 0);
  const { prior } = core;
  if (prior !== undefined && prior.lastSequence > core.lastSequence) {
    // The last blocks are lost. Keep their last sequence, so that no sequence is used twice.
    staging.position(prior.lastSequence, prior.lastHi, prior.lastLo);
  }
  for (const block of core.suspects) parts.damage.onSuspect(block);
  core.suspects.clear();
  if (lostSubjects.areTooHigh) await lostSubjects.correct();
  changes.resume(unfinished.read());
  unfinished.onResumed();
  await changes.settled();
  if (unfinished.isThere) await staging.stream.act();
  const ages = core.config.maxAgeNs > 0n && core.config.subjectDeleteMarkerTtlNs <= 0n;
  if (core.rebuilt && ages && core.parts.keepsExpired !== true) {
    // Like nats-server, it notifies nobody of these messages. TTLs are left to the stream, because they may leave markers.
    const now = core.parts.clock.nowNs();
    const byAge = { expire: (hi: number, lo: number) => parts.expiry.expireByAge(hi, lo) };
    await expireAll(store, Number(now >> 32n), Number(now & 0xffff_ffffn), byAge);
  }
  for (const block of core.leftovers) remover.add(block);
  parts.life.sweep(true);
  parts.commits.head.settleFirstTime();
  await store.settled();
  await remover.idle();
  await parts.remains.begin();
  parts.maintenance.wake();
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
