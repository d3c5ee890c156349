/** Restarts the servers one after the other under load, waiting only until each says that it is healthy. */
import type { JsClient } from '../harness/js-client.ts';
import type { JsCluster, JsNode } from '../harness/js-cluster.ts';
import { create } from './stream-works.ts';

export interface RollingResult {
  readonly acknowledged: number;
  /** From the first sending of a message to its acknowledgement. */
  readonly longestWaitMs: number;
}

export interface RollingOptions<Node> {
  readonly rounds: number;
  /** On each server that is not about to stop. */
  readonly publishers: number;
  readonly restMs: number;
  isHealthy(node: Node): boolean | Promise<boolean>;
}

/** A message that gets no answer at all is sent again only after this, which is beyond what anybody should wait. */
const timeoutMs = 5000;
/** After "no responders", as the official clients do. */
const retryMs = 250;

export async function rollRestarts<Node extends JsNode>(
  cluster: JsCluster<Node>,
  options: RollingOptions<Node>,
): Promise<RollingResult> {
  const { time } = cluster;
  const result = { acknowledged: 0, longestWaitMs: 0 };
  let sent = 0;
  const publish = async (client: JsClient): Promise<void> => {
    const beganMs = time.nowMs();
    const headers = { 'Nats-Msg-Id': ++sent };
    while (!((await client.ask('ROLLED.a', 'x'.repeat(128), { headers, timeoutMs }))?.seq > 0)) {
      await cluster.sleep(retryMs);
    }
    result.acknowledged++;
    result.longestWaitMs = Math.max(result.longestWaitMs, time.nowMs() - beganMs);
  };
  const startLoad = (node: Node): (() => Promise<void>) => {
    const client = cluster.client(node);
    let goesOn = true;
    const loops = Array.from({ length: options.publishers }, async () => {
      for (; goesOn; await cluster.sleep(options.restMs)) await publish(client);
    });
    return async () => {
      goesOn = false;
      await Promise.all(loops);
      client.close();
    };
  };
  await create(cluster.client(), 'ROLLED');
  const loads = new Map(cluster.nodes.map((node) => [node, startLoad(node)]));
  for (let round = 0; round < options.rounds; round++) {
    for (const node of cluster.nodes) {
      await loads.get(node)!();
      await node.stop();
      await node.start();
      await cluster.until(`${node.name} is healthy`, () => options.isHealthy(node));
      loads.set(node, startLoad(node));
    }
  }
  await Promise.all([...loads.values()].map((end) => end()));
  return result;
}
