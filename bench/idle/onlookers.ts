/** How long a client waits while monitoring and listings go through all consumers. */
import type { ProcessJsCluster } from '../../test/replication/harness/process-js-cluster.ts';
import { patiently } from './fleet.ts';

export async function stallsOfOnlookers(cluster: ProcessJsCluster): Promise<string> {
  const node = cluster.nodes[0]!;
  const [client, bystander] = [cluster.client(node), await cluster.connect(node)];
  const get = async (path: string): Promise<unknown> => {
    const response = await fetch(`http://127.0.0.1:${node.ports.http}${path}`);
    return response.body?.pipeTo(new WritableStream());
  };
  const looks = ['/healthz', '/metrics', '/findings', '/jsz?consumers=true', 'CONSUMER.LIST.S0'];
  const stalls: string[] = [];
  for (const look of looks) {
    let isDone = false;
    let longestMs = 0;
    const looked = look.startsWith('/') ? get(look) : client.api(look, '', patiently);
    const done = looked.finally(() => (isDone = true));
    while (!isDone) {
      const beganMs = performance.now();
      await bystander.flush();
      longestMs = Math.max(longestMs, performance.now() - beganMs);
    }
    await done;
    stalls.push(`${look} ${Math.round(longestMs)} ms`);
  }
  return stalls.join(', ');
}
