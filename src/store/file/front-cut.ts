/**
 * Removes many messages from the front of a stream, for a purge or a lowered limit. Each such _cut_ writes one tombstone and one
 * note (remains.ts), however many messages it removes, so it also works on a full disk.
 *
 * The work lies in correcting the table of subjects. If few messages stay, one cut removes all others, and the table is made
 * anew from those few. Otherwise there is a cut for each block, which subtracts the subjects that the block's index has.
 *
 * It runs in the line of changes, so nothing else removes messages meanwhile, except a purge of everything and damage.
 */
import type { Steps } from '../changes/change-line.ts';
import { scanOf } from '../changes/scan.ts';
import type { FrontGoal } from '../changes/store-backend.ts';
import { storeSizes } from '../sizes.ts';
import type { RemovalReason } from '../stream-store.ts';
import type { Block } from './block.ts';
import type { IndexRows } from './block-index/rows.ts';
import type { BlockLife } from './block-life.ts';
import type { KeptBlocks } from './kept-block.ts';
import type { LostSubjects } from './lost-subjects.ts';
import type { Reader } from './reader.ts';
import type { Remains } from './remains.ts';
import type { Staging } from './staging.ts';
import type { StoreCore } from './store-core.ts';

export interface FrontCutParts {
  readonly core: StoreCore;
  readonly reader: Pick<Reader, 'all' | 'indexes'>;
  readonly staging: Pick<Staging, 'stream' | 'markCut'>;
  readonly remains: Pick<Remains, 'notePurge' | 'onCut'>;
  readonly kept: Pick<KeptBlocks, 'keepAll'>;
  readonly life: Pick<BlockLife, 'onEmptied'>;
  readonly lostSubjects: Pick<LostSubjects, 'running' | 'correct'>;
}

interface Cut {
  /** The last message that it removes. */
  through: number;
  msgs: number;
  bytes: number;
  correctSubjects(): void;
}

export class FrontCut {
  private readonly parts: FrontCutParts;

  constructor(parts: FrontCutParts) {
    this.parts = parts;
  }

  /** As `Removals.cutFront`. */
  *run(goal: FrontGoal, reason: RemovalReason, firstKept: () => number): Steps<number> {
    const { core, staging, remains, lostSubjects } = this.parts;
    const { stream } = staging;
    if (core.listener.onCut === undefined) return 0;
    if (reach(core.blocks, goal).msgs < storeSizes.cutMsgsMin) return 0;
    if (stream.queue.length > 0) yield stream.act();
    const { through, msgs } = reach(core.blocks, goal);
    const isThere = (sequence: number): boolean =>
      core.msgs > 0 && sequence >= core.firstSequence && sequence > stream.goneThrough;
    let removed = 0;
    while (isThere(through)) {
      const staying = Math.max(stream.msgs - msgs + removed, core.timed.wheel.size);
      const isRestSmall = staying <= Math.min(storeSizes.recountedMsgs, msgs - removed);
      const cut = yield* isRestSmall ? this.allBut(through) : this.firstBlock(through);
      if (!isThere(cut.through) || cut.through >= firstKept()) break;
      staging.markCut(cut.through);
      const applied = stream.cutFront(cut.through, cut.msgs, cut.bytes, () =>
        this.apply(cut, reason),
      );
      remains.notePurge(cut.through, applied);
      yield applied;
      removed += cut.msgs;
      // Limits would remove too much while the counts of subjects are too high.
      yield lostSubjects.running ?? core.turns.next();
    }
    return removed;
  }

  /** Must be staged at once, because it has to know all messages that are staged before it. */
  private *allBut(through: number): Steps<Cut> {
    const { core, reader, staging } = this.parts;
    const { stream } = staging;
    const rest: { sequence: number; subject: string; size: number }[] = [];
    const subjects = new Set<string>();
    let restBytes = 0;
    const scan = scanOf(stream, reader.all, core.turns);
    yield* scan(through + 1, { end: Number.POSITIVE_INFINITY }, ({ sequence, subject, size }) => {
      rest.push({ sequence, subject, size });
      subjects.add(subject);
      restBytes += size;
    });
    const correctSubjects = (): void => {
      core.subjects.clear([...subjects]);
      for (const { sequence, subject, size } of rest) {
        const { number } = core.blocks[core.blockFrom(sequence)]!;
        core.subjects.add(subject, number, sequence, size);
      }
    };
    return {
      through,
      msgs: stream.msgs - rest.length,
      bytes: stream.bytes - restBytes,
      correctSubjects,
    };
  }

