/**
 * Hot: max_msgs, max_bytes (discard old) and max_msgs_per_subject of a memory store. A new message replaces an old one
 * at once. A new limit may remove millions of messages, which is done in pieces; until then the stream is above its
 * limit.
 */

import type { Turns } from '../../platform/work-turns.ts';
import { storeSizes } from '../sizes.ts';
import type { StoreConfig } from '../stream-store.ts';
import type { MemoryState } from './memory-state.ts';

const everything = { matches: () => true };

export class MemoryLimits {
  private config: StoreConfig;
  private readonly state: MemoryState;
  private readonly turns: Turns;
  /** Removes the message that the log's cursor is on. */
  private readonly removeFound: (sequence: number) => void;
  private isChanging = false;
  private changed = Promise.resolve();
  /** Rows of subjects below are within the new limit. */
  private limitedRows = 0;
  private inRow = 0;

  constructor(
    config: StoreConfig,
    state: MemoryState,
    turns: Turns,
    removeFound: (sequence: number) => void,
  ) {
    this.config = config;
    this.state = state;
    this.turns = turns;
    this.removeFound = removeFound;
  }

  /** A message of this subject was stored. */
  onStored(subject: string): void {
    const { index } = this.state;
    const max = this.config.maxMsgsPerSubject;
    if (max > 0) {
      const entry = index.findText(subject);
      if (index.total(entry) > max) this.drop(index.firstSequence(entry));
    }
    if (this.isChanging) return;
    while (this.isAbove()) this.drop(this.state.first);
  }

  private drop(sequence: number): void {
    this.state.log.find(sequence);
    this.removeFound(sequence);
  }

  private isAbove(): boolean {
    const { msgs, bytes } = this.state;
    const { maxMsgs, maxBytes, discard } = this.config;
    if (discard !== 'old' || msgs === 0) return false;
    return (maxMsgs > 0 && msgs > maxMsgs) || (maxBytes > 0 && bytes > maxBytes);
  }

  /** New limits; what is little goes at once. */
  change(config: StoreConfig): void {
    this.config = config;
    this.limitedRows = 0;
    if (this.isChanging) return;
    this.isChanging = true;
    this.changed = this.enforce();
  }

  private async enforce(): Promise<void> {
    const { index } = this.state;
    const { turns } = this;
    while (this.isAbove() || this.limitedRows < index.rows) {
      while (this.isAbove()) {
        this.drop(this.state.first);
        if (this.isRowFull()) await turns.next();
      }
      const above: number[] = [];
      this.limitedRows = index.visit(this.limitedRows, turns.share, everything, (entry) => {
        if (this.isOverLimit(entry)) above.push(entry);
      });
      for (const entry of above) {
        while (this.isOverLimit(entry)) {
          this.drop(index.firstSequence(entry));
          if (this.isRowFull()) await turns.next();
        }
      }
      if (this.limitedRows < index.rows) await turns.next();
    }
    this.isChanging = false;
  }

  private isOverLimit(entry: number): boolean {
    const max = this.config.maxMsgsPerSubject;
    return max > 0 && this.state.index.total(entry) > max;
  }

  private isRowFull(): boolean {
    this.inRow = (this.inRow + 1) % storeSizes.removalsPerPiece;
    return this.inRow === 0;
  }

  /** Resolves when no limit has anything left to take. */
  settled(): Promise<void> {
    return this.changed;
  }
}
