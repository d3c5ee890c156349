/**
 * Streams that keep messages only while a consumer needs them (retention interest and work queue): messages that all
 * consumers have acknowledged are removed. The acknowledgement goes to the committer before the removal that it
 * causes. So it is on disk when the message is gone. Of a replicated consumer only committed acknowledgements count.
 */

import { setNanosFromBigInt } from '../../base/nanos.ts';
import { turnsOfAccount } from '../../platform/work-turns.ts';
import { StoredMsg } from '../../store/stored-msg.ts';
import { everything, type MatchCount } from '../../store/stream-store.ts';
import { isSubsetMatch } from '../../subject/match.ts';
import type { ConsumerConfig } from '../config/consumer-config.ts';
import type { StreamContext } from '../stream/stream-context.ts';
import type { ConsumerCluster } from './consumer-cluster.ts';
import type { Retaining } from './pending-sweeps.ts';
import { PendingSweeps, type SweepKind } from './pending-sweeps.ts';

/** Up to so many consumers are asked before the subject of a message is looked up. */
const askedMax = 8;
/** Messages looked at before the loop has its turn. */
const sliceMax = 256;
/** Of the messages that one acknowledgement covers, so many are removed in one commit. */
export const ackedPerPiece = 2048;
/** In a replicated stream each removal is an entry of the log, which costs several times as much. */
const proposedPerPiece = 512;

/** Those of the stream. */
interface RetainingConsumers {
  readonly all: ReadonlySet<Retaining & { readonly config: ConsumerConfig }>;
  /** Does one that gets this subject still need the message? */
  anyNeeds(msg: StoredMsg): boolean;
}

export class Retention {
  private readonly consumers: RetainingConsumers;
  readonly sweeps: PendingSweeps;
  private readonly stream: StreamContext;
  private readonly cluster: ConsumerCluster | undefined;
  private readonly msg = new StoredMsg();
  /** What is removed after a change of consumers or retention was asked for, so it does not count as discarded. */
  private hasInterestChanged = false;

  constructor(
    stream: StreamContext,
    consumers: RetainingConsumers,
    cluster: ConsumerCluster | undefined,
  ) {
    this.stream = stream;
    this.consumers = consumers;
    this.cluster = cluster;
    this.sweeps = new PendingSweeps(stream, cluster, (kind, from) => this.makeUpFor(kind, from));
  }

  /** Acknowledgements remove messages. */
  get active(): boolean {
    return this.stream.config.retention !== 'limits';
  }

  /** A consumer is done with a message: remove it when nobody else needs it. */
  onAcked(sequence: number): void {
    if (!this.active || !this.sweeps.allows('acked', sequence)) return;
    const { replica, store } = this.stream;
    // The consumer's log may be applied further than the stream's.
    if (replica !== undefined && sequence > store.state().lastSequence) {
      this.sweeps.ask('acked', sequence);
      return;
    }
    const { all } = this.consumers;
    if (all.size <= askedMax) {
      let perhaps = false;
      for (const consumer of all) {
        if (!consumer.committed.needs(sequence)) continue;
        if (!consumer.settings.filtered) return;
        perhaps = true;
      }
      if (!perhaps) {
        this.remove('acked', sequence);
        return;
      }
    }
    this.checkBySubject(sequence);
  }

  /** The first piece is judged at once. What a stream that closes leaves undone is found when it is recovered. Never rejects. */
  async onManyAcked(sequences: readonly number[]): Promise<void> {
    const { stream } = this;
    const perPiece = stream.replica === undefined ? ackedPerPiece : proposedPerPiece;
    for (let at = 0; at < sequences.length && !stream.closed; at += perPiece) {
      try {
        if (at > 0) {
          await stream.store.settled();
          await this.yield();
        }
        for (const sequence of sequences.slice(at, at + perPiece)) this.onAcked(sequence);
      } catch (error) {
        this.sweeps.onSweepFailed('acked', sequences[at]!, error);
        return;
      }
    }
  }

  private remove(kind: SweepKind, sequence: number): void {
    this.sweeps.unsure.add(kind, sequence);
    this.stream.store.stageRemove(sequence, 'ack');
  }

