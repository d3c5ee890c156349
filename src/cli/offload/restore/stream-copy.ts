/** The files of the new stream in the work folder, opened with the server's own store. Its limits are off until the copy is checked. */

import { goJson } from '../../../base/go-json.ts';
import { rfc3339 } from '../../../base/rfc3339.ts';
import { withOffloadId } from '../../../jetstream/config/asset-metadata.ts';
import { offloadKey } from '../../../jetstream/config/offload-keys.ts';
import type { StreamConfig } from '../../../jetstream/config/stream-config.ts';
import { storeConfigOf } from '../../../jetstream/local/stream.ts';
import { wantedReplicasKey } from '../../../jetstream/recovery/recovery-protocol.ts';
import { openCommitter } from '../../../store/commit/open-committer.ts';
import {
  type FileStoreParts,
  type FileStreamStore,
  openFileStore,
  writeStreamMeta,
} from '../../../store/file/file-store.ts';
import type { StoreListener } from '../../../store/stream-store.ts';
import type { Description } from '../description.ts';
import type { RestoreContext } from './restore-context.ts';
import type { RestorePlan } from './restore-plan.ts';
import type { RestoreState } from './restore-state.ts';
import { streamPath } from './target-store.ts';
import type { WorkFolder } from './work-folder.ts';

const noTotals = { max_age: 0n, max_msgs: -1n, max_bytes: -1n };

export const withoutTotals = (config: StreamConfig): StreamConfig => ({ ...config, ...noTotals });

/** A deleted message that returns can push out an older one of its subject. A purge takes the oldest first, so it cannot. */
export function isSubjectLimitRisky({ max_msgs_per_subject, deny_delete }: StreamConfig): boolean {
  return max_msgs_per_subject > 1n && !deny_delete;
}

/** Without the limits by which a message that returns could push out another one. */
export const withoutRiskyLimits = (config: StreamConfig): StreamConfig =>
  withoutTotals(
    isSubjectLimitRisky(config)
      ? { ...config, max_msgs_per_subject: -1n, discard_new_per_subject: false }
      : config,
  );

/** The definition of the new stream. A single server cannot have more replicas, and a cluster adopts streams with one. */
export function describeCopy(
  { request }: RestoreContext,
  { description, lastMessage }: RestorePlan,
  { id, account }: RestoreState,
): Description {
  const old = request.liftsLimits ? withoutRiskyLimits(description.config) : description.config;
  const metadata = new Map(old.metadata).set(offloadKey.name, 's3');
  if (request.liveStream === undefined) metadata.delete(wantedReplicasKey);
  else if (old.num_replicas > 1) metadata.set(wantedReplicasKey, String(old.num_replicas));
  return {
    account,
    createdNs: description.createdNs,
    config: withOffloadId({ ...old, num_replicas: 1, metadata }, id),
    restore: { from: request.id, through: lastMessage },
  };
}

/** Damage needs no report here: the check finds the messages missing. */
const listener: StoreListener = {
  onStored() {},
  onRemoved() {},
  onPurged() {},
  onCut() {},
  onMarkerDue() {},
  onCommitted() {},
  onFailed() {},
  onDamage() {},
};

/** Opens or creates the files, and closes them when `work` has ended. */
export async function withCopy<Result>(
  { host }: RestoreContext,
  folder: WorkFolder,
  { account, createdNs, config }: Description,
  work: (store: FileStreamStore) => Promise<Result>,
): Promise<Result> {
  const { clock, timers, scheduler, random, machine } = host;
  const { directory, target } = folder;
  const committer = await openCommitter({
    disk: target.disk,
    clock,
    timers,
    scheduler,
    random,
    directory,
    availableBytes: machine.availableBytes(directory),
    mode: 'always',
    syncIntervalMs: 0,
  });
  const path = streamPath(account, config.name);
  const parts: FileStoreParts = {
    disk: committer.disk ?? target.disk,
    committer,
    clock,
    timers,
    scheduler,
    random,
    name: config.name,
    directory: `${directory}/${path}`,
    path,
    quarantine: `${directory}/.quarantine`,
    keepsExpired: true,
    encryption: target.encryptionOf(account),
  };
  const unlimited = storeConfigOf({ ...withoutTotals(config), max_msgs_per_subject: -1n });
  return closing(committer, async () => {
    const store = await openFileStore(parts, unlimited, listener);
    return closing(store, async () => {
      await writeStreamMeta(parts, Buffer.from(goJson({ Created: rfc3339(createdNs), ...config })));
      return work(store);
    });
  });
}

/** An error of `work` is not hidden by one of the closing. */
async function closing<Result>(
  open: { close(): Promise<void> },
  work: () => Promise<Result>,
): Promise<Result> {
  const result = await work().catch(async (error: unknown) => {
    await open.close().catch(() => {});
    throw error;
  });
  await open.close();
  return result;
}
