/**
 * How often a connection is pinged and how long it may take to read, by its kind: routes, gateways and
 * leaf nodes have options of their own, and links between servers are watched more closely than clients.
 */
import type { Options, WriteTimeoutPolicy } from '../options/types.ts';
import { type ConnectionKind, connectionKinds } from './kinds.ts';

const { client, route, gateway, leaf } = connectionKinds;
const routePingMaxMs = 30_000;
const gatewayPingMaxMs = 15_000;

export interface Timing {
  readonly pingIntervalMs: number;
  /** The first ping measures the round trip. */
  readonly firstPingMs: number;
  readonly maxPingsOut: number;
  /** 0: it may take for ever. */
  readonly writeDeadlineNs: bigint;
  /** `retry`: who takes at least something may stay. */
  readonly writeTimeout: 'close' | 'retry';
}

const ms = (ns: bigint): number => Number(ns) / 1e6;

export function timingOf(kind: ConnectionKind, webSocket: boolean, options: Options): Timing {
  const { websocket } = options;
  const block = blockOf(kind, options);
  const ofWebSocket = webSocket ? websocket.pingIntervalNs : 0n;
  let interval = ms(ofWebSocket || block.pingIntervalNs || options.pingIntervalNs);
  if (kind === route) interval = Math.min(interval, routePingMaxMs);
  if (kind === gateway) interval = Math.min(interval, gatewayPingMaxMs);
  const first = options.disableShortFirstPing ? interval : kind === client ? 2000 : 1000;
  return {
    pingIntervalMs: interval,
    firstPingMs: Math.min(interval, first),
    maxPingsOut: block.maxPingsOut || options.maxPingsOut,
    writeDeadlineNs: block.writeDeadlineNs || options.writeDeadlineNs,
    writeTimeout: policyOf(block.writeTimeout, kind),
  };
}

function blockOf(kind: ConnectionKind, options: Options) {
  if (kind === route) return options.cluster;
  if (kind === gateway) return options.gateway;
  return kind === leaf ? options.leafNode : options;
}

/** Clients are closed, links between servers are kept, unless the option says otherwise. */
function policyOf(policy: WriteTimeoutPolicy, kind: ConnectionKind): 'close' | 'retry' {
  if (policy !== 'default') return policy;
  return kind === client ? 'close' : 'retry';
}
