/**
 * Purges by filter, sequence and number of messages to keep. Messages in memory are staged for removal at once, so
 * that small purges keep their place among other changes. Messages on disk, and large numbers of messages, follow in
 * pieces. Each removed message gets a tombstone. If it is known which messages match the filter (purge-subjects.ts),
 * no others are read.
 *
 * A purge of the whole stream does not look at messages: see `Staging.purgeAll`. Its listener is notified once.
 */

import type { FilterSet } from '../filter-set.ts';
import { storeSizes } from '../sizes.ts';
import type { PurgeRequest } from '../stream-store.ts';
import type { Block } from './block.ts';
import type { Loader } from './loader.ts';
import { SubjectPurge } from './purge-subjects.ts';
import type { Reader } from './reader.ts';
import { subjectOffset } from './record.ts';
import { stagedKinds } from './staged-queue.ts';
import type { Staging } from './staging.ts';
import type { StoreCore } from './store-core.ts';

export interface PurgeHost {
  /** Blocks left the stream by a purge of everything. */
  onPurged(blocks: readonly Block[]): void;
  /** How many messages through a sequence match, once all that was staged is applied. */
  countThrough(set: FilterSet, through: number): Promise<number>;
}

interface Purge {
  readonly set: FilterSet;
  /** Messages below this sequence. */
  readonly end: number;
  left: number;
  from: number;
  purged: number;
}

export class Purger {
  private readonly core: StoreCore;
  private readonly reader: Reader;
  private readonly loader: Loader;
  private readonly staging: Staging;
  private readonly host: PurgeHost;

  constructor(core: StoreCore, reader: Reader, loader: Loader, staging: Staging, host: PurgeHost) {
    this.host = host;
    this.core = core;
    this.reader = reader;
    this.loader = loader;
    this.staging = staging;
  }

  async purge({ filter, below, keep }: PurgeRequest): Promise<number> {
    const { staging } = this;
    const set = this.reader.filterSets.ofOne(filter);
    const through = staging.lastRecord;
    if (set.all && keep === 0 && (below === 0 || below > through) && this.core.msgs > 0) {
      if (this.core.listener.onPurged !== undefined) return this.everything(below, through);
    }
    const end = below > 0 && keep === 0 ? Math.min(below, through + 1) : through + 1;
    const bySubject = new SubjectPurge(this.core, staging, set, end);
    const steps = bySubject.run(keep);
    let step = set.all ? { done: true, value: false } : steps.next();
    while (step.done !== true) {
      await (step.value as Promise<void>);
      if (this.core.closed) throw new Error('the store was closed');
      step = steps.next();
    }
    const purge: Purge = { set, end, left: 0, from: 1, purged: bySubject.purged };
    if (step.value === false) {
      if (keep > 0) {
        const count = this.count(set) ?? (await this.host.countThrough(set, through));
        purge.left = Math.max(0, count - keep);
      } else purge.left = Number.POSITIVE_INFINITY;
      while (!this.piece(purge)) await this.breathe();
    }
    if (set.all && keep === 0 && below > through + 1) staging.skip(below - 1, 0, 0);
    await staging.act(() => {});
    return purge.purged;
  }

  /** All of it at once, without looking at messages. */
  private async everything(below: number, through: number): Promise<number> {
    const { core, staging } = this;
    const purged = staging.purgeAll((firstBlock, last) => {
      const { msgs, bytes } = core;
      const gone = core.blocks.splice(0, core.blockNumbered(firstBlock));
      core.forgetMessages();
      this.host.onPurged(gone);
      core.listener.onPurged?.(last, msgs, bytes);
      return { msgs, bytes };
    });
    if (below > through + 1) staging.skip(below - 1, 0, 0);
    return purged;
  }

  /** Lets the piece become durable, or loads what is missing. */
  private async breathe(): Promise<void> {
    const { coldBlock, coldSequence } = this.reader;
    if (this.cold && coldBlock !== undefined) await this.loader.load(coldBlock, coldSequence);
    else await this.staging.act(() => {});
    if (this.core.closed) throw new Error('the store was closed');
  }

  private cold = false;

  /** Messages that match and are not about to go, staged ones included; undefined: of too many subjects to say at once. */
  private count(set: FilterSet): number | undefined {
    const { queue } = this.staging;
    const { index } = this.core.subjects;
    const entries = this.reader.questions.few(set);
    if (entries === undefined) return undefined;
    let count = entries.reduce((sum, entry) => sum + index.total(entry), 0);
    for (let n = queue.head; n < queue.tail; n++) {
      const at = n & queue.mask;
      const kind = queue.kinds[at];
      if (kind !== stagedKinds.message && kind !== stagedKinds.remove) continue;
      const subject = Buffer.from(queue.subjects[at]!, 'latin1');
      if (!set.matches(subject, 0, subject.length)) continue;
      count += kind === stagedKinds.message ? 1 : -1;
    }
    return count;
  }

  /** Stages some removals; true when that was all. */
  private piece(purge: Purge): boolean {
    const { reader } = this;
    this.cold = false;
    for (let n = 0; n < storeSizes.removalsPerPiece && purge.left > 0; n++) {
      const result = reader.next(purge.from, purge.set);
      if (result === 'cold') {
        this.cold = true;
        return false;
      }
      if (result !== 'ok' || reader.sequence >= purge.end) return this.staged(purge);
      this.take(purge, reader.sequence);
    }
    return purge.left <= 0;
  }

  private take(purge: Purge, sequence: number): void {
    purge.from = sequence + 1;
    if (!this.staging.remove(sequence, 'purge', false)) return;
    purge.purged++;
    purge.left--;
  }

  /** Those that are staged only. */
  private staged(purge: Purge): true {
    const { queue } = this.staging;
    const end = queue.tail;
    for (let n = queue.head; n < end && purge.left > 0; n++) {
      const at = n & queue.mask;
      const sequence = queue.sequences[at]!;
      if (queue.kinds[at] !== stagedKinds.message) continue;
      if (sequence < purge.from || sequence >= purge.end) continue;
      const segment = queue.segments[at]!;
      const start = queue.ats[at]! + subjectOffset;
      const matches = purge.set.matches(segment.buffer, start, start + queue.subjects[at]!.length);
      if (matches) this.take(purge, sequence);
    }
    return true;
  }
}
