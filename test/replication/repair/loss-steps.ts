/** For tests in which a server comes back without data that it had. */
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { removeTree } from '../../../src/platform/files/read-if-there.ts';
import type { SimDisk } from '../../../src/platform/sim/sim-disk.ts';
import { findingsOf } from '../../dashboard/sim-findings.ts';
import type { Json } from '../harness/js-client.ts';
import type { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { store } from '../meta/reconcile-world.ts';

/** The findings about missing files and possible losses, from a new look at the whole cluster. */
export async function lossFindings(cluster: SimJsCluster) {
  await cluster.sleep(1200);
  const { findings } = await findingsOf(cluster, cluster.running[0]!);
  return findings.filter(({ kind }) => kind === 'stream_missing' || kind === 'possible_loss');
}

export async function lossesOf(cluster: SimJsCluster): Promise<string[]> {
  return (await lossFindings(cluster)).map(({ kind, stream = '' }) => `${kind} ${stream}`).sort();
}

/** Sends a request of `tnatsd repair`. */
export function repair(
  cluster: SimJsCluster,
  node: SimJsNode,
  stream: string,
  action: string,
): Promise<Json> {
  const request = { tnatsd_recovery: { action, server: node.name } };
  return cluster.client().api(`STREAM.RESTORE.${stream}`, request);
}

/** Has the streams that have lost their only replica begin again empty, as an operator would. */
export async function acceptMissingStreams(cluster: SimJsCluster): Promise<void> {
  for (const node of cluster.running) {
    const { meta, assets } = clusterOf(node.jetstream)!;
    await cluster.until('the assignments', () => meta.hasCaughtUp && assets.isIdle);
    for (const { stream } of [...assets.missingStreams()])
      await repair(cluster, node, stream, 'accept');
  }
}

/** Stops the server and gives it an empty disk. Resolves with the one that it had. */
export async function unmount(node: SimJsNode): Promise<SimDisk> {
  await node.stop();
  const { disk } = node;
  await node.wipe();
  return disk;
}

/** `path` is below the store directory of a server that is down. */
export function removeFolder(
  cluster: SimJsCluster,
  node: SimJsNode,
  path: string,
): Promise<unknown> {
  return cluster.time.drive(removeTree(node.disk, `${store}/${path}`));
}