  private checkBySubject(sequence: number): void {
    const { store } = this.stream;
    const read = store.read(sequence, this.msg);
    if (read === 'cold') {
      store.warm(sequence).then(
        () => this.onAcked(sequence),
        (error: unknown) => this.sweeps.onSweepFailed('acked', sequence, error),
      );
    } else if (read === 'ok' && !this.consumers.anyNeeds(this.msg)) {
      this.remove('acked', sequence);
    }
  }

  /**
   * Removes what nobody needs among the messages from `from` that match the filters. For what changes at
   * once: a consumer that goes, other filters, a restart. A long sweep asks, less and less often, whether all the rest is a backlog.
   */
  private async sweep(
    kind: SweepKind,
    from: number,
    filters: readonly string[],
    through: number,
  ): Promise<void> {
    const msg = new StoredMsg();
    let sequence = from;
    let askAt = sliceMax;
    for (let looked = 1; sequence <= through && !this.stream.closed; looked++) {
      const { store, replica } = this.stream;
      if (!this.active || !this.sweeps.allows(kind, sequence)) return;
      if (looked > askAt) {
        askAt *= 4;
        if (await this.isBacklog(sequence, filters)) return;
        continue;
      }
      const read = store.readNext(sequence, filters, msg);
      if (read === 'cold') await store.warmNext(sequence, filters);
      else if (read !== 'ok') return;
      else {
        if (msg.sequence > through) return;
        if (!this.consumers.anyNeeds(msg)) {
          this.remove(kind, msg.sequence);
        }
        sequence = msg.sequence + 1;
      }
      if (looked % sliceMax !== 0) continue;
      if (replica !== undefined) await store.settled();
      await this.yield();
    }
  }

  /** Whether every message from this sequence on that matches the filters is for a consumer that has not come so far. */
  private async isBacklog(from: number, filters: readonly string[]): Promise<boolean> {
    const behind = [...this.consumers.all].filter(({ committed }) => committed.needsAllFrom(from));
    const awaited = [...new Set(behind.flatMap(({ settings }) => settings.filters))];
    if (awaited.length === 0) return false;
    if (awaited.includes('>')) return true;
    const isAwaited = (filter: string): boolean =>
      awaited.some((one) => isSubsetMatch(filter, one));
    if (filters.length <= sliceMax && filters.every(isAwaited)) return true;
    // Their filters may still match all that the stream has. What is removed between the counts can only lower the second one.
    const all = await this.count(from, everything);
    const theirs = await this.count(from, awaited);
    return theirs.total - (theirs.through - all.through) >= all.total;
  }

  private count(from: number, filters: readonly string[]): Promise<MatchCount> {
    return new Promise((resolve, reject) => {
      this.stream.store.numPending(from, filters, false, resolve).catch(reject);
    });
  }

  private yield(): Promise<void> {
    return turnsOfAccount(this.stream.account).next();
  }

  /**
   * After a change of interest, which stands whatever becomes of its messages: this never rejects. Nobody waits for what
   * needs a quorum, or may not be done yet.
   */
  private async follow(kind: SweepKind, removal: () => Promise<void>): Promise<void> {
    const { stream, sweeps } = this;
    this.hasInterestChanged = true;
    if (stream.config.retention !== 'interest' || stream.closed) return;
    if (stream.replica !== undefined || !sweeps.mayRemove) sweeps.ask(kind);
    else await removal().catch((error: unknown) => sweeps.onSweepFailed(kind, 1, error));
  }

  private async makeUpFor(kind: SweepKind, from: number): Promise<void> {
    const { stream } = this;
    if (kind !== 'unwanted') await this.sweepAcked(from);
    if (kind !== 'acked' && stream.config.retention === 'interest') {
      const first = kind === 'unwanted' ? from : await this.firstOfOwn();
      if (first !== undefined) await this.sweepUnwanted(first);
    }
    await stream.store.settled();
  }

  private async sweepUnwanted(from: number): Promise<void> {
    const { stream } = this;
    const { all } = this.consumers;
    if (stream.config.retention !== 'interest' || !this.sweeps.allows('unwanted', from)) return;
    const { firstSequence, lastSequence, msgs } = stream.store.state();
    if (all.size === 0 && from <= Math.max(1, firstSequence)) {
      // A new stream of a cluster stores its first messages until it knows that it has no consumer.
      if (msgs > 0 && !this.hasInterestChanged) stream.onDiscarded(lastSequence, msgs);
      if (lastSequence > 0) await stream.purge({ filter: '', below: lastSequence + 1, keep: 0 });
      stream.onEmptied();
      return;
    }
    let through = lastSequence;
    for (const { settings, committed } of all) {
      if (!settings.filtered) through = Math.min(through, committed.deliveredStream);
    }
    await this.sweep('unwanted', Math.max(from, firstSequence), ['>'], through);
  }

