/** I/O workers as threads of this process. */
import type { Workers } from '../platform/worker.ts';
import type { WorkerSetup } from './socket-host.ts';
import type { StartThread } from './worker-link.ts';

/** 0 is the bell. */
export type IoMessage =
  | 0
  | { readonly setup: WorkerSetup }
  | { readonly listener: number; readonly socket: { destroy(): void } };

export function nodeThreads(workers: Workers): StartThread {
  return (setup, onBell) => {
    const link = workers.start(import.meta.resolve('./io-worker.ts'), {
      inheritsEnvironment: true,
      onMessage: onBell,
      onExit(cause) {
        // Its connections are gone, and nobody knows what they had sent. Like any unhandled error, this ends the process.
        throw new Error(`An I/O worker has exited: ${cause?.stack ?? 'unknown reason'}`);
      },
    });
    link.keepAlive?.(true);
    link.post({ setup });
    return {
      ring: () => link.post(0),
      transfer: (listener, socket) => link.post({ listener, socket }, [socket]),
      busyMs: () => link.busyMs?.() ?? 0,
      stop: () => link.terminate(),
    };
  };
}
