/**
 * How much of a stream may wait in memory: first its publishers have to wait, then messages are refused. Only the connections of
 * clients wait. A route, gateway or leaf node connection carries the messages of others too, so it is never paused for one stream.
 */
import type { Connection } from '../../connection/connection.ts';
import type { Options } from '../../options/types.ts';
import type { StreamStore } from '../../store/stream-store.ts';

/** What waits in memory for the disk, when the configuration does not say. */
const bufferedMsgsMax = 100_000;
const bufferedBytesMax = 128 * 1024 * 1024;

export class BackPressure {
  private readonly maxMsgs: number;
  private readonly maxBytes: number;
  /** Publishers that read on after the next commit. */
  private readonly held = new Set<Connection>();

  constructor({ jetstream }: Options) {
    const { streamMaxBufferedMsgs: msgs, streamMaxBufferedSize: bytes } = jetstream;
    this.maxMsgs = msgs > 0 ? msgs : bufferedMsgsMax;
    this.maxBytes = bytes > 0n ? Number(bytes) : bufferedBytesMax;
  }

  /** Publishers should wait. */
  hasBackPressure(store: StreamStore): boolean {
    return store.stagedCount >= this.maxMsgs / 4 || store.stagedBytes >= this.maxBytes / 2;
  }

  /** What comes now is refused. `deferredMsgs`, `deferredBytes`: what is not staged yet. */
  isFull(store: StreamStore, deferredMsgs: number, deferredBytes: number): boolean {
    return (
      store.stagedCount + deferredMsgs >= this.maxMsgs ||
      store.stagedBytes + deferredBytes >= this.maxBytes
    );
  }

  /** The connection reads on after `release`. False: it waits already, or may not wait. */
  hold(connection: Connection): boolean {
    if (connection.link || this.held.has(connection)) return false;
    this.held.add(connection);
    connection.hold();
    return true;
  }

  release(): void {
    if (this.held.size === 0) return;
    const held = [...this.held];
    this.held.clear();
    for (const connection of held) connection.release();
  }
}
