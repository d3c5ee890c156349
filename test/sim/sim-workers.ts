/** I/O workers in the simulated process. The real code runs on both sides of the real rings; the seed decides when each side runs. */
import type { ServerNetwork } from '../../src/connection/server-network.ts';
import { withIoWorkers } from '../../src/io/late-workers.ts';
import { type WorkerSizes, workerSizes } from '../../src/io/sizes.ts';
import { SocketHost } from '../../src/io/socket-host.ts';
import type { StartThread } from '../../src/io/worker-link.ts';
import { silentLogger } from '../../src/platform/logger.ts';
import type { Stream } from '../../src/platform/network.ts';
import type { Platform } from '../../src/platform/platform.ts';
import { SimRandom } from '../../src/platform/sim/sim-random.ts';
import { frameBytesMaxOf } from '../../src/platform/threads/ring.ts';

/** A network that adds each stream that it opens to `opened`. */
function noting(network: ServerNetwork, opened: Stream[]): ServerNetwork {
  const noted = <T extends { readonly stream: Stream }>(connection: T): T => {
    opened.push(connection.stream);
    return connection;
  };
  return {
    ...network,
    listen: (where, tls, onAccepted) => network.listen(where, tls, (one) => onAccepted(noted(one))),
    dial: (target) => network.dial!(target).then(noted),
  };
}

/** Most delays are a fraction of a millisecond. One in fifty is long, as when a thread waits for a core. */
export function simThreads(network: ServerNetwork, { timers, random }: Platform): StartThread {
  return (setup, onBell) => {
    let isRunning = true;
    const opened: Stream[] = [];
    const soon = (callback: () => void): void => {
      const ms = random.below(50) === 0 ? random.below(5) : random.below(200) / 1000;
      timers.after(ms, () => isRunning && callback());
    };
    const host = new SocketHost({
      network: noting(network, opened),
      scheduler: { endOfTurn: soon, yieldThen: soon },
      timers: { ...timers, after: (ms, run) => timers.after(ms, () => isRunning && run()) },
      setup,
      ring: () => soon(onBell),
    });
    return {
      ring: () => soon(() => host.channel.wake()),
      transfer: () => {
        throw new Error('simulated sockets stay in their thread');
      },
      busyMs: () => 0,
      // Node closes the sockets of a thread that is terminated.
      stop() {
        isRunning = false;
        for (const stream of opened.splice(0)) stream.destroy();
      },
    };
  };
}

export interface SimWorkers {
  readonly count: number;
  readonly sizes: WorkerSizes;
}

/** Like a real server, a simulated one has as many workers as `TNATSD_IO_WORKERS` says. */
const usualWorkers: SimWorkers = {
  count: Number(process.env.TNATSD_IO_WORKERS ?? 0),
  sizes: workerSizes,
};

/** Chooses each size by itself, between `least` and the real one. Small values are the most likely. */
export function shrunkSizes(random: SimRandom, least: number): WorkerSizes {
  const upTo = (most: number): number => {
    const doublings = Math.max(0, Math.floor(Math.log2(most / least)));
    return Math.min(most, least << Math.min(random.between(0, doublings), random.between(0, 5)));
  };
  const { channel, inbound, outbound } = workerSizes;
  const ringBytes = upTo(channel.ringBytes);
  const [first, outboundMax] = [upTo(inbound.first), upTo(outbound.max)];
  return {
    channel: {
      ringBytes,
      frameBytesMax: random.between(ringBytes / 8, frameBytesMaxOf(ringBytes)),
      turnBytesMax: upTo(channel.turnBytesMax),
      ringEarlyBytes: upTo(channel.ringEarlyBytes),
      timedBytes: upTo(channel.timedBytes),
    },
    inbound: {
      first,
      max: Math.max(first, upTo(inbound.max)),
      creditAfter: random.between(1, first),
    },
    outbound: { max: outboundMax, creditAfter: random.between(1, outboundMax) },
    joinedBytes: random.between(1, workerSizes.joinedBytes),
  };
}

/**
 * The workers of a random simulation. Unless `TNATSD_IO_WORKERS` gives their number, every third seed has some. Three of four seeds
 * shrink their sizes.
 */
export function workersOfSeed(seed: number): SimWorkers {
  const random = new SimRandom(seed).fork('workers');
  const sizes = random.chance(0.75) ? shrunkSizes(random, 512) : workerSizes;
  if (process.env.TNATSD_IO_WORKERS) return { count: usualWorkers.count, sizes };
  return { count: seed % 3 === 0 ? random.between(1, 3) : 0, sizes };
}

/** `platform` is that of the server. */
export function withSimWorkers(
  network: ServerNetwork,
  platform: Platform,
  { count, sizes }: SimWorkers = usualWorkers,
): ServerNetwork {
  const startThread = simThreads(network, platform);
  return withIoWorkers(network, count, { platform, logger: silentLogger, startThread, sizes });
}
