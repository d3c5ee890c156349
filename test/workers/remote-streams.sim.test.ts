/** Streams behind a simulated I/O worker, seen from the main thread and from the peer. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeS2Stream, encodeLinkStream } from '../../src/codec/s2-stream.ts';
import { workerSizes } from '../../src/io/sizes.ts';
import type { Stream } from '../../src/platform/network.ts';
import { SimRandom } from '../../src/platform/sim/sim-random.ts';
import { workTurns } from '../../src/platform/work-turns.ts';
import { S2Link } from '../../src/transport/s2-link.ts';
import { decodeFrames, encodeFrame } from '../../src/transport/test-support/test-frames.ts';
import { WebSocketStream } from '../../src/transport/websocket/websocket-stream.ts';
import { serverAddress, simMachineOf, simServerNetwork } from '../sim/sim-server.ts';
import { shrunkSizes, withSimWorkers } from '../sim/sim-workers.ts';

const seeds = Array.from({ length: 25 }, (_, i) => i + 1);
/** A layer moves only while no output waits, so with small windows it moves for some of the seeds. */
const scales = [
  { name: '', sizesOf: () => workerSizes, movesMin: seeds.length },
  {
    name: ', with tiny rings',
    sizesOf: (seed: number) => shrunkSizes(new SimRandom(seed), 64),
    movesMin: 5,
  },
];

async function connected(seed: number, sizes = workerSizes) {
  const { platform, area } = simMachineOf(seed, { headroom: 1024, capacity: 64 << 10 });
  const { time } = platform;
  const plain = simServerNetwork(platform, area, (stream) => stream);
  const network = withSimWorkers(plain, platform, { count: 1, sizes });
  let accepted: Stream | undefined;
  await time.runUntil(
    network.listen({ host: '', port: 4222 }, undefined, (a) => (accepted = a.stream)),
  );
  const peer = platform.network.dial('10.0.0.9', serverAddress);
  await time.run(100);
  const collect = (stream: Stream) => {
    const got = {
      parts: [] as Buffer[],
      closed: false,
      drains: 0,
      all: () => Buffer.concat(got.parts),
    };
    stream.handler = {
      onBytes(count) {
        assert.ok(!got.closed, 'bytes after the end');
        got.parts.push(Buffer.from(area.buffer.subarray(area.headroom, area.headroom + count)));
      },
      onDrain: () => got.drains++,
      onClose: () => (got.closed = true),
    };
    return got;
  };
  return { platform, time, area, peer, stream: accepted!, collect };
}

const send = (stream: Stream, bytes: Buffer) => stream.write(bytes, 0, bytes.length);
const numbered = (i: number, length: number) => Buffer.alloc(length, `<${i}>`);

test('a paused stream delivers nothing, holds at most a window, and ends after its last byte', async () => {
  const { time, peer, stream, collect } = await connected(1);
  const got = collect(stream);
  stream.resume();
  stream.pause();
  const sent = numbered(1, 8 << 20);
  send(peer, sent);
  peer.end();
  await time.run(5000);
  assert.deepEqual([got.parts.length, got.closed], [0, false]);
  assert.ok(peer.pendingBytes > 4 << 20, 'the worker has stopped reading');
  stream.resume();
  await time.run(50_000);
  assert.ok(got.all().equals(sent));
  assert.ok(got.closed);
});

test('what a slow peer does not read stays pending in the main thread, and arrives after `end`', async () => {
  const { time, peer, stream, collect } = await connected(2);
  const got = collect(peer);
  peer.pause();
  const parts = Array.from({ length: 128 }, (_, i) => numbered(i, 64 << 10));
  assert.deepEqual(new Set(parts.map((part) => send(stream, part))), new Set([true, false]));
  await time.run(5000);
  assert.ok(stream.pendingBytes > (6 << 20) - workerSizes.outbound.max);
  let isReleased = false;
  stream.onReleased = () => (isReleased = true);
  stream.end();
  await time.run(100);
  assert.ok(!isReleased, 'it still uses the buffers');
  peer.resume();
  await time.run(50_000);
  assert.ok(got.all().equals(Buffer.concat(parts)));
  assert.deepEqual([got.closed, isReleased], [true, true]);
});

test('while a worker is behind with its output, the main thread takes no input', async () => {
  const { platform, area } = simMachineOf(5, { headroom: 1024, capacity: 64 << 10 });
  const { time } = platform;
  const plain = simServerNetwork(platform, area, (stream) => stream);
  const network = withSimWorkers(plain, platform, { count: 1, sizes: workerSizes });
  const streams: Stream[] = [];
  await time.runUntil(
    network.listen({ host: '', port: 4222 }, undefined, (a) => streams.push(a.stream)),
  );
  const peers = Array.from({ length: 21 }, () => platform.network.dial('10.0.0.9', serverAddress));
  await time.run(100);
  const pendingAtRead: number[] = [];
  for (const publisher of streams.slice(0, 3)) {
    publisher.handler = {
      onBytes() {
        pendingAtRead.push(streams.reduce((sum, one) => sum + one.pendingBytes, 0));
        // This fills the ring twice, and uses only a part of each receiver's window.
        for (const one of streams) send(one, numbered(1, 100_000));
      },
      onDrain() {},
      onClose() {},
    };
    publisher.resume();
  }
  for (const peer of peers) send(peer, numbered(2, 1));
  await time.run(1000);
  assert.deepEqual(pendingAtRead, [0, 0, 0]);
});

