/**
 * Purges by filter that go through subjects instead of through the stream, so that they cost as much as they remove.
 * For a subject with few messages the position of each is known (subject-table.ts). If the stream limits messages per
 * subject, no message is read, because its tombstone needs nothing from it. Otherwise each is read, and as soon as
 * that takes more reads than the whole stream, the stream is read in order instead.
 */

import type { Turns } from '../../platform/work-turns.ts';
import type { FilterSet } from '../filter-set.ts';
import type { SubjectFilter } from '../format/subject-filter.ts';
import { storeSizes } from '../sizes.ts';
import { subjectOffset } from './record.ts';
import { stagedKinds } from './staged-queue.ts';
import type { Staging } from './staging.ts';
import type { StoreCore } from './store-core.ts';

interface Candidate {
  readonly sequence: number;
  readonly subject: string;
  /** 0: not known. */
  readonly size: number;
}

export class SubjectPurge {
  purged = 0;
  private readonly core: StoreCore;
  private readonly staging: Staging;
  private readonly set: FilterSet;
  /** Messages below go. */
  private readonly end: number;
  private readonly turns: Turns;
  private inPiece = 0;

  constructor(core: StoreCore, staging: Staging, set: FilterSet, end: number) {
    this.core = core;
    this.staging = staging;
    this.set = set;
    this.end = end;
    this.turns = core.turns;
  }

  /**
   * Keeps the newest `keep`. Yields what has to be awaited before it goes on: what is little is staged at once. False: there may be
   * more to remove, which has to be looked for in the stream.
   */
  *run(keep: number): Generator<Promise<void>, boolean> {
    const staged = this.staged();
    if (keep === 0) {
      yield* this.remove(staged);
      return yield* this.removeStored();
    }
    const stored = this.few();
    if (stored === undefined) return false;
    const all = stored.concat(staged).filter(({ sequence }) => !this.staging.isGoing(sequence));
    yield* this.remove(all.slice(0, Math.max(0, all.length - keep)));
    return true;
  }

  private *remove(found: readonly Candidate[]): Generator<Promise<void>, void> {
    const { staging, end } = this;
    for (const { sequence, subject, size } of found) {
      if (sequence >= end || !staging.removeKnown(sequence, subject, size, 'purge')) continue;
      this.purged++;
      if (++this.inPiece < storeSizes.removalsPerPiece) continue;
      this.inPiece = 0;
      yield staging.act(() => {});
    }
  }

  private *removeStored(): Generator<Promise<void>, boolean> {
    const { core, turns } = this;
    const { index } = core.subjects;
    const isLimited = core.config.maxMsgsPerSubject > 0;
    let reads = isLimited
      ? Number.POSITIVE_INFINITY
      : Math.ceil(core.bytes / storeSizes.segmentBytes) + 64;
    const cursor = index.cursor(this.set.filters[0] as SubjectFilter);
    let found: Candidate[] = [];
    for (let looked = 1, entry = cursor.next(); entry >= 0; entry = cursor.next(), looked++) {
      if (cursor.isMatch) {
        reads -= index.total(entry);
        if (reads < 0 || !this.add(entry, found)) return false;
      }
      if (found.length >= storeSizes.removalsPerPiece) {
        yield* this.remove(found.sort(bySequence));
        found = [];
      }
      if (looked % turns.share === 0) yield turns.next();
    }
    yield* this.remove(found.sort(bySequence));
    return true;
  }

  /** The messages of a few subjects, ascending; undefined when there are more, or not all are known. */
  private few(): Candidate[] | undefined {
    const found: Candidate[] = [];
    for (const entry of this.core.subjects.index.few(
      this.set.filters,
      storeSizes.removalsPerPiece,
    ) ?? [-1]) {
      if (entry < 0 || !this.add(entry, found)) return undefined;
    }
    return found.sort(bySequence);
  }

  /** False: they are not known. */
  private add(entry: number, to: Candidate[]): boolean {
    const { subjects } = this.core;
    if (!subjects.isKnown(entry)) return false;
    const subject = subjects.index.subject(entry);
    const { sequences, sizes } = subjects.messages(entry);
    for (let i = 0; i < sequences.length; i++) {
      to.push({ sequence: sequences[i]!, subject, size: sizes[i]! });
    }
    return true;
  }

  /** Messages that are staged only. */
  private staged(): Candidate[] {
    const { set, staging } = this;
    const { literal } = set;
    if (literal !== undefined) {
      const sequences = staging.index.sequencesOf(literal, (one) => staging.isGoing(one));
      return sequences.map((sequence) => ({ sequence, subject: literal, size: 0 }));
    }
    const { queue } = staging;
    const found: Candidate[] = [];
    for (let n = queue.head; n < queue.tail; n++) {
      const at = n & queue.mask;
      if (queue.kinds[at] !== stagedKinds.message) continue;
      const subject = queue.subjects[at]!;
      const start = queue.ats[at]! + subjectOffset;
      if (set.matches(queue.segments[at]!.buffer, start, start + subject.length))
        found.push({ sequence: queue.sequences[at]!, subject, size: 0 });
    }
    return found;
  }
}

function bySequence(a: Candidate, b: Candidate): number {
  return a.sequence - b.sequence;
}
