/**
 * Limits write no tombstones. But a tombstone can say which messages a limit had removed before it was written
 * (record.ts): all below its _floor_, either of the subject, if subjects are limited, or of the stream.
 *
 * The floor may not be known when a tombstone is written: staged messages make limits remove others later, and the
 * first message of a subject may be on disk only. Then a second tombstone for the same message follows as soon as it
 * is known.
 *
 * The floor of a subject is found through the message that the tombstone names, which keeps its subject even when it
 * is erased. Before that record or the tombstone is dropped, gone-keeper.ts writes down which messages are gone.
 */
import type { ReadResult } from '../stream-store.ts';
import type { Reader } from './reader.ts';
import { floorHi, floorScopes } from './record.ts';
import type { StoreCore } from './store-core.ts';

/** Tombstones that wait for the disk; beyond so many they say nothing of limits. */
const coldMax = 1000;

export interface FloorHost {
  /** Stages a tombstone for a message that is gone. */
  stageAgain(sequence: number, hi: number, lo: number): void;
  /** Runs something that others wait for. */
  later(work: () => Promise<void>): void;
  /** Loads what is missing until the question has an answer. */
  warmWhile(ask: () => ReadResult): Promise<void>;
}

export class LimitFloors {
  /** Grows with every message that a limit takes. */
  taken = 0;
  /** Grows with every other removal. */
  removals = 0;
  /** What `find` found, as the time of a tombstone. */
  hi = 0;
  lo = 0;
  private readonly core: StoreCore;
  private readonly reader: Reader;
  private readonly host: FloorHost;
  /** By subject, or '' for the stream: the last deleted message whose tombstone says too little. */
  private readonly due = new Map<string, number>();
  private cold = 0;

  constructor(core: StoreCore, reader: Reader, host: FloorHost) {
    this.core = core;
    this.reader = reader;
    this.host = host;
  }

  /** Whether there is a floor for the tombstone of a message; if that is not known yet another tombstone will have it. */
  isKnown(subject: string, sequence: number): boolean {
    const result = this.find(subject, sequence);
    if (result === 'cold') this.due.set(subject, sequence);
    return result === 'ok';
  }

  private find(subject: string, sequence: number): ReadResult {
    const { maxMsgs, maxBytes, maxMsgsPerSubject, maxAgeNs } = this.core.config;
    if (maxMsgsPerSubject > 0) return this.findOfSubject(subject, sequence);
    if (maxMsgs <= 0 && maxBytes <= 0 && maxAgeNs <= 0n) return 'none';
    return this.found(this.core.firstSequence, floorScopes.stream);
  }

  private findOfSubject(subject: string, sequence: number): ReadResult {
    const { core, reader } = this;
    const { index } = core.subjects;
    const entry = index.findText(subject);
    // It may have staged messages.
    const past = Math.min(sequence, core.lastSequence + 1);
    if (entry < 0) return this.found(past, floorScopes.subject);
    if (index.firstSequence(entry) === 0) {
      const result = reader.firstOf(subject);
      if (result !== 'ok') return result;
      index.setFirstSequence(entry, reader.sequence);
    }
    return this.found(index.firstSequence(entry), floorScopes.subject);
  }

  private found(floor: number, scope: 1 | 2): ReadResult {
    this.hi = floorHi(floor, scope);
    this.lo = floor >>> 0;
    return floor > 0 ? 'ok' : 'none';
  }

  /** A removal was applied; it was staged when limits had taken `taken`. */
  removed(subject: string, sequence: number, taken: number): void {
    this.removals++;
    if (taken === this.taken >>> 0) return;
    this.due.set(this.core.config.maxMsgsPerSubject > 0 ? subject : '', sequence);
  }

  /** Stages the tombstones that are due. */
  settle(): void {
    if (this.due.size === 0) return;
    for (const [subject, sequence] of this.due) {
      const isCold = this.tell(subject, sequence) === 'cold';
      if (isCold && this.cold < coldMax) this.host.later(() => this.tellLate(subject, sequence));
    }
    this.due.clear();
  }

  private async tellLate(subject: string, sequence: number): Promise<void> {
    this.cold++;
    try {
      await this.host.warmWhile(() => this.tell(subject, sequence));
    } finally {
      this.cold--;
    }
  }

  private tell(subject: string, sequence: number): ReadResult {
    const result = this.find(subject, sequence);
    if (result === 'ok') this.host.stageAgain(sequence, this.hi, this.lo);
    return result;
  }
}
