/**
 * The assertions before a block is deleted or rewritten. They compare facts that are kept apart: the stream's count of messages,
 * each block's count, each block's set of sequences, and the records themselves.
 *
 * After a failure the state in memory cannot be trusted. Until the store is opened again, no block is deleted or rewritten, and
 * that state is not saved. So the next start finds the messages in their blocks.
 */
import { InvariantError } from '../../base/invariant.ts';
import type { Block } from './block.ts';
import { kindAt, recordKinds, sequenceAt, sizeAt, viewOf } from './record.ts';
import type { Segment } from './segment.ts';

interface GuardedState {
  readonly blocks: readonly Block[];
  readonly msgs: number;
  readonly firstSequence: number;
}

export class DeletionGuard {
  failure: InvariantError | undefined = undefined;
  private readonly state: GuardedState;
  private readonly onFailure: (what: string) => void;

  constructor(state: GuardedState, onFailure: (what: string) => void) {
    this.state = state;
    this.onFailure = onFailure;
  }

  /** Whether the state may decide what is gone. */
  trustsState(): boolean {
    const { blocks, msgs } = this.state;
    const inBlocks = blocks.reduce((sum, block) => sum + block.msgs, 0);
    return (
      this.assert(inBlocks === msgs, 'the blocks that stay have all messages of the stream') &&
      this.assert(blocks.every(hasItsSequences), 'a block has a sequence for each of its messages')
    );
  }

  /** A purge of everything takes blocks out of the stream without emptying them, but those end before its first message. */
  allowsDeleting(leaving: readonly Block[]): boolean {
    if (!this.trustsState()) return false;
    const { blocks, firstSequence } = this.state;
    const numbers = new Set(leaving.map(({ number }) => number));
    const isDead = (block: Block): boolean =>
      sequencesOf(block) === 0 || block.lastSequence < firstSequence;
    return (
      this.assert(
        !blocks.some(({ number }) => numbers.has(number)),
        'a deleted block has left the stream',
      ) && this.assert(leaving.every(isDead), 'a deleted block has no message of the stream')
    );
  }

  /** `copy` is to replace the segment. Messages below `floor` belong to earlier segments. */
  checkCopy(block: Block, segment: Segment, floor: number, copy: Buffer): void {
    const view = viewOf(copy);
    let at = 0;
    let next = floor;
    for (let i = 0; i < segment.count; i++) {
      const sequence = segment.sequenceOf(i);
      if (sequence < next || !block.holds(sequence)) continue;
      while (at < copy.length && !isMessage(view, at, sequence))
        at += sizeAt(view, at) || copy.length;
      if (!this.assert(at < copy.length, 'a rewritten block keeps all its messages')) return;
      next = sequence + 1;
    }
  }

  private assert(holds: boolean, what: string): boolean {
    if (!holds && this.failure === undefined) {
      this.failure = new InvariantError(what);
      this.onFailure(
        `${this.failure.message}. Please report this bug of tnatsd. Until a restart, no block is deleted`,
      );
    }
    return this.failure === undefined;
  }
}

function sequencesOf({ firstSequence, lastSequence, deleted }: Block): number {
  return Math.max(0, lastSequence - firstSequence + 1 - (deleted?.size ?? 0));
}

function hasItsSequences(block: Block): boolean {
  return sequencesOf(block) === block.msgs;
}

function isMessage(view: DataView, at: number, sequence: number): boolean {
  return sequenceAt(view, at) === sequence && kindAt(view, at) === recordKinds.message;
}
