/** The steps before JetStream runs: finding its directory, computing its limits, and logging them. */

import { friendlyBytes } from '../../base/friendly-bytes.ts';
import { apiLevel } from '../../base/version.ts';
import { configuredKeys } from '../../jetstream/local/configured-keys.ts';
import type { Options } from '../../options/types.ts';
import { goFileError } from '../../platform/files/go-file-error.ts';
import { makeDirectory } from '../../platform/files/replace-file.ts';
import { isTemporary } from '../../platform/files/store-volume.ts';
import type { Logger } from '../../platform/logger.ts';
import { memoryLimitOf } from '../../platform/memory/memory-limit.ts';
import type { Platform } from '../../platform/platform.ts';
import type { Committer } from '../../store/committer.ts';
import { isStoreLocked } from '../../store/keys/check-keys.ts';
import { convertStore } from '../../store/keys/convert-store.ts';
import { lockStore, type StoreLock } from '../../store/lock/store-lock.ts';
import { StoreTakenError } from '../../store/lock/take-store.ts';
import { mayExtendHub, sharesJetStream } from '../logins/account-rules.ts';
import { JetStreamStartError } from './jetstream-start-error.ts';

const maxMemoryWhenUnknown = 256 * 1024 * 1024;
const maxStoreWhenUnknown = 1024 ** 4;

export interface JetStreamLimits {
  readonly maxMemory: number;
  readonly maxStore: number;
  /** The limit is not configured, but derived from the file system's free space. The data already stored is added to it. */
  readonly dynamicStore: boolean;
}

/** `<store_dir>/jetstream`; without a configured folder a lasting one, or nats-server's, which depends on the limits. */
export function storeDirectory(
  { storeDir, jetstream }: Options,
  machine: Platform['machine'],
): string {
  if (storeDir !== '') return `${storeDir.replace(/\/+$/, '')}/jetstream`;
  const bounded = jetstream.maxMemory > 0n && jetstream.maxStore > 0n;
  const temporary = `${machine.tempDir()}${bounded ? '' : '/nats'}/jetstream`;
  return machine.defaultStore?.(temporary) ?? temporary;
}

/** Whether the store is in a temporary folder although nobody has asked for that. */
export function isTemporaryByDefault(options: Options, storeDir: string): boolean {
  return options.storeDir === '' && isTemporary(storeDir);
}

/** The configured limits, or three quarters of what there is. */
export function jetStreamLimits(
  options: Options,
  { machine, processStats }: Platform,
  storeDir: string,
): JetStreamLimits {
  const { maxMemory, maxMemorySet, maxStore, maxStoreSet } = options.jetstream;
  const memory = memoryLimitOf({ machine, processStats });
  const above = storeDir.slice(0, storeDir.lastIndexOf('/')) || '/';
  const free = machine.availableBytes(storeDir) ?? machine.availableBytes(above);
  const isKnown = memory > 0 || processStats.memoryLimit === 0;
  const dynamicMemory = isKnown ? Math.floor(memory / 4) * 3 : maxMemoryWhenUnknown;
  const dynamicStore = free === undefined ? maxStoreWhenUnknown : Math.floor(free / 4) * 3;
  return {
    maxMemory: isChosen(maxMemory, maxMemorySet) ? Number(maxMemory) : dynamicMemory,
    maxStore: isChosen(maxStore, maxStoreSet) ? Number(maxStore) : dynamicStore,
    dynamicStore: !isChosen(maxStore, maxStoreSet),
  };
}

function isChosen(value: bigint, isSet: boolean): boolean {
  return value > 0n || (isSet && value === 0n);
}

/** Logs the environment variable if it is malformed, or decides how much memory JetStream takes. */
export function logMemoryLimit(
  logger: Logger,
  { jetstream }: Options,
  { memoryLimit }: Platform['processStats'],
): void {
  if (memoryLimit === undefined) return;
  if (Number.isNaN(memoryLimit)) {
    logger.warn(
      'GOMEMLIMIT is ignored: it must be a number of bytes, or one with KiB, MiB, GiB or TiB',
    );
  } else if (!isChosen(jetstream.maxMemory, jetstream.maxMemorySet))
    logger.debug(`JetStream detected GOMEMLIMIT of ${friendlyBytes(memoryLimit)}`);
}

/** Makes the folder. Rejects with JetStreamStartError. */
export async function prepareStore({ disk }: Platform, storeDir: string): Promise<void> {
  const found = await disk.stat(storeDir).catch(() => undefined);
  if (found === undefined) {
    try {
      await makeDirectory(disk, storeDir, 0o700);
    } catch (error) {
      throw new JetStreamStartError(notMade(error as NodeJS.ErrnoException));
    }
  } else if (!found.isDirectory) {
    throw new JetStreamStartError('storage directory is not a directory');
  }
}

/** Rejects with StoreTakenError, or with JetStreamStartError where nothing can be written. */
export async function lockStoreOf(
  { clock, disk, machine, processStats, random, timers }: Platform,
  directory: string,
  logger: Logger,
): Promise<StoreLock> {
  const { pid } = processStats;
  const who = { pid, host: machine.hostName() };
  try {
    return await lockStore({ clock, disk, random, timers, logger, directory, ...who });
  } catch (error) {
    if (error instanceof StoreTakenError) throw error;
    throw new JetStreamStartError('storage directory is not writable');
  }
}

