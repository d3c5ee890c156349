/**
 * Reconciles all that this server has, or is to have, under the name of one stream. One round runs at a time, as a
 * change of the account (account-life.ts): first the stream, then the consumers that are marked. Until all of them are
 * there, the stream keeps every message that one of them might want (`LocalAssets.knowsAll`).
 */

import { mapConcurrently } from '../../../base/concurrently.ts';
import { fewPerOwner } from '../../../base/few-at-a-time.ts';
import { nextBackoffMs } from '../../../platform/backoff.ts';
import { pacedJobs } from '../../../platform/paced-jobs.ts';
import { apiError } from '../../errors/error-table.ts';
import type { JsAccount } from '../../local/js-account.ts';
import type { Stream } from '../../local/stream.ts';
import type { DeletedStreams } from '../../recovery/deleted-streams.ts';
import type { Quarantine } from '../../replication/quarantine.ts';
import type { StreamContext } from '../../stream/stream-context.ts';
import { AssetRecord } from '../assets/asset-record.ts';
import { AssignedRestore } from '../assets/assigned-restore.ts';
import { offerStream } from '../assign/adoption.ts';
import { reportRestore } from '../assign/unfinished-restores.ts';
import type { ClusterContext } from '../cluster-context.ts';
import { idOf, isSameId } from '../group/asset-id.ts';
import {
  type Assignment,
  type ConsumerAssignment,
  isReplicated,
  type StreamAssignment,
} from '../group/assignment.ts';
import { holdersOf, isSameSet } from '../place/peer-sets.ts';
import { ConsumerSteps } from './consumer-steps.ts';
import type { GroupFolders } from './group-folders.ts';
import { leavesConsumersAlone } from './plain-update.ts';
import { type ClusterKnowledge, reconcile, type Steps } from './run.ts';
import { StreamSteps } from './stream-steps.ts';
import { UnservedSteps } from './unserved-steps.ts';

const consumersTogether = 64;
/** For each account. The reads of all that are being opened can end in one turn, which would stall the server at a start. */
const openings = fewPerOwner(128);
const retryMs = { first: 1000, most: 30_000 } as const;

/** The parts that all reconcilers of a server share. */
export interface ReconcilerParts {
  readonly cluster: ClusterContext;
  readonly view: ClusterKnowledge;
  readonly quarantine: Quarantine;
  readonly deletedStreams: DeletedStreams;
  readonly groupFolders: GroupFolders;
  /** Streams of which every assigned consumer is open here. */
  readonly complete: WeakSet<StreamContext>;
  revisit(account: string, stream: string): void;
}

export class StreamReconciler {
  readonly accountName: string;
  readonly name: string;
  /** Under way, or failed. */
  restore: AssignedRestore | undefined;
  isWorking = false;
  readonly streamRecord: AssetRecord<StreamAssignment>;
  private readonly parts: ReconcilerParts;
  private readonly consumers = new Map<string, AssetRecord<ConsumerAssignment>>();
  private readonly marked = new Set<string>();
  private isStreamMarked = false;
  /** Otherwise only a new assignment has marked the stream, which may not concern its consumers. */
  private areAllMarked = false;
  private retryAfterMs: number = retryMs.first;
  private isRetryAsked = false;

  constructor(parts: ReconcilerParts, accountName: string, name: string) {
    const { cluster } = parts;
    this.parts = parts;
    this.accountName = accountName;
    this.name = name;
    this.streamRecord = new AssetRecord(cluster, {
      account: accountName,
      label: `${accountName} > ${name}`,
      assigned: () => cluster.meta.applied.stream(accountName, name),
      retryLater: () => void this.retryLater(),
    });
  }

  get isMarked(): boolean {
    return this.isStreamMarked || this.marked.size > 0;
  }

  get isEmpty(): boolean {
    return this.consumers.size === 0 && this.streamRecord.isEmpty && this.restore === undefined;
  }

  records(): AssetRecord[] {
    return [this.streamRecord, ...this.consumers.values()];
  }

  find(assignment: Assignment): AssetRecord | undefined {
    return assignment.kind === 'stream' ? this.streamRecord : this.consumers.get(assignment.name);
  }

  mark(assignment: Assignment): AssetRecord {
    const stream = this.streamRecord.running?.stream;
    if (stream !== undefined) this.parts.complete.delete(stream);
    if (assignment.unsupported !== undefined) this.markStream();
    else if (assignment.kind === 'stream') this.isStreamMarked = true;
    return assignment.kind === 'stream' ? this.streamRecord : this.markConsumer(assignment.name);
  }

  /** Marks the stream and all its consumers for reconciliation. */
  markStream(): void {
    this.isStreamMarked = true;
    this.areAllMarked = true;
  }

