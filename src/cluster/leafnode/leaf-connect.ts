/**
 * CONNECT of leaf nodes: nats-server's leafConnectInfo, members in its order, empty ones left out. What a peer
 * sends is not trusted: a member of a wrong type makes all of it invalid.
 */

import { parseObject } from '../../base/foreign-json.ts';
import { goJson } from '../../base/go-json.ts';

export interface LeafConnect {
  version: string;
  nkey: string;
  jwt: string;
  sig: string;
  user: string;
  pass: string;
  auth_token: string;
  server_id: string;
  domain: string;
  /** Of the server. */
  name: string;
  /** Who dials is the hub. */
  is_hub: boolean;
  cluster: string;
  headers: boolean;
  jetstream: boolean;
  /** What the hub must not send. */
  deny_pub: string[];
  /** No interest of other leaf nodes, please. */
  isolate: boolean;
  compress_mode: string;
  /** Only gateways that come to the wrong port send it. */
  gateway: string;
  /** The account at the end that dials. */
  remote_account: string;
  protocol: number;
  /** It wants the hub to hold messages during its handovers (cluster/holds/README.md). */
  tnatsd_holds: boolean;
  /** It wants the other end to pause the publishers of its slow streams. */
  tnatsd_brakes: boolean;
  /** It reads the field of INFO with this name. Only the previous release needs to be told. */
  tnatsd_orders: boolean;
  /** It is in the system account, and keeps its own JetStream whatever its domain is. Only the hub's log depends on this. */
  tnatsd_apart: boolean;
}

const empty: LeafConnect = {
  version: '',
  nkey: '',
  jwt: '',
  sig: '',
  user: '',
  pass: '',
  auth_token: '',
  server_id: '',
  domain: '',
  name: '',
  is_hub: false,
  cluster: '',
  headers: false,
  jetstream: false,
  deny_pub: [],
  isolate: false,
  compress_mode: '',
  gateway: '',
  remote_account: '',
  protocol: 0,
  tnatsd_holds: false,
  tnatsd_brakes: false,
  tnatsd_orders: false,
  tnatsd_apart: false,
};

const isEmpty = (value: unknown): boolean => !value || (Array.isArray(value) && value.length === 0);

export function encodeLeafConnect(connect: Partial<LeafConnect>): string {
  const ordered: Record<string, unknown> = {};
  for (const key of Object.keys(empty) as (keyof LeafConnect)[]) {
    if (!isEmpty(connect[key])) ordered[key] = connect[key];
  }
  return `CONNECT ${goJson(ordered)}\r\n`;
}

/** Undefined for what is no CONNECT. */
export function decodeLeafConnect(json: string): LeafConnect | undefined {
  const parsed = parseObject(json);
  if (parsed === undefined) return undefined;
  const connect: Record<string, unknown> = { ...empty };
  for (const key of Object.keys(empty) as (keyof LeafConnect)[]) {
    const value = Object.hasOwn(parsed, key) ? parsed[key] : undefined;
    if (value === undefined || value === null) continue;
    if (!isLike(value, empty[key])) return undefined;
    connect[key] = value;
  }
  return connect as unknown as LeafConnect;
}

function isLike(value: unknown, model: LeafConnect[keyof LeafConnect]): boolean {
  if (Array.isArray(model)) {
    return Array.isArray(value) && value.every((one) => typeof one === 'string');
  }
  if (typeof model === 'number') return Number.isSafeInteger(value);
  return typeof value === typeof model;
}
