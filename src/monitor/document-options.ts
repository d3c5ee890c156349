/** The arguments of /connz, /subsz and /jsz. Only the monitoring port needs them, so they are loaded with it. */

import type { ConnzOptions } from './connz.ts';
import type { JszOptions } from './jsz.ts';
import type { Query } from './query.ts';
import type { SubszOptions } from './subsz.ts';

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

/** Throws BadArgumentError. */
export function connzOptions(query: Query): ConnzOptions {
  return {
    sort: query.text('sort'),
    auth: query.bool('auth'),
    ...query.subs(),
    offset: query.int('offset'),
    limit: query.int('limit'),
    cid: query.uint('cid'),
    state: query.state(),
    user: query.text('user'),
    account: query.text('acc'),
    mqttClient: query.text('mqtt_client'),
    filterSubject: '',
  };
}

/** Throws BadArgumentError. */
export function subszOptions(query: Query): SubszOptions {
  return {
    subs: query.bool('subs'),
    offset: query.int('offset'),
    limit: query.int('limit'),
    test: query.latin1('test'),
    account: query.text('acc'),
  };
}