  private markConsumer(name: string): AssetRecord<ConsumerAssignment> {
    const { cluster } = this.parts;
    const record =
      this.consumers.get(name) ??
      new AssetRecord(cluster, {
        account: this.accountName,
        label: `${this.streamRecord.label} > ${name}`,
        assigned: () => cluster.meta.applied.consumer(this.accountName, this.name, name),
        retryLater: () => void this.retryLater(),
      });
    this.consumers.set(name, record);
    this.marked.add(name);
    return record;
  }

  private assignedConsumers(): ConsumerAssignment[] {
    return [...this.parts.cluster.meta.applied.consumers(this.accountName, this.name)];
  }

  // ---- a round ----

  /** Never rejects. */
  async work(): Promise<void> {
    const { js, host } = this.parts.cluster;
    this.isWorking = true;
    try {
      if (js.account(this.accountName) === undefined) await host.lookUpAccount(this.accountName);
      const account = js.account(this.accountName);
      if (account === undefined) await this.roundWithoutAccount();
      else await account.life.change(this.name, () => this.round(account));
    } catch (error) {
      this.isStreamMarked = false;
      this.marked.clear();
      for (const record of this.records()) record.fail(error);
    }
    this.isWorking = false;
  }

  private async roundWithoutAccount(): Promise<void> {
    const { streamRecord: record, accountName: account, name } = this;
    const { cluster, quarantine, deletedStreams, view } = this.parts;
    if (record.wanted !== undefined) throw apiError('JSNotEnabledForAccount');
    if (!view.mayAct()) return;
    this.isStreamMarked = false;
    const steps = new UnservedSteps({
      js: cluster.js,
      account,
      name,
      record,
      quarantine,
      deletedStreams,
    });
    if (!(await record.attempt(() => this.carryOut(steps)))) this.markStream();
    await this.reconcileConsumers(this.consumers.keys(), false);
  }

  private async round(account: JsAccount): Promise<void> {
    const { streamRecord, name } = this;
    if (!this.parts.view.mayAct()) return;
    if (this.isStreamMarked) await this.reconcileStream(account);
    await this.reconcileConsumers(this.marked, account.streams.has(name));
    const stream = streamRecord.running?.stream;
    if (stream !== undefined && !this.isMarked) this.noteComplete(stream);
  }

  /** Afterwards the consumers are marked for which something may have changed. */
  private async reconcileStream(account: JsAccount): Promise<void> {
    const { streamRecord, areAllMarked } = this;
    const isSound = (): boolean => streamRecord.error === undefined && this.restore === undefined;
    const running = isSound() && !areAllMarked ? streamRecord.running : undefined;
    const before = running?.assignment;
    this.isStreamMarked = false;
    this.areAllMarked = false;
    const work = async (): Promise<boolean> =>
      this.waitsForRestore() || this.carryOut(this.streamSteps(account));
    if (!(await streamRecord.attempt(work))) this.markStream();
    this.reportLostRestore();
    const goesOn = isSound() && streamRecord.running === running;
    if (goesOn && leavesConsumersAlone(before, running?.assignment)) {
      for (const [name, { error }] of this.consumers)
        if (error !== undefined) this.marked.add(name);
      return;
    }
    const local = streamRecord.running?.stream.consumers.assignable() ?? [];
    for (const one of [...this.assignedConsumers(), ...local]) this.markConsumer(one.name);
    for (const consumer of this.consumers.keys()) this.marked.add(consumer);
  }

  /** False: it was interrupted. */
  private async carryOut<A extends Assignment>(steps: Steps<A>): Promise<boolean> {
    return (await reconcile(steps, this.parts.view)) !== 'interrupted';
  }

  private streamSteps(account: JsAccount): StreamSteps {
    const { cluster, quarantine, deletedStreams, groupFolders } = this.parts;
    return new StreamSteps({
      account,
      name: this.name,
      record: this.streamRecord,
      quarantine,
      deletedStreams,
      groupFolders,
      consumers: () =>
        this.assignedConsumers().filter(({ group }) => group.peers.includes(cluster.self)),
      runsElsewhere: (wanted) => cluster.infos.runsElsewhere(wanted),
      offer: (stream) => offerStream(cluster, stream),
      beginsRestore: (wanted) => this.beginsRestore(account, wanted),
      onStopped: (stream, isDeleted) => this.onStopped(stream, isDeleted),
    });
  }

  private onStopped(stream: Stream, isDeleted: boolean): void {
    const { groupFolders } = this.parts;
    for (const record of this.records().reverse()) {
      if (record.running?.stream !== stream) continue;
      const { logName, replica } = record.running;
      const isDestroyed = isDeleted && replica !== undefined;
      if (logName !== undefined && !isDestroyed) groupFolders.release(logName);
      record.release();
    }
  }

  // ---- consumers ----

