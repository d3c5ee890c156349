import assert from 'node:assert/strict';
import { test } from 'node:test';
import { firstSeed } from '../../../base/test-support/seeds.ts';
import { SimRandom } from '../../../platform/sim/sim-random.ts';
import { atOnce } from '../../../platform/work-turns.ts';
import type { Topology } from '../place/choose-peers.ts';
import type { Peer } from '../place/peer.ts';
import { type PlanRequest, planBalance } from './plan-balance.ts';
import type { LoadedStream } from './plan-types.ts';
import { SteadyRate } from './steady-rate.ts';

const config = { storage: 'file', max_bytes: -1n, num_replicas: 1, placement: undefined } as const;

/** The first peer leads. */
function stream(
  name: string,
  peers: string[],
  load = 100,
  more: Partial<LoadedStream> = {},
): LoadedStream {
  const [leader = '', ...successors] = peers;
  const loads = { leaderLoad: load, followerLoad: 0.6 * load };
  return {
    groups: [
      { account: 'A', stream: name, consumer: undefined, peers, leader, successors, ...loads },
    ],
    bytes: 0,
    obstacle: undefined,
    movingTo: undefined,
    resting: [],
    requirements: { config },
    ...more,
  };
}

function request(
  peers: Record<string, Partial<Peer>>,
  streams: LoadedStream[],
  rules: Partial<Topology> = {},
): PlanRequest {
  const servers = Object.keys(peers);
  const plain = { cluster: 'C', domain: '', tags: [], free: { file: 1e12, memory: 0 } };
  const known = new Map(servers.map((name) => [name, { name, ...plain, ...peers[name] }]));
  const topology: Topology = {
    members: servers,
    random: { below: () => assert.fail('a plan uses no chance') },
    uniqueTag: '',
    maxHaAssets: 0,
    peer: (id) => known.get(id),
    isOnline: () => true,
    isCaughtUp: () => true,
    loadOf: () => ({ streams: 0, ha: 0, leaders: 0, file: 0, memory: 0 }),
    ...rules,
  };
  return {
    topology,
    servers,
    targets: servers,
    draining: [],
    streams,
    ratio: 1.1,
    stepsMax: 16,
    movesMax: 16,
  };
}

const stepsOf = (asked: PlanRequest): string[] =>
  atOnce(planBalance(asked)).steps.map(
    ({ act, group, from, to }) => `${act} ${group.stream} ${from}>${to}`,
  );

const six = (peers: string[], more: Partial<LoadedStream> = {}): LoadedStream[] =>
  Array.from({ length: 6 }, (_, i) => stream(`S${i}`, peers, 100, more));

/** Servers on three machines. */
const machines = (count: number) =>
  Object.fromEntries(Array.from({ length: count }, (_, i) => [`n${i}`, { tags: [`m:${i % 3}`] }]));

test('a change of leader comes before a move, and a small stream before a large one', () => {
  assert.equal(stepsOf(request({ a: {}, b: {}, c: {} }, six(['a', 'b'])))[0], 'lead S0 a>b');
  const streams = [stream('LARGE', ['a'], 100, { bytes: 1e10 }), stream('SMALL', ['a'], 90)];
  assert.deepEqual(stepsOf(request({ a: {}, b: {} }, streams)), ['move SMALL a>b']);
});

test('nothing moves that is idle, that is a trifle, or that would only overload another server', () => {
  const streams = [stream('HOT', ['a'], 1e4), stream('TINY', ['a'], 1), stream('IDLE', ['a'], 0)];
  assert.deepEqual(stepsOf(request({ a: {}, b: {} }, streams)), []);
});

