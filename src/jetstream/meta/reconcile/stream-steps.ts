/** Keeps, makes, deletes and quarantines the stream of one name in an account that has JetStream here. */

import { errorText } from '../../../base/error-text.ts';
import { isAssetName } from '../../config/asset-names.ts';
import type { StreamConfig } from '../../config/stream-config.ts';
import { ownerFile } from '../../context/owner-file.ts';
import { checkServerCapacity } from '../../local/account-limits.ts';
import { deleteStream } from '../../local/delete-stream.ts';
import type { JsAccount } from '../../local/js-account.ts';
import type { Stream } from '../../local/stream.ts';
import {
  announceDeleted,
  type DeletedCopy,
  describeDeleted,
  hasHadMessages,
  isWorthKeeping,
} from '../../local/stream-keeper.ts';
import { createStream } from '../../local/stream-life.ts';
import type { DeletedStreams } from '../../recovery/deleted-streams.ts';
import { completeCopy, replayLogs } from '../../replication/complete-copy.ts';
import type { Quarantine } from '../../replication/quarantine.ts';
import { lastGroupOf } from '../../replication/stream/config-store.ts';
import { prepareCleanup } from '../../sourcing/consumer-cleanup.ts';
import type { AssetRecord } from '../assets/asset-record.ts';
import { runningConfig } from '../assets/assigned-config.ts';
import { RunningAsset } from '../assets/running-asset.ts';
import { unassignedConsumers } from '../assign/adoption.ts';
import { createdNsOf, idOf } from '../group/asset-id.ts';
import {
  type ConsumerAssignment,
  checkNames,
  isReplicated,
  type StreamAssignment,
} from '../group/assignment.ts';
import type { Stored } from './facts.ts';
import type { GroupFolders } from './group-folders.ts';
import type { History } from './history.ts';
import type { Deletion } from './plan.ts';
import type { Steps } from './run.ts';

export interface StreamStepsParts {
  readonly account: JsAccount;
  readonly name: string;
  readonly record: AssetRecord<StreamAssignment>;
  readonly quarantine: Quarantine;
  readonly deletedStreams: DeletedStreams;
  readonly groupFolders: GroupFolders;
  /** Those that are assigned to this server. */
  consumers(): readonly ConsumerAssignment[];
  runsElsewhere(wanted: StreamAssignment): Promise<boolean>;
  offer(stream: Stream): Promise<void>;
  /** True: this server takes a backup from which the stream is made. */
  beginsRestore(wanted: StreamAssignment): boolean;
  /** Also when its account loses JetStream. */
  onStopped(stream: Stream, isDeleted: boolean): void;
}

/** What the owner file of each open stream is known to hold. */
const ownerFiles = new WeakMap<Stream, Buffer>();

export class StreamSteps implements Steps<StreamAssignment> {
  readonly kind = 'stream';
  readonly history: History;
  readonly scope: string;
  private readonly parts: StreamStepsParts;

  constructor(parts: StreamStepsParts) {
    this.parts = parts;
    this.history = parts.record.history;
    this.scope = parts.record.label;
  }

  get advice(): string {
    const { account, name, record } = this.parts;
    const place = account.storeParts(name).directory;
    const remedy =
      record.wanted && isReplicated(record.wanted.group)
        ? 'The files are moved to quarantine when another server runs the stream, or when the stream is deleted'
        : 'To serve these files, stop this server and run "tnatsd store detach". To start with an empty stream, delete the stream and create it again';
    return `the files in ${place} may belong to a different stream with the same name, or were changed outside of the cluster. ${remedy}`;
  }

  private get stream(): Stream | undefined {
    return this.parts.account.streams.get(this.parts.name);
  }

  private get path(): string {
    const { account, name } = this.parts;
    return account.storeParts(name).path;
  }

  assigned(): StreamAssignment | undefined {
    return this.parts.record.assigned;
  }

  async stored(): Promise<Stored | undefined> {
    const { account, name, record } = this.parts;
    const { stream } = this;
    if (stream !== undefined && record.running !== undefined) {
      const { createdNs } = stream;
      return { recorded: idOf(record.running.assignment), isRunning: true, createdNs };
    }
    if (stream === undefined && !(await this.isOfflineWithFiles())) return undefined;
    const file = await account.readSideFile(name, ownerFile.name);
    if (stream !== undefined && file !== undefined) ownerFiles.set(stream, file);
    const recorded = ownerFile.decode(file).owner;
    return {
      recorded,
      hasUnassignedConsumers:
        recorded === 'offered' &&
        stream !== undefined &&
        unassignedConsumers(record.cluster.meta.applied, stream).length > 0,
      isRunning: false,
      createdNs: stream?.createdNs ?? 0n,
      unreadable: stream === undefined ? account.offline.get(name) : undefined,
      isOtherKind: stream !== undefined && this.isOtherKind(stream.config),
    };
  }

