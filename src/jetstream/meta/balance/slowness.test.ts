import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Slowness } from './slowness.ts';

const peers = ['a', 'b', 'c'];

/** Three servers, of which the first leads at the beginning. Returns the seconds at which the lead has moved. */
function play(seconds: number, delayOf: (peer: string, leader: string, second: number) => number) {
  const servers = new Map(peers.map((peer) => [peer, new Slowness()]));
  const moves: number[] = [];
  let leader = 'a';
  for (let second = 0; second < seconds; second++) {
    const offers = [...servers].map(([peer, { offerMs }]) => ({ peer, offerMs }));
    for (const [peer, server] of servers) {
      const others = offers.filter((one) => one.peer !== peer);
      server.note(delayOf(peer, leader, second), others, 1000 * second);
    }
    const [better] = servers.get(leader)!.better;
    if (better !== undefined) moves.push(second);
    leader = better ?? leader;
  }
  return moves;
}

test('a server gives up the lead when it has been slow for eight seconds', () => {
  assert.deepEqual(
    play(600, (peer) => (peer === 'a' ? 300 : 5)),
    [7],
  );
  assert.deepEqual(
    play(600, (peer, _, second) => (peer === 'a' && second < 7 ? 5000 : 5)),
    [],
  );
  assert.deepEqual(
    play(600, (peer) => (peer === 'a' ? 200 : 1)),
    [],
  );
});

test('it keeps the lead if the others are not much faster', () => {
  assert.deepEqual(
    play(600, (peer) => (peer === 'a' ? 300 : 100)),
    [],
  );
  assert.deepEqual(
    play(600, (peer) => (peer === 'a' ? 5000 : 200)),
    [],
  );
  assert.deepEqual(
    play(600, (peer, _, second) => (second >= (peer === 'a' ? 20 : 23) ? 900 : 1)),
    [],
  );
});

test('a load that makes every leader slow moves ever more rarely', () => {
  const moves = play(6 * 3600, (peer, leader) => (peer === leader ? 900 : 1));
  assert.ok(moves.length <= 36, `${moves.length} moves in six hours`);
  assert.ok(moves.filter((second) => second >= 5 * 3600).length <= 3);
});

test('a server with many groups is allowed more', () => {
  const server = new Slowness();
  for (let i = 0; i < 20; i++) server.note(900, [{ peer: 'b', offerMs: 1 }], 1000 * i, 1000);
  assert.deepEqual(server.better, []);
});
