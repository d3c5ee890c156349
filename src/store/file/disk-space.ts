/**
 * The free space of a server's disk, as its file stores see it. While it is short, they also compact blocks that are mostly
 * alive, and put nothing off. A compaction needs room for its new file, so one file holds that room back for all streams.
 */
import type { Clock } from '../../platform/clock.ts';
import type { Disk } from '../../platform/disk.ts';
import { DiskReserve } from './disk-reserve.ts';

/** This is more than a busy stream puts off, and more than is free when a member of a cluster begins to refuse messages. */
const shortBelowBytes = 64 << 20;
const measureEveryMs = 50;
const remindEveryMs = 1000;

export interface DiskSpaceParts {
  readonly disk: Disk;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  /** The store directory. */
  readonly directory: string;
  availableBytes(): number | undefined;
  /** Messages are refused for lack of space. A quota gives no earlier sign. */
  isFull(): boolean;
}

export class DiskSpace {
  readonly reserve: DiskReserve;
  /** The stores that are large enough to give space back. Each is called every second while space is short. */
  readonly watchers = new Set<() => void>();
  private readonly parts: DiskSpaceParts;
  private isLow = false;
  private measuredMs = Number.NEGATIVE_INFINITY;
  private remindedMs = Number.NEGATIVE_INFINITY;

  constructor(parts: DiskSpaceParts) {
    this.parts = parts;
    this.reserve = new DiskReserve(parts, 'reserve.0.tnatsd');
  }

  get isShort(): boolean {
    const { parts } = this;
    const nowMs = parts.clock.monotonicMs();
    if (nowMs - this.measuredMs >= measureEveryMs) {
      this.measuredMs = nowMs;
      this.isLow = (parts.availableBytes() ?? shortBelowBytes) < shortBelowBytes;
    }
    return this.isLow || parts.isFull();
  }

  /** The reserve for blocks of this size. On a tiny disk, a whole block would take the space that `max_file_store` leaves free. */
  reserveFor(blockBytes: number): number {
    const available = this.parts.availableBytes() ?? Number.POSITIVE_INFINITY;
    return Math.max(1, Math.min(blockBytes, Math.floor(available / 8)));
  }

  /** Call it a few times a second. */
  check(): void {
    const nowMs = this.parts.clock.monotonicMs();
    if (this.watchers.size === 0 || nowMs - this.remindedMs < remindEveryMs || !this.isShort)
      return;
    this.remindedMs = nowMs;
    for (const onShort of this.watchers) onShort();
  }
}