  /** One that is offline for its assignment alone is looked at anew. */
  private async isOfflineWithFiles(): Promise<boolean> {
    const { account, name, record } = this.parts;
    if (!account.offline.has(name)) return false;
    const { disk, directory } = account.storeParts(name);
    if (isAssetName(name) && (await disk.stat(directory)) !== undefined) return true;
    const { wanted } = record;
    if (wanted === undefined || this.unsupportedOf(wanted) === undefined) this.forgetOffline();
    return false;
  }

  private isOtherKind({ storage, num_replicas }: StreamConfig): boolean {
    const { record, groupFolders } = this.parts;
    if (record.wanted === undefined) return false;
    const { config, group } = record.wanted;
    // Servers that write no owner file put the number of replicas into the definition before they open the group.
    const wasMember = group.desired === undefined && groupFolders.wasFound(group.name);
    return (
      storage !== config.storage || (wasMember && num_replicas <= 1 && config.num_replicas > 1)
    );
  }

  runsElsewhere(wanted: StreamAssignment): Promise<boolean> {
    return this.parts.runsElsewhere(wanted);
  }

  async offer(): Promise<void> {
    const { stream, parts } = this;
    parts.record.isOffered = true;
    if (stream !== undefined) await parts.offer(stream);
  }

  // ---- keep and create ----

  async run(wanted: StreamAssignment): Promise<void> {
    const { record } = this.parts;
    const unsupported = this.unsupportedOf(wanted);
    if (unsupported !== undefined) return this.takeOffline(unsupported);
    const found = this.stream;
    if (found === undefined && this.parts.beginsRestore(wanted)) return;
    const stream = found ?? (await this.make(wanted, runningConfig(wanted)));
    const running =
      record.running ??
      this.adopt(stream, wanted, found !== undefined, await this.logAheadOf(stream));
    // Until then the owner file names the log that a start would have to apply.
    await running.leaveFormerGroup(wanted);
    await this.recordOwner(stream, wanted);
    await running.follow(wanted);
  }

  private async make(wanted: StreamAssignment, config: StreamConfig): Promise<Stream> {
    const { account, record } = this.parts;
    checkNames(wanted);
    if (record.newGroup === wanted.group.name) checkServerCapacity(account.js, config);
    const stream = await createStream(account, config, {
      createdNs: createdNsOf(wanted),
      begins: false,
    });
    account.streams.set(stream.name, stream);
    return stream;
  }

  /**
   * The log that may be ahead of the files. When a stream was scaled down to one replica, version 0.5.0 changed the owner file while
   * the former group still acknowledged messages.
   */
  private async logAheadOf(stream: Stream): Promise<string | undefined> {
    const { running } = this.parts.record;
    const { owner, logName } = ownerFile.decode(ownerFiles.get(stream));
    if (running !== undefined) return running.logName ?? logName;
    if (logName !== undefined || typeof owner !== 'object') return logName;
    const group = await lastGroupOf(stream);
    return this.parts.groupFolders.wasFound(group) ? group : undefined;
  }

  private adopt(
    stream: Stream,
    wanted: StreamAssignment,
    wasThere: boolean,
    logName: string | undefined,
  ): RunningAsset {
    const { parts } = this;
    const running = new RunningAsset(parts.record, wanted, { stream, wasThere, logName });
    parts.record.running = running;
    parts.record.isOffered = false;
    stream.add({ stop: (isDeleted) => parts.onStopped(stream, isDeleted) });
    return running;
  }

  /** A disk that refuses it does not keep the stream from running: it is tried again later. */
  private async recordOwner(stream: Stream, wanted: StreamAssignment): Promise<void> {
    if (stream.config.storage !== 'file') return;
    const owner = { ...idOf(wanted), isReplicated: isReplicated(wanted.group) };
    const file = ownerFile.encode({ owner });
    if (ownerFiles.get(stream)?.equals(file)) return;
    const { committer } = this.parts.account.js;
    if (await ownerFile.commit(committer, this.path, { owner })) ownerFiles.set(stream, file);
    else this.parts.record.retryLater();
  }

  /** A consumer that is not understood may need messages that the stream would remove. */
  private unsupportedOf(wanted: StreamAssignment): string | undefined {
    const consumer = this.parts.consumers().find(({ unsupported }) => unsupported);
    return wanted.unsupported ?? (consumer && `stopped - unsupported consumer "${consumer.name}"`);
  }

  private async takeOffline(reason: string): Promise<void> {
    const { account, name, record } = this.parts;
    if (!account.offline.has(name))
      account.host.logger.warn(`Stream '${record.label}' is offline: ${reason}`);
    await this.stop(reason);
  }

  // ---- delete and quarantine ----