  /** The cut ends before the block does if that has more subjects than one turn can remove. */
  private *firstBlock(through: number): Steps<Cut> {
    const { core, reader, staging } = this.parts;
    const { subjects, head, turns } = core;
    const counts = new Map<string, number>();
    const correctSubjects = (): void => {
      for (const [subject, count] of counts) {
        const entry = subjects.find(subject);
        if (entry >= 0) subjects.removeOldest(entry, count);
      }
    };
    const cut: Cut = { through: 0, msgs: 0, bytes: 0, correctSubjects };
    const bound = { end: Math.min(through, head.lastSequence) + 1 };
    if (head.hasIndex) yield reader.indexes.load(head, reader.all);
    const rows = reader.indexes.rowsOf(head);
    if (rows !== undefined) {
      countRows(head, rows, { end: bound.end, subjects: 4 * turns.share }, cut, counts);
      return cut;
    }
    yield* scanOf(staging.stream, reader.all, turns)(0, bound, ({ sequence, subject, size }) => {
      include(cut, sequence, size);
      counts.set(subject, (counts.get(subject) ?? 0) + 1);
      if (counts.size >= 4 * turns.share) bound.end = 0;
    });
    return cut;
  }

  private apply(cut: Cut, reason: RemovalReason): void {
    const { core, kept, life, remains, lostSubjects } = this.parts;
    const { through } = cut;
    const blocks = core.blocks
      .slice(0, core.blockFrom(through) + 1)
      .filter(({ msgs, firstSequence }) => msgs > 0 && firstSequence <= through);
    let { msgs: msgsLeft, bytes: bytesLeft } = cut;
    core.timed.removedFront(core.firstSequence, through);
    for (const block of blocks) {
      const msgs = block.msgs - block.countFrom(through + 1);
      const bytes =
        msgs === block.msgs ? block.bytes : Math.min(block.bytes, Math.max(0, bytesLeft));
      kept.keepAll(block, through);
      block.removeThrough(through, msgs, bytes);
      core.msgs -= msgs;
      core.bytes -= bytes;
      core.changes += msgs;
      msgsLeft -= msgs;
      bytesLeft -= bytes;
    }
    // If damage has taken messages since they were counted, the subjects of the others are not known either.
    if (msgsLeft === 0 && lostSubjects.running === undefined) cut.correctSubjects();
    else void lostSubjects.correct();
    for (const block of blocks) {
      if (block.msgs === 0) life.onEmptied(block);
      else remains.onCut(block);
    }
    core.listener.onCut?.(through, reason);
  }
}

function include(cut: Cut, sequence: number, size: number): void {
  cut.through = sequence;
  cut.msgs++;
  cut.bytes += size;
}

/** Adds the block's live messages to the cut, and their subjects to `counts`, until it reaches one of the bounds. */
function countRows(
  block: Block,
  rows: IndexRows,
  bounds: { readonly end: number; readonly subjects: number },
  cut: Cut,
  counts: Map<string, number>,
): void {
  const byNumber = new Uint32Array(rows.subjectCount);
  const firstRows: number[] = [];
  const end = rows.rowFrom(bounds.end);
  for (
    let row = rows.rowFrom(block.firstSequence);
    row < end && firstRows.length < bounds.subjects;
    row++
  ) {
    const sequence = rows.sequenceOf(row);
    if (!block.holds(sequence)) continue;
    include(cut, sequence, rows.sizes[row]!);
    if (byNumber[rows.subjects[row]!]!++ === 0) firstRows.push(row);
  }
  for (const row of firstRows) counts.set(rows.subjectOf(row), byNumber[rows.subjects[row]!]!);
}

/** How far the goal certainly reaches. A few messages of the last block are left out, because they are not worth rewriting it. */
function reach(blocks: readonly Block[], goal: FrontGoal): { through: number; msgs: number } {
  let [through, msgs, bytes] = [0, 0, 0];
  for (const block of blocks) {
    if (block.msgs === 0) continue;
    bytes += block.bytes;
    const below = block.msgs - block.countFrom(goal.end);
    const count = bytes <= goal.bytes ? below : Math.min(below, goal.msgs - msgs);
    if (count < Math.min(block.msgs, storeSizes.cutMsgsMin)) break;
    msgs += count;
    if (count < block.msgs) return { through: sequenceOfNth(block, count), msgs };
    through = block.previousLive(block.lastSequence);
  }
  return { through, msgs };
}

/** The sequence of a block's live message, counted from 1. */
function sequenceOfNth(block: Block, n: number): number {
  let low = block.firstSequence;
  for (let high = block.lastSequence; low < high;) {
    const middle = low + Math.floor((high - low) / 2);
    if (block.msgs - block.countFrom(middle + 1) < n) low = middle + 1;
    else high = middle;
  }
  return low;
}
