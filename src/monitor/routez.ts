/** /routez: the connections to the other servers of the cluster, and what may go over them. */

import { type JsonList, utf8FromLatin1 } from '../base/go-json.ts';
import { jsonList } from '../base/json-pieces.ts';
import { omitEmpty } from '../base/omit-empty.ts';
import type { Connection } from '../connection/connection.ts';
import type { SubjectPermission } from '../options/types.ts';
import type { Subscription } from '../subject/subscription.ts';
import type { MonitorContext } from './context.ts';
import type { SubsChoice } from './query.ts';
import { buildSubDetail } from './sub-detail.ts';
import { rttText, timeText, uptimeText } from './time-text.ts';

export interface PermissionDocument {
  allow: string[] | undefined;
  deny: string[] | undefined;
}

/** What a connection itself does not know. */
export interface RouteFacts {
  readonly connection: Connection;
  /** This side dialled. */
  readonly solicited: boolean;
  /** `routes` name the other server. */
  readonly configured: boolean;
  /** The only account that it carries; empty: others. */
  readonly accountName: string;
  /** As agreed. */
  readonly compression: string;
  /** What the other server says that it takes and gives. */
  readonly import: Partial<SubjectPermission> | undefined;
  readonly export: Partial<SubjectPermission> | undefined;
}

export interface RouteInfo {
  rid: number;
  remote_id: string;
  remote_name: string;
  did_solicit: boolean;
  is_configured: boolean;
  ip: string;
  port: number;
  start: string;
  last_activity: string;
  rtt: string;
  uptime: string;
  idle: string;
  import: PermissionDocument | undefined;
  export: PermissionDocument | undefined;
  pending_size: number;
  in_msgs: number;
  out_msgs: number;
  in_bytes: number;
  out_bytes: number;
  subscriptions: number;
  subscriptions_list: JsonList | undefined;
  subscriptions_list_detail: JsonList | undefined;
  account: string | undefined;
  compression: string | undefined;
}

export interface Routez {
  server_id: string;
  server_name: string;
  now: string;
  import: PermissionDocument | undefined;
  export: PermissionDocument | undefined;
  num_routes: number;
  routes: RouteInfo[];
}

const plain: SubsChoice = { subs: false, detail: false };

export function buildRoutez(context: MonitorContext, options = plain): Routez {
  const { server_id, server_name } = context.info();
  const permissions = context.options.cluster.permissions;
  const nowMs = context.clock.nowMs();
  const routes = Array.from(context.routes?.() ?? [], (route) => routeInfo(route, nowMs, options));
  return {
    server_id,
    server_name,
    now: timeText(nowMs),
    import: permissionDocument(permissions?.import),
    export: permissionDocument(permissions?.export),
    num_routes: routes.length,
    routes,
  };
}

function routeInfo(route: RouteFacts, nowMs: number, options: SubsChoice): RouteInfo {
  const { connection } = route;
  const { link, startMs, lastActivityMs, subs } = connection;
  return {
    rid: connection.id,
    remote_id: link?.remoteId ?? '',
    remote_name: link?.remoteName ?? '',
    did_solicit: route.solicited,
    is_configured: route.configured,
    ip: connection.remoteHost,
    port: connection.remotePort,
    start: timeText(startMs),
    last_activity: timeText(lastActivityMs),
    rtt: rttText(connection.rttMs),
    uptime: uptimeText(nowMs - startMs),
    idle: uptimeText(nowMs - lastActivityMs),
    import: permissionDocument(route.import),
    export: permissionDocument(route.export),
    pending_size: connection.outbound.pendingBytes,
    in_msgs: connection.inMsgs,
    out_msgs: connection.outMsgs,
    in_bytes: connection.inBytes,
    out_bytes: connection.outBytes,
    subscriptions: subs.size,
    ...subscriptionLists(route, options),
    account: omitEmpty(route.accountName),
    compression: omitEmpty(route.compression),
  };
}

/** Interest as the line that told it: `R` or `L` with its origin, account, subject, queue group. */
function toldAs({ sid, subject, queue, leaf, origin }: Subscription, pinned: string): string {
  const account = pinned === '' ? sid.split(' ')[1]! : '';
  const words = [leaf ? `L ${origin || '_'}` : 'R', account, subject, queue];
  return words.filter((word) => word !== '').join(' ');
}

function subscriptionLists(
  { connection, accountName }: RouteFacts,
  { subs: plain, detail }: SubsChoice,
) {
  const { id: cid, subs } = connection;
  const list = plain || detail ? subs.toArray() : [];
  const detailOf = (sub: Subscription) => {
    const { subject, queue, max, delivered: msgs } = sub;
    const sid = toldAs(sub, accountName);
    return buildSubDetail({ subject, queue, sid, msgs, max }, cid, undefined);
  };
  return {
    subscriptions_list: detail
      ? undefined
      : jsonList(list, ({ subject }) => utf8FromLatin1(subject)),
    subscriptions_list_detail: detail ? jsonList(list, detailOf) : undefined,
  };
}

function permissionDocument(
  rule: Partial<SubjectPermission> | undefined,
): PermissionDocument | undefined {
  if (rule === undefined) return undefined;
  return { allow: omitEmpty(rule.allow ?? []), deny: omitEmpty(rule.deny ?? []) };
}