  /** The first message that is not older than the stream, as those of a backup or from quarantine are. Undefined: there is none. */
  private async firstOfOwn(): Promise<number | undefined> {
    const { store, createdNs } = this.stream;
    const assignedNs = this.cluster?.createdNs?.(this.stream) ?? 0n;
    const { msgs, lastSequence } = store.state();
    if (msgs === 0) return undefined;
    const time = { hi: 0, lo: 0 };
    setNanosFromBigInt(time, assignedNs > createdNs ? assignedNs : createdNs);
    const first = await store.sequenceFromTime(time.hi, time.lo);
    return first <= lastSequence ? first : undefined;
  }

  /** Where a consumer of a cluster stands is no guess any more, or does not matter. */
  onSettled(consumer: Retaining): void {
    if (this.sweeps.unsettled.delete(consumer)) this.sweeps.resume();
  }

  /**
   * Runs a change that may leave messages without a consumer, so that they are removed even if the server crashes right after it.
   * `retention` is that of the stream after the change. In a cluster, every new leader sweeps anyway.
   */
  endInterest(
    change: () => Promise<void>,
    retention = this.stream.config.retention,
  ): Promise<void> {
    const { cluster, stream, consumers } = this;
    if (retention !== 'interest' || cluster !== undefined || stream.config.storage !== 'file')
      return change();
    // A start would not know these consumers, and would remove their messages too.
    for (const { config } of consumers.all)
      if (config.mem_storage || config.direct) return change();
    return this.sweeps.withNote(change);
  }

  /** A consumer was deleted: messages that only it needed go. */
  onDeleted(consumer: Retaining): Promise<void> {
    return this.follow('unwanted', async () => {
      if (this.consumers.all.size > 0) return this.sweepFor(consumer, consumer.settings.filters);
      await this.stream.purge({ filter: '', below: 0, keep: 0 });
      this.stream.onEmptied();
    });
  }

  /** A consumer has other filters now; `old` are those before. */
  onFilters(consumer: Retaining, old: readonly string[]): Promise<void> {
    return this.follow('unwanted', () => this.sweepFor(consumer, old));
  }

  private async sweepFor(consumer: Retaining, filters: readonly string[]): Promise<void> {
    const { firstSequence, lastSequence } = this.stream.store.state();
    const from = Math.max(1, firstSequence, consumer.committed.floorStream);
    await this.sweep('unwanted', from, filters, lastSequence);
    await this.stream.store.settled();
  }

  /** The consumer begins elsewhere: what it passed over is done with. */
  onReset(consumer: Retaining): Promise<void> {
    return this.follow('acked', () => {
      const from = Math.max(1, this.stream.store.state().firstSequence);
      return this.sweep('acked', from, consumer.settings.filters, consumer.committed.floorStream);
    });
  }

  /** The stream is kept by interest from now on: what nobody is interested in goes. */
  onChanged(): Promise<void> {
    return this.follow('unwanted', async () => {
      if (this.consumers.all.size > 0) await this.makeUpFor('acked', 1);
      else await this.stream.purge({ filter: '', below: 0, keep: 0 });
    });
  }

  /** After a restart, this removes the messages that the last run should have removed. */
  async onRecovered(): Promise<void> {
    await this.sweepAcked(1);
    if (!this.sweeps.note.isThere) return;
    await this.sweeps.withNote(() => this.follow('unwanted', () => this.makeUpFor('unwanted', 1)));
  }

  private async sweepAcked(from: number): Promise<void> {
    if (!this.active) return;
    for (const consumer of [...this.consumers.all]) {
      const { committed, settings } = consumer;
      const { firstSequence } = this.stream.store.state();
      // A message that was given up holds the floor back, as a pending one does.
      const isFloorHeld = committed.pending.count > 0 || committed.redeliveries.size > 0;
      const through = isFloorHeld ? committed.deliveredStream : committed.floorStream;
      await this.sweep('acked', Math.max(from, firstSequence), settings.filters, through);
    }
  }
}
