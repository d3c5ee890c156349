/** Which servers there are, and what connects them: routes, gateways, leaf nodes. */

import type { Seeded } from '../../conformance/jetstream/random/seeded.ts';
import { freePort } from '../../free-port.ts';

export interface Place {
  /** Servers of one cluster have routes; empty: no cluster block. */
  readonly cluster: string;
  /** Those whose leaf node it is. All others are connected by gateways when they are of several clusters. */
  readonly hubs?: readonly number[];
}

export const topologies: Readonly<Record<string, readonly Place[]>> = {
  routes: [{ cluster: 'C' }, { cluster: 'C' }, { cluster: 'C' }],
  gateways: [{ cluster: 'C' }, { cluster: 'C' }, { cluster: 'D' }],
  islands: [{ cluster: 'C' }, { cluster: 'D' }, { cluster: 'E' }],
  leaf: [{ cluster: 'C' }, { cluster: 'C' }, { cluster: '', hubs: [1] }],
  leafs: [{ cluster: '' }, { cluster: '', hubs: [0] }, { cluster: 'M', hubs: [0] }],
  chain: [{ cluster: 'C' }, { cluster: '', hubs: [0] }, { cluster: '', hubs: [1] }],
  leafCluster: [{ cluster: '' }, { cluster: 'L', hubs: [0] }, { cluster: 'L', hubs: [0] }],
  beyond: [{ cluster: 'C' }, { cluster: 'D' }, { cluster: '', hubs: [1] }],
};

/** Accounts that a leaf node shares with its hub, by users of these names. */
const shared = ['a', 'b'];

/** What else stands in the blocks of a server. */
export interface LinkLines {
  readonly cluster: string;
  readonly leafnodes: string;
  readonly remote: string;
}

const clusterLines = [
  ...['', 'pool_size: -1', 'pool_size: 1', 'pool_size: 5', 'accounts: [A]', 'accounts: [A, B]'],
  ...['compression: s2_fast', 'compression: s2_auto', 'compression: off'],
];
/** Both sides must agree on these. */
const rules = [
  ...[
    '',
    '',
    'permissions { import: { deny: "s.x" } }',
    'permissions { export: { deny: ["q.>", "s.*"] } }',
  ],
  'permissions { import: { allow: ["s.>", "q.>", "_R_.>", "inbox.>", "$SYS.>"] } }',
];
const leafLines = [
  '',
  '',
  'compression: off',
  'compression: s2_best',
  'isolate_leafnode_interest: true',
];
const remoteLines = [
  ...['', '', 'deny_exports: ["s.x", "q.*"]', 'request_isolation: true'],
  ...['compression: s2_fast', 'ignore_discovered_servers: true'],
];

export function randomLines(random: Seeded, places: readonly Place[]): LinkLines[] {
  // Which member of a cluster a gateway leads to is chance: all must be allowed the same.
  const alone = clustersOf(places).length <= 1;
  const rule = alone ? random.pick(rules) : '';
  // nats-server loses messages of other clusters where only some members give an account its own routes.
  const common = random.pick(clusterLines);
  return places.map(() => ({
    cluster: `${alone ? random.pick(clusterLines) : common}\n${rule}`,
    leafnodes: random.pick(leafLines),
    remote: random.pick(remoteLines),
  }));
}

/** Those connected by gateways, if there are several. */
function clustersOf(places: readonly Place[]): string[] {
  return [...new Set(places.filter(({ hubs }) => !hubs).map(({ cluster }) => cluster))];
}

/** The links of each server, as text of its configuration. */
export async function linksOf(
  places: readonly Place[],
  lines: readonly LinkLines[],
): Promise<string[]> {
  const routes = await Promise.all(places.map(freePort));
  const gateways = await Promise.all(places.map(freePort));
  const leafs = await Promise.all(places.map(freePort));
  const clusters = clustersOf(places);
  const known = clusters.map((name) => {
    const at = places.findIndex(({ cluster }) => cluster === name);
    return `{ name: "${name}", url: "nats://127.0.0.1:${gateways[at]}" }`;
  });
  return places.map(({ cluster, hubs }, i) => {
    const own = places
      .map((place, at) => (at !== i && place.cluster === cluster ? routes[at] : 0))
      .filter((port) => port !== 0)
      .map((port) => `"nats://127.0.0.1:${port}"`);
    const remotes = (hubs ?? []).flatMap((hub) =>
      shared.map(
        (user) =>
          `{ url: "nats-leaf://${user}:p@127.0.0.1:${leafs[hub]}", account: ${user.toUpperCase()}\n${lines[i]!.remote} }`,
      ),
    );
    const blocks = [
      `leafnodes { listen: "127.0.0.1:${leafs[i]}", reconnect: 100ms, remotes: [${remotes}]\n${lines[i]!.leafnodes} }`,
    ];
    if (cluster !== '') {
      blocks.push(
        `cluster { name: ${cluster}, listen: "127.0.0.1:${routes[i]}", routes: [${own}]\n${lines[i]!.cluster} }`,
      );
    }
    if (clusters.length > 1 && hubs === undefined) {
      blocks.push(
        `gateway { name: ${cluster}, listen: "127.0.0.1:${gateways[i]}", gateways: [${known}] }`,
      );
    }
    return blocks.join('\n');
  });
}
