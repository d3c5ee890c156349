/** When a peer that has logged in is closed because it says nothing any more, or reads nothing. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { firstSeed, times } from '../../../src/base/test-support/seeds.ts';
import { seededBelow } from '../../conformance/chunking.ts';
import { spoil } from '../../fuzz/mutate.ts';
import { raw } from '../../mqtt/harness/packets.ts';
import { connect, device, frame, greetings, info, upgraded } from './greetings.ts';
import { LoneServer, opened } from './lone-server.ts';
import type { TimedPeer } from './timed-peer.ts';

const pings = 'ping_interval: "10s", ping_max: 2';
const pingTimes = ({ story }: TimedPeer): number[] =>
  story.filter((line) => line.endsWith(' PING')).map((line) => Number.parseFloat(line));

/** The first PING comes up to a fifth later than `firstMs`; all else counts from it. */
function assertStale(peer: TimedPeer, firstMs: number, everyMs: number): void {
  const [first = 0, ...others] = pingTimes(peer);
  assert.ok(first >= firstMs && first < firstMs * 1.2, `the first PING at ${first}`);
  assert.deepEqual(others, [first + everyMs]);
  assert.equal(peer.end, `${first + 2 * everyMs} Stale Connection`);
}

function answering(peer: TimedPeer, delayMs: number): TimedPeer {
  peer.onLine = (line) => line === 'PING' && peer.sendIn(delayMs, 'PONG\r\n');
  return peer;
}

test('a client that never says CONNECT is pinged, and then stale', async () => {
  const server = await LoneServer.start(pings);
  const silent = server.dial();
  await server.run(60_000);
  assert.deepEqual(silent.story, [
    ...['0 INFO', '10000 PING', '20000 PING'],
    ...["30000 -ERR 'Stale Connection'", '30000 closed'],
  ]);
});

test('by default that takes two pings, two minutes apart', async () => {
  const server = await LoneServer.start();
  const silent = server.dial().send(connect());
  await server.run(600_000);
  assertStale(silent, 2000, 120_000);
});

test('a client is stale at its time, wherever in an operation it has stopped', async () => {
  const server = await LoneServer.start(pings);
  const text = 'SUB a 1\r\nHPUB b 12 14\r\nNATS/1.0\r\n\r\nhi\r\nUNSUB 1\r\n';
  const cut = Array.from(text, (_, at) =>
    server.dial().send(connect({ headers: true }), text.slice(0, at)),
  );
  await server.run(60_000);
  for (const peer of cut) assertStale(peer, 2000, 10_000);
});

test('after broken input a client is closed at once, or stale at its time', async () => {
  const server = await LoneServer.start(pings);
  const below = seededBelow(firstSeed);
  const text = Buffer.from('SUB a q 1\r\nPUB b c 5\r\nhello\r\nUNSUB 1 2\r\n');
  const peers = Array.from({ length: 300 * times }, () =>
    server.dial().send(connect(), spoil(text, below)),
  );
  await server.run(60_000);
  const left = peers.filter(({ closedMs }) => closedMs !== 0);
  assert.ok(left.length > 0 && left.length < peers.length, `${left.length} were left`);
  for (const peer of left) assertStale(peer, 2000, 10_000);
});

test('an answer in the last millisecond keeps a client', async () => {
  const server = await LoneServer.start('ping_interval: "10s", ping_max: 1');
  const punctual = answering(server.dial().send(connect()), 9999);
  const late = answering(server.dial().send(connect()), 10_001);
  await server.run(100_000);
  assert.equal(punctual.end, 'open');
  assert.equal(late.end, `${pingTimes(late)[0]! + 10_000} Stale Connection`);
});

test('a WebSocket has a ping interval of its own', async () => {
  const server = await LoneServer.start(pings, opened('websocket', 'ping_interval: "3s"'));
  const silent = await upgraded(server);
  const cut = (await upgraded(server)).send(frame(connect()).subarray(0, 9));
  await server.run(60_000);
  for (const { end } of [silent, cut]) assert.equal(end, '9000 Stale Connection');
});

