/**
 * How streams begin and change: their files and their parts. The API checks what is asked
 * (config checks, limits) and calls these; recovery calls `openStream` for what it found on disk.
 */

import { Buffer } from 'node:buffer';
import { dirname } from 'node:path';
import { errorText } from '../../base/error-text.ts';
import { goJson } from '../../base/go-json.ts';
import { rfc3339 } from '../../base/rfc3339.ts';
import { expireAll } from '../../store/expire-all.ts';
import { censusKey } from '../../store/file/census.ts';
import { encodeStreamMeta, openFileStore, writeStreamMeta } from '../../store/file/file-store.ts';
import type { WriteMeta } from '../../store/file/stream-meta.ts';
import { openMemoryStore } from '../../store/memory/memory-store.ts';
import type { StreamStore } from '../../store/stream-store.ts';
import { offloadIdOf } from '../config/offload-keys.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import { StreamLetterTarget } from '../consumer/dead-letters/letter-target.ts';
import { LeavingOrigin } from '../consumer/leaving-origin.ts';
import { StreamConsumers } from '../consumer/stream-consumers.ts';
import { apiError } from '../errors/error-table.ts';
import { prepareCleanup } from '../sourcing/consumer-cleanup.ts';
import { Mirror } from '../sourcing/mirror.ts';
import { SourceTransforms } from '../sourcing/source-transforms.ts';
import { Sources } from '../sourcing/sources.ts';
import { markedLosses } from '../stream/damage-mark.ts';
import { DirectGet } from '../stream/direct/direct-get.ts';
import { certainTime, extendsMaxAge } from '../stream/expiry-time.ts';
import { exceedsCensus } from '../stream/forgotten-removals.ts';
import { StreamIngest } from '../stream/ingest.ts';
import { IngestRules } from '../stream/ingest-rules.ts';
import { blankRecord } from '../stream/replica-file.ts';
import type { JsAccount } from './js-account.ts';
import { Stream, storeConfigOf } from './stream.ts';

/** Of a stream that a cluster has assigned. */
export interface StreamBirth {
  readonly createdNs?: bigint;
  /** False: it serves nobody, and is none of the account's yet. */
  readonly begins?: boolean;
}

/** Makes a stream that passed every check, durably. Rejects when the disk does not take it; nothing is left then. */
export async function createStream(
  account: JsAccount,
  config: StreamConfig,
  birth: StreamBirth = {},
): Promise<Stream> {
  account.setMaking(config.name, config);
  try {
    return await makeStream(account, config, birth);
  } finally {
    account.setMaking(config.name);
  }
}

async function makeStream(
  account: JsAccount,
  config: StreamConfig,
  birth: StreamBirth,
): Promise<Stream> {
  const { createdNs = account.host.clock.nowNs(), begins = true } = birth;
  account.js.folders.place(account.directory, config);
  const clear = () => clearPlace(account, config);
  const stream = await openStream(account, config, createdNs, { clear }).catch(
    async (error: unknown) => {
      // What is left when this fails as well is no stream, and goes before the next one of the name.
      await clear().catch(() => {});
      throw error;
    },
  );
  try {
    await prepareStream(stream);
    if (config.storage === 'file') {
      await writeStreamMeta(account.storeParts(config.name), definitionOf(stream));
    }
    account.setMaking(config.name);
    if (begins) begin(stream);
  } catch (error) {
    await discard(stream);
    throw error;
  }
  return stream;
}

/**
 * Removes what lies where a new stream is to be, and belongs to none: an earlier one that could not be removed. Where names in
 * capitals are the same to the disk it may belong to another one; then the new one is refused.
 */
export async function clearPlace(account: JsAccount, config: StreamConfig): Promise<void> {
  const { name, storage } = config;
  const { disk, directory } = account.storeParts(name);
  if (storage !== 'file' || (await disk.stat(directory)) === undefined) return;
  const names = await disk.readdir(dirname(directory));
  if (!names.includes(name)) {
    throw apiError('JSStreamStoreFailed', 'its directory belongs to another stream');
  }
  const rest = new Stream(account, config, 0n);
  await (await openStore(rest)).destroy();
}

/** Undoes what was made of a stream that does not come to be. */
async function discard(stream: Stream): Promise<void> {
  const { account, name } = stream;
  if (account.streams.get(name) === stream) account.streams.delete(name);
  await stream.stop(true).catch((error: unknown) => {
    const label = `'${account.name} > ${name}'`;
    account.host.logger.error(
      `Could not remove the partly created files of stream ${label}: ${errorText(error)}`,
    );
  });
}

/** The stream with its store and parts; it does not listen yet. */
export async function openStream(
  account: JsAccount,
  config: StreamConfig,
  createdNs: bigint,
  { clear, isReplica }: { clear?: () => Promise<void>; isReplica?: true } = {},
): Promise<Stream> {
  const stream = new Stream(account, config, createdNs, isReplica);
  if (config.persist_mode === 'async' && account.js.committer.mode === 'always')
    account.host.logger.warn(
      `Stream '${account.name} > ${config.name}': persist_mode async has no effect; to acknowledge before the sync, set sync_interval`,
    );
  if (clear === undefined) stream.losses = await markedLosses(stream);
  stream.store = await (clear === undefined ? reopenStore(stream) : openStore(stream, clear));
  try {
    stream.onStoreOpened(stream.store);
    stream.countUsage();
    stream.ingest = stream.add(new StreamIngest(stream));
    stream.consumers = stream.add(new StreamConsumers(stream, account.js.cluster));
    stream.directGet = stream.add(new DirectGet(stream));
    stream.sources = stream.add(new Sources(stream));
    stream.add(new LeavingOrigin(stream));
    stream.add(new StreamLetterTarget(stream));
    followMirror(stream);
  } catch (error) {
    await stream.stop(false).catch(() => {});
    throw error;
  }
  return stream;
}

