/**
 * The start position of a mirror's or source's consumer shows its origin whether the copy is ahead, or has missed messages.
 */
import { neededFromKey } from '../config/source-name.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import type { ConsumerContext } from './consumer-context.ts';

type ConsumerView = Pick<ConsumerContext, 'config' | 'settings' | 'stream' | 'marks' | 'nowMs'>;

export function noteCopierStart({ config, settings, stream, marks, nowMs }: ConsumerView): void {
  const start = Number(config.metadata?.get(neededFromKey)) || Number(config.opt_start_seq ?? 0n);
  if (start === 0 || !(config.direct || config.sourcing) || !stream.leads) return;
  const { firstSequence, lastSequence } = stream.store.state();
  if (start > lastSequence + 1) marks.aheadMs = nowMs;
  // With a filter, nobody knows whether the removed messages were meant for this copy.
  if (start < firstSequence && !settings.filtered && losesToLimits(stream.config))
    marks.onMissed(firstSequence - start, nowMs);
}

/** Other streams remove messages only on purpose, or replace them with later ones. */
function losesToLimits(config: StreamConfig): boolean {
  if (config.retention !== 'limits' || config.max_msgs_per_subject > 0n) return false;
  const isBounded = config.max_msgs > 0n || config.max_bytes > 0n;
  return config.max_age > 0n || (isBounded && config.discard === 'old');
}
