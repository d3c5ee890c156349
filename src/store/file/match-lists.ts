/**
 * For readers whose filters match a small part of a large bucket: the sequences of all matches, taken from the table of
 * subjects. With such a list a reader goes from match to match, instead of reading and comparing everything between them.
 *
 * A list has every message that matched when it was begun. Later ones have higher sequences, and whoever reads finds out which
 * are gone, so a list needs no care. One is tried for only after its reader has loaded some segments, with about the effort
 * that these took, and again after four times as many. So a single get pays nothing, and a failure wastes little.
 */

import type { FilterSet } from '../filter-set.ts';
import { costInOrder } from '../format/subject-walk.ts';
import { storeSizes } from '../sizes.ts';
import { SequenceList } from '../sorted-sequences.ts';
import type { StoreCore } from './store-core.ts';

interface MatchList {
  readonly sequences: Float64Array;
  /** It says nothing of messages above. */
  readonly through: number;
  isUsed: boolean;
}

export class MatchLists {
  private readonly core: StoreCore;
  private readonly lists = new Map<FilterSet, MatchList>();
  /** Of readers without a list. */
  private readonly efforts = new WeakMap<FilterSet, { loads: number; nextTry: number }>();
  /** Sequences in all lists: no more than the stream had subjects when the last one was made. */
  private listed = 0;
  private sweptMs = 0;

  constructor(core: StoreCore) {
    this.core = core;
  }

  /** The list that has the matches from a sequence on, if there is one. */
  of(set: FilterSet, from: number): MatchList | undefined {
    const list = this.lists.get(set);
    if (list === undefined) return undefined;
    if (from > list.through) {
      this.drop(set, list);
      return undefined;
    }
    list.isUsed = true;
    return list;
  }

  /** A search with these filters needs the disk. Returns a promise if a list is tried for first. */
  onMiss(set: FilterSet): Promise<void> | undefined {
    if (this.lists.has(set)) return undefined;
    const effort = this.efforts.get(set) ?? { loads: 0, nextTry: storeSizes.loadsBeforeList };
    this.efforts.set(set, effort);
    if (++effort.loads < effort.nextTry) return undefined;
    effort.nextTry *= 4;
    return this.make(set, effort.loads * storeSizes.listStepsPerLoad);
  }

  private async make(set: FilterSet, steps: number): Promise<void> {
    const { core } = this;
    const { index } = core.subjects;
    this.sweep();
    if (this.lists.size >= storeSizes.matchLists) return;
    if (!set.filters.every((filter) => index.isNarrowedBy(filter))) return;
    const through = core.lastSequence;
    const found = await this.collect(
      set,
      Math.min(steps, index.size * storeSizes.listShare),
      through,
    );
    const sequences = await found?.sorted(core.turns);
    if (sequences === undefined || this.lists.has(set)) return;
    if (this.listed + sequences.length > index.size) return;
    this.lists.set(set, { sequences: sequences.slice(), through, isUsed: true });
    this.listed += sequences.length;
    this.efforts.delete(set);
  }

  /** Undefined: that takes more steps, or not all messages of a subject are known. */
  private async collect(
    set: FilterSet,
    stepsMax: number,
    through: number,
  ): Promise<SequenceList | undefined> {
    const { subjects, turns } = this.core;
    const found = new SequenceList(0);
    let steps = 0;
    let pieceEnd = 0;
    for (const filter of set.filters) {
      const cursor = subjects.index.cursor(filter);
      for (let entry = 0; entry >= 0; steps++) {
        if (steps >= pieceEnd) {
          await turns.next();
          pieceEnd = steps + turns.share / costInOrder;
        }
        if (steps > stepsMax || this.core.closed) return undefined;
        entry = cursor.next();
        if (entry < 0 || !cursor.isMatch) continue;
        if (!subjects.isKnown(entry)) return undefined;
        const { sequences } = subjects.messages(entry);
        for (const sequence of sequences) if (sequence <= through) found.push(sequence);
        steps += sequences.length - 1;
      }
    }
    return found;
  }

  private sweep(): void {
    const nowMs = this.core.parts.clock.monotonicMs();
    if (nowMs - this.sweptMs < storeSizes.unusedListMs) return;
    this.sweptMs = nowMs;
    for (const [set, list] of this.lists) {
      if (!list.isUsed) this.drop(set, list);
      list.isUsed = false;
    }
  }

  private drop(set: FilterSet, list: MatchList): void {
    this.lists.delete(set);
    this.listed -= list.sequences.length;
  }
}
