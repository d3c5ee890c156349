/**
 * Opens a stream of the quarantine for reading, while its name belongs to another stream. To open a store may change its files, so
 * this opens a duplicate of them, with a committer of its own. The bucket is only read.
 */
import { errorText } from '../../base/error-text.ts';
import { decodeLeniently } from '../../base/go-struct-decode.ts';
import { removeTree } from '../../platform/files/read-if-there.ts';
import { openCommitter } from '../../store/commit/open-committer.ts';
import { openConsumerStore } from '../../store/consumer/file-consumer-store.ts';
import { findConsumers } from '../../store/consumer/find-stores.ts';
import {
  type FileStoreParts,
  type FileStreamStore,
  openFileStore,
} from '../../store/file/file-store.ts';
import { untouchedConsumer } from '../../store/format/consumer-state.ts';
import { convertFolder } from '../../store/keys/folder-conversion.ts';
import { streamFolder } from '../../store/keys/keyed-folder.ts';
import { plainLineage } from '../../store/lineage.ts';
import type { StreamOffload } from '../../store/offload/stream-offload.ts';
import type { StoreListener } from '../../store/stream-store.ts';
import { consumerConfigShape } from '../config/config-shapes.ts';
import { consumerConfigOf } from '../config/decode-config.ts';
import { offloadIdOf } from '../config/offload-keys.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import type { BackedUpConsumer } from '../local/cluster-hooks.ts';
import type { JsAccount } from '../local/js-account.ts';
import { storeConfigOf } from '../local/stream.ts';
import { copyTree } from '../replication/move-tree.ts';
import { folderTime, orphansFolder, removeEmptyParents } from '../replication/quarantine.ts';
import { folderOf, partsOf, readDefinition } from './quarantined-copies.ts';

export interface OpenCopy {
  readonly config: StreamConfig;
  readonly store: FileStreamStore;
  readonly consumers: readonly BackedUpConsumer[];
}

type Work = (copy: OpenCopy) => Promise<void>;

/** `entry` is one that `findEntries` has listed. Rejects with the error of the disk or of `work`. */
export async function withOpenCopy(
  account: JsAccount,
  name: string,
  entry: string,
  work: Work,
): Promise<void> {
  const { js, host } = account;
  const { disk } = host;
  const root = `${js.storeDir}.quarantine`;
  // What a crash leaves in a folder of this name is removed like a deleted stream.
  const folder = `deleted-${folderTime(host.clock.nowNs())}`;
  const scratch = `${orphansFolder}/${folder}/.reading-${account.ids.next()}`;
  const original = partsOf(account, name, entry);
  await js.deletedStreams?.reserve(folder, async () => {
    try {
      await js.deletedStreams?.reserve(folderOf(entry), () =>
        copyTree(disk, original.directory, `${root}/${scratch}/${duplicatePath}`),
      );
      await openDuplicate(account, original, `${root}/${scratch}`, work);
    } finally {
      await removeTree(disk, `${root}/${scratch}`)
        .then(() => removeEmptyParents(disk, root, scratch))
        .catch(() => {});
    }
  });
}

const duplicatePath = 'stream';

async function openDuplicate(
  account: JsAccount,
  original: FileStoreParts,
  directory: string,
  work: Work,
): Promise<void> {
  const { disk, clock, timers, scheduler, random, name, encryption: keys } = original;
  if (keys !== undefined) {
    const folder = streamFolder(keys.account, name, `${directory}/${duplicatePath}`);
    await convertFolder({ disk, random, keys }, folder);
  }
  const committer = await openCommitter({
    disk,
    clock,
    timers,
    scheduler,
    random,
    directory,
    // Next to nothing is written, so the smallest journal will do.
    availableBytes: 0,
    mode: 'always',
    syncIntervalMs: 0,
  });
  const parts: FileStoreParts = {
    ...original,
    disk: committer.disk ?? disk,
    committer,
    cache: undefined,
    space: undefined,
    directory: `${directory}/${duplicatePath}`,
    path: duplicatePath,
    quarantine: `${directory}/damaged`,
    keepsExpired: true,
  };
  try {
    await openStore(account, parts, work);
  } finally {
    await committer.close().catch(() => {});
  }
}

async function openStore(account: JsAccount, parts: FileStoreParts, work: Work): Promise<void> {
  const { config } = await readDefinition(parts);
  const consumers = await readConsumers(parts);
  const listener: StoreListener = {
    onStored() {},
    onRemoved() {},
    onMarkerDue() {},
    onCommitted() {},
    onFailed() {},
    onDamage: ({ what, file }) =>
      parts.logger?.error(
        `Stream '${account.name} > ${parts.name}' in quarantine: ${what} in ${file}`,
      ),
  };
  const store = await openFileStore(parts, storeConfigOf(config), listener);
  const reads = readStubs(account, config, store);
  try {
    await work({ config, store, consumers });
  } finally {
    await reads?.stop();
    await store.close().catch(() => {});
  }
}

/** One that cannot be read must not keep the messages from being restored. */
async function readConsumers(parts: FileStoreParts): Promise<BackedUpConsumer[]> {
  const consumers: BackedUpConsumer[] = [];
  for (const found of await findConsumers(parts, parts.directory, parts.name)) {
    const { name, definition } = found;
    try {
      if (definition === undefined) throw new Error(found.error);
      const config = consumerConfigOf(decodeLeniently(definition, consumerConfigShape));
      const { recovered } = await openConsumerStore(parts, { consumer: name });
      consumers.push({ name, config, encodeState: () => recovered ?? untouchedConsumer() });
    } catch (error) {
      parts.logger?.warn(
        `Consumer '${parts.owner} > ${parts.name} > ${name}' in quarantine cannot be read, and is left out: ${errorText(error)}`,
      );
    }
  }
  return consumers;
}

/** The offloading is never started, so it uploads and deletes nothing. */
function readStubs(
  { js }: JsAccount,
  config: StreamConfig,
  { offload }: FileStreamStore,
): StreamOffload | undefined {
  const id = offloadIdOf(config);
  if (id === undefined) return undefined;
  const { lineage } = offload.lineage.current;
  return js.offload?.attach(offload, {
    lineage: lineage?.id === id ? lineage : plainLineage(id),
    nameKey: '',
    direction: 'nowhere',
    keptBytes: 0,
    budgetBytes: 0,
    role: 'behind',
    replacesMessages: false,
    mayWrite: () => false,
    changeLineage() {},
    confirmLeader: () => Promise.resolve(false),
    describe: () => Buffer.alloc(0),
    hasCapacity: () => false,
    onConverted() {},
    // The receiver gets the error of a read that has failed for good.
    warn() {},
  });
}