  /** `isStreamOpen`: their files may be here, though the stream does not run yet. */
  private async reconcileConsumers(names: Iterable<string>, isStreamOpen: boolean): Promise<void> {
    const jobs = pacedJobs(this.parts.cluster.js.host.scheduler);
    const reconcileOne = async (name: string): Promise<void> => {
      await new Promise<void>((resolve) => jobs.run(this.accountName, resolve));
      const record = this.consumers.get(name);
      // The assignments may be those of another stream of the name by now.
      if (record === undefined || this.isStreamMarked || !this.parts.view.mayAct()) return;
      this.marked.delete(name);
      if (!(await record.attempt(() => this.reconcileConsumer(name, record, isStreamOpen))))
        this.marked.add(name);
      if (record.isEmpty && !this.marked.has(name)) this.consumers.delete(name);
    };
    await mapConcurrently([...names], consumersTogether, (name) => {
      const account = this.streamRecord.running?.stream.account;
      const isOpen = this.consumers.get(name)?.running !== undefined;
      if (isOpen || account === undefined) return reconcileOne(name);
      return openings(account).run(() => reconcileOne(name));
    });
  }

  private async reconcileConsumer(
    name: string,
    record: AssetRecord<ConsumerAssignment>,
    isStreamOpen: boolean,
  ): Promise<boolean> {
    const { cluster, quarantine, groupFolders, view } = this.parts;
    const { running } = this.streamRecord;
    if (running === undefined) {
      if (!isStreamOpen) record.history.settle();
      return true;
    }
    const steps = new ConsumerSteps({
      stream: running.stream,
      streamSync: idOf(running.assignment).sync,
      isRestoring: this.restore !== undefined,
      name,
      record,
      quarantine,
      groupFolders,
      onBeginsEmpty: (wanted) => this.noteLostState(wanted, record),
      clusterInfo: (assignment) => cluster.peers.clusterInfo(assignment),
    });
    const mayAct = (): boolean => view.mayAct() && !this.isStreamMarked;
    return (await reconcile(steps, { ...view, mayAct })) !== 'interrupted';
  }

  /** The replica of a stream comes back from the other servers, but a consumer that only this server had begins again. */
  private noteLostState(wanted: ConsumerAssignment, consumer: AssetRecord): void {
    const { self, losses, progress } = this.parts.cluster;
    const { config, group } = wanted;
    const { streamRecord } = this;
    const isOld = ({ history }: AssetRecord): boolean =>
      history.tenures.at(-1)?.isOfThisRun !== true;
    const wasThere = streamRecord.running?.wasThere === true;
    const isOnlyCopy = group.store === 'file' && isSameSet(holdersOf(group), [self]);
    // A stream with one replica that begins empty is new, and so are its consumers.
    const isShared = streamRecord.wanted && isReplicated(streamRecord.wanted.group);
    const isSameStream = wasThere || (isShared && isOld(streamRecord));
    const hasRun = isSameStream && isOld(consumer) && progress.mayHaveHadFiles(wanted);
    if (config.durable_name && isOnlyCopy && hasRun) losses.add('consumer state', wanted);
  }

  private noteComplete(stream: Stream): void {
    if (this.restore !== undefined) return;
    const isMissing = ({ name }: ConsumerAssignment): boolean =>
      stream.consumers.get(name) === undefined;
    if (stream.config.retention !== 'limits' && this.assignedConsumers().some(isMissing)) return;
    this.parts.complete.add(stream);
    stream.consumers.onKnown();
  }

  // ---- a stream that is made from a backup ----

  private waitsForRestore(): boolean {
    const { restore } = this;
    const { wanted } = this.streamRecord;
    if (restore === undefined) return false;
    const isWanted = wanted !== undefined && isSameId(idOf(wanted), idOf(restore.assignment));
    if (restore.state === 'taking' && !isWanted) restore.cancel();
    if (restore.state === 'taking' || (restore.state === 'failed' && isWanted)) return true;
    if (restore.state === 'done' || !isWanted) this.restore = undefined;
    return false;
  }

  /** The receiver has restarted. This frees the name sooner than its silence would. */
  private reportLostRestore(): void {
    const { cluster } = this.parts;
    const assignment = this.streamRecord.running?.assignment;
    if (this.restore !== undefined || assignment?.kind !== 'stream') return;
    if (assignment.tnatsd_restoring === cluster.self) reportRestore(cluster, assignment, 'failed');
  }

  private beginsRestore(account: JsAccount, wanted: StreamAssignment): boolean {
    const { cluster } = this.parts;
    const { peers, preferred = peers[0], name } = wanted.group;
    const isOurs = wanted.restore_state !== undefined && preferred === cluster.self;
    if (!isOurs || this.streamRecord.newGroup !== name) return false;
    this.restore = new AssignedRestore(cluster, account, wanted);
    return true;
  }

  private async retryLater(): Promise<void> {
    if (this.isRetryAsked) return;
    this.isRetryAsked = true;
    await this.parts.cluster.delays.wait(this.retryAfterMs);
    this.isRetryAsked = false;
    this.retryAfterMs = nextBackoffMs(retryMs, this.retryAfterMs);
    this.parts.revisit(this.accountName, this.name);
  }
}