/** Both sides send without a break, so bytes are on their way in both rings when the layer moves. */
async function exchange(
  { time, platform, peer, collect }: Awaited<ReturnType<typeof connected>>,
  layer: Stream,
  encode: (bytes: Buffer) => Buffer,
  responds = true,
) {
  const [atServer, atPeer] = [collect(layer), collect(peer)];
  layer.allowHalfOpen?.();
  layer.resume();
  const count = 1 + platform.random.below(40);
  const parts = Array.from({ length: count }, (_, i) =>
    numbered(i, 1 + platform.random.below(3000)),
  );
  for (const part of parts) {
    send(peer, encode(part));
    if (responds) send(layer, part);
    await time.run(platform.random.below(3) / 10);
  }
  return { atServer, atPeer, sent: Buffer.concat(parts) };
}

/** Counts the moves of a stream's layers. */
function countMoves(stream: Stream, counter: { moves: number }): void {
  const host = stream as Stream & { moveLayer(...args: unknown[]): void };
  const move = host.moveLayer.bind(host);
  host.moveLayer = (...args) => {
    counter.moves++;
    move(...args);
  };
}

for (const { name, sizesOf, movesMin } of scales) {
  test(`compression moves to the worker in the middle of traffic${name}`, async () => {
    const counter = { moves: 0 };
    for (const seed of seeds) {
      const world = await connected(seed, sizesOf(seed));
      countMoves(world.stream, counter);
      const turns = workTurns(world.platform.scheduler).of(Symbol('link'));
      const link = new S2Link(world.stream, world.area, turns, 's2_fast');
      const { atServer, atPeer, sent } = await exchange(world, link, (bytes) =>
        encodeLinkStream(bytes, 's2_fast'),
      );
      await world.time.run(20_000);
      assert.ok(atServer.all().equals(sent), `seed ${seed}`);
      assert.ok(decodeS2Stream(atPeer.all(), 1 << 20).equals(sent), `seed ${seed}`);
    }
    assert.ok(counter.moves >= movesMin && counter.moves <= seeds.length, `${counter.moves} moves`);
  });
}

function webSocketOver(world: Awaited<ReturnType<typeof connected>>, mayMove: boolean) {
  const settings = { masked: true, compression: false, browser: false, wholeCompressed: false };
  const violations: string[] = [];
  const socket = new WebSocketStream(world.stream, world.area, world.platform.scheduler, settings, {
    mayMove,
    inflatedMax: 1024,
    closing: () => ({ status: 1008, reason: 'bye' }),
    onViolation: (text) => violations.push(text),
    onMessageTooBig() {},
  });
  return { socket, violations };
}

const framed = (payload: Buffer) => encodeFrame({ opcode: 2, payload, mask: 0x01020304 });

for (const { name, sizesOf, movesMin } of scales) {
  test(`WebSocket framing moves too, and a peer that leaves meanwhile loses nothing${name}`, async () => {
    const counter = { moves: 0 };
    for (const seed of seeds) {
      const world = await connected(seed, sizesOf(seed));
      countMoves(world.stream, counter);
      // A response to a peer that has left would cause a reset, which drops unread bytes.
      const { atServer, sent } = await exchange(
        world,
        webSocketOver(world, true).socket,
        framed,
        false,
      );
      world.peer.end();
      await world.time.run(20_000);
      assert.ok(atServer.all().equals(sent), `seed ${seed}`);
      assert.ok(atServer.closed, `seed ${seed}`);
    }
    assert.ok(counter.moves >= movesMin && counter.moves <= seeds.length, `${counter.moves} moves`);
  });
}

test('a moved WebSocket reports violations, and closes with the reason of its owner', async () => {
  for (const isViolated of [false, true]) {
    const world = await connected(3);
    const { socket, violations } = webSocketOver(world, true);
    const { atPeer, sent } = await exchange(world, socket, framed);
    await world.time.run(2000);
    if (isViolated) send(world.peer, encodeFrame({ opcode: 2, payload: sent }));
    await world.time.run(2000);
    socket.end();
    await world.time.run(2000);
    const frames = decodeFrames(atPeer.all());
    assert.equal(frames.pop()?.payload.latin1Slice(2), isViolated ? 'mask bit missing' : 'bye');
    assert.ok(Buffer.concat(frames.map(({ payload }) => payload)).equals(sent));
    assert.deepEqual(violations, isViolated ? ['mask bit missing'] : []);
  }
});

test('the framing of a peer that has not logged in stays in the main thread', async () => {
  const counter = { moves: 0 };
  const world = await connected(4);
  countMoves(world.stream, counter);
  const { atServer, sent } = await exchange(world, webSocketOver(world, false).socket, framed);
  await world.time.run(2000);
  assert.ok(atServer.all().equals(sent));
  assert.equal(counter.moves, 0);
});
