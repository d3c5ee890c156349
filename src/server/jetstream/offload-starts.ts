/** How the worker of offloading is started. This file is loaded with the rest of offloading. */
import type { ServerNetwork } from '../../connection/server-network.ts';
import { emptyTls } from '../../options/default-options.ts';
import type { Platform } from '../../platform/platform.ts';
import type { StartWorker } from '../../store/offload/worker/offload-worker.ts';
import { withoutThread } from '../../store/offload/worker/without-thread.ts';

export { OffloadService } from '../../store/offload/offload-service.ts';

/** A thread comes first. A program that embeds the server may not be allowed to start one. */
export function startsOf(
  platform: Platform,
  openHttp: NonNullable<ServerNetwork['openHttp']>,
): StartWorker[] {
  const { clock, timers, scheduler, random, disk, workers } = platform;
  const here = withoutThread({
    clock,
    timers,
    scheduler,
    random,
    disk,
    openHttp: (caFile) => openHttp(caFile === '' ? undefined : { ...emptyTls(), caFile }),
  });
  return workers.areSimulated
    ? [here]
    : [(handler) => workers.start(import.meta.resolve('./offload-thread.ts'), handler), here];
}
