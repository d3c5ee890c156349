/**
 * `tnatsd backup create` pauses the consumers of mirrors and sources for a moment (cli/backup/copy-pause.ts). Such a pause is not a
 * setting of the consumer, so a snapshot leaves it out. It is recognized by its short time.
 */
import { parseRfc3339 } from '../../base/rfc3339.ts';
import type { ConsumerConfig } from '../config/consumer-config.ts';

/** A pause ends by itself this long after the command has last renewed it. */
export const backupPauseNs = 15_000_000_000n;

export function withoutBackupPause(config: ConsumerConfig, nowNs: bigint): ConsumerConfig {
  const untilNs = parseRfc3339(config.pause_until ?? '');
  if (config.ack_policy !== 'flow_control' || untilNs === undefined) return config;
  // The time comes from the clock of the consumer's leader, which may be ahead.
  return untilNs - nowNs > 2n * backupPauseNs ? config : { ...config, pause_until: undefined };
}
