import assert from 'node:assert/strict';
import { test } from 'node:test';
import { choosePeers, type PeerRequirements, type Topology } from './choose-peers.ts';
import { Refusals } from './refusals.ts';

type Servers = Record<
  string,
  {
    tags?: string[];
    free?: number;
    ha?: number;
    streams?: number;
    offline?: boolean;
    cluster?: string;
  }
>;

function chosen(
  servers: Servers,
  count: number,
  {
    uniqueTag = '',
    existing = [] as string[],
    ...own
  }: Partial<PeerRequirements['config']> & { uniqueTag?: string; existing?: string[] } = {},
): string {
  const site: Topology = {
    members: Object.keys(servers),
    random: { below: (n) => n - 1 },
    uniqueTag,
    maxHaAssets: 0,
    peer(name) {
      const { tags = [], free = 100, cluster = 'C' } = servers[name]!;
      return { name, cluster, domain: '', tags, free: { file: free, memory: 0 } };
    },
    isOnline: (id) => !servers[id]!.offline,
    isCaughtUp: () => true,
    loadOf: (id) => ({ streams: 0, ha: 0, leaders: 0, file: 0, memory: 0, ...servers[id] }),
  };
  const config = { storage: 'file', max_bytes: -1n, num_replicas: count, ...own } as const;
  const refusals = new Refusals();
  return (
    choosePeers(site, { count, cluster: 'C', config, existing }, refusals)?.join('') ??
    refusals.error().message
  );
}

test('servers are chosen by presence, HA assets and room, in their cluster', () => {
  const servers = {
    a: { offline: true },
    b: { ha: 2 },
    c: { free: 10 },
    d: { free: 50 },
    e: { cluster: 'D' },
  };
  assert.equal(chosen(servers, 4), 'dcba');
  assert.equal(chosen(servers, 1), 'b');
  assert.equal(chosen(servers, 5), 'no suitable peers for placement');
});

test('among servers with nearly the same room the one with the fewest streams is chosen', () => {
  assert.equal(chosen({ a: { streams: 1 }, b: { free: 95 } }, 1), 'b');
});

test('unique_tag puts the replicas of a stream into different zones', () => {
  const servers = {
    a: { tags: ['az:1'], offline: true },
    b: { tags: ['az:1'] },
    c: { tags: ['az:2'] },
    d: {},
  };
  assert.equal(chosen(servers, 2, { uniqueTag: 'az' }), 'bc');
  assert.equal(chosen(servers, 2, { uniqueTag: 'az', existing: ['a'] }), 'ac');
  assert.match(chosen(servers, 3, { uniqueTag: 'az' }), /server tag not unique$/);
  assert.equal(
    chosen(servers, 2, { uniqueTag: 'az', existing: ['a'], placement: { tags: ['az:1'] } }),
    'ab',
  );
});

test('a refusal names all reasons', () => {
  const servers = {
    a: { tags: ['!jetstream'] },
    b: {},
    c: { tags: ['x', 'y'] },
    d: { tags: ['x'], free: 1 },
    e: { tags: ['x'], offline: true },
  };
  assert.equal(
    chosen(servers, 1, { max_bytes: 2n, placement: { tags: ['X', '!y'] } }),
    "no suitable peers for placement, peer offline, exclude tag set, insufficient storage, tags not matched ['X'], tags excluded ['y']",
  );
});
