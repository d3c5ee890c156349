/**
 * The INFO line. Keys, their order and what is left out when empty follow nats-server's Info
 * struct; clients decide about TLS, authentication and features from it.
 */
import { goJson } from '../base/go-json.ts';
import { infoMembers } from './peer-info.ts';

/** Fields in wire order; undefined (or an empty list) is left out. */
export interface ServerInfo {
  server_id: string;
  server_name: string;
  version: string;
  proto: number;
  git_commit?: string | undefined;
  go: string;
  host: string;
  port: number;
  headers: boolean;
  auth_required?: true | undefined;
  tls_required?: true | undefined;
  tls_verify?: true | undefined;
  tls_available?: true | undefined;
  max_payload: number;
  jetstream?: true | undefined;
  ip?: string | undefined;
  client_id?: number | undefined;
  client_ip?: string | undefined;
  nonce?: string | undefined;
  cluster?: string | undefined;
  cluster_dynamic?: true | undefined;
  domain?: string | undefined;
  connect_urls?: string[] | undefined;
  ws_connect_urls?: string[] | undefined;
  ldm?: true | undefined;
  compression?: string | undefined;
  connect_info?: true | undefined;
  remote_account?: string | undefined;
  acc_is_sys?: true | undefined;
  api_lvl?: number | undefined;
  xkey?: string | undefined;
}

/** `INFO {json} \r\n`: nats-server joins the parts with blanks, hence the one before CRLF. */
export function encodeInfo(info: ServerInfo): string {
  const ordered: Record<string, unknown> = {};
  for (const [key] of infoMembers) {
    const value = info[key as keyof ServerInfo];
    if (value === undefined || (Array.isArray(value) && value.length === 0)) continue;
    ordered[key] = value;
  }
  return `INFO ${goJson(ordered)} \r\n`;
}
