/**
 * Corrects the counts of subjects after damage. Nobody can read the subject of a lost message, so the messages that are left are
 * counted again, while the store goes on working. With wrong counts, limits and purges would remove healthy messages.
 */
import type { Block } from './block.ts';
import type { BlockMessages } from './block-messages.ts';
import type { StoreCore } from './store-core.ts';
import { SubjectTally } from './subject-tally.ts';

/** A count fails if the stream has more damage, or if the disk refuses a read. */
const attemptsMax = 3;

export class LostSubjects {
  private readonly core: StoreCore;
  private readonly messages: BlockMessages;
  private attemptsLeft = 0;
  running: Promise<void> | undefined;

  constructor(core: StoreCore, messages: BlockMessages) {
    this.core = core;
    this.messages = messages;
  }

  /** Checked at a start, because an earlier run may have stopped before it corrected the counts. */
  get areTooHigh(): boolean {
    const { index } = this.core.subjects;
    let sum = 0;
    index.forEach((entry) => void (sum += index.total(entry)));
    return sum > this.core.msgs;
  }

  /** Call it after each loss. It never rejects. */
  correct(): Promise<void> {
    this.attemptsLeft = attemptsMax;
    this.running ??= this.run();
    return this.running;
  }

  private async run(): Promise<void> {
    const { core } = this;
    await core.turns.next();
    while (this.attemptsLeft > 0 && !core.isClosing) {
      const left = --this.attemptsLeft;
      const tally = new SubjectTally(core.lastSequence);
      core.subjects.tally = tally;
      const isDone = await this.countAndLower(tally).catch(() => false);
      core.subjects.tally = undefined;
      if (isDone && this.attemptsLeft === left) break;
    }
    this.running = undefined;
    if (!core.isClosing) core.listener.onRecounted?.();
  }

  /** If the block is rewritten meanwhile, it goes on in the new file. */
  private async count(block: Block, tally: SubjectTally): Promise<void> {
    const { core } = this;
    for (let generation = -1; generation !== block.generation;) {
      if (block.removed || block.msgs === 0) return;
      generation = block.generation;
      await this.messages.visitLive(block, (bytes, start, end, sequence) => {
        if (generation !== block.generation || core.blockOf(sequence) !== block) return;
        const entry = core.subjects.index.find(bytes, start, end);
        if (entry >= 0) tally.visit(entry, sequence);
      });
    }
  }

  private async countAndLower(tally: SubjectTally): Promise<boolean> {
    const { core } = this;
    const { subjects, turns } = core;
    const { index } = subjects;
    for (const block of [...core.blocks]) {
      if (core.isClosing) return false;
      await this.count(block, tally);
    }
    if (tally.sum !== core.msgs) return false;
    const isLive = (sequence: number): boolean => core.blockOf(sequence) !== undefined;
    for (let row = 0; row < index.rows; await turns.next()) {
      const lowered: number[] = [];
      row = index.visitAll(row, turns.share, (entry) => {
        if (index.total(entry) > tally.countOf(entry)) lowered.push(entry);
      });
      for (const entry of lowered) subjects.lower(entry, tally.countOf(entry), isLive);
      core.changes += lowered.length;
    }
    return true;
  }
}
