/** What the tests of files and their owners share. */

import { StoreFolder } from '../../../src/cli/store-folder.ts';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { namesIn, removeTree } from '../../../src/platform/files/read-if-there.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import type { JsClient } from '../harness/js-client.ts';
import { SimJsCluster, type SimJsClusterOptions } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { addConsumer, addStream } from '../steps/meta-steps.ts';

export const store = '/data/jetstream';
export const metaOf = (node: SimJsNode) => clusterOf(node.jetstream)!.meta;
export const streamOf = (node: SimJsNode, name: string) =>
  node.jetstream!.account('A')?.streams.get(name);
export const messagesOf = (node: SimJsNode, name: string) =>
  streamOf(node, name)?.store.state().msgs;

/** Each server has its name as a tag. */
export function tagged(options: SimJsClusterOptions = {}): Promise<SimJsCluster> {
  return SimJsCluster.start({ own: (index) => `server_tags: [n${index + 1}]`, ...options });
}

export const onlyOn = ({ name }: SimJsNode) => ({ num_replicas: 1, placement: { tags: [name] } });

/** With a consumer C and one message, `old-<name>`. */
export async function fill(client: JsClient, name: string, config: object = {}): Promise<void> {
  await addStream(client, name, config);
  await addConsumer(client, name, 'C');
  await client.store(name, `old-${name}`);
}

/** The ops so far leave the logs of the running servers. */
export async function compact(cluster: SimJsCluster): Promise<void> {
  await cluster.sleep(500);
  for (const node of cluster.running) await cluster.time.drive(metaOf(node).group.snapshots.take());
}

/** Also in quarantine; not the journal, which is written over in time. */
export function filesWith(
  cluster: SimJsCluster,
  { disk }: SimJsNode,
  text: string,
): Promise<string[]> {
  const search = async (path: string): Promise<string[]> => {
    if ((await disk.stat(path))?.isDirectory !== true)
      return (await disk.readFile(path)).includes(text) ? [path] : [];
    const names = (await namesIn(disk, path)).filter((name) => !name.startsWith('.tnatsd'));
    return (await Promise.all(names.map((name) => search(`${path}/${name}`)))).flat();
  };
  return cluster.time.drive(search('/data'));
}

/** What `tnatsd store` works on. */
export function folderOf(cluster: SimJsCluster, { disk }: SimJsNode): StoreFolder {
  const platform: Platform = { ...cluster.platform, disk };
  return new StoreFolder(platform, '/data');
}

/** `<kind> <name>` of each entry. */
export async function quarantined(cluster: SimJsCluster, node: SimJsNode): Promise<string[]> {
  const entries = await cluster.time.drive(folderOf(cluster, node).list());
  return entries
    .map(({ kind, id }) => (kind === 'raft' ? kind : `${kind} ${id.split('/').at(-1)}`))
    .sort();
}

export function remove(cluster: SimJsCluster, { disk }: SimJsNode, path: string): Promise<void> {
  return cluster.time.drive(removeTree(disk, `${store}/${path}`));
}

export async function healthOf(cluster: SimJsCluster, node: SimJsNode): Promise<string> {
  const client = cluster.client(node, 'SYS');
  const subject = `$SYS.REQ.SERVER.${node.program!.server.identity.serverId}.HEALTHZ`;
  const { data } = await client.ask(subject, { details: true });
  client.close();
  return data.errors?.map(({ error }: { error: string }) => error).join('\n') ?? data.status;
}
