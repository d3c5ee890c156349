/** Asks the owner of a store for the markers of subjects whose last message expires. See `StoreListener.stageMarker`. */
import type { Staging } from './staging.ts';
import type { StoreCore } from './store-core.ts';

export class MarkerOffers {
  /** The subjects of the messages whose expiry was staged since the last batch. */
  readonly expiring = new Set<string>();
  /** The subjects whose markers are in the batch under way. */
  private readonly staged = new Set<string>();
  private readonly core: Pick<StoreCore, 'listener'>;
  private readonly staging: Pick<Staging, 'stream' | 'lastRecord'>;

  constructor(core: MarkerOffers['core'], staging: MarkerOffers['staging']) {
    this.core = core;
    this.staging = staging;
  }

  /** Returns whether markers were staged, which the batch then has to take. */
  beforeBatch(): boolean {
    const { core, staging, expiring, staged } = this;
    if (expiring.size + staged.size === 0) return false;
    staged.clear();
    for (const subject of expiring) {
      const before = staging.lastRecord;
      if (staging.stream.countOf(subject) === 0) core.listener.stageMarker?.(subject);
      if (staging.lastRecord > before) staged.add(subject);
    }
    expiring.clear();
    return staged.size > 0;
  }

  /** Takes the subjects that the batch has emptied out of the set. */
  afterBatch(emptied: Set<string>): void {
    for (const subject of emptied) {
      emptied.delete(subject);
      if (!this.staged.has(subject) && this.staging.stream.countOf(subject) === 0)
        this.core.listener.onMarkerDue(subject, 'MaxAge');
    }
  }
}