/** Opens the store that an earlier run has left. Its fault is recorded in the batch that drops the census. */
async function reopenStore(stream: Stream): Promise<StreamStore> {
  const { account, name, committer, replicaFile } = stream;
  await replicaFile.open();
  const census = committer.takeNotes(censusKey(account.storeParts(name).path)).at(-1);
  const store = await openStore(stream);
  if (census !== undefined && exceedsCensus(store.state(), census.toString()))
    await replicaFile.raise('unverified');
  return store;
}

/** It finds out what a restart forgot: message ids, and how far its sources were read. */
export async function prepareStream(stream: Stream): Promise<void> {
  await stream.ingest.recover();
  await stream.sources.recover();
}

/** From now on it is one of the account's, and messages and requests come in. Throws when it can not listen. */
export function begin(stream: Stream): void {
  stream.account.streams.set(stream.name, stream);
  // This is the only copy now, so there is nothing to compare it with or to repair it from.
  void stream.replicaFile.update(blankRecord);
  stream.setLeads(true);
  stream.consumers.start();
}

/** A mirror stays one until it is promoted: then the stream takes messages of its own. */
function followMirror(stream: Stream): void {
  const { mirror } = stream.config;
  if (mirror !== undefined && stream.mirror === undefined) {
    stream.mirror = stream.add(new Mirror(stream, mirror, stream.sources.positions));
  } else if (mirror === undefined && stream.mirror !== undefined) {
    stream.mirror.stop();
    stream.remove(stream.mirror);
    stream.mirror = undefined;
  }
}

export function openStore(stream: Stream, clear?: () => Promise<void>): Promise<StreamStore> {
  const { account, config, committer } = stream;
  const { host } = account.js;
  if (config.storage === 'memory') {
    const { clock, scheduler } = host;
    return openMemoryStore(
      { committer, clock, scheduler, owner: account.name },
      storeConfigOf(config),
      stream,
    );
  }
  const parts = {
    ...account.storeParts(config.name),
    committer,
    beforeMending: () => stream.beforeMending(),
    keepsExpired: account.js.isClustered || account.host.options.onlyFolds === true,
  };
  return openFileStore(parts, storeConfigOf(config), stream, clear);
}

/** What `meta.inf` says of it; `config`: what it is to be. */
export function definitionOf(
  { config: now, createdNs }: Pick<Stream, 'config' | 'createdNs'>,
  config = now,
): Buffer {
  return Buffer.from(goJson({ Created: rfc3339(createdNs), ...config }), 'utf8');
}

/**
 * Changes the configuration to one that passed every check. The definition is written in the group in which the store
 * begins to follow it, and the stream's parts follow in the same moment. Rejects when that fails; then nothing has changed.
 */
export async function updateStream(stream: Stream, config: StreamConfig): Promise<void> {
  // In a cluster, the limit of a stream that has not begun may have been raised long ago.
  const isCurrent = stream.leads || !stream.account.js.isClustered;
  if (isCurrent && extendsMaxAge(stream.config, config)) {
    const { hi, lo } = certainTime(stream.host.clock);
    await expireAll(stream.store, hi, lo);
  }
  const update = async (): Promise<void> => {
    const finish = await changeConfig(stream, config);
    await finish();
  };
  const { retention, size } = stream.consumers;
  const mayEmpty = size === 0 && config.retention !== stream.config.retention;
  await stream.account.cleanups.withNote(stream, config, () =>
    mayEmpty ? retention.endInterest(update, config.retention) : update(),
  );
}

/**
 * The first half of `updateStream`; `alongside` is written with the definition. Resolves with the second half, which reads
 * and removes messages.
 */
export async function changeConfig(
  stream: Stream,
  wanted: StreamConfig,
  alongside?: WriteMeta,
): Promise<() => Promise<void>> {
  const { consumers, offload } = stream;
  const { retention } = stream.config;
  checkParts(stream, wanted);
  // A follower may be passing through configurations of the past.
  const cleanUp = stream.replica?.group.leads === false ? undefined : prepareCleanup(stream);
  const write = (config: StreamConfig): Promise<void> => writeConfig(stream, config, alongside);
  if (offload === undefined || offload.id === offloadIdOf(wanted)) await write(wanted);
  else await offload.changeId(wanted, write);
  return async () => {
    // Sources that are new are followed once it is known where they were left: the answer tells of them.
    await stream.sources.recover();
    cleanUp?.();
    if (retention !== wanted.retention) await consumers.retention.onChanged();
  };
}

async function writeConfig(
  stream: Stream,
  config: StreamConfig,
  alongside?: WriteMeta,
): Promise<void> {
  let collect: WriteMeta = () => {};
  if (config.storage === 'file') {
    const parts = stream.account.storeParts(config.name);
    collect = await encodeStreamMeta(parts, definitionOf(stream, config));
  }
  await stream.store.updateConfig(storeConfigOf(config), {
    collect(batch) {
      collect(batch);
      alongside?.(batch);
    },
    apply() {
      stream.applyConfig(config);
      followMirror(stream);
    },
  });
}

/** Throws for what a part would choke on: once the change is durable it is too late. */
function checkParts(stream: Stream, config: StreamConfig): void {
  const { random } = stream.host;
  new IngestRules(config, random);
  for (const source of config.sources ?? []) new SourceTransforms(source, random);
}
