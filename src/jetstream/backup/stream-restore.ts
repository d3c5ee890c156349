/**
 * Creates a stream from a backup that arrives in chunks (restore-session.ts). Nobody sees the stream until it is
 * complete.
 *
 * Version 2: messages go directly into the store of the new stream. Then its consumers are created with their state,
 * and finally the definition is written. Until then a file in the directory says that the restore is not finished, and
 * a restart removes such a directory. Version 1: the files of the stream are put aside, and then opened like those of
 * any other stream.
 *
 * The name is taken from the first chunk until the stream exists or its files are deleted. The beginning and the end
 * are ordered among the account's changes (account-life.ts); in between, other changes run.
 */
import { Buffer } from 'node:buffer';
import { dirname } from 'node:path';
import { decodeLeniently, type GoShape, goTime } from '../../base/go-struct-decode.ts';
import { parseRfc3339 } from '../../base/rfc3339.ts';
import { makeDirectory, replaceFile } from '../../platform/files/replace-file.ts';
import { writeStreamMeta } from '../../store/file/file-store.ts';
import { directoryPermissions, filePermissions } from '../../store/file/store-parts.ts';
import { storeNames } from '../../store/format/meta-files.ts';
import { convertFolder } from '../../store/keys/folder-conversion.ts';
import { streamFolder } from '../../store/keys/keyed-folder.ts';
import { reported } from '../config/asset-metadata.ts';
import { streamConfigShape } from '../config/config-shapes.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import { Advisories } from '../context/advisories.ts';
import { apiError } from '../errors/error-table.ts';
import { noCapacityFor } from '../local/account-limits.ts';
import { addConsumer, updateConsumer } from '../local/add-consumer.ts';
import type { JsAccount } from '../local/js-account.ts';
import { recoverConsumers } from '../local/recover-consumers.ts';
import type { Stream } from '../local/stream.ts';
import { checkStreamCreate } from '../local/stream-changes.ts';
import { streamInfo } from '../local/stream-info.ts';
import {
  begin,
  clearPlace,
  definitionOf,
  openStream,
  prepareStream,
} from '../local/stream-life.ts';
import { leaveGap } from '../stream/sequence-gap.ts';
import { ArchiveFiles } from './archive-files.ts';
import { createdType, type RestorePlan } from './restore-session.ts';
import { RestoreError, RestoreTarget } from './restore-target.ts';
import { restoredConsumer, withFittingReplicas } from './restored-consumer.ts';
import { restorePositions } from './saved-positions.ts';

/** What is staged of a restore at most, before more is taken. */
const stagedBytesMax = 8 << 20;
const stagedCountMax = 20_000;

const unfinished = Buffer.from('This is being restored.\n');

const definitionShape: GoShape = {
  name: 'FileStreamInfo',
  fields: [{ key: 'Created', type: goTime }, ...streamConfigShape.fields],
};

/** Of a stream that a cluster has assigned to this server. */
export interface RestoreInCluster {
  readonly createdNs: bigint;
  /** The stream is complete, and one of the account's. Resolves when it serves. */
  spread(stream: Stream): Promise<void>;
  onEnd(): void;
}

export class StreamRestore implements RestorePlan {
  readonly target: RestoreTarget;
  /** New messages are to get sequences that the lost stream cannot have used. */
  leavesGap = false;
  private readonly account: JsAccount;
  private readonly config: StreamConfig;
  private readonly files: ArchiveFiles;
  private readonly inCluster: RestoreInCluster | undefined;
  private stream: Stream;
  /** It belongs to its assignment now. */
  private isHandedOver = false;

  private constructor(account: JsAccount, stream: Stream, inCluster: RestoreInCluster | undefined) {
    const { js } = account;
    const { host } = js;
    this.account = account;
    this.stream = stream;
    this.inCluster = inCluster;
    this.config = stream.config;
    const streams = dirname(account.storeParts(stream.name).directory);
    this.files = new ArchiveFiles(host.disk, streams, account.ids.next());
    const limits = {
      payloadMax: host.options.maxPayload,
      msgSizeMax: this.config.max_msg_size ?? -1,
      nowSeconds: Math.floor(host.clock.nowMs() / 1000),
    };
    this.target = new RestoreTarget(() => this.stream.store, limits);
  }

  /** `config` passed every check. Rejects when the name was taken since, or the disk fails. */
  static open(
    account: JsAccount,
    config: StreamConfig,
    inCluster?: RestoreInCluster,
  ): Promise<StreamRestore> {
    return account.life.change(inCluster && config.name, () =>
      StreamRestore.openNow(account, config, inCluster),
    );
  }

  private static async openNow(
    account: JsAccount,
    config: StreamConfig,
    inCluster: RestoreInCluster | undefined,
  ): Promise<StreamRestore> {
    const { streams, offline, restoring } = account;
    if ([streams, offline, restoring].some((taken) => taken.has(config.name))) {
      throw apiError('JSStreamNameExistRestoreFailed');
    }
    restoring.add(config.name);
    account.js.folders.place(account.directory, config);
    try {
      await clearPlace(account, config);
      if (config.storage === 'file') await markUnfinished(account, config.name);
      const createdNs = inCluster?.createdNs ?? account.host.clock.nowNs();
      return new StreamRestore(account, await openStream(account, config, createdNs), inCluster);
    } catch (error) {
      restoring.delete(config.name);
      throw error;
    }
  }

