/** A whole server with two simulated I/O workers: bursts that fill the rings, and a worker that stops. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withIoWorkers } from '../../src/io/late-workers.ts';
import { workerSizes } from '../../src/io/sizes.ts';
import type { StartThread } from '../../src/io/worker-link.ts';
import { buildHealthz, healthzOptions } from '../../src/monitor/healthz.ts';
import { Query } from '../../src/monitor/query.ts';
import { defaultOptions } from '../../src/options/default-options.ts';
import type { Stream } from '../../src/platform/network.ts';
import { SimRandom } from '../../src/platform/sim/sim-random.ts';
import { ProgramServer } from '../../src/server/program-server.ts';
import {
  recordingLogger,
  serverAddress,
  simMachineOf,
  simServerNetwork,
} from '../sim/sim-server.ts';
import { shrunkSizes, simThreads, withSimWorkers } from '../sim/sim-workers.ts';

const area = { headroom: 1024, capacity: 64 << 10 };
const send = (stream: Stream, bytes: Buffer) => stream.write(bytes, 0, bytes.length);

test('after bursts that fill the rings to three workers, all connections are still read', async () => {
  for (let seed = 1; seed <= 8; seed++) {
    const machine = simMachineOf(seed, area);
    const { platform } = machine;
    const sizes = shrunkSizes(new SimRandom(seed), 64);
    const plain = simServerNetwork(platform, machine.area, (stream) => stream);
    const network = withSimWorkers(plain, platform, { count: 3, sizes });
    const streams: Stream[] = [];
    const peers: Stream[] = [];
    // Each port goes to another worker.
    for (const port of [1, 2, 3]) {
      const listening = network.listen({ host: '', port }, undefined, (a) =>
        streams.push(a.stream),
      );
      await platform.time.runUntil(listening);
      for (let i = 0; i < 3; i++)
        peers.push(platform.network.dial('10.0.0.9', { ...serverAddress, port }));
    }
    await platform.time.run(100);
    assert.deepEqual(
      network.workerLoads!().map(({ connections }) => connections),
      [3, 3, 3],
    );
    const burst = Buffer.alloc(sizes.channel.ringBytes);
    const got = { server: 0, peers: 0 };
    const idle = { onDrain() {}, onClose() {} };
    for (const peer of peers) peer.handler = { ...idle, onBytes: (count) => (got.peers += count) };
    for (const stream of streams) {
      const onBytes = (count: number): void => {
        got.server += count;
        for (let i = 0; i < count; i++) for (const one of streams) send(one, burst);
      };
      stream.handler = { ...idle, onBytes };
      stream.resume();
    }
    for (let round = 0; round < 3; round++) {
      for (const peer of peers) send(peer, Buffer.of(1));
      await platform.time.run(3000);
    }
    assert.deepEqual(got, { server: 27, peers: 27 * 9 * burst.length }, `seed ${seed}`);
  }
});

/** While `first.isStopped`, the first worker hears no bell. It serves the clients. */
async function serverWithStoppableWorker() {
  const machine = simMachineOf(1, area);
  const { platform } = machine;
  const plain = simServerNetwork(platform, machine.area, (stream) => stream);
  const first = { isStopped: false, ring: undefined as (() => void) | undefined };
  const startThread: StartThread = (setup, onBell) => {
    const thread = simThreads(plain, platform)(setup, onBell);
    if (first.ring !== undefined) return thread;
    first.ring = () => thread.ring();
    return { ...thread, ring: () => first.isStopped || thread.ring() };
  };
  const log: string[] = [];
  const logger = recordingLogger(platform, log);
  const sizes = {
    ...workerSizes,
    channel: { ...workerSizes.channel, ringBytes: 4096, frameBytesMax: 1024 },
  };
  const options = { ...defaultOptions(), port: serverAddress.port, noSigs: true };
  const program = new ProgramServer({
    options,
    logger,
    platform,
    network: withIoWorkers(plain, 2, { platform, logger, startThread, sizes }),
    pid: 1,
    reread: () => options,
    configureLog() {},
  });
  await platform.time.runUntil(program.start());
  const health = (query = '') => {
    const { status_code, error } = buildHealthz(
      program['context'],
      healthzOptions(new Query(query)),
    );
    return [status_code, error];
  };
  return { platform, time: platform.time, program, first, log, health };
}

const stuck = 'I/O worker io-1 has not responded for 10 seconds';

test('a worker that is stuck fails every health probe, until it goes on', async () => {
  const { time, first, log, health } = await serverWithStoppableWorker();
  await time.run(60_000);
  first.isStopped = true;
  await time.run(9000);
  assert.deepEqual(health(), [200, undefined]);
  await time.run(20_000);
  for (const query of ['', 'js-server-only=true', 'js-enabled-only=true']) {
    assert.deepEqual(health(query), [500, stuck]);
  }
  first.isStopped = false;
  first.ring!();
  await time.run(2000);
  assert.deepEqual(health(), [200, undefined]);
  assert.deepEqual(
    log.filter((line) => line.includes('I/O worker')),
    [
      `[ERR] ${stuck}, so clients are not served. If this lasts, restart the server`,
      '[INF] All I/O workers respond again',
    ],
  );
});

test('a stuck worker with a full ring is the only one named, and does not hold up a shutdown', async () => {
  const { platform, time, program, first, health } = await serverWithStoppableWorker();
  const client = platform.network.dial('10.0.0.9', serverAddress);
  client.handler = { onBytes() {}, onDrain() {}, onClose() {} };
  await time.run(100);
  first.isStopped = true;
  const message = `PUB a 8000\r\n${'x'.repeat(8000)}\r\n`;
  send(client, Buffer.from(`CONNECT {}\r\nSUB a 1\r\n${message}`));
  await time.run(15_000);
  assert.deepEqual(health(), [500, stuck]);
  let isDown = false;
  void program.shutdown().then(() => (isDown = true));
  await time.run(30_000);
  assert.ok(isDown);
});
