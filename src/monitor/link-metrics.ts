/**
 * Leaf nodes and gateways in /metrics, one sample for each connection, under the names of
 * prometheus-nats-exporter. Its `…_gateway_info` is left out: uptimes are labels there, a new series each time.
 */
import type { Connection } from '../connection/connection.ts';
import type { MonitorContext } from './context.ts';
import type { Labels, MetricsText } from './metrics-text.ts';

export function addLinks(text: MetricsText, context: MonitorContext, labels: Labels): void {
  addLeafNodes(text, context, labels);
  const gateways = context.gateways?.();
  if (gateways === undefined) return;
  const told = new Set<string>();
  const add = (side: string, cluster: string, configured: boolean, connection: Connection) => {
    const prefix = `gnatsd_gatewayz_${side}_gateway`;
    const own = ['gateway_name', context.options.gateway.name] as const;
    const remote = ['remote_gateway_name', cluster] as const;
    const named: Labels = [own, remote, ...labels];
    // Several servers of a cluster may be connected to this one.
    if (!told.has(side + cluster)) {
      text.addField(`${prefix}_configured`, configured ? 1 : 0, named);
      told.add(side + cluster);
    }
    const each: Labels = [own, ['cid', `${connection.id}`], remote, ...labels];
    const { pendingBytes } = connection.outbound;
    text.addField(`${prefix}_conn_pending_bytes`, pendingBytes, each);
    text.addField(`${prefix}_conn_subscriptions`, connection.subs.size, each);
    addTraffic(text, prefix, connection, each);
  };
  for (const { cluster, connection } of gateways.outbound) {
    add('outbound', cluster.name, !cluster.implicit, connection);
  }
  for (const { clusterName, connection } of gateways.inbound) {
    const known = gateways.clusters.get(clusterName);
    add('inbound', clusterName, known !== undefined && !known.implicit, connection);
  }
}

function addLeafNodes(text: MetricsText, context: MonitorContext, labels: Labels): void {
  const leafNodes = [...(context.leafNodes?.() ?? [])];
  const prefix = 'gnatsd_leafz';
  text.addField(`${prefix}_conn_nodes_total`, leafNodes.length, labels);
  for (const { connection } of leafNodes) {
    const account = connection.account.name;
    const each: Labels = [
      ...labels,
      ['account', account],
      ['account_id', account],
      ['ip', connection.remoteHost],
      ['port', `${connection.remotePort}`],
      ['name', connection.link?.remoteName ?? ''],
    ];
    const count = connection.subs.size;
    text.addField(`${prefix}_info`, 1, each);
    text.addField(`${prefix}_conn_subscriptions_total`, count, each);
    addTraffic(text, prefix, connection, each);
  }
}

function addTraffic(
  text: MetricsText,
  prefix: string,
  { rttMs, inMsgs, outMsgs, inBytes, outBytes }: Connection,
  labels: Labels,
): void {
  const values = {
    rtt: rttMs / 1000,
    in_msgs: inMsgs,
    out_msgs: outMsgs,
    in_bytes: inBytes,
    out_bytes: outBytes,
  };
  for (const [name, value] of Object.entries(values)) {
    text.addField(`${prefix}_conn_${name}`, value, labels);
  }
}
