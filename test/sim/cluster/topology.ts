/** Which servers there are and how they are connected. What clients may expect is the same for all. */
import type { SimRandom } from '../../../src/platform/sim/sim-random.ts';
import type { SimCluster, SimNode } from './sim-cluster.ts';

const users = (name: string): string => `users: [{user: ${name}, password: p}]`;
const accounts = `accounts {\n  A { ${users('A')} }\n  B { ${users('B')} }\n}\n`;
/** Gateways and leaf nodes at one server want a system account by name. */
const accountsOfAll = `system_account: S\n${accounts.replace('}\n}', '}\n  S {}\n}')}`;

interface ClusterParts {
  readonly name: string;
  readonly size: number;
  /** Further blocks of the server at this address. */
  readonly more?: (address: string) => string;
  /** The accounts; A and B where nothing else is said. */
  readonly text?: string;
}

/**
 * A full mesh: all know the first server, and hear of the others from it; sometimes of more. Without
 * `connect_retries` servers that only heard of each other would give up after one attempt, as nats-server does.
 */
function addCluster(
  cluster: SimCluster,
  random: SimRandom,
  { name, size, more = () => '', text = accounts }: ClusterParts,
): SimNode[] {
  const nodes: SimNode[] = [];
  const pool = random.pick(['', 'pool_size: -1', 'pool_size: 1', 'accounts: [A]']);
  for (let i = 0; i < size; i++) {
    const address = cluster.nextAddress;
    const known = nodes.filter((_, at) => at === 0 || random.chance(0.3));
    const routes = known.map((node) => `"nats://${node.address}:6222"`).join(', ');
    const block = `cluster { name: ${name}, host: "${address}", port: 6222, routes: [${routes}]\n connect_retries: 1000, ${pool} }\n`;
    nodes.push(cluster.add(`${name}${i + 1}`, `${text}${block}${more(address)}`));
  }
  return nodes;
}

/** Clusters that know each other by their first servers. Returns them. */
function addSuperCluster(
  cluster: SimCluster,
  random: SimRandom,
  sizes: readonly number[],
  rest: { readonly text?: string; readonly block?: string } = {},
): SimNode[][] {
  const { block = '', text = accounts } = rest;
  const names = ['x', 'y', 'z'];
  const firsts = sizes.map(
    (_, at) => `10.0.0.${1 + sizes.slice(0, at).reduce((sum, size) => sum + size, 0)}`,
  );
  const gateways = firsts
    .map((address, at) => `{name: ${names[at]}, url: "nats://${address}:7222"}`)
    .join(', ');
  return sizes.map((size, at) => {
    const name = names[at]!;
    const more = (address: string): string =>
      `gateway { name: ${name}, host: "${address}", port: 7222, gateways: [${gateways}] }\n${block}`;
    return addCluster(cluster, random, { name, size, more, text });
  });
}

const takesLeafNodes = 'leafnodes { port: 7422 }\n';

/** Leaf nodes of these hubs: a server alone, or a cluster. Returns them. */
function addLeafNodes(
  cluster: SimCluster,
  random: SimRandom,
  name: string,
  hubs: readonly SimNode[],
): SimNode[] {
  const remotes = ['A', 'B'].map((account) => {
    const urls = hubs.map(({ address }) => `"nats://${account}:p@${address}:7422"`).join(', ');
    return `{urls: [${urls}], account: ${account}}`;
  });
  const more = (): string => `leafnodes { port: 7422, remotes: [${remotes.join(', ')}] }\n`;
  return addCluster(cluster, random, { name, size: random.between(1, 2), more });
}

function addHubAndLeafNodes(cluster: SimCluster, random: SimRandom): void {
  const more = (): string => takesLeafNodes;
  const hubs = addCluster(cluster, random, { name: 'hub', size: random.between(1, 3), more });
  for (let i = random.between(1, 2); i > 0; i--) addLeafNodes(cluster, random, `leaf${i}`, hubs);
}

/** Two clusters, and leaf nodes of one or both, which may have leaf nodes themselves. */
function addAll(cluster: SimCluster, random: SimRandom): void {
  const sizes = [random.between(1, 2), random.between(1, 2)];
  const clusters = addSuperCluster(cluster, random, sizes, {
    text: accountsOfAll,
    block: takesLeafNodes,
  });
  clusters.forEach((hubs, at) => {
    if (at > 0 && random.chance(0.5)) return;
    const leafs = addLeafNodes(cluster, random, `leaf${at}`, hubs);
    if (random.chance(0.3)) addLeafNodes(cluster, random, `twig${at}`, leafs);
  });
}

export const topologies = {
  cluster: (cluster: SimCluster, random: SimRandom): void =>
    void addCluster(cluster, random, { name: 'n', size: random.between(2, 5) }),
  gateways: (cluster: SimCluster, random: SimRandom): void => {
    const sizes = Array.from({ length: random.between(2, 3) }, () => random.between(1, 3));
    addSuperCluster(cluster, random, sizes);
  },
  leafnodes: addHubAndLeafNodes,
  all: addAll,
} as const;

export type Topology = keyof typeof topologies;

/** So many servers that all know the first one only. */
export function addMesh(cluster: SimCluster, size: number): void {
  for (let i = 0; i < size; i++) {
    const address = cluster.nextAddress;
    const routes = i === 0 ? '' : `routes: ["nats://10.0.0.1:6222"]`;
    const block = `cluster { name: mesh, host: "${address}", port: 6222, pool_size: -1\n ${routes} }\n`;
    cluster.add(`n${i + 1}`, `${accounts}${block}`);
  }
}
