/** /gatewayz: the connections to other clusters and from them, and what is known of interest over each. */

import { type JsonList, utf8FromLatin1 } from '../base/go-json.ts';
import { jsonList } from '../base/json-pieces.ts';
import { omitEmpty } from '../base/omit-empty.ts';
import type { AccountInterest } from '../cluster/gateway/cluster-interest.ts';
import type { Gateways } from '../cluster/gateway/gateways.ts';
import type { OutboundGateway } from '../cluster/gateway/outbound-gateway.ts';
import type { Connection } from '../connection/connection.ts';
import type { Subscription } from '../subject/subscription.ts';
import { connSource } from './conn-entry.ts';
import { buildConnInfo, type ConnInfo } from './conn-info.ts';
import type { MonitorContext } from './context.ts';
import { buildSubDetail, type SubDetail } from './sub-detail.ts';
import { timeText } from './time-text.ts';

export interface Gatewayz {
  server_id: string;
  now: string;
  name: string | undefined;
  host: string | undefined;
  port: number | undefined;
  /** null when the one asked for is not connected. */
  outbound_gateways: Record<string, RemoteGatewayz> | null;
  inbound_gateways: Record<string, RemoteGatewayz[]>;
}

interface RemoteGatewayz {
  configured: boolean;
  connection: ConnInfo;
  accounts: AccountGatewayz[] | undefined;
}

interface AccountGatewayz {
  name: string;
  interest_mode: string;
  no_interest_count: number | undefined;
  interest_only_threshold: number;
  num_subs: number | undefined;
  num_queue_subs: number | undefined;
  subscriptions_list: JsonList | undefined;
  subscriptions_list_detail: JsonList | undefined;
}

export interface GatewayzChoice {
  /** The only cluster to show; '' shows all. */
  readonly name: string;
  readonly accounts: boolean;
  /** The only account to show; '' shows all. */
  readonly account: string;
  readonly subs: boolean;
  readonly detail: boolean;
}

/** As many refusals made old servers tell all of an account's interest. */
const interestOnlyThreshold = 1000;

export function buildGatewayz(context: MonitorContext, choice: GatewayzChoice): Gatewayz {
  const gateways = context.gateways?.();
  const [host, port] = gateways?.advertised ?? ['', 0];
  return {
    server_id: context.info().server_id,
    now: timeText(context.clock.nowMs()),
    name: gateways && omitEmpty(context.options.gateway.name),
    host: omitEmpty(host),
    port: omitEmpty(port),
    outbound_gateways: gateways === undefined ? {} : outboundGateways(context, gateways, choice),
    inbound_gateways: gateways === undefined ? {} : inboundGateways(context, gateways, choice),
  };
}

function outboundGateways(
  context: MonitorContext,
  { outbound }: Gateways,
  choice: GatewayzChoice,
): Gatewayz['outbound_gateways'] {
  const shown = outbound.filter(({ cluster }) => ['', cluster.name].includes(choice.name));
  if (shown.length === 0 && choice.name !== '') return null;
  return Object.fromEntries(
    shown.map((gateway) => [
      gateway.cluster.name,
      {
        configured: !gateway.cluster.implicit,
        connection: connectionOf(context, gateway.connection),
        accounts: outboundAccounts(gateway, choice),
      },
    ]),
  );
}

function inboundGateways(
  context: MonitorContext,
  { inbound, accountNames }: Gateways,
  choice: GatewayzChoice,
): Gatewayz['inbound_gateways'] {
  const found: Gatewayz['inbound_gateways'] = {};
  const names = [...accountNames].filter((name) => ['', name].includes(choice.account));
  const told = names.map((name) => accountOf(name, 'Interest-Only'));
  for (const { clusterName, connection } of inbound) {
    if (choice.name !== '' && choice.name !== clusterName) continue;
    (found[clusterName] ??= []).push({
      configured: false,
      connection: connectionOf(context, connection),
      accounts: choice.accounts ? omitEmpty(told) : undefined,
    });
  }
  return found;
}

function connectionOf(context: MonitorContext, open: Connection): ConnInfo {
  const choice = { auth: false, subs: false, detail: false };
  return buildConnInfo(connSource({ open }, false), context.clock.nowMs(), choice);
}

function outboundAccounts(
  { interest }: OutboundGateway,
  choice: GatewayzChoice,
): AccountGatewayz[] | undefined {
  if (!choice.accounts) return undefined;
  const shown = [...interest.accounts].filter(([name]) => ['', name].includes(choice.account));
  return omitEmpty(
    shown.map(([name, account]) => {
      if (account === null) return accountOf(name, 'Optimistic');
      return { ...accountOf(name, account.mode), ...interestOf(account, choice) };
    }),
  );
}

function accountOf(name: string, mode: string): AccountGatewayz {
  return {
    name,
    interest_mode: mode,
    no_interest_count: undefined,
    interest_only_threshold: interestOnlyThreshold,
    num_subs: undefined,
    num_queue_subs: undefined,
    subscriptions_list: undefined,
    subscriptions_list_detail: undefined,
  };
}

function interestOf(
  { unwanted, subs, queues }: AccountInterest,
  choice: GatewayzChoice,
): Partial<AccountGatewayz> {
  const all = choice.subs || choice.detail ? subs.toArray() : [];
  return {
    no_interest_count: omitEmpty(unwanted?.size ?? 0),
    num_subs: omitEmpty(subs.size),
    num_queue_subs: omitEmpty(queues),
    subscriptions_list: choice.subs
      ? jsonList(all, ({ subject }) => utf8FromLatin1(subject))
      : undefined,
    subscriptions_list_detail: choice.subs ? undefined : jsonList(all, detailOf),
  };
}

/** There is no sid between clusters. */
function detailOf({ subject, queue, owner }: Subscription): SubDetail {
  const sub = { subject, queue, sid: '', msgs: 0, max: 0 };
  return buildSubDetail(sub, (owner as Connection).id, undefined);
}
