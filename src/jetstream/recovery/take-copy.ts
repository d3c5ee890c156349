/**
 * Brings a stream from the quarantine into the running server. A cluster then adopts it with one replica (meta/assign/adoption.ts).
 *
 * The files are prepared where they lie, and enter the store by one rename. So it needs no free space, and after a crash the stream
 * is either still in quarantine, or is opened and offered by the next start.
 */

import { basename } from 'node:path';
import { removeIfThere } from '../../platform/files/read-if-there.ts';
import { replaceFile } from '../../platform/files/replace-file.ts';
import { type FileStoreParts, filePermissions } from '../../store/file/store-parts.ts';
import { encodeStreamMeta } from '../../store/file/stream-meta.ts';
import { convertFolder } from '../../store/keys/folder-conversion.ts';
import { streamFolder } from '../../store/keys/keyed-folder.ts';
import { checkStreamConfig } from '../config/check-stream-config.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import { Advisories } from '../context/advisories.ts';
import { ownerFile } from '../context/owner-file.ts';
import { apiError } from '../errors/error-table.ts';
import { checkNewStreamLimits } from '../local/account-limits.ts';
import type { JsAccount } from '../local/js-account.ts';
import { reopenStream } from '../local/recover-account.ts';
import { checkAmongStreams } from '../local/stream-changes.ts';
import { clearPlace, definitionOf } from '../local/stream-life.ts';
import { moveTree } from '../replication/move-tree.ts';
import { removeEmptyParents } from '../replication/quarantine.ts';
import { replicaFile } from '../stream/replica-file.ts';
import { restoredNote } from '../stream/restored-note.ts';
import { gapEndAfter } from '../stream/sequence-gap.ts';
import { deletedNote } from './deleted-folder.ts';
import {
  checkEntry,
  describeCopy,
  findEntries,
  folderOf,
  partsOf,
  readDefinition,
} from './quarantined-copies.ts';
import type { RecoveryCluster } from './recovery-cluster.ts';
import { bucketFolderPrefix, receiptOfTaken, wantedReplicasKey } from './recovery-protocol.ts';

export interface Taking {
  readonly account: JsAccount;
  readonly name: string;
  readonly entry: string;
  /** Without it, the stream gets as many as it had. */
  readonly replicas: number | undefined;
  /** The stream may have used later sequences than the copy has. */
  readonly leavesGap: boolean;
  readonly cluster: RecoveryCluster | undefined;
}

interface Definition {
  readonly config: StreamConfig;
  readonly createdNs: bigint;
}

/** Whether a stream of this name is on its way into the store, or waits there for its adoption. */
export async function isArriving(account: JsAccount, name: string): Promise<boolean> {
  if (account.restoring.has(name)) return true;
  const { disk, directory } = account.storeParts(name);
  return account.js.isClustered && (await ownerFile.read(disk, directory)).owner === 'offered';
}

/** The entry from which this server has taken the stream that it has now, unless another copy is in that place. */
export async function restoredFrom(account: JsAccount, name: string): Promise<string | undefined> {
  const { disk, directory } = account.storeParts(name);
  if (!account.streams.has(name)) return undefined;
  const { entry } = await restoredNote.read(disk, directory);
  return entry && !(await findEntries(account, name)).includes(entry) ? entry : undefined;
}

export function takeCopy(taking: Taking): Promise<void> {
  const { account, name, entry, cluster } = taking;
  const { js, streams, offline, restoring } = account;
  return account.life.change(cluster && name, async () => {
    const isAssigned = js.cluster?.streamConfig(account.name, name) !== undefined;
    if (isAssigned || [streams, offline, restoring].some((taken) => taken.has(name)))
      throw apiError('JSStreamNameExistRestoreFailed');
    restoring.add(name);
    try {
      await js.deletedStreams?.reserve(folderOf(entry), () => take(taking));
    } finally {
      restoring.delete(name);
      cluster?.revisit(account.name, name);
    }
  });
}

