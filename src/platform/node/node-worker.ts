import type { MessagePort } from 'node:worker_threads';
import type { WorkerHandler, WorkerLink, Workers } from '../worker.ts';

/** Loaded with the first thread: a start need not wait for it. */
function threads(): typeof import('node:worker_threads') {
  return process.getBuiltinModule('node:worker_threads');
}

/** Threads of this process. They do not keep it alive and inherit no flags. */
export const nodeWorkers: Workers = {
  start(source: string, handler: WorkerHandler): WorkerLink {
    const { Worker } = threads();
    const env = handler.inheritsEnvironment ? process.env : {};
    const { youngHeapMegabytes: young } = handler;
    const resourceLimits = young === undefined ? {} : { maxYoungGenerationSizeMb: young };
    const isFile = source.startsWith('file:');
    // The files that the thread for files opens must outlive it.
    const worker = new Worker(isFile ? new URL(source) : source, {
      eval: !isFile,
      execArgv: [],
      env,
      resourceLimits,
      trackUnmanagedFds: false,
    });
    let keepsAlive = false;
    let ended = false;
    let failure: Error | undefined;
    worker.on('message', (message) => {
      if (!ended) handler.onMessage(message);
    });
    worker.on('error', (error) => {
      failure = error instanceof Error ? error : new Error(String(error));
    });
    worker.on('exit', () => {
      if (ended) return;
      ended = true;
      handler.onExit(failure);
    });
    // Both are needed: listening and coming up each make the port hold the process again.
    worker.unref();
    worker.on('online', () => keepsAlive || worker.unref());
    return {
      post: (message, transfer) => worker.postMessage(message, transfer as MessagePort[]),
      busyMs: () => worker.performance.eventLoopUtilization().active,
      keepAlive(keeps) {
        keepsAlive = keeps;
        if (keeps) worker.ref();
        else worker.unref();
      },
      terminate() {
        ended = true;
        void worker.terminate();
      },
    };
  },
};

/** In the worker: answers each message with what `handle` returns. */
export function serveWorker(handle: (message: unknown) => unknown): void {
  const { parentPort } = threads();
  parentPort?.on('message', (message) => parentPort?.postMessage(handle(message)));
}

/** In a worker that needs no more of the disk. */
export function readFile(path: string): Promise<Buffer> {
  return process.getBuiltinModule('node:fs/promises').readFile(path);
}

/** In the worker: its way to the main thread. */
export function workerPort(): MessagePort {
  return threads().parentPort!;
}
