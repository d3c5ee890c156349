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
  const help = 'Declared streams and consumers, as found at the last start or reload';
  for (const [state, count] of Object.entries(declared?.counts ?? {}))
    text.add('tnatsd_declared_assets', 'gauge', help, count, [...labels, ['state', state]]);
}

/** It appears with the first backup that is reported to this server after its start. */
export function addBackup(text: MetricsText, atMs: number | undefined, labels: Labels): void {
  if (atMs === undefined) return;
  const help = 'When the last complete backup of the account ended, in seconds since 1970';
  text.add(
    'tnatsd_backup_completed_timestamp_seconds',
    'gauge',
    help,
    Math.floor(atMs / 1000),
    labels,
  );
}

const holdHelp = {
  held: 'Messages that have waited on this server for a new leader',
  refused: 'Requests that were refused because they could not wait any longer for a new leader',
  dropped: 'Messages without a reply subject that could not wait any longer for a new leader',
} as const;

export function addHolds(text: MetricsText, counts: HoldCounts | undefined, labels: Labels): void {
  if (counts === undefined) return;
  for (const kind of ['held', 'refused', 'dropped'] as const)
    text.add(`tnatsd_handover_${kind}_total`, 'counter', holdHelp[kind], counts[kind], labels);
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
    text.add(`${name}_total`, 'counter', 'Strong reads on this server', counts[result], own);
  }
  text.add(
    `${name}_waiting`,
    'gauge',
    'Strong reads that are waiting for a majority',
    counts.waiting,
    labels,
  );
}

const lossHelp = {
  missed: [
    'lost',
    'Messages that limits of the stream removed before the consumer had finished them',
  ],
  givenUp: ['given_up', 'Messages that reached max_deliver'],
  terminated: ['terminated', 'Messages that a client terminated'],
} as const;

/** Counted while this server is the leader. A counter appears with its first message. */
export function addConsumerLosses(text: MetricsText, { marks }: Consumer, labels: Labels): void {
  for (const kind of ['missed', 'givenUp', 'terminated'] as const) {
    const [name, help] = lossHelp[kind];
    const count = marks.totals[kind];
    if (count > 0) text.add(`tnatsd_consumer_${name}_total`, 'counter', help, count, labels);
  }
}

/** Only its leader has them. */
export function addConsumerFeatures(
  text: MetricsText,
  { leader, state }: Consumer,
  labels: Labels,
): void {
  const { order, deadLetters } = leader?.features ?? {};
  const gauge = (name: string, help: string, value: number): void =>
    text.add(`tnatsd_consumer_${name}`, 'gauge', help, value, labels);
  if (order !== undefined) {
    gauge(
      'order_held',
      'Messages that are waiting for an earlier message with the same key',
      state.pending.unsent,
    );
    gauge(
      'order_stalled',
      'Whether the consumer has stopped reading because it cannot hold back more messages',
      Number(order.isStalled),
    );
  }
  if (deadLetters === undefined) return;
  gauge('dead_letters_waiting', 'Dead letters that are not stored yet', deadLetters.waitingCount);
  for (const [reason, count] of Object.entries(deadLetters.stored)) {
    const own: Labels = [...labels, ['reason', reason]];
    text.add(
      'tnatsd_consumer_dead_letters_total',
      'counter',
      'Dead letters that this leader has stored',
      count,
      own,
    );
  }
}
