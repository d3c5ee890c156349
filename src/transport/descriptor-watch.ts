/**
 * Notices that a process has no file descriptor left for another connection. The runtime tells nobody: it takes such connections and
 * closes them at once.
 *
 * A new descriptor is the lowest that is free. So only a connection that gets a higher one than ever, or the highest again, can have taken the
 * last, and only then one more is tried.
 */
import { closeSync, openSync } from 'node:fs';
import type { Socket } from 'node:net';
import type { Timer } from '../platform/clock.ts';
import { afterIfAlive } from '../platform/node/node-timers.ts';

/** How often it is told while it lasts. */
const everyMs = 60_000;

const noneLeft = new Set(['EMFILE', 'ENFILE']);

export class DescriptorWatch {
  private readonly onNoneLeft: () => void;
  private highest = 0;
  private again: Timer | undefined;

  constructor(onNoneLeft: () => void) {
    this.onNoneLeft = onNoneLeft;
  }

  onAccept(socket: Socket): void {
    const { _handle: handle } = socket as unknown as { _handle?: { fd?: number } | null };
    const fd = handle?.fd ?? -1;
    if (fd < this.highest) return;
    this.highest = fd;
    if (this.again === undefined) this.look();
  }

  private look(): void {
    this.again = undefined;
    if (!isExhausted()) return;
    this.onNoneLeft();
    this.again = afterIfAlive(everyMs, () => this.look());
  }

  close(): void {
    this.again?.clear();
  }
}

function isExhausted(): boolean {
  try {
    closeSync(openSync('/', 'r'));
    return false;
  } catch (error) {
    return noneLeft.has((error as NodeJS.ErrnoException).code ?? '');
  }
}
