/**
 * Hot: brings committed ops into the local store, on every member alike. Budget: one view per message. Guarded by the
 * bench rows `js-r3`.
 *
 * What must stay true:
 * - The store applies limits and removals in the order of the log, also when that needs the disk. An entry counts as
 *   applied when that is finished, or when the store lags behind a long change. The store then has a note from which a start
 *   completes it. With limits, no op follows a delete that waits, because a crash would forget the delete's place.
 * - After a start the store may be anywhere between the snapshot and the end of the log. Ops that it has seen change
 *   nothing.
 */

import { invariant } from '../../../base/invariant.ts';
import { millisOf, nanosToBigInt } from '../../../base/nanos.ts';
import { replication, workTurns } from '../../../platform/work-turns.ts';
import type { AppendEntry } from '../../../raft/append-entry.ts';
import { type Entry, EntryList, entryHeadBytes, entryTypes } from '../../../raft/entry-list.ts';
import { hasLimits } from '../../../store/changes/limits.ts';
import { parseMessageTtl } from '../../../store/message-ttl.ts';
import type { DeferredCommitter } from '../../../store/raft/deferred-committer.ts';
import { nextInRhythm } from '../../../store/schedule-time.ts';
import { StoredMsg } from '../../../store/stored-msg.ts';
import { headsOf, type PurgeRequest, type StreamStore } from '../../../store/stream-store.ts';
import type { Stream } from '../../local/stream.ts';
import { parseSourceHeader } from '../../sourcing/source-header.ts';
import { emptyPayload } from '../../stream/candidate.ts';
import { HeaderScan, headers } from '../../stream/header-scan.ts';
import { IngestRules, transformed } from '../../stream/ingest-rules.ts';
import { eraseMsgId } from '../../stream/recover-msg-ids.ts';
import { endedSchedule, StagedMsg } from '../../stream/stager.ts';
import type { AppliedConfig } from './applied-config.ts';
import { Correction } from './correction.ts';
import type { StreamEnd } from './id-transfer.ts';
import { erasedIndexOf } from './logged-erasure.ts';
import type { MissingIds } from './missing-ids.ts';
import { decodePosition } from './position-entry.ts';
import { validatedReply } from './proposals.ts';
import type { ReplicatedStore } from './replicated-store.ts';
import {
  decodeGap,
  decodeInBatch,
  decodePurge,
  decodeRemove,
  MessageOp,
  streamOps,
} from './stream-op.ts';
import { decodeStreamState, encodeStreamState, type StreamState } from './stream-state.ts';

export interface ApplierHost {
  readonly stream: Stream;
  readonly store: ReplicatedStore;
  readonly committer: DeferredCommitter;
  readonly config: Pick<AppliedConfig, 'apply' | 'applyAnnex' | 'beforeEntry'>;
  /** Undefined where there is nobody to ask. */
  readonly ids?: Pick<MissingIds, 'onSnapshot' | 'fetchIfPossible'>;
  /** An entry that has the replicas compare their messages. */
  applyCheck(entry: Buffer, index: number): Promise<void> | undefined;
  isMixed(): boolean;
  /** An entry or a snapshot has set positions of the mirror or the sources. */
  onPositions?(): void;
  /** As `RaftGroup.onErased`. */
  onErased?(index: number): void;
  /** Resolves when the store has everything through this sequence, from a leader that has applied `index`. */
  fetch(through: number, index: number): Promise<void>;
}

/** Undefined if the work has finished synchronously. */
type Waiting = Promise<void> | undefined;

/** The number of steps of long work before other work gets a turn. */
const sliceMax = 2048;

// Shared by all streams, because nothing in them is used across a wait.
const op = new MessageOp();
const staged = new StagedMsg();
const scan = new HeaderScan();
const looked = new StoredMsg();

export class StreamApplier {
  /** Ops that used up a number and stored nothing. */
  failed = 0;
  readonly correction: Correction;
  private readonly host: ApplierHost;
  /** The last sequence as the log has it. */
  position = 0;
  /** The index of the last entry that has erased a message; 0: none is known. */
  erasedIndex = 0;
  private index = 0;
  /** The last sequence that an earlier run may have stored. */
  private readonly formerSequence: number;
  /** Messages of an atomic batch whose end has not come yet. */
  private batch: { readonly id: string; readonly ops: Entry[] } | undefined;
  private rules!: IngestRules;
  /** Why a purge has failed that the log did not wait for. */
  private lateError: Error | undefined;
  /** The last message of the last snapshot, if another member has described it. */
  private end: StreamEnd | undefined;

