/** Two simulated clusters with gateways between them. */
import { SimJsCluster, type SimJsClusterOptions } from '../harness/sim-js-cluster.ts';

export const slow = { readMs: 2, syncMs: 10, turnMs: 2 };

export function slowCluster(options: SimJsClusterOptions): SimJsCluster {
  const cluster = new SimJsCluster(options);
  for (const node of cluster.nodes) node.costs = slow;
  return cluster;
}

/** n1 and n2 are EAST, n3 and n4 WEST. Nothing runs. */
export function superCluster(options: SimJsClusterOptions): SimJsCluster {
  const cluster = slowCluster({ ...options, servers: 4 });
  const urls = (name: string, port: number) =>
    JSON.stringify((name === 'EAST' ? [1, 2] : [3, 4]).map((at) => `nats://10.0.0.${at}:${port}`));
  const gateways = ['EAST', 'WEST']
    .map((name) => `{ name: ${name}, urls: ${urls(name, 7222)} }`)
    .join();
  for (const [index, node] of cluster.nodes.entries()) {
    const name = index < 2 ? 'EAST' : 'WEST';
    node.config = node.config
      .replace('name: C', `name: ${name}`)
      .replace(/^routes: .*/m, `routes: ${urls(name, 6222)}`);
    node.config += `gateway { name: ${name}, listen: "${node.address}:7222", gateways: [${gateways}] }\n`;
  }
  return cluster;
}
