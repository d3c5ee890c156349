/**
 * What a store does in the background, one thing after the other: compaction, compression, index.db now and then. It
 * begins within two minutes after something gave cause, at once for an erasure, and stops when the store is closed.
 */

import type { Timer } from '../../platform/clock.ts';
import { storeSizes } from '../sizes.ts';
import type { Block } from './block.ts';
import type { Compaction } from './compaction.ts';
import type { Loader } from './loader.ts';
import type { StoreCore } from './store-core.ts';
import type { StoreKeys } from './store-keys.ts';
import { writeIndex } from './write-index.ts';

const delayMs = 1000;
/** A block that changes while it is written anew is tried so often in one round. */
const triesMax = 3;

export interface MaintenanceHost {
  tail(): Block;
  /** A start does not use an index while the journal has notes of removals. This moves them to their file. */
  beforeIndex(): Promise<void>;
}

export class Maintenance {
  private readonly core: StoreCore;
  private readonly keys: StoreKeys;
  private readonly loader: Loader;
  private readonly compaction: Compaction;
  private readonly host: MaintenanceHost;
  private timer: Timer | undefined = undefined;
  private running: Promise<void> | undefined = undefined;
  private stopped = false;
  private indexMs: number;
  private indexed = 0;
  /** Called after each block, and when a round ends. */
  private onProgress: (() => void)[] = [];

  constructor(
    core: StoreCore,
    keys: StoreKeys,
    loader: Loader,
    compaction: Compaction,
    host: MaintenanceHost,
  ) {
    this.core = core;
    this.keys = keys;
    this.loader = loader;
    this.host = host;
    this.compaction = compaction;
    this.indexMs = core.parts.clock.monotonicMs();
  }

  /** Something changed that may be cause for work. Cheap. */
  wake(): void {
    if (this.timer === undefined) this.wakeAfter(delayMs);
  }

  private wakeAfter(ms: number): void {
    if (this.running !== undefined || this.stopped) return;
    this.timer?.clear();
    this.timer = this.core.parts.timers.after(ms, () => {
      this.timer = undefined;
      this.start();
    });
  }

  private start(): void {
    if (this.stopped) return;
    this.running ??= this.run()
      .catch(() => {})
      .finally(() => {
        this.running = undefined;
        this.notify();
        if (this.wantsIndex() || this.next() !== undefined) this.wakeAfter(storeSizes.indexDelayMs);
      });
  }

  /** A large one would be given up as soon as the stream changes, so it waits for the close. */
  private wantsIndex(): boolean {
    const { core } = this;
    return core.changes !== this.indexed && core.subjects.size <= storeSizes.indexedAtOnce;
  }

  private next(): Block | undefined {
    return this.stopped ? undefined : this.compaction.candidate(this.host.tail());
  }

  private notify(): void {
    for (const resolve of this.onProgress.splice(0)) resolve();
  }

  /** The block has bytes that must go. Resolves when they have, or when that was tried in vain. */
  async rewrite(block: Block): Promise<void> {
    block.mustCompact = true;
    // The first round may have been about to end.
    for (let rounds = 0; rounds < 2 && block.mustCompact; rounds++) {
      this.start();
      const round = this.running;
      while (round !== undefined && this.running === round) {
        await new Promise<void>((resolve) => this.onProgress.push(resolve));
        if (!block.mustCompact || block.removed) return;
      }
    }
  }

  private async run(): Promise<void> {
    for (let failures = 0; failures < triesMax; this.notify()) {
      const block = this.next();
      if (block === undefined) break;
      try {
        if (!(await this.compaction.run(block))) failures++;
      } catch {
        // Not again before the store is opened anew: its file cannot be read, or the disk is full.
        block.unfit = true;
      }
    }
    if (!this.stopped) await this.index();
  }

  private async index(): Promise<void> {
    const { core } = this;
    const now = core.parts.clock.monotonicMs();
    if (!this.wantsIndex() || now - this.indexMs < storeSizes.indexDelayMs) return;
    this.indexMs = now;
    await this.host.beforeIndex();
    const { changes } = core;
    if (await writeIndex(core, this.keys, this.loader)) this.indexed = changes;
  }

  /** All that has cause now; for tests and before a close. */
  async now(): Promise<void> {
    await this.idle();
    this.start();
    await this.idle();
  }

  async idle(): Promise<void> {
    while (this.running !== undefined) await this.running;
  }

  async stop(): Promise<void> {
    this.stopped = true;
    this.timer?.clear();
    this.timer = undefined;
    await this.idle();
  }
}