async function take(taking: Taking): Promise<void> {
  const { account, name, entry, cluster } = taking;
  const { js, host } = account;
  await checkEntry(account, name, entry);
  const parts = partsOf(account, name, entry);
  const { disk, random, directory, encryption: keys } = parts;
  if (keys !== undefined)
    await convertFolder({ disk, random, keys }, streamFolder(keys.account, name, directory));
  const { config, createdNs } = newDefinition(taking, await readDefinition(parts));
  const { created, lastSequence } = await describeCopy(parts, entry);
  const gapEnd = taking.leavesGap ? gapEndAfter(lastSequence, host.clock.nowMs()) : undefined;
  await restoredNote.replace(disk, directory, {
    entry,
    receipts: [receiptOfTaken(created)],
    gapEnd,
  });
  await prepareFiles(parts, { config, createdNs }, cluster !== undefined);
  await moveIn(account, config, directory);
  await reopenStream({ account, config, createdNs, name });
  await removeEmptyParents(disk, `${js.storeDir}.quarantine`, entry).catch(() => {});
  const reason = account.offline.get(name);
  if (reason !== undefined) throw apiError('JSStreamOfflineReason', reason);
  host.logger.notice(`Stream '${account.name} > ${name}' was restored from ${directory}`);
  if (cluster === undefined) new Advisories(js, account.account).stream('CREATED', name);
}

/** Throws an ApiError if the account cannot have the stream. */
function newDefinition(taking: Taking, old: Definition): Definition {
  const { account, name, entry, cluster } = taking;
  // A cluster may have assigned the name while the files were read. The command then makes room again, which it does not for an overlap.
  if (account.js.cluster?.streamConfig(account.name, name) !== undefined)
    throw apiError('JSStreamNameExistRestoreFailed');
  const replicas = taking.replicas || (cluster ? old.config.num_replicas : 1);
  if (replicas > 1 && cluster === undefined) throw apiError('JSStreamReplicasNotSupported');
  const config = { ...old.config, num_replicas: 1 };
  for (const one of [config, { ...config, num_replicas: replicas }]) {
    checkStreamConfig(one, account.checkContext());
    checkNewStreamLimits(account, one);
  }
  checkAmongStreams(account, config);
  if (cluster === undefined) return { config, createdNs: old.createdNs };
  config.metadata = new Map(config.metadata).set(wantedReplicasKey, String(replicas));
  // With its old time, the cluster would confuse it with the stream that was deleted, and with old copies on other servers.
  const keepsTime =
    folderOf(entry).startsWith(bucketFolderPrefix) &&
    !cluster.hasTombstone(account.name, name, old.createdNs);
  return { config, createdNs: keepsTime ? old.createdNs : account.host.clock.nowNs() };
}

async function prepareFiles(
  parts: FileStoreParts,
  definition: Definition,
  isOffered: boolean,
): Promise<void> {
  const { disk, directory } = parts;
  const files = new Map<string, Buffer>();
  const writeMeta = await encodeStreamMeta(parts, definitionOf(definition));
  writeMeta({ replace: (path, bytes) => void files.set(basename(path), bytes) });
  for (const [name, bytes] of files)
    await replaceFile(disk, `${directory}/${name}`, bytes, filePermissions);
  if (isOffered || (await ownerFile.read(disk, directory)).owner !== undefined)
    await ownerFile.replace(disk, directory, { owner: isOffered ? 'offered' : 'detached' });
  for (const { name } of [replicaFile, deletedNote])
    await removeIfThere(disk, `${directory}/${name}`);
  await disk.syncDirectory(directory);
}

async function moveIn(account: JsAccount, config: StreamConfig, from: string): Promise<void> {
  const { js, offline } = account;
  js.folders.place(account.directory, config);
  await clearPlace(account, config);
  // The journal must know for good that the earlier stream of this name is gone, or a start would write its changes into these files.
  await js.committer.syncAll?.();
  const { disk, directory } = account.storeParts(config.name);
  // If the move fails halfway, this keeps a new stream from being made over the files.
  offline.set(config.name, 'its restore has failed halfway: restart this server');
  await moveTree(disk, from, directory).catch(async (error: unknown) => {
    if ((await disk.stat(directory)) === undefined) offline.delete(config.name);
    throw error;
  });
}
