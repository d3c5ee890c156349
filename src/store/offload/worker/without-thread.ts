import { JobServer, type JobServerHost } from './job-server.ts';
import type { ToWorker } from './messages.ts';
import type { StartWorker } from './offload-worker.ts';

/** Runs the worker's code in the caller's thread: in the simulator, and where a thread cannot start. Messages travel as between threads. */
export function withoutThread(host: Omit<JobServerHost, 'post'>): StartWorker {
  return (handler) => {
    let isRunning = true;
    const send = (
      message: unknown,
      transfer: readonly object[] = [],
      receive: (copy: unknown) => void,
    ): void => {
      const copy = structuredClone(message, { transfer: transfer as ArrayBuffer[] });
      void Promise.resolve().then(() => isRunning && receive(copy));
    };
    const server = new JobServer({
      ...host,
      post: (message, transfer) => send(message, transfer, (copy) => handler.onMessage(copy)),
    });
    return {
      post: (message, transfer) =>
        send(message, transfer, (copy) => server.onMessage(copy as ToWorker)),
      terminate() {
        isRunning = false;
        server.close();
      },
    };
  };
}