/** A key that was cut short is weak, so it is accepted only for data that is already encrypted with it. Rejects with JetStreamStartError. */
export async function refuseMisreadKey(
  disk: Platform['disk'],
  { misreadKey, jetstream }: Options,
  storeDir: string,
): Promise<void> {
  if (misreadKey === undefined) return;
  const keys = configuredKeys({ ...jetstream, oldKey: '' });
  const isEncrypted = await isStoreLocked(disk, storeDir, undefined);
  if (!isEncrypted || (await isStoreLocked(disk, storeDir, keys)))
    throw new JetStreamStartError(misreadKey);
}

/** Brings the store to the configured key. When that rejects, the committer is closed. */
export async function convertKeys(
  { options, logger }: { readonly options: Options; readonly logger: Logger },
  store: Pick<Platform, 'disk' | 'random'> & { committer: Committer; storeDir: string },
): Promise<void> {
  const keys = configuredKeys(options.jetstream);
  const { committer, disk, random, storeDir: directory } = store;
  try {
    await refuseMisreadKey(disk, options, directory);
    if (keys !== undefined)
      await convertStore({ disk, random, keys, directory, logger, committer });
  } catch (error) {
    await committer.close().catch(() => {});
    throw error;
  }
}

function notMade(error: NodeJS.ErrnoException): string {
  if (error.code === 'EEXIST' || error.code === 'ENOTDIR') {
    return 'storage directory is not a directory';
  }
  const text = goFileError('mkdir', error.path ?? '', error);
  return `could not create storage directory - ${text}`;
}

export function logJetStreamBanner(
  logger: Logger,
  options: Options,
  storeDir: string,
  { maxMemory, maxStore }: JetStreamLimits,
): void {
  const { jetstream } = options;
  if (!options.disableJetStreamBanner) for (const line of banner) logger.notice(line);
  logger.notice('---------------- JETSTREAM ----------------');
  if (jetstream.strict) logger.notice('  Strict:          true');
  logger.notice(`  Max Memory:      ${friendlyBytes(maxMemory)}`);
  logger.notice(`  Max Storage:     ${friendlyBytes(maxStore)}`);
  logger.notice(`  Store Directory: "${storeDir}"`);
  logger.notice(`  Durability:      ${durabilityText(options)}`);
  if (jetstream.domain !== '') logger.notice(`  Domain:          ${jetstream.domain}`);
  if (jetstream.key !== '') {
    const cipher = jetstream.cipher === 'aes' ? 'AES-GCM' : 'ChaCha20-Poly1305';
    logger.notice(`  Encryption:      ${cipher}`);
  }
  logger.notice(`  API Level:       ${apiLevel}`);
  logger.notice('-------------------------------------------');
}

/** Is everything on disk before it is acknowledged? */
export function syncsAlways(options: Options): boolean {
  const { syncAlways, syncSet } = options.jetstream;
  return syncAlways || !syncSet || sharesJetStream(options);
}

/** Describes the guarantee of an acknowledgement. */
function durabilityText(options: Options): string {
  if (options.jetstream.durability === 'replicated' && sharesJetStream(options))
    return 'acknowledged after sync (group commit), or earlier where "durability: replicated" applies';
  if (syncsAlways(options)) return 'acknowledged after sync (group commit)';
  const seconds = Number(options.jetstream.syncIntervalNs) / 1e9;
  return `acknowledged before sync, synced every ${seconds} s`;
}

/** Says what `durability: replicated` does on this server. Call it at the start, and when a reload has changed the option. */
export function logReplicatedDurability(
  logger: Logger,
  { jetstream }: Options,
  { isClustered, hasBootId }: { isClustered: boolean; hasBootId: boolean },
): void {
  const ignored = 'Option "durability: replicated" has no effect';
  if (jetstream.durability !== 'replicated')
    logger.notice(
      'JetStream durability is "synced": replicated data is acknowledged when a majority has synced it',
    );
  else if (!isClustered) logger.warn(`${ignored}, because this server is in no JetStream cluster`);
  else if (!hasBootId) logger.warn(`${ignored}, because only Linux tells a reboot from a restart`);
  else {
    logger.notice(
      'JetStream durability is "replicated": data with three or more replicas is also acknowledged before a sync, when all replicas have written it',
    );
    if (jetstream.syncAlways)
      logger.warn(
        'Option "durability: replicated" overrides "sync_interval: always". Remove "durability" if every acknowledgement must wait for a sync',
      );
  }
}

const banner = [
  '    _ ___ _____ ___ _____ ___ ___   _   __  __',
  ' _ | | __|_   _/ __|_   _| _ \\ __| /_\\ |  \\/  |',
  '| || | _|  | | \\__ \\ | | |   / _| / _ \\| |\\/| |',
  ' \\__/|___| |_| |___/ |_| |_|_\\___/_/ \\_\\_|  |_|',
  '',
  '         https://docs.nats.io/jetstream',
  '',
];

/** Throws JetStreamStartError if the options cannot form a cluster, and warns of options that are ignored. */
export function checkClustering(options: Options, logger: Logger): void {
  const { cluster, gateway, routes, jetstream } = options;
  if (!sharesJetStream(options)) return;
  if (!mayExtendHub(options)) {
    if (cluster.name === '' && gateway.name === '')
      throw new JetStreamStartError('JetStream cluster requires cluster name');
    if (routes.length === 0)
      throw new JetStreamStartError(
        'JetStream cluster requires configured routes or solicited leafnode for the system account',
      );
  }
  if (jetstream.syncSet && !jetstream.syncAlways)
    logger.warn(
      'Option "sync_interval" has no effect in a cluster: "durability" decides whether acknowledgements wait for a sync',
    );
}