test('a replica goes only where it may be placed, and where it has room', () => {
  const placed = (tag: string) => ({
    requirements: { config: { ...config, placement: { tags: [tag] } } },
  });
  const small = { free: { file: 250, memory: 0 } };
  const cases: [string, Partial<Peer>, Partial<LoadedStream>, moves: number][] = [
    ['no rule', {}, {}, 3],
    ['!jetstream', { tags: ['!jetstream'] }, {}, 0],
    ['a tag that it has', { tags: ['ssd'] }, placed('ssd'), 3],
    ['a tag that it lacks', {}, placed('ssd'), 0],
    ['a forbidden tag', { tags: ['hdd'] }, placed('!hdd'), 0],
    ['another cluster', { cluster: 'D' }, {}, 0],
    ['a feature', { features: [] }, { requirements: { config, features: ['order'] } }, 0],
    ['excluded', {}, { requirements: { config, ignored: ['b'] } }, 0],
    ['bytes', small, { bytes: 100 }, 2],
    ['the reserve', { ...small, limits: { file: 1000, memory: 0 } }, { bytes: 100 }, 1],
    ['max_bytes', small, { requirements: { config: { ...config, max_bytes: 200n } } }, 1],
    ['an obstacle', {}, { obstacle: 'it has no leader' }, 0],
    ['it has just left', {}, { resting: ['b'] }, 0],
    ['it has just come', {}, { resting: ['a'] }, 0],
  ];
  for (const [name, b, more, moves] of cases)
    assert.equal(stepsOf(request({ a: {}, b }, six(['a'], more))).length, moves, name);
  const limited = request({ a: {}, b: {}, c: {} }, six(['a', 'b']), { maxHaAssets: 1 });
  assert.equal(stepsOf(limited).filter((step) => step.endsWith('>c')).length, 1);
});

test('a drain spreads idle streams too', () => {
  const streams = ['S', 'T'].map((name) => stream(name, ['a'], 0));
  const asked = request({ a: {}, b: {}, c: {} }, streams);
  assert.deepEqual(stepsOf({ ...asked, targets: ['b', 'c'], draining: ['a'], ratio: undefined }), [
    'move S a>b',
    'move T a>c',
  ]);
});

test('plans for random loads end below 1.3 times the average, keep unique_tag, and leave the old servers leaders', () => {
  const random = new SimRandom(firstSeed);
  for (let run = 0; run < 50; run++) {
    const count = random.pick([6, 9, 12]);
    const streams = Array.from({ length: random.between(24, 60) }, (_, i) =>
      stream(String(i), ['n0', 'n1', 'n2'], random.between(50, 150)),
    );
    const plan = () => atOnce(planBalance(request(machines(count), streams, { uniqueTag: 'm:' })));
    for (let round = 0, { steps } = plan(); steps.length > 0; round++, { steps } = plan()) {
      assert.ok(round < 30);
      for (const { act, group, from, to } of steps) {
        const at = Number(group.stream);
        const peers = group.peers.map((id) =>
          id === from ? to : id.replace(new RegExp(`^${to}$`), from),
        );
        const resting = [...streams[at]!.resting, ...(act === 'move' ? [from, to] : [])];
        assert.equal(new Set(peers.map((id) => Number(id.slice(1)) % 3)).size, 3);
        streams[at] = stream(group.stream, peers, group.leaderLoad, { resting });
      }
    }
    const ledByOld = streams.filter(({ groups }) => /^n[012]$/.test(groups[0]!.leader)).length;
    assert.ok(
      ledByOld >= (0.6 * 3 * streams.length) / count,
      `${ledByOld} of ${streams.length}, ${count} servers`,
    );
    const loads = [...plan().loads.values()];
    const ratio = (Math.max(...loads) * count) / loads.reduce((a, b) => a + b);
    assert.ok(ratio <= 1.3, `${ratio}`);
  }
});

test('with 100 servers and 10,000 streams, no piece of a plan looks at more than a few thousand things', () => {
  // If no server fits, the planner has to try every one.
  for (const tags of [[], ['none']]) {
    let looks = 0;
    const requirements = { config: { ...config, placement: { tags } } };
    const streams = Array.from({ length: 10_000 }, (_, i) => {
      const peers = [0, 1, 2].map((k) => `n${(i + k) % 30}`);
      const one = stream(`S${i}`, peers, 100, { requirements });
      return {
        ...one,
        get groups() {
          looks++;
          return one.groups;
        },
      };
    });
    const pieces = planBalance(request(machines(100), streams, { uniqueTag: 'm:' }));
    let total = 0;
    for (;;) {
      const { done, value } = pieces.next();
      assert.ok(looks < 10_000, `${looks}`);
      [total, looks] = [total + looks, 0];
      if (!done) continue;
      assert.equal(value.steps.length, tags.length === 0 ? 16 : 0);
      assert.ok(total < 1e6, `${total} in all`);
      break;
    }
  }
});

test('a rate ignores a burst and a counter that starts again', () => {
  const rate = new SteadyRate();
  const rates = [0, 100, 200, 300, 1e9, 1e9 + 100, 0, 100].map((count, i) => {
    rate.note(count, i * 10_000);
    return rate.perSecond;
  });
  assert.deepEqual(rates, [0, 0, 0, 10, 10, 10, 10, 10]);
});
