/**
 * Hot: how much of a stream may wait in memory. First its publishers have to wait, then messages are refused. Only the connections of
 * clients wait. A route, gateway or leaf node connection carries the messages of others too, so it is never paused for one stream.
 * Instead, the other servers of the cluster are asked to pause their clients that publish there (cluster/holds/brakes.ts).
 */
import type { Connection } from '../../connection/connection.ts';
import { brakeMs } from '../../deliver/holds.ts';
import type { Options } from '../../options/types.ts';
import type { Timer, Timers } from '../../platform/clock.ts';
import type { StreamStore } from '../../store/stream-store.ts';

type Staged = Pick<StreamStore, 'stagedCount' | 'stagedBytes'>;

export interface PressureParts {
  readonly timers: Timers;
  /** Whether publishers should wait now, also for another reason than the disk. */
  isPressed(areDistant: boolean): boolean;
  brakeOtherServers(isOn: boolean): void;
}

/** What waits in memory for the disk, when the configuration does not say. */
const bufferedMsgsMax = 500_000;
const bufferedBytesMax = 128 * 1024 * 1024;
/** Clients wait long before that. The rest is for what is on its way through other servers. */
const pausingMsgsMax = 25_000;

export class BackPressure {
  private readonly maxMsgs: number;
  private readonly pausingMsgs: number;
  private readonly maxBytes: number;
  private readonly parts: PressureParts;
  /** Publishers that read on after the next commit. */
  private readonly held = new Set<Connection>();
  private braking: Timer | undefined = undefined;

  constructor({ jetstream }: Options, parts: PressureParts) {
    const { streamMaxBufferedMsgs: msgs, streamMaxBufferedSize: bytes } = jetstream;
    this.parts = parts;
    this.maxMsgs = msgs > 0 ? msgs : bufferedMsgsMax;
    this.pausingMsgs = Math.min(this.maxMsgs / 4, pausingMsgsMax);
    this.maxBytes = bytes > 0n ? Number(bytes) : bufferedBytesMax;
  }

  /** Publishers should wait. Those on other servers take longer to stop, so they begin earlier. */
  hasBackPressure({ stagedCount, stagedBytes }: Staged, areDistant: boolean): boolean {
    return stagedCount >= this.pausingMsgs || stagedBytes >= this.maxBytes / (areDistant ? 4 : 2);
  }

  /** What comes now is refused. `deferredMsgs`, `deferredBytes`: what is not staged yet. */
  isFull(store: Staged, deferredMsgs: number, deferredBytes: number): boolean {
    return (
      store.stagedCount + deferredMsgs >= this.maxMsgs ||
      store.stagedBytes + deferredBytes >= this.maxBytes
    );
  }

  /** A client reads on after `release`. False: it waits already, or it is no client. */
  hold(connection: Connection): boolean {
    if (connection.link) this.braking ??= this.parts.timers.after(0, () => this.brake());
    if (connection.link || this.held.has(connection)) return false;
    this.held.add(connection);
    connection.hold();
    return true;
  }

  private brake(): void {
    const { parts } = this;
    const isOn = parts.isPressed(true);
    parts.brakeOtherServers(isOn);
    this.braking = isOn ? parts.timers.after(brakeMs / 10, () => this.brake()) : undefined;
  }

  release(): void {
    if (this.held.size === 0) return;
    const held = [...this.held];
    this.held.clear();
    for (const connection of held) connection.release();
  }

  stop(): void {
    this.braking?.clear();
    this.braking = undefined;
    this.release();
  }
}
