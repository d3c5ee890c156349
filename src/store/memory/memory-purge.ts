/**
 * Purges of memory streams. A purge of few messages, or of all, is staged as one change: it has its place among the
 * others, and checks know its result at once. Every other purge removes message after message, in pieces.
 */

import type { FilterSet } from '../filter-set.ts';
import { storeSizes } from '../sizes.ts';
import type { PurgeRequest, RemovalReason } from '../stream-store.ts';
import type { MemoryReads } from './memory-reads.ts';
import type { MemoryState } from './memory-state.ts';

/** Matching messages through one sequence and below another go. */
export interface StagedPurge {
  readonly set: FilterSet;
  readonly through: number;
  readonly end: number;
}

export interface PurgeHost {
  /** Of the staged ones as well. */
  isGoing(sequence: number): boolean;
  /** Staged messages that match and are not about to go, ascending. */
  staying(set: FilterSet): readonly number[];
  stageRemove(sequence: number, reason: RemovalReason): boolean;
  /** All that was staged is applied. */
  committed(): Promise<void>;
}

/** All messages of these subjects, ascending. */
export function messagesOf({ index, log }: MemoryState, entries: readonly number[]): number[] {
  const found: number[] = [];
  for (const entry of entries) {
    for (let at = index.firstSequence(entry); at > 0; at = log.after) {
      found.push(at);
      log.find(at);
    }
  }
  return found.sort((a, b) => a - b);
}

export class MemoryPurge {
  private purged = 0;
  private readonly state: MemoryState;
  private readonly reads: MemoryReads;
  private readonly host: PurgeHost;

  constructor(state: MemoryState, reads: MemoryReads, host: PurgeHost) {
    this.state = state;
    this.reads = reads;
    this.host = host;
  }

  /** The purge as one mutation; undefined: it is too large for that. */
  atOnce(request: PurgeRequest, through: number): StagedPurge | undefined {
    const { below, keep } = request;
    const set = this.reads.sets.ofOne(request.filter);
    const end = below === 0 ? Number.MAX_SAFE_INTEGER : below;
    if (set.all && keep === 0 && end > through) return { set, through, end };
    const entries = this.fewEntries(set);
    if (entries === undefined) return undefined;
    return { set, through, end: keep === 0 ? end : this.firstKept(set, entries, keep) };
  }

  /** Subjects with so few messages that all may go in one turn. */
  fewEntries(set: FilterSet): number[] | undefined {
    const { index } = this.state;
    const entries = this.reads.questions.few(set);
    const msgs =
      entries?.reduce((sum, entry) => sum + index.total(entry), 0) ??
      storeSizes.removalsPerPiece + 1;
    return msgs > storeSizes.removalsPerPiece ? undefined : entries;
  }

  private firstKept(set: FilterSet, entries: readonly number[], keep: number): number {
    const all = messagesOf(this.state, entries).concat(this.host.staying(set));
    const there = all.filter((sequence) => !this.host.isGoing(sequence));
    return there.length <= keep ? 0 : (there[there.length - keep] as number);
  }

  /** Resolves with how many went. */
  async inPieces(request: PurgeRequest, through: number): Promise<number> {
    const set = this.reads.sets.ofOne(request.filter);
    // What was staged before is there from now on.
    await this.host.committed();
    if (request.keep > 0) return this.allButNewest(set, through, request.keep);
    const end = request.below === 0 ? through + 1 : Math.min(request.below, through + 1);
    return set.all ? this.inOrder(set, end, Number.POSITIVE_INFINITY) : this.bySubject(set, end);
  }

  private async allButNewest(set: FilterSet, through: number, keep: number): Promise<number> {
    const msgs = await this.reads.countUpTo(set, through);
    return this.inOrder(set, through + 1, Math.max(0, msgs - keep));
  }

  /** The oldest `count` matches below `end`. */
  private async inOrder(set: FilterSet, end: number, count: number): Promise<number> {
    const { state, reads, host } = this;
    let purged = 0;
    let at = state.first;
    while (purged < count) {
      const next = reads.nextOf(at, set);
      if (next === undefined) {
        await reads.searchOf(at, set);
        continue;
      }
      if (next < 0 || next >= end) break;
      at = next + 1;
      if (!host.stageRemove(next, 'purge')) continue;
      if (++purged % storeSizes.removalsPerPiece === 0) await host.committed();
    }
    await host.committed();
    return purged;
  }

  private async bySubject(set: FilterSet, end: number): Promise<number> {
    const { turns, orderedShare } = this.reads.questions;
    const cursor = this.state.index.cursor(set.filters[0]!);
    this.purged = 0;
    for (let looked = 1, entry = cursor.next(); entry >= 0; entry = cursor.next(), looked++) {
      if (cursor.isMatch) await this.subject(entry, end);
      if (looked % orderedShare === 0) await turns.next();
    }
    await this.host.committed();
    return this.purged;
  }

  /** The messages of one subject: they may be many. */
  private async subject(entry: number, end: number): Promise<void> {
    const { state, reads, host } = this;
    const { index, log } = state;
    const subject = index.subject(entry);
    let at = index.firstSequence(entry);
    while (at > 0 && at < end) {
      log.find(at);
      at = log.after;
      if (
        !host.stageRemove(log.sequence, 'purge') ||
        ++this.purged % storeSizes.removalsPerPiece !== 0
      )
        continue;
      await host.committed();
      // Others may have removed it meanwhile.
      if (at > 0 && !state.find(at)) at = reads.nextOf(at, reads.sets.ofOne(subject)) ?? 0;
    }
  }
}
