/** For tests in which replicas lag, differ and are repaired. */

import type { TestContext } from 'node:test';
import type { Stream } from '../../../src/jetstream/local/stream.ts';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { Patches } from '../../sim/replication/patches.ts';
import { SimJsCluster, type SimJsClusterOptions } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { create, lead } from '../steps/stream-works.ts';

/** The stream S, led by n1, to which the client is connected. */
export async function withStream(config: object = {}, options: SimJsClusterOptions = {}) {
  const cluster = await SimJsCluster.start(options);
  await create(cluster.client(), 'S', config);
  const [n1, n2, n3] = [cluster.node('n1'), cluster.node('n2'), cluster.node('n3')];
  return { cluster, n1, n2, n3, client: await lead(cluster, 'S', n1) };
}

export function patchesOf(t: TestContext): Patches {
  const patches = new Patches();
  t.after(() => patches.undo());
  return patches;
}

export const streamOn = (node: SimJsNode, name = 'S'): Stream =>
  node.jetstream!.account('A')!.streams.get(name)!;

export const logged = ({ log }: SimJsNode, pattern: RegExp): string[] =>
  log.filter((line) => pattern.test(line));

/** What /healthz holds against it. */
export function healthErrorOf({ jetstream }: SimJsNode): string | undefined {
  const { peers, meta, self } = clusterOf(jetstream)!;
  const own = [...meta.applied.all()].filter(({ group }) => group.peers.includes(self));
  return peers.status.metaError?.text ?? own.map((one) => peers.status.errorOf(one)).find(Boolean);
}

export async function untilHealthy(
  cluster: SimJsCluster,
  node: SimJsNode,
  limitMs?: number,
): Promise<void> {
  await cluster.until(`${node.name} is healthy`, () => healthErrorOf(node) === undefined, limitMs);
}
