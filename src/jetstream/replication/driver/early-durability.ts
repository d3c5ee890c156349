/** The state that the groups of a server share for `durability: replicated`. */
import type { Chore } from '../../../platform/chore.ts';
import type { Clock } from '../../../platform/clock.ts';
import { wipeChore } from '../../../store/commit/wipe-chore.ts';
import { EarlyLog, type EarlyLogParts } from '../../../store/raft/early-log.ts';

export interface EarlySetting {
  /** Names the boot of the machine and the mount of the store, as `cacheIdOf` joins them. */
  readonly boot: string;
  /** Whether the option is set. A reload may change that. */
  isOn(): boolean;
}

export class EarlyDurability {
  readonly log: EarlyLog;
  /** Woken by an erasure. */
  readonly wipes: Chore;
  readonly setting: EarlySetting;
  /** How often a group that this server led has gone back to syncing, because a member was late. */
  fallbacks = 0;
  /** How many members are in an era. */
  eras = 0;

  constructor(setting: EarlySetting, parts: Omit<EarlyLogParts, 'boot'> & { clock: Clock }) {
    this.setting = setting;
    this.log = new EarlyLog({ ...parts, boot: setting.boot });
    this.wipes = wipeChore(parts, 'the early log', () => this.log.wipe());
  }
}
