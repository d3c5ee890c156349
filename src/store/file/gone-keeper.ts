/** Writes the file of gone messages (gone-file.ts) when a rebuild could otherwise bring back what limits took. */
import { storeNames } from '../format/meta-files.ts';
import { encodeGone, GoneMessages, goneName } from './gone-file.ts';
import type { LimitFloors } from './limit-floors.ts';
import type { Staging } from './staging.ts';
import type { StoreCore } from './store-core.ts';

export class GoneKeeper {
  private readonly core: StoreCore;
  private readonly staging: Staging;
  private readonly floors: LimitFloors;
  /** Messages were missing when the store was opened, and limits may have taken them. */
  private readonly hadGaps: boolean;
  /** How many removals the file knows of. */
  private saved: number;

  constructor(core: StoreCore, staging: Staging, floors: LimitFloors) {
    this.core = core;
    this.staging = staging;
    this.floors = floors;
    this.hadGaps = core.lastSequence > core.msgs;
    this.saved = this.hadGaps ? -1 : 0;
  }

  /** A file that has outlived the last messages must not speak of those that get their sequences. */
  async begin(): Promise<void> {
    const { core } = this;
    const { mode, afterCrash } = core.parts.committer;
    const mayBeAhead = !core.rebuilt && afterCrash && mode === 'interval';
    const through = mayBeAhead ? (await GoneMessages.read(core.parts)).through : core.goneThrough;
    if (through > core.lastSequence) await this.save();
  }

  /** Dead records or tombstones are about to be dropped, while older blocks stay. False: the disk refused the file. */
  async beforeDropping(): Promise<boolean> {
    const { core, floors } = this;
    const { maxMsgs, maxBytes, maxMsgsPerSubject } = core.config;
    const isLimited = maxMsgs > 0 || maxBytes > 0 || maxMsgsPerSubject > 0;
    if (!isLimited || floors.removals === this.saved || core.closed) return true;
    return (floors.taken === 0 && !this.hadGaps) || this.save();
  }

  /** False: the disk refused it. */
  async save(): Promise<boolean> {
    const { core, staging, floors } = this;
    const path = `${core.parts.path}/${storeNames.messages}/${goneName}`;
    const done = staging.act(() => {});
    let known = this.saved;
    staging.collectWith((batch) => {
      known = floors.removals;
      batch.replace(path, encodeGone(core));
    });
    try {
      await done;
    } catch {
      return false;
    }
    this.saved = known;
    return true;
  }
}