  constructor(host: ApplierHost) {
    this.host = host;
    this.formerSequence = host.store.local.tailSequence;
    this.correction = new Correction(host.stream, host.committer);
    this.onConfig();
  }

  onConfig(): void {
    // All members must get the same value for `{{random(n)}}`.
    const below = (n: number): number =>
      Math.floor(((Math.imul(this.position, 0x9e37_79b1) >>> 0) / 2 ** 32) * n);
    this.rules = new IngestRules(this.host.stream.config, { below, bytes: (n) => Buffer.alloc(n) });
  }

  private get local(): StreamStore {
    return this.host.store.local;
  }

  /** After a start the store may have messages that the log has not reached yet. */
  get isStoreAhead(): boolean {
    return this.local.tailSequence > this.position;
  }

  apply({ entries, term, previousIndex }: AppendEntry): Waiting {
    if (this.lateError !== undefined) throw this.lateError;
    this.index = previousIndex + 1;
    const hasOps = entries.length > 0 && entries.typeAt(entries.start) === entryTypes.normal;
    const configured = hasOps ? this.host.config.beforeEntry(term, this.index) : undefined;
    const waiting = configured?.then(() => this.applyFrom(entries)) ?? this.applyFrom(entries);
    return waiting === undefined ? this.correct() : waiting.then(() => this.correct());
  }

  /** Removes what a correction has for `index` or before. */
  correct(index = this.index): Waiting {
    return this.correction.apply(index, (state) => this.removeGone(state));
  }

  private applyFrom(entries: EntryList, from = entries.start): Waiting {
    const { committer, stream } = this.host;
    for (let at = from; at < entries.end;) {
      const end = entries.endAt(at);
      const waiting = this.applyAt(entries, at, end);
      at = end;
      if (waiting === undefined) continue;
      committer.commitNow();
      return this.applyAfter(waiting, entries, end);
    }
    // Answers may wait for ops that changed nothing.
    if (!committer.commitNow()) stream.ingest.onCommitted();
    return this.local.isLagging ? undefined : this.finishRemovals();
  }

  private applyAfter(waiting: Promise<void>, entries: EntryList, from: number): Promise<void> {
    return waiting.then(() => this.applyFrom(entries, from));
  }

  private applyAt(entries: EntryList, at: number, end: number): Waiting {
    const start = at + entryHeadBytes;
    const kind =
      entries.typeAt(at) === entryTypes.normal && start < end ? entries.bytes[start] : -1;
    if (kind !== streamOps.message && kind !== streamOps.compressed) {
      return this.applyOther(entries.entryAt(at));
    }
    if (this.batch !== undefined) this.dropBatch();
    return this.applyMessage(entries.bytes, start, end);
  }

  private applyOther({ type, data }: Entry): Waiting {
    const kind = type === entryTypes.normal ? data[0] : -1;
    if (kind === streamOps.inBatch || kind === streamOps.batchEnd) return this.applyInBatch(data);
    if (this.batch !== undefined) this.dropBatch();
    if (kind === streamOps.remove) return this.applyRemove(data);
    if (kind === streamOps.purge) return this.applyPurge(data);
    if (kind === streamOps.gap) return this.applySkip(decodeGap(data).last);
    if (kind !== -1) throw new Error(`unknown stream entry op type: ${kind}`);
    if (type === entryTypes.config) return this.host.config.apply(data, this.index);
    if (type === entryTypes.expire)
      return this.host.store.expiry.apply(this.local, data, this.index);
    if (type === entryTypes.check) return this.host.applyCheck(data, this.index);
    if (type === entryTypes.position) {
      this.host.stream.sources.positions.durable.set(...decodePosition(data));
      this.host.onPositions?.();
    }
    const isState = type === entryTypes.snapshot || type === entryTypes.oldSnapshot;
    return isState ? this.restoreSnapshot(data, this.index) : undefined;
  }

  private finishRemovals(): Waiting {
    return this.local.isEnforcing ? this.local.settled() : undefined;
  }

  // ---- messages ----

  private applyMessageAfter(
    waiting: Promise<void>,
    bytes: Buffer,
    start: number,
    end: number,
  ): Waiting {
    return waiting.then(() => this.applyMessage(bytes, start, end));
  }

