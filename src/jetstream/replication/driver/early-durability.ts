/** The state that the groups of a server share for `durability: replicated`. */
import type { Logger } from '../../../platform/logger.ts';
import { EarlyLog, type EarlyLogParts } from '../../../store/raft/early-log.ts';

export interface EarlySetting {
  /** The identity of the machine's boot. */
  readonly boot: string;
  /** Whether the option is set. A reload may change that. */
  isOn(): boolean;
}

export class EarlyDurability {
  readonly log: EarlyLog;
  readonly setting: EarlySetting;
  /** How often a group that this server led has gone back to syncing, because a member was late. */
  fallbacks = 0;
  /** How many members are in an era. */
  eras = 0;
  /** How many groups it was elected to lead after all their members had lost power, and when that happened last. */
  possibleLosses: { groups: number; atMs: number } | undefined;
  private readonly logger: Logger;

  constructor(setting: EarlySetting, parts: Omit<EarlyLogParts, 'boot'>) {
    this.setting = setting;
    this.logger = parts.logger;
    this.log = new EarlyLog({ ...parts, boot: setting.boot });
  }

  reportPossibleLoss(group: string, nowMs: number): void {
    this.possibleLosses = { groups: (this.possibleLosses?.groups ?? 0) + 1, atMs: nowMs };
    this.logger.warn(
      `Raft group ${group} may have lost what was acknowledged just before a power failure, because no member is known to have synced it. ` +
        'The other replicas will copy this one. Check the newest messages with their publishers',
    );
  }
}
