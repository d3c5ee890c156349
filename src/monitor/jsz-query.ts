/** The arguments of /jsz. Only the monitoring port needs them, so they are loaded with it. */
import type { JszOptions } from './jsz.ts';
import type { Query } from './query.ts';

/** Reads the arguments in nats-server's order; throws BadArgumentError. */
export function jszOptions(query: Query): JszOptions {
  const accounts = query.bool('accounts');
  const streams = query.bool('streams');
  const consumers = query.bool('consumers');
  const directConsumers = query.bool('direct-consumers');
  const config = query.bool('config');
  const offset = query.int('offset');
  const limit = query.int('limit');
  const leaderOnly = query.bool('leader-only');
  const raft = query.bool('raft');
  const streamLeaderOnly = query.bool('stream-leader-only');
  return {
    account: query.text('acc'),
    accounts,
    streams,
    consumers,
    directConsumers,
    config,
    offset: Number(offset),
    limit: Number(limit),
    leaderOnly,
    raft,
    streamLeaderOnly,
  };
}