  private applyMessage(bytes: Buffer, start: number, end: number): Waiting {
    const { host, local } = this;
    const { subject, header, number } = op.decode(bytes, start, end);
    // nats-server's mirrors answer flow control when this is committed.
    if (subject === '' && header !== undefined) return undefined;
    const sequence = number + 1 - this.failed;
    const last = local.tailSequence;
    if (sequence > last + 1 && !(this.rules.mirror && last === 0)) {
      return this.applyMessageAfter(host.fetch(sequence - 1, this.index), bytes, start, end);
    }
    if (subject === '') return this.applySkip(sequence);
    this.position = sequence;
    if (header !== undefined) return this.applyWithHeader(sequence, bytes, start, end);
    if (sequence > last) this.stage(op, this.subjectOf(subject), sequence);
    const { proposals } = host.store;
    if (proposals === undefined) host.stream.ingest.lastMsgId = '';
    else proposals.onApplied();
    return undefined;
  }

  private subjectOf(sent: string): string {
    const { transform } = this.rules;
    return transform === undefined ? sent : (transformed(transform, sent) ?? sent);
  }

  private applyWithHeader(sequence: number, bytes: Buffer, start: number, end: number): Waiting {
    const { local, host } = this;
    const isNew = sequence > local.tailSequence;
    scan.scan(op.header!, 0, op.header!.length);
    if (scan.length(headers.expectedLastMsgId) > 0 && op.reply !== validatedReply) {
      const found = isNew ? 'none' : headsOf(local).read(sequence, looked);
      if (found === 'cold') return this.applyMessageAfter(this.warm(sequence), bytes, start, end);
      if (!this.meetsExpectation(found === 'ok')) {
        this.position--;
        this.failed++;
        return undefined;
      }
    }
    const subject = this.subjectOf(op.subject);
    const rollsUp = this.rules.allowRollup && sequence >= local.tailSequence;
    const rollup = rollsUp ? scan.text(headers.rollup).toLowerCase() : '';
    const ended = rollsUp ? endedSchedule(scan) : '';
    // Before the message is staged: a store that is to be empty need not look at its messages.
    const purges = rollup === 'all' ? [this.rollUp('', sequence)] : [];
    if (isNew) this.stage(op, subject, sequence);
    this.remember(op, sequence);
    host.store.proposals?.onApplied();
    if (rollup === 'sub') purges.push(this.rollUp(subject, sequence));
    if (ended !== '') purges.push(this.rollUp(ended, sequence));
    if (purges.length === 0) return undefined;
    const done = Promise.all(purges).then(() => {});
    host.stream.ingest.responses.deferFrom(sequence, done);
    return local.isLagging ? this.leaveRunning(done) : done;
  }

  private rollUp(filter: string, below: number): Promise<number> {
    return this.purge({ filter, below, keep: 0, isRollup: true });
  }

  private leaveRunning(purge: Promise<unknown>): undefined {
    purge.catch((error: Error) => {
      this.lateError ??= error;
    });
  }

  private warm(sequence: number): Promise<void> {
    return this.host.stream.insistOn(() => headsOf(this.local).warm(sequence));
  }

  /** `isStored`: it was decided before a restart, and `looked` has the message that got the sequence. */
  private meetsExpectation(isStored: boolean): boolean {
    if (isStored) return looked.timeHi === op.timeHi && looked.timeLo === op.timeLo;
    return scan.text(headers.expectedLastMsgId) === this.host.stream.ingest.lastMsgId;
  }

  /** Its header is in `scan`. */
  private stage(msg: MessageOp, subject: string, sequence: number): void {
    const { local } = this;
    if (sequence > local.tailSequence + 1) local.stageSkip(sequence - 1, 0, 0);
    staged.setPlain(subject, msg.header, msg.payload);
    staged.timeHi = msg.timeHi;
    staged.timeLo = msg.timeLo;
    staged.sequence = sequence;
    staged.isStub = msg.isStub;
    if (msg.header !== undefined) {
      const ttl = scan.has(headers.ttl) ? (parseMessageTtl(scan.text(headers.ttl)) ?? 0) : 0;
      staged.setTimes(
        ttl > 0 ? Math.max(ttl, this.rules.minTtl) : ttl,
        scan,
        this.host.stream.ingest,
      );
      if (this.rules.allowSchedules && scan.has(headers.schedule)) this.keepRhythm();
    }
    this.host.store.expiry.markersDue.onMessage(subject);
    const stored = local.stage(staged);
    invariant(stored === sequence, 'a message is stored under the sequence that the log gives it');
  }

