/**
 * Hot: whether a stream may answer from its store (`tnatsd.read_consistency`). With strong reads only its leader does, and only when it
 * is sure that no other server has acknowledged a write. A stream without replicas is always sure.
 */

import { hasStrongReads } from '../../config/feature-keys.ts';
import type { StreamConfig } from '../../config/stream-config.ts';

interface StreamView {
  readonly config: StreamConfig;
  readonly leads: boolean;
  readonly replica: { passBarrier(read: (isCurrent: boolean) => void): void } | undefined;
}

export class StrongReads {
  /** Since the start of the server. */
  readonly counts = { passed: 0, refused: 0, waiting: 0 };
  private readonly stream: StreamView;
  private seen: StreamConfig | undefined = undefined;
  private isStrong = false;

  constructor(stream: StreamView) {
    this.stream = stream;
  }

  get isOn(): boolean {
    const { config } = this.stream;
    if (config !== this.seen) {
      this.seen = config;
      this.isStrong = hasStrongReads(config);
    }
    return this.isStrong;
  }

  /** `read` runs, perhaps at once. `isCurrent`: the store has every write that was acknowledged before this call. */
  pass(read: (isCurrent: boolean) => void): void {
    const { counts } = this;
    const { replica, leads } = this.stream;
    const counted = (isCurrent: boolean): void => {
      counts.waiting--;
      if (isCurrent) counts.passed++;
      else counts.refused++;
      read(isCurrent);
    };
    counts.waiting++;
    if (replica === undefined) counted(leads);
    else replica.passBarrier(counted);
  }
}
