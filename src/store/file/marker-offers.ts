/** Asks the owner of a store for the markers of subjects whose last message expires. See `StoreListener.stageMarker`. */
import type { StoreListener, StreamStore } from '../stream-store.ts';

type StoreView = Pick<StreamStore, 'tailSequence'> & { readonly listener: StoreListener };

export class MarkerOffers {
  /** The subjects of the messages whose expiry was staged since the last batch. */
  readonly expiring = new Set<string>();
  /** The subjects whose markers are in the batch under way. */
  private readonly staged = new Set<string>();
  private readonly store: StoreView;
  private readonly isEmpty: (subject: string) => boolean;

  /** `isEmpty` takes into account what is staged. */
  constructor(store: StoreView, isEmpty: (subject: string) => boolean) {
    this.store = store;
    this.isEmpty = isEmpty;
  }

  /** Returns whether markers were staged, which the batch then has to take. */
  beforeBatch(): boolean {
    const { store, expiring, staged } = this;
    if (expiring.size + staged.size === 0) return false;
    staged.clear();
    for (const subject of expiring) {
      const before = store.tailSequence;
      if (this.isEmpty(subject)) store.listener.stageMarker?.(subject);
      if (store.tailSequence > before) staged.add(subject);
    }
    expiring.clear();
    return staged.size > 0;
  }

  /** Takes the subjects that the batch has emptied out of the set. */
  afterBatch(emptied: Set<string>): void {
    for (const subject of emptied) {
      emptied.delete(subject);
      if (!this.staged.has(subject) && this.isEmpty(subject))
        this.store.listener.onMarkerDue(subject, 'MaxAge');
    }
  }
}