  async delete(because: Deletion): Promise<void> {
    const { stream } = this;
    const keepsAll = because === 'removed' && this.parts.deletedStreams.configuredMs > 0;
    if (keepsAll && (stream === undefined || isWorthKeeping(stream)))
      return this.keep(because, false);
    if (stream === undefined) {
      await this.parts.quarantine.discard(this.path);
      this.forgetOffline();
      return;
    }
    if (because === 'moved') {
      const members = [stream, ...stream.consumers];
      await Promise.all(members.map(async ({ replica }) => replica?.group.stepDown()));
      await this.parts.record.cluster.handovers.endReads([stream]);
      // They go on elsewhere: nobody is told that they are deleted.
      await Promise.all([...stream.consumers].map((one) => stream.consumers.delete(one, true)));
    }
    await deleteStream(stream, because === 'moved');
  }

  keepDeleted(because: Deletion): Promise<void> {
    return this.stream?.config.storage === 'memory'
      ? this.delete(because)
      : this.keep(because, true);
  }

  private async keep(because: Deletion, wasAway: boolean): Promise<void> {
    const { record, deletedStreams, quarantine } = this.parts;
    const { stream } = this;
    const keep = async (): Promise<void> => {
      if (stream !== undefined && !wasAway) announceDeleted(stream);
      const copy = stream && (await this.closeDeleted(stream));
      await this.quarantineAssignedLogs();
      const isUnused = stream && copy && !hasHadMessages(stream.config, copy.lastSequence);
      if (isUnused && !wasAway) await quarantine.discard(this.path);
      else await deletedStreams.keep(this.path, record.label, copy && { ...copy, wasAway });
    };
    const offload = because === 'removed' ? stream?.offload : undefined;
    const leave = (): Promise<void> => offload?.givingUp(keep) ?? keep();
    await (stream && !wasAway
      ? stream.account.cleanups.withNote(stream, undefined, leave)
      : leave());
    this.forgetOffline();
  }

  /** Its Raft logs are deleted afterwards, so they are applied now. A full disk must not keep the stream in the store. */
  private async closeDeleted(stream: Stream): Promise<DeletedCopy | undefined> {
    const { account } = this.parts;
    const { config, createdNs, label } = stream;
    const logName = await this.logAheadOf(stream);
    const cleanUp = prepareCleanup(stream);
    const running = describeDeleted(stream);
    const { term, index, isFaulty, consumersInMemory } = running;
    let copy = logName === undefined ? running : undefined;
    try {
      // A handover would make all servers hold requests for a successor that never comes.
      const ending = [...stream.consumers, stream].map(async ({ replica }) => replica?.group.end());
      await this.stop('the stream was deleted, and its files could not be moved to quarantine yet');
      await Promise.all(ending);
      if (logName !== undefined)
        await replayLogs(account, { config, createdNs, logName }, (whole) => {
          copy = { ...describeDeleted(whole), term, index, isFaulty, consumersInMemory };
        });
    } catch (error) {
      account.host.logger.warn(
        `The files of the deleted stream ${label} may be missing its last changes: ${errorText(error)}`,
      );
    }
    cleanUp();
    return copy;
  }

  async quarantine(): Promise<void> {
    const { record, quarantine } = this.parts;
    const { stream } = this;
    const logName = stream && (await this.logAheadOf(stream));
    // Until its files are gone no other stream may be made over them.
    await this.stop('its files have no assignment, and could not be moved to quarantine');
    if (stream?.config.storage === 'file' && logName !== undefined)
      await this.applyLogs(stream, logName);
    await this.quarantineAssignedLogs();
    const why = record.wanted
      ? 'is not the same stream as the one of that name that is assigned'
      : 'is not assigned';
    await quarantine.takeStream(this.path, `Stream '${record.label}' ${why} to this server`);
    this.forgetOffline();
  }

  /** The logs go first: one that outlived its store would pass for the owner of the next. */
  private async quarantineAssignedLogs(): Promise<void> {
    const { record, groupFolders } = this.parts;
    for (const { group } of [...(record.wanted ? [record.wanted] : []), ...this.parts.consumers()])
      await groupFolders.quarantine(group.name);
  }

  /** So that the copy in quarantine is whole. The logs go there in any case. */
  private async applyLogs({ config, createdNs, label }: Stream, logName: string): Promise<void> {
    const { account } = this.parts;
    await completeCopy(account, { config, createdNs, logName }).catch((error: unknown) =>
      account.host.logger.warn(
        `Stream ${label} may be missing its last changes, which are in the log of Raft group ${logName}: ${errorText(error)}`,
      ),
    );
  }

  private async stop(reason: string): Promise<void> {
    const { account, name } = this.parts;
    const { stream } = this;
    account.streams.delete(name);
    account.offline.set(name, reason);
    await stream?.stop(false);
    this.parts.groupFolders.askForSweep();
  }

  private forgetOffline(): void {
    const { account, name } = this.parts;
    account.offline.delete(name);
    account.offlineConsumers.delete(name);
  }
}
