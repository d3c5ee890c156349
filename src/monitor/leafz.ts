/** /leafz: leaf nodes of this server, and the hubs that it is a leaf node of. */

import { type JsonList, utf8FromLatin1 } from '../base/go-json.ts';
import { jsonList } from '../base/json-pieces.ts';
import { omitEmpty } from '../base/omit-empty.ts';
import type { Connection } from '../connection/connection.ts';
import type { MonitorContext } from './context.ts';
import { rttText, timeText } from './time-text.ts';

/** What a connection itself does not know. */
export interface LeafNodeFacts {
  readonly connection: Connection;
  readonly isolated: boolean;
  /** As agreed. */
  readonly compression: string;
}

export interface LeafzOptions {
  /** With subjects. */
  readonly subs: boolean;
  /** Only those of this account; empty: all. */
  readonly account: string;
}

export interface LeafInfo {
  id: number;
  name: string;
  is_spoke: boolean;
  is_isolated: boolean | undefined;
  account: string;
  ip: string;
  port: number;
  rtt: string | undefined;
  in_msgs: number;
  out_msgs: number;
  in_bytes: number;
  out_bytes: number;
  subscriptions: number;
  subscriptions_list: JsonList | undefined;
  compression: string | undefined;
  websocket: boolean | undefined;
  proxy: { key: string } | undefined;
}

export interface Leafz {
  server_id: string;
  now: string;
  leafnodes: number;
  leafs: LeafInfo[];
}

export function buildLeafz(context: MonitorContext, { subs, account }: LeafzOptions): Leafz {
  const leafs = [...(context.leafNodes?.() ?? [])]
    .filter(({ connection }) => account === '' || connection.account.name === account)
    .map((leaf) => leafInfo(leaf, subs));
  return {
    server_id: context.info().server_id,
    now: timeText(context.clock.nowMs()),
    leafnodes: leafs.length,
    leafs,
  };
}

function leafInfo({ connection, isolated, compression }: LeafNodeFacts, subs: boolean): LeafInfo {
  const { link, proxyKey } = connection;
  const listed = subs ? connection.subs.toArray() : [];
  return {
    id: connection.id,
    name: link?.remoteName ?? '',
    is_spoke: link?.spoke === true,
    is_isolated: omitEmpty(isolated),
    account: connection.account.name,
    ip: connection.remoteHost,
    port: connection.remotePort,
    rtt: rttText(connection.rttMs),
    in_msgs: connection.inMsgs,
    out_msgs: connection.outMsgs,
    in_bytes: connection.inBytes,
    out_bytes: connection.outBytes,
    subscriptions: connection.subs.size,
    subscriptions_list: jsonList(listed, ({ subject }) => utf8FromLatin1(subject)),
    compression: omitEmpty(compression),
    websocket: omitEmpty(connection.transport === 'websocket'),
    proxy: proxyKey === '' ? undefined : { key: proxyKey },
  };
}
