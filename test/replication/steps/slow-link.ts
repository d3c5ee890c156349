import type { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';

/** The open connections between this server and the others take so long in each direction. */
export function slowDown(cluster: SimJsCluster, node: SimJsNode, latencyMs: number): void {
  const others = cluster.others(node).map(({ address }) => address);
  for (const stream of cluster.platform.network.streams) {
    if (stream.localAddress !== node.address || !others.includes(stream.remoteAddress)) continue;
    for (const end of [stream, stream.peer]) if (end) end.link = { ...end.link, latencyMs };
  }
}
