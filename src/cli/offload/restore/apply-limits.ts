/** The objects may have messages that were removed after the last record. This removes those again for which the stream itself gives the reason. */

import { millisOf } from '../../../base/nanos.ts';
import { headerValue } from '../../../deliver/message-header.ts';
import type { StreamConfig } from '../../../jetstream/config/stream-config.ts';
import { storeConfigOf } from '../../../jetstream/local/stream.ts';
import { digits } from '../../../monitor/findings/wording.ts';
import type { FileStreamStore } from '../../../store/file/file-store.ts';
import type { RangeSet } from '../../../store/range-set.ts';
import type { StoredMsg } from '../../../store/stored-msg.ts';
import type { PurgeRequest, StoreState } from '../../../store/stream-store.ts';
import { isLiteral } from '../../../subject/tokens.ts';
import type { CommandHost } from '../command-host.ts';
import { visitHeads } from './check-copy.ts';
import { withoutRiskyLimits } from './stream-copy.ts';

const advice = 'To restore it without these limits, use --no-limits.';

/** Removes the old values that the record has kept in case their successors were never uploaded, where those are there. */
export async function removeSuperseded(
  host: CommandHost,
  store: FileStreamStore,
  replaced: RangeSet,
): Promise<void> {
  const visit = (msg: StoredMsg): void => {
    if (replaced.has(msg.sequence) && store.countOf(msg.subject()) > 1)
      store.stageRemove(msg.sequence, 'delete');
  };
  await visitHeads(host, store, visit, () => store.settled());
  await store.settled();
}

/** Removes the messages that later ones have replaced, by rollups or by the limit per subject. */
export async function removeReplaced(
  host: CommandHost,
  store: FileStreamStore,
  config: StreamConfig,
): Promise<void> {
  await store.updateConfig(storeConfigOf(withoutRiskyLimits(config)));
  await store.settled();
  if (!config.allow_rollup_hdrs) return;
  const due = new Map<string, PurgeRequest>();
  const visit = (msg: StoredMsg): void => {
    const filter = rollupFilterOf(msg);
    if (filter === undefined || (filter !== '' && store.countOf(filter) < 2)) return;
    due.set(filter, { filter, below: msg.sequence, keep: 0 });
  };
  const purge = async (): Promise<void> => {
    await Promise.all([...due.values()].map((request) => store.purge(request)));
    due.clear();
  };
  await visitHeads(host, store, visit, (visited) => {
    host.showProgress(`Applying rollups, at message ${digits(visited)}`);
    return purge();
  });
  await purge();
}

/** Empty for a rollup of the whole stream, and undefined for a message that is no rollup. */
function rollupFilterOf(msg: StoredMsg): string | undefined {
  const header = msg.header();
  const rollup = header && headerValue(header, 'Nats-Rollup')?.toLowerCase();
  if (rollup === 'all') return '';
  return rollup === 'sub' && isLiteral(msg.subject()) ? msg.subject() : undefined;
}

/** The name of a limit that would remove messages. */
export function exceededLimit(store: FileStreamStore, config: StreamConfig): string | undefined {
  const { max_msgs, max_bytes, max_msgs_per_subject: perSubject } = config;
  const { msgs, bytes } = store.state();
  if (max_msgs > 0n && msgs > max_msgs) return 'max_msgs';
  if (max_bytes > 0n && bytes > max_bytes) return 'max_bytes';
  return perSubject > 0n && store.offload.mostOfSubject() > perSubject
    ? 'max_msgs_per_subject'
    : undefined;
}

export const exceededText = (limit: string): string =>
  `removed messages have returned, so the stream exceeds ${limit} and would lose its oldest messages, which it may still have had\n${advice} If only the limits ever removed its messages, use --apply-limits.`;

/** The time before which messages have expired, in nanoseconds. Undefined: they do not age. */
export function expiredBeforeNs({ max_age }: StreamConfig, nowNs: bigint): bigint | undefined {
  return max_age > 0n && max_age < nowNs ? nowNs - max_age : undefined;
}

/** Throws if the stream would be empty. */
export function refuseLoss(state: StoreState, config: StreamConfig, nowNs: bigint): void {
  if (state.msgs === 0) throw new Error('the objects have no message that can be restored');
  const limitNs = expiredBeforeNs(config, nowNs);
  if (limitNs !== undefined && millisOf(state.lastTimeHi, state.lastTimeLo) < Number(limitNs) / 1e6)
    throw new Error(
      `all messages are older than max_age, so the server would remove them at its start\n${advice}`,
    );
}
