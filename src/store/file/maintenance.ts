/**
 * What a store does in the background, one thing after the other: compaction, compression, index.db now and then. It
 * begins a moment after something gave cause, and stops when the store is closed.
 */
import type { Timer } from '../../platform/clock.ts';
import type { Block } from './block.ts';
import { Compaction } from './compaction.ts';
import type { Loader } from './loader.ts';
import type { Remover } from './remover.ts';
import type { StoreCore } from './store-core.ts';
import type { StoreKeys } from './store-keys.ts';
import { subjectsAtOnceMax, writeIndex } from './write-index.ts';

const delayMs = 1000;
/** index.db is written so long after a change, and not more often. */
const indexDelayMs = 120_000;

export class Maintenance {
  private readonly core: StoreCore;
  private readonly keys: StoreKeys;
  private readonly loader: Loader;
  private readonly compaction: Compaction;
  private readonly tail: () => Block;
  private timer: Timer | undefined = undefined;
  private running: Promise<void> | undefined = undefined;
  private stopped = false;
  private indexMs: number;
  private indexed = 0;

  constructor(
    core: StoreCore,
    keys: StoreKeys,
    loader: Loader,
    remover: Remover,
    tail: () => Block,
  ) {
    this.core = core;
    this.keys = keys;
    this.loader = loader;
    this.tail = tail;
    this.compaction = new Compaction(core, loader, remover);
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
        if (this.wantsIndex() && !this.stopped) this.wakeAfter(indexDelayMs);
      });
  }

  /** A large one would be given up as soon as the stream changes, so it waits for the close. */
  private wantsIndex(): boolean {
    const { core } = this;
    return core.changes !== this.indexed && core.subjects.size <= subjectsAtOnceMax;
  }

  private async run(): Promise<void> {
    for (;;) {
      const block = this.stopped ? undefined : this.compaction.candidate(this.tail());
      if (block === undefined) break;
      try {
        if (!(await this.compaction.run(block))) break;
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
    if (!this.wantsIndex() || now - this.indexMs < indexDelayMs) return;
    this.indexMs = now;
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
