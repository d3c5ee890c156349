/** Makes the servers of a simulated cluster leaf nodes of a hub without JetStream. */
import type { SimJsCluster } from './sim-js-cluster.ts';
import type { SimJsNode } from './sim-js-node.ts';

export interface HubOptions {
  readonly servers: number;
  /** Without a domain, both sides share the subjects of JetStream. */
  readonly domain: string;
  /** The hub dials the leaf nodes. */
  readonly isDialling?: boolean;
  /** More for the `leafnodes` block of the hub. */
  readonly leafnodes?: string;
}

/** Call it before the cluster is formed. It resolves with the servers of the hub when all are connected. */
export async function formWithHub(
  cluster: SimJsCluster,
  { servers, domain, isDialling = false, leafnodes = '' }: HubOptions,
): Promise<SimJsNode[]> {
  const members = [...cluster.nodes];
  const urlOf = (host: string): string => `url: "nats://a:a@${host}:7422"`;
  const hubAddress = (at: number): string => `10.0.0.${members.length + 1 + (at % servers)}`;
  for (const [at, node] of members.entries()) {
    const link = isDialling
      ? `listen: "${node.address}:7422"`
      : `remotes: [{ ${urlOf(hubAddress(at))}, account: A }]`;
    node.config += `leafnodes { ${link}, no_advertise: true }\n`;
    if (domain === '') node.config += 'default_js_domain { A: "" }\n';
    else node.config = node.config.replace('jetstream {\n', `jetstream {\ndomain: ${domain}\n`);
  }
  await cluster.form();
  await cluster.ready();
  const hub = Array.from({ length: servers }, () => cluster.add());
  const routes = JSON.stringify(hub.map(({ address }) => `nats://${address}:6222`));
  for (const [at, node] of hub.entries()) {
    const remotes = members
      .filter((_, member) => member % servers === at)
      .map(({ address }) => `{ ${urlOf(address)}, account: A, hub: true }`);
    const link = isDialling ? `remotes: [${remotes}]` : `listen: "${node.address}:7422"`;
    node.config = `accounts { A { users: [{ user: a, password: a }] } }
      default_js_domain { A: "${domain}" }
      leafnodes { ${link}, no_advertise: true, ${leafnodes} }\n`;
    if (servers > 1)
      node.config += `cluster { name: HUB, listen: "${node.address}:6222", routes: ${routes} }\n`;
  }
  await cluster.startAll();
  await cluster.sleep(3000);
  return hub;
}
