/**
 * INFO as servers tell it each other: one struct for routes, gateways and leaf nodes, of which each kind
 * fills its part. Keys, their order and what is left out when empty follow nats-server's Info struct. What a
 * peer sends is not trusted: members of a wrong type make the whole INFO invalid, unknown ones are ignored.
 */

import { isObject, isTexts, parseObject } from '../base/foreign-json.ts';
import { goJson } from '../base/go-json.ts';
import type { ServerInfo } from './info.ts';

export interface SubjectRule {
  allow?: string[] | undefined;
  deny?: string[] | undefined;
}

export interface PeerInfo extends ServerInfo {
  // Routes
  import?: SubjectRule | undefined;
  export?: SubjectRule | undefined;
  lnoc?: true | undefined;
  lnocu?: true | undefined;
  ln?: true | undefined;
  info_on_connect?: true | undefined;
  route_pool_size?: number | undefined;
  route_pool_idx?: number | undefined;
  route_account?: string | undefined;
  route_acc_add_reqid?: string | undefined;
  gossip_mode?: number | undefined;
  // Gateways
  gateway?: string | undefined;
  gateway_urls?: string[] | undefined;
  gateway_url?: string | undefined;
  gateway_cmd?: number | undefined;
  /** Base64. */
  gateway_cmd_payload?: string | undefined;
  gateway_nrp?: true | undefined;
  gateway_iom?: true | undefined;
  /** Of routes and gateways: the server has the option `sender_header`. */
  tnatsd_sender?: true | undefined;
  /** The server takes a new password on an open connection (cluster/peer-claims.ts). */
  tnatsd_relogin?: true | undefined;
  // Leaf nodes
  leafnode_urls?: string[] | undefined;
  /** Orders for publishers (cluster/holds/README.md). In a handshake it is empty, and says that the server reads this field. */
  tnatsd_orders?: object | undefined;
  /** The server that was dialled follows orders to pause publishers too. */
  tnatsd_brakes?: true | undefined;
  /** The server knows holds. */
  tnatsd_holds?: true | undefined;
  // A brake as the previous release may write it; only read.
  tnatsd_brake?: string | undefined;
  tnatsd_brake_subjects?: readonly string[] | undefined;
  tnatsd_brake_urgent?: true | undefined;
}

type Kind = 'text' | 'number' | 'flag' | 'texts' | 'rule' | 'object';

/** In wire order. The members up to max_payload are always there. */
export const infoMembers: readonly (readonly [keyof PeerInfo, Kind, 'always'?])[] = [
  ['server_id', 'text', 'always'],
  ['server_name', 'text', 'always'],
  ['version', 'text', 'always'],
  ['proto', 'number', 'always'],
  ['git_commit', 'text'],
  ['go', 'text', 'always'],
  ['host', 'text', 'always'],
  ['port', 'number', 'always'],
  ['headers', 'flag', 'always'],
  ['auth_required', 'flag'],
  ['tls_required', 'flag'],
  ['tls_verify', 'flag'],
  ['tls_available', 'flag'],
  ['max_payload', 'number', 'always'],
  ['jetstream', 'flag'],
  ['ip', 'text'],
  ['client_id', 'number'],
  ['client_ip', 'text'],
  ['nonce', 'text'],
  ['cluster', 'text'],
  ['cluster_dynamic', 'flag'],
  ['domain', 'text'],
  ['connect_urls', 'texts'],
  ['ws_connect_urls', 'texts'],
  ['ldm', 'flag'],
  ['compression', 'text'],
  ['connect_info', 'flag'],
  ['remote_account', 'text'],
  ['acc_is_sys', 'flag'],
  ['api_lvl', 'number'],
  ['import', 'rule'],
  ['export', 'rule'],
  ['lnoc', 'flag'],
  ['lnocu', 'flag'],
  ['ln', 'flag'],
  ['info_on_connect', 'flag'],
  ['route_pool_size', 'number'],
  ['route_pool_idx', 'number'],
  ['route_account', 'text'],
  ['route_acc_add_reqid', 'text'],
  ['gossip_mode', 'number'],
  ['gateway', 'text'],
  ['gateway_urls', 'texts'],
  ['gateway_url', 'text'],
  ['gateway_cmd', 'number'],
  ['gateway_cmd_payload', 'text'],
  ['gateway_nrp', 'flag'],
  ['gateway_iom', 'flag'],
  ['leafnode_urls', 'texts'],
  ['xkey', 'text'],
  ['tnatsd_sender', 'flag'],
  ['tnatsd_relogin', 'flag'],
  ['tnatsd_brake', 'text'],
  ['tnatsd_brake_subjects', 'texts'],
  ['tnatsd_brake_urgent', 'flag'],
  ['tnatsd_brakes', 'flag'],
  ['tnatsd_holds', 'flag'],
  ['tnatsd_orders', 'object'],
];

/** A line that is too long would close the connection. So this splits the texts, and leaves out one that does not fit by itself. */
export function textsInParts(texts: readonly string[], bytesMax: number): string[][] {
  const parts: string[][] = [];
  let left = 0;
  for (const text of texts) {
    const bytes = Buffer.byteLength(goJson(text)) + 1;
    if (bytes > bytesMax) continue;
    if (bytes > left) {
      parts.push([]);
      left = bytesMax;
    }
    parts.at(-1)!.push(text);
    left -= bytes;
  }
  return parts;
}

const zero = {
  text: '',
  number: 0,
  flag: false,
  texts: [],
  rule: undefined,
  object: undefined,
} as const;

function isEmpty(value: unknown): boolean {
  return !value || (Array.isArray(value) && value.length === 0);
}

/** `INFO {json}` CRLF; `blank` puts one before the end, as nats-server does in its first INFO. */
export function encodePeerInfo(info: Partial<PeerInfo>, blank = true): string {
  const ordered: Record<string, unknown> = {};
  for (const [key, kind, always] of infoMembers) {
    const value = info[key];
    // An empty list of these takes back the earlier ones.
    if (key === 'leafnode_urls' ? value !== undefined : !isEmpty(value)) ordered[key] = value;
    else if (always !== undefined) ordered[key] = zero[kind];
  }
  return `INFO ${goJson(ordered)}${blank ? ' ' : ''}\r\n`;
}

const checks: Record<Kind, (value: unknown) => boolean> = {
  text: (value) => typeof value === 'string',
  number: (value) => Number.isSafeInteger(value),
  flag: (value) => typeof value === 'boolean',
  texts: isTexts,
  object: isObject,
  rule: (value) => {
    if (!isObject(value)) return false;
    const { allow, deny } = value as SubjectRule;
    return (allow == null || isTexts(allow)) && (deny == null || isTexts(deny));
  },
};

/** Undefined for what is no INFO. */
export function decodePeerInfo(json: string): PeerInfo | undefined {
  const parsed = parseObject(json);
  if (parsed === undefined) return undefined;
  const info: Record<string, unknown> = {};
  for (const [key, kind, always] of infoMembers) {
    const value = Object.hasOwn(parsed, key) ? parsed[key] : undefined;
    if (value === undefined || value === null) {
      if (always !== undefined) info[key] = zero[kind];
    } else if (!checks[kind](value)) return undefined;
    else if (value !== false || always !== undefined) info[key] = value;
  }
  return info as unknown as PeerInfo;
}
