/** How much of a stream may wait for the disk: first publishers have to wait, then messages are refused. */
import type { Connection } from '../../connection/connection.ts';
import type { Options } from '../../options/types.ts';
import type { Timer, Timers } from '../../platform/clock.ts';
import type { StreamStore } from '../../store/stream-store.ts';

/** What waits in memory for the disk, when the configuration does not say. */
const bufferedMsgsMax = 100_000;
const bufferedBytesMax = 128 * 1024 * 1024;
/** While offloading has to catch up, publishers read once in this time. */
const offloadPauseMs = 50;

export class BackPressure {
  private readonly maxMsgs: number;
  private readonly maxBytes: number;
  /** Publishers that read on after the next commit. */
  private readonly held = new Set<Connection>();
  private readonly timers: Timers;
  private isPaced = false;
  private pause: Timer | undefined = undefined;

  constructor({ jetstream }: Options, timers: Timers) {
    this.timers = timers;
    const { streamMaxBufferedMsgs: msgs, streamMaxBufferedSize: bytes } = jetstream;
    this.maxMsgs = msgs > 0 ? msgs : bufferedMsgsMax;
    this.maxBytes = bytes > 0n ? Number(bytes) : bufferedBytesMax;
  }

  /** Publishers should wait. */
  hasBackPressure(store: StreamStore): boolean {
    return (
      this.isPaced ||
      store.stagedCount >= this.maxMsgs / 4 ||
      store.stagedBytes >= this.maxBytes / 2
    );
  }

  /** What comes now is refused. `deferredMsgs`, `deferredBytes`: what is not staged yet. */
  isFull(store: StreamStore, deferredMsgs: number, deferredBytes: number): boolean {
    return (
      store.stagedCount + deferredMsgs >= this.maxMsgs ||
      store.stagedBytes + deferredBytes >= this.maxBytes
    );
  }

  /** The connection reads on after `release`. */
  hold(connection: Connection): void {
    if (this.held.has(connection)) return;
    this.held.add(connection);
    connection.hold();
    if (this.isPaced) this.pause ??= this.timers.after(offloadPauseMs, () => this.release());
  }

  /** `isOffloadBehind`: the disk would fill up faster than offloading frees it, so publishers wait a little longer. */
  onCommitted(isOffloadBehind: boolean): void {
    this.isPaced = isOffloadBehind;
    if (!isOffloadBehind || this.pause === undefined) this.release();
  }

  release(): void {
    this.pause?.clear();
    this.pause = undefined;
    if (this.held.size === 0) return;
    const held = [...this.held];
    this.held.clear();
    for (const connection of held) connection.release();
  }
}