for (const [door, says, everyMs] of [
  ['route', info({ cluster: 'C' }), 30_000],
  ['gateway', info({ gateway: 'G' }), 15_000],
  ['leafnode', '', 120_000],
] as const) {
  test(`a ${door} connection is pinged every ${everyMs} ms, and stale after two`, async () => {
    for (const rest of ['', 'PIN']) {
      const server = await LoneServer.start(opened(door));
      const silent = server.dial(door).send(greetings[door], says, rest);
      await server.run(400_000);
      assertStale(silent, 1000, everyMs);
    }
  });
}

test('a route that logs in and sends no INFO has the time of its pings', async () => {
  const server = await LoneServer.start(opened('route', 'ping_interval: "5s", ping_max: 3'));
  const silent = server.dial('route').send(greetings.route);
  await server.run(60_000);
  assert.equal(silent.end, '20000 Stale Connection');
});

test('a device may be silent for one and a half times its keep-alive', async () => {
  const server = await LoneServer.start(opened('mqtt'));
  const ping = raw(0xc0);
  for (const [lastBytes, reason] of [
    [ping, 'a whole packet'],
    [raw(0x30, 'topic', Buffer.from('text')).subarray(0, 6), 'half a packet'],
  ] as const) {
    const peer = await device(server, { keepalive: 10 });
    const sinceMs = peer.ageMs;
    peer.sendIn(14_000, ping).sendIn(28_999, lastBytes);
    await server.run(60_000);
    assert.equal(Math.floor(peer.closedMs!), sinceMs + 28_999 + 15_000, reason);
  }
});

test('keep-alive counts from CONNACK, and 0 has no limit', async () => {
  const server = await LoneServer.start(pings, opened('mqtt'));
  const unlimited = await device(server, { keepalive: 0 });
  const silent = await device(server, { keepalive: 4 });
  const sinceMs = silent.ageMs;
  await server.run(600_000);
  assert.equal(Math.ceil(silent.closedMs!), sinceMs + 6000);
  assert.equal(unlimited.end, 'open');
});

/** More than the kernel holds, and too little to hold up its publisher. */
const flood = `PUB load 400000\r\n${'x'.repeat(400_000)}\r\n`;

/** `peer` reads no more, and after a second there is a flood for it. */
async function flooded(server: LoneServer, peer: TimedPeer): Promise<TimedPeer> {
  await server.run(0);
  peer.stream.pause();
  server.dial().send(connect()).sendIn(1000, flood);
  return peer;
}

for (const [config, deadlineMs] of [
  ['', 10_000],
  ['write_deadline: "2500ms"', 2500],
] as const) {
  test(`a client that does not read is closed after a write deadline of ${deadlineMs} ms`, async () => {
    const server = await LoneServer.start(config);
    const stalled = await flooded(server, server.dial().send(connect(), 'SUB load 1\r\nPUB a'));
    await server.run(60_000);
    assert.equal(stalled.end, `${1000 + deadlineMs} Slow Consumer (Write Deadline)`);
  });
}

test('a client that reads again in the last millisecond stays', async () => {
  const server = await LoneServer.start();
  const stalled = await flooded(server, server.dial().send(connect(), 'SUB load 1\r\n'));
  await server.run(10_999);
  stalled.stream.resume();
  await server.run(60_000);
  assert.equal(stalled.end, 'open');
  assert.ok(stalled.text.length > 400_000);
});

test('a leaf node has a write deadline of its own', async () => {
  const lines = 'write_deadline: "3s", write_timeout: close';
  const server = await LoneServer.start(opened('leafnode', lines));
  const leaf = server.dial('leafnode').send(greetings.leafnode, 'LS+ load\r\n');
  await flooded(server, leaf);
  await server.run(60_000);
  assert.equal(leaf.end, '4000 Slow Consumer (Write Deadline)');
});

test('who is turned away and does not read why keeps its socket for one write deadline', async () => {
  const server = await LoneServer.start();
  const stalled = await flooded(server, server.dial().send(connect(), 'SUB load 1\r\n'));
  stalled.sendIn(3000, 'NONSENSE\r\n');
  await server.run(60_000);
  assert.equal(stalled.end, '13000 Protocol Violation');
});
