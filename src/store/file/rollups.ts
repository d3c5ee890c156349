/**
 * Hot: removes the earlier messages of a subject together with the message that replaces them. It does what a purge that keeps
 * one message does, where that is little. A purge makes several objects and promises; here all rollups of a commit batch share one.
 */
import type { Staging } from './staging.ts';
import type { StoreCore } from './store-core.ts';

/** More staged messages of the subject are left to a purge, which works in pieces. */
const stagedMax = 64;

export class Rollups {
  private readonly core: StoreCore;
  private readonly staging: Staging;
  private readonly isGoing = (sequence: number): boolean => this.staging.isGoing(sequence);
  /** Of the batch that is not collected yet. */
  private applied: Promise<void> | undefined = undefined;

  constructor(core: StoreCore, staging: Staging) {
    this.core = core;
    this.staging = staging;
  }

  /** As `StreamStore.stageRollup`. */
  stage(subject: string): Promise<void> | undefined {
    const { staging } = this;
    const { subjects } = this.core;
    const entry = subjects.find(subject);
    if (entry >= 0 && !subjects.isKnown(entry)) return undefined;
    const staged = staging.index.sequencesOf(subject, this.isGoing);
    if (staged.length === 0 || staged.length > stagedMax) return undefined;
    if (entry >= 0) this.removeStored(subject, entry);
    for (let i = 0; i < staged.length - 1; i++) staging.remove(staged[i]!, 'purge', false);
    // A batch is never cut before the last removal, nor before a message that is not `apart`.
    this.applied ??= staging.act(() => {});
    return this.applied;
  }

  private removeStored(subject: string, entry: number): void {
    const { staging } = this;
    const { subjects } = this.core;
    const { index } = subjects;
    if (index.total(entry) === 1) {
      staging.removeKnown(index.lastSequence(entry), subject, subjects.lastSize(entry), 'purge');
      return;
    }
    const known = subjects.messages(entry);
    const sizes = [...known.sizes];
    [...known.sequences].forEach((sequence, i) => {
      staging.removeKnown(sequence, subject, sizes[i]!, 'purge');
    });
  }

  /** What is staged went into a batch, or failed. */
  onTaken(): void {
    this.applied = undefined;
  }
}
