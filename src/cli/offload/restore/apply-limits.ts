/** An object keeps the messages that were removed after its upload. This removes those again for which the stream itself gives the reason. */
import { millisOf } from '../../../base/nanos.ts';
import { headerValue } from '../../../deliver/message-header.ts';
import type { StreamConfig } from '../../../jetstream/config/stream-config.ts';
import { storeConfigOf } from '../../../jetstream/local/stream.ts';
import { digits } from '../../../monitor/findings/wording.ts';
import type { FileStreamStore } from '../../../store/file/file-store.ts';
import type { StoredMsg } from '../../../store/stored-msg.ts';
import type { PurgeRequest, StoreState } from '../../../store/stream-store.ts';
import { isLiteral } from '../../../subject/tokens.ts';
import type { CommandHost } from '../command-host.ts';
import { visitHeads } from './check-copy.ts';
import { withoutTotals } from './stream-copy.ts';

const advice = 'To restore it without max_age, max_msgs and max_bytes, use --no-limits.';

/** Removes the messages that later ones have replaced, by rollups or by the limit per subject. */
export async function removeReplaced(
  host: CommandHost,
  store: FileStreamStore,
  config: StreamConfig,
): Promise<void> {
  await store.updateConfig(storeConfigOf(withoutTotals(config)));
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

export function exceedsTotals({ msgs, bytes }: StoreState, config: StreamConfig): boolean {
  const { max_msgs, max_bytes } = config;
  return (max_msgs > 0n && msgs > max_msgs) || (max_bytes > 0n && bytes > max_bytes);
}

/** The time before which messages have expired, in nanoseconds. Undefined: they do not age. */
export function expiredBeforeNs({ max_age }: StreamConfig, nowNs: bigint): bigint | undefined {
  return max_age > 0n && max_age < nowNs ? nowNs - max_age : undefined;
}

/** Throws if the limits would remove messages that the operator expects to get back. */
export function refuseLoss(state: StoreState, config: StreamConfig, nowNs: bigint): void {
  if (state.msgs === 0) throw new Error('the objects have no message that can be restored');
  // Such a stream never removed its oldest messages. Deleted ones that have returned would now push them out.
  if (config.discard === 'new' && exceedsTotals(state, config))
    throw new Error(
      `with the deleted messages that have returned, the stream exceeds max_msgs or max_bytes, and would lose its oldest ones\n${advice}`,
    );
  const limitNs = expiredBeforeNs(config, nowNs);
  if (limitNs !== undefined && millisOf(state.lastTimeHi, state.lastTimeLo) < Number(limitNs) / 1e6)
    throw new Error(
      `all messages are older than max_age, so the server would remove them at its start\n${advice}`,
    );
}