  /** The message that says when the staged schedule is due next may be gone. Counting from now would put it off with every move. */
  private keepRhythm(): void {
    const storedNs = nanosToBigInt(staged.timeHi, staged.timeLo);
    const nowNs = this.host.stream.ingest.nowNs();
    const dueNs = nextInRhythm(scan.text(headers.schedule), storedNs, nowNs);
    if (dueNs === undefined) return;
    staged.scheduleHi = Number(BigInt.asUintN(32, dueNs >> 32n));
    staged.scheduleLo = Number(BigInt.asUintN(32, dueNs));
  }

  /** Records the fields of the header in `scan` that the next leader needs. */
  private remember({ timeHi, timeLo }: MessageOp, sequence: number): void {
    const { ingest, sources, config } = this.host.stream;
    if (scan.has(headers.streamSource) && config.mirror === undefined) {
      const position = parseSourceHeader(scan.text(headers.streamSource));
      if (position?.source) sources.positions.durable.set(position.source, position);
    }
    // The leader has already recorded the id when it validated the message.
    if (this.host.store.proposals !== undefined) return;
    const id = scan.text(headers.msgId);
    ingest.lastMsgId = id;
    if (id !== '') ingest.dedupe.learn(id, sequence, millisOf(timeHi, timeLo));
  }

  /** A message as another member has stored it. */
  stageFetched(msg: MessageOp): void {
    if (msg.header === undefined) scan.clear();
    else scan.scan(msg.header, 0, msg.header.length);
    this.stage(msg, msg.subject, msg.number);
    this.remember(msg, msg.number);
  }

  /** Sequences whose messages another member no longer has. The last one keeps its time, if that is known. */
  stageFetchedGap(through: number): void {
    const { local, end } = this;
    if (end?.sequence === through) local.stageSkip(through, end.timeHi, end.timeLo);
    else local.stageSkip(through, local.stagedLastTimeHi, local.stagedLastTimeLo);
  }

  private applySkip(through: number): undefined {
    const { local } = this;
    this.position = through;
    local.stageSkip(through, local.stagedLastTimeHi, local.stagedLastTimeLo);
    this.host.store.proposals?.onApplied();
  }

  // ---- batches ----

  private applyInBatch(data: Buffer): Waiting {
    const { id, place, isLast, message } = decodeInBatch(data);
    if (place === 1 || this.batch?.id !== id) this.dropBatch();
    const { ops } = (this.batch ??= { id, ops: [] });
    if (ops.push({ type: entryTypes.normal, data: message }) !== place) return this.dropBatch();
    if (!isLast) return undefined;
    this.batch = undefined;
    return this.applyFrom(EntryList.of(ops));
  }

  private dropBatch(): undefined {
    this.failed += this.batch?.ops.length ?? 0;
    this.batch = undefined;
  }

  // ---- removals ----

  private applyRemove(data: Buffer): Waiting {
    const mayPass = this.local.isLagging && !hasLimits(this.host.store.config);
    const removing = mayPass ? undefined : this.finishRemovals();
    if (removing !== undefined) return removing.then(() => this.applyRemove(data));
    const { sequence, erase, isAsked } = decodeRemove(data);
    const isThere = this.local.stageRemove(sequence, isAsked ? 'delete' : 'ack', erase);
    // A limit has removed it since the erasure was proposed.
    if (erase && !isThere && this.position > this.formerSequence)
      this.local.eraseRemoved?.(sequence);
    if (erase) {
      this.onErased(this.index);
      void eraseMsgId(this.host.stream.ingest, sequence);
    }
    this.host.store.proposals?.onApplied();
    return mayPass ? undefined : this.finishRemovals();
  }

  private onErased(index: number): void {
    this.erasedIndex = index;
    this.host.committer.wipeSoon();
    this.host.onErased?.(index);
  }

  private async applyPurge(data: Buffer): Promise<void> {
    const { filter, below, keep, last } = decodePurge(data);
    const { host, local } = this;
    if (local.tailSequence > Math.max(this.position, last)) return;
    await local.settled();
    const isOpen = below === 0 && keep === 0;
    const bound = isOpen && last < local.tailSequence ? last + 1 : below;
    let onLagging = (): void => {};
    const lags = new Promise<void>((resolve) => (onLagging = resolve));
    const purged = this.purge({ filter, below: bound, keep, onLagging });
    this.leaveRunning(purged);
    await Promise.race([purged, lags]);
    if (isOpen && (filter === '' || filter === '>')) host.stream.onEmptied();
    this.position = local.tailSequence;
    host.store.proposals?.onApplied(purged);
  }

