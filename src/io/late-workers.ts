/** Puts I/O workers in front of a network. Their code is loaded, and they are started, when the server first listens or dials. */

import type { ServerNetwork } from '../connection/server-network.ts';
import { parseWorkerCount, workerCountRule } from '../options/read/worker-count.ts';
import type { Options } from '../options/types.ts';
import type { Logger } from '../platform/logger.ts';
import type { Platform } from '../platform/platform.ts';
import * as lateThreads from './node-threads.ts';
import type { WorkerSizes } from './sizes.ts';
import type { StartThread } from './worker-link.ts';
import type { WorkerPool } from './worker-pool.ts';
import * as latePool from './worker-pool.ts';

type CountParts = Pick<Platform, 'ioWorkers'> & {
  readonly processStats: { readonly cores: number };
};

/** Turns the option `io_workers` into a number. `auto` leaves three quarters of the cores to the rest of the server. */
export function ioWorkerCount(option: Options['ioWorkers'], platform: CountParts): number {
  const asked = option ?? parseWorkerCount(platform.ioWorkers || '0');
  if (asked === undefined) throw new Error(`TNATSD_IO_WORKERS: ${workerCountRule}`);
  return asked === 'auto' ? Math.min(Math.floor(platform.processStats.cores / 4), 4) : asked;
}

export interface IoWorkerParts {
  readonly platform: Pick<Platform, 'scheduler' | 'random' | 'timers' | 'workers'> & CountParts;
  readonly logger: Logger;
  /** Without it, the workers are threads of this process. */
  readonly startThread?: StartThread;
  readonly sizes?: WorkerSizes;
}

export function withIoWorkers(
  network: ServerNetwork,
  option: Options['ioWorkers'],
  parts: IoWorkerParts,
): ServerNetwork {
  const { platform, logger, sizes } = parts;
  const count = ioWorkerCount(option, platform);
  if (count === 0) return network;
  let starting: Promise<WorkerPool> | undefined;
  let pool: WorkerPool | undefined;
  const start = async (): Promise<WorkerPool> => {
    const startThread = parts.startThread ?? lateThreads.nodeThreads(platform.workers);
    pool = new latePool.WorkerPool({
      network: threaded,
      platform,
      logger,
      count,
      startThread,
      sizes,
    });
    return pool;
  };
  const threaded: ServerNetwork = {
    readBuffer: network.readBuffer,
    listenForSockets: network.listenForSockets,
    resolve: async (host) => network.resolve?.(host) ?? [host],
    addresses: () => network.addresses?.() ?? [],
    bind: async (host, port) => network.bind?.(host, port),
    openHttp(tls) {
      network.ocspOf = threaded.ocspOf;
      return network.openHttp?.(tls) ?? Promise.reject(new Error('this network has no HTTP'));
    },
    listen: async (...args) => (await (starting ??= start())).listen(...args),
    dial: async (target) => (await (starting ??= start())).dial(target),
    workerLoads: () => pool?.loads() ?? [],
    workerError: () => pool?.error,
    close: async () => (await starting)?.close(),
  };
  return threaded;
}