  async drain(): Promise<void> {
    const { target, files, account } = this;
    const { store } = this.stream;
    for (const file of target.files.splice(0)) {
      if (target.state !== undefined) throw new RestoreError('unexpected content');
      await files.write(file);
    }
    const refused = account.usage.mayRestore(this.stream, files.bytes);
    if (refused !== undefined) throw noCapacityFor(this.config);
    if (store.stagedBytes > stagedBytesMax || store.stagedCount > stagedCountMax) {
      await store.settled();
    }
  }

  async complete(): Promise<object> {
    const { account, inCluster } = this;
    if (this.target.state === undefined) await this.openFiles();
    else await this.completeStream();
    if (this.leavesGap) await leaveGap(this.stream);
    if (inCluster === undefined) return account.life.change(undefined, () => this.show());
    await account.life.change(this.config.name, () => this.handOver());
    await inCluster.spread(this.stream);
    return this.notifyCreated();
  }

  private async handOver(): Promise<void> {
    const { account, config } = this;
    await this.finish();
    account.restoring.delete(config.name);
    account.streams.set(config.name, this.stream);
    this.isHandedOver = true;
  }

  /** Until here nobody could see it. */
  private async show(): Promise<object> {
    const { account, config } = this;
    const { restoring } = account;
    restoring.delete(config.name);
    try {
      // What came to be meanwhile may stand in its way.
      checkStreamCreate(account, config, false);
      await this.finish();
      begin(this.stream);
    } catch (error) {
      restoring.add(config.name);
      throw error;
    }
    return this.notifyCreated();
  }

  private async finish(): Promise<void> {
    await prepareStream(this.stream);
    await restorePositions(this.stream, this.target.positions);
    if (this.config.storage === 'file') await markFinished(this.account, this.config.name);
  }

  private notifyCreated(): object {
    const { account, config } = this;
    new Advisories(account.js, account.account).stream('CREATED', config.name);
    return { type: createdType, ...streamInfo(this.stream, reported(config)) };
  }

  private async completeStream(): Promise<void> {
    const { stream, target } = this;
    await stream.store.settled();
    for (const [name, json] of target.consumers) {
      const { config: saved, state } = restoredConsumer(name, json);
      const config = withFittingReplicas(saved, this.config);
      await addConsumer(stream, { config, action: '', pedantic: false, restored: { name, state } });
    }
    await stream.consumers.recovered();
    if (this.config.storage === 'file') await this.writeDefinition();
  }

  private writeDefinition(): Promise<void> {
    const { account, config, stream } = this;
    return writeStreamMeta(account.storeParts(config.name), definitionOf(stream));
  }

  /** Version 1. */
  private async openFiles(): Promise<void> {
    const { account, config, files } = this;
    if (config.storage !== 'file') throw new RestoreError('unexpected content');
    const definition = decodeLeniently(await files.definition(), definitionShape) as {
      name?: string;
      Created?: string;
    };
    if (definition.name !== config.name) throw new RestoreError('stream names do not match');
    await this.stream.stop(true);
    await files.write({ path: storeNames.unfinished, bytes: unfinished });
    await files.take(config.name);
    await encryptRestored(account, config.name);
    const createdNs =
      this.inCluster?.createdNs ?? parseRfc3339(definition.Created ?? '') ?? this.stream.createdNs;
    this.stream = await openStream(account, config, createdNs);
    await recoverConsumers(this.stream);
    for (const [name, reason] of this.stream.consumers.offline) {
      throw new RestoreError(`error restoring consumer ["${name}"]: ${reason}`);
    }
    for (const consumer of this.stream.consumers.listed()) {
      const fitted = withFittingReplicas(consumer.config, config);
      if (fitted !== consumer.config) await updateConsumer(this.stream, consumer, fitted);
    }
    await this.writeDefinition();
  }

  async abort(): Promise<void> {
    const { account, stream, config } = this;
    if (this.isHandedOver) return;
    if (account.streams.get(config.name) === stream) account.streams.delete(config.name);
    account.offlineConsumers.delete(config.name);
    const label = `'${account.name} > ${config.name}'`;
    try {
      await this.files.remove();
      if (stream.closed) await stream.store.destroy();
      else await stream.stop(true);
    } catch (failure) {
      const { message } = failure as Error;
      account.host.logger.error(
        `Could not remove the partly restored files of stream ${label}: ${message}`,
      );
    }
    account.restoring.delete(config.name);
  }
}

/** The files of a backup are plain. */
async function encryptRestored(account: JsAccount, stream: string): Promise<void> {
  const { disk, random, directory, encryption: keys } = account.storeParts(stream);
  if (keys === undefined) return;
  await convertFolder({ disk, random, keys }, streamFolder(keys.account, stream, directory));
}

function unfinishedFile(account: JsAccount, stream: string): string {
  return `${account.storeParts(stream).directory}/${storeNames.unfinished}`;
}

async function markUnfinished(account: JsAccount, stream: string): Promise<void> {
  const { disk, directory } = account.storeParts(stream);
  await makeDirectory(disk, directory, directoryPermissions);
  const file = unfinishedFile(account, stream);
  await replaceFile(disk, file, unfinished, filePermissions);
}

async function markFinished(account: JsAccount, stream: string): Promise<void> {
  const { disk, directory } = account.storeParts(stream);
  await account.js.committer.syncAll?.();
  await disk.unlink(unfinishedFile(account, stream));
  await disk.syncDirectory(directory);
}