  private purge(request: PurgeRequest): Promise<number> {
    return this.host.stream.purge(request, this.local);
  }

  /** Resolves when the store has completed all that counts as applied. The log must be kept until then. */
  async completed(): Promise<void> {
    await this.local.settled();
    if (this.lateError !== undefined) throw this.lateError;
  }

  // ---- snapshots ----

  async encodeState(): Promise<Buffer | undefined> {
    // Such a store would show later ops.
    if (this.batch !== undefined || this.isStoreAhead) return undefined;
    await this.local.settled();
    if (this.lateError !== undefined) return undefined;
    const { stream } = this.host;
    // nats-server before 2.15 refuses a snapshot that has them.
    const { js_snapshot_sources: hasSources = !this.host.isMixed() } =
      stream.host.options.featureFlags;
    const sources = hasSources ? stream.sources.positions.durable : new Map();
    return encodeStreamState(this.local, { failed: this.failed, sources });
  }

  async restoreSnapshot(bytes: Buffer, index: number, annex: Buffer = emptyPayload): Promise<void> {
    const state = decodeStreamState(bytes);
    const { config, ids, stream } = this.host;
    const { first, last } = state;
    const before = this.position;
    ids?.onSnapshot(before, last);
    this.position = last;
    await config.applyAnnex(annex, index);
    this.end = await ids?.fetchIfPossible();
    if (this.end?.sequence === last && first > last) this.stageFetchedGap(last);
    const erasedIndex = erasedIndexOf(annex);
    const erases = erasedIndex > this.erasedIndex;
    if (erases) this.onErased(erasedIndex);
    await this.adopt(state, index, erases);
    if (before < last && !this.isStoreAhead)
      stream.ingest.lastMsgId = stream.ingest.dedupe.idOf(last);
  }

  /**
   * Takes the state that a member had at this index: removes what that did not have, and fetches what follows the store's end.
   * With `erases`, some of the removed messages may have been erased, so all are.
   */
  async adopt(state: StreamState, index: number, erases = this.erasedIndex > 0): Promise<void> {
    const { last, failed, sources } = state;
    const { host, local } = this;
    this.batch = undefined;
    this.failed = failed;
    this.position = last;
    await this.removeGone(state, erases);
    if (local.tailSequence < last) await host.fetch(last, index);
    for (const [name, at] of sources) host.stream.sources.positions.durable.set(name, at);
    host.onPositions?.();
  }

  /** Removes nothing after `last`. */
  private async removeGone({ first, last, deleted }: StreamState, erases = false): Promise<void> {
    const { local } = this;
    await local.settled();
    const below = Math.min(first, last + 1);
    if (erases) {
      // The ids may also have come from a member that has missed the erasures.
      const { ingest } = this.host.stream;
      ingest.dedupe.erasedRanges = [0, Math.max(0, below - 1), ...deleted];
      await eraseMsgId(ingest, 0);
    }
    if (below > Math.max(1, local.state().firstSequence))
      await this.purge({ filter: '', below, keep: 0 });
    // The blocks before that one are deleted. A run that has crashed may have made the purge.
    if (erases && below > 1) local.eraseRemoved?.(below - 1);
    await this.removeRanges(deleted, Math.min(last, local.state().lastSequence), erases);
  }

  /** Only messages that are still here are read. */
  private async removeRanges(
    ranges: readonly number[],
    through: number,
    erases: boolean,
  ): Promise<void> {
    const { local } = this;
    const { scheduler } = this.host.stream.host;
    const { firstSequence } = local.state();
    let steps = 0;
    for (let i = 0; i < ranges.length; i += 2) {
      const last = Math.min(ranges[i + 1]!, through);
      for (let at = Math.max(ranges[i]!, firstSequence); at <= last; at++) {
        if (!local.stageRemove(at, 'purge', erases)) at = endOfGap(local, at);
        if (++steps % sliceMax > 0) continue;
        await local.settled();
        await workTurns(scheduler).nextOf(replication);
      }
    }
    await local.settled();
  }
}

/** The last of the deleted sequences in a row with this one. */
function endOfGap(store: StreamStore, sequence: number): number {
  let end = sequence;
  store.deletedRanges((first, last) => {
    if (first <= sequence) end = Math.max(end, last);
    return false;
  }, sequence);
  return end;
}
