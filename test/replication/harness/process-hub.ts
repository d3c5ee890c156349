/** A hub of three real servers, and leaf nodes that share its system account. */
import type { TestContext } from 'node:test';
import { freePort } from '../../free-port.ts';
import { asHub, asLeaf } from '../links/hub-stories.ts';
import { ProcessJsCluster, type ProcessJsNode } from './process-js-cluster.ts';

export type Kind = ProcessJsNode['kind'];

/** The hub runs; the leaf nodes do not. Behind them come `borrowers`: leaf nodes of tnatsd without JetStream, which use that of `domain`. */
export async function hubWith(
  t: TestContext,
  hubKind: Kind,
  leafKinds: readonly Kind[],
  { domain = '', borrowers = 0 } = {},
) {
  const cluster = await ProcessJsCluster.prepare(t, [
    hubKind,
    hubKind,
    hubKind,
    ...leafKinds,
    ...Array<Kind>(borrowers).fill('tnatsd'),
  ]);
  const [hub, leafs] = [cluster.nodes.slice(0, 3), cluster.nodes.slice(3)];
  const routesOf = (nodes: ProcessJsNode[]) => nodes.map(({ ports }) => `127.0.0.1:${ports.route}`);
  const hubs: string[] = [];
  for (const node of hub) {
    const routes = JSON.stringify(routesOf(hub).map((route) => `nats://${route}`));
    node.config = node.config.replace(/routes: .*/, `routes: ${routes}`);
    hubs.push(`127.0.0.1:${await freePort()}`);
    asHub(node, hubs.at(-1)!);
  }
  const members = leafs.slice(0, leafKinds.length);
  const place = members.length > 1 ? { routes: routesOf(members) } : { hint: 'will_extend' };
  for (const node of leafs) asLeaf(node, members.includes(node) ? { hubs, ...place } : { hubs });
  for (const node of domain === '' ? [] : cluster.nodes)
    node.config = node.config.replace(/^jetstream \{/m, `$&\ndomain: ${domain}`);
  for (const node of leafs.slice(leafKinds.length))
    node.config = `${node.config.replace(/^jetstream \{[^}]*\}/m, '').replaceAll('jetstream: enabled,', '')}default_js_domain { A: ${domain} }\n`;
  await Promise.all(hub.map((node) => node.start()));
  await cluster.ready();
  return { cluster, hub, leafs };
}
