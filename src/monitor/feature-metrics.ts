/**
 * The metrics in /metrics that only tnatsd has: order per key, dead letters, strong reads, declared streams, lost messages. Features that
 * are off have none.
 */
import type { HoldCounts } from '../deliver/holds.ts';
import type { Consumer } from '../jetstream/consumer/consumer.ts';
import type { DeclaredStatus } from '../jetstream/context/declared-status.ts';
import type { StrongReads } from '../jetstream/stream/direct/strong-reads.ts';
import type { Labels, MetricsText } from './metrics-text.ts';

export function addDeclared(
  text: MetricsText,
  declared: DeclaredStatus | undefined,
  labels: Labels,
): void {
  for (const [state, count] of Object.entries(declared?.counts ?? {}))
    text.add('tnatsd_declared_assets', count, [...labels, ['state', state]]);
}

/** It appears with the first backup that is reported to this server. */
export function addBackup(text: MetricsText, atMs: number | undefined, labels: Labels): void {
  if (atMs === undefined) return;
  text.add('tnatsd_backup_completed_timestamp_seconds', Math.floor(atMs / 1000), labels);
}

export function addHolds(text: MetricsText, counts: HoldCounts | undefined, labels: Labels): void {
  if (counts === undefined) return;
  for (const kind of ['held', 'refused', 'dropped'] as const)
    text.add(`tnatsd_handover_${kind}_total`, counts[kind], labels);
}

export function addStrongReads(
  text: MetricsText,
  { isOn, counts }: StrongReads,
  labels: Labels,
): void {
  if (!isOn) return;
  const name = 'tnatsd_stream_strong_reads';
  for (const result of ['passed', 'refused'] as const) {
    const own: Labels = [...labels, ['result', result]];
    text.add(`${name}_total`, counts[result], own);
  }
  text.add(`${name}_waiting`, counts.waiting, labels);
}

const lossNames = { missed: 'lost', givenUp: 'given_up', terminated: 'terminated' } as const;

/** Counted while this server is the leader. A counter appears with its first message. */
export function addConsumerLosses(text: MetricsText, { marks }: Consumer, labels: Labels): void {
  for (const kind of ['missed', 'givenUp', 'terminated'] as const) {
    const count = marks.totals[kind];
    if (count > 0) text.add(`tnatsd_consumer_${lossNames[kind]}_total`, count, labels);
  }
}

/** Only its leader has them. */
export function addConsumerFeatures(
  text: MetricsText,
  { leader, state }: Consumer,
  labels: Labels,
): void {
  const { order, deadLetters } = leader?.features ?? {};
  if (order !== undefined) {
    text.add('tnatsd_consumer_order_held', state.pending.unsent, labels);
    text.add('tnatsd_consumer_order_stalled', Number(order.isStalled), labels);
  }
  if (deadLetters === undefined) return;
  text.add('tnatsd_consumer_dead_letters_waiting', deadLetters.waitingCount, labels);
  for (const [reason, count] of Object.entries(deadLetters.stored)) {
    const own: Labels = [...labels, ['reason', reason]];
    text.add('tnatsd_consumer_dead_letters_total', count, own);
  }
}
