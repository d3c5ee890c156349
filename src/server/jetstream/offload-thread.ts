/** The program of the worker thread of offloading. */
import { emptyTls } from '../../options/default-options.ts';
import { NodeClock } from '../../platform/node/node-clock.ts';
import { NodeRandom } from '../../platform/node/node-random.ts';
import { nodeScheduler, nodeTimers } from '../../platform/node/node-timers.ts';
import { readFile, workerPort } from '../../platform/node/node-worker.ts';
import { JobServer } from '../../store/offload/worker/job-server.ts';
import type { ToWorker } from '../../store/offload/worker/messages.ts';
import { NodeHttpClient } from '../../transport/http/http-client.ts';

/** More than all kinds of work together use at a time, so that no request waits for the connection of another. */
const connectionsMax = 96;

const port = workerPort();
const server = new JobServer({
  clock: new NodeClock(),
  timers: nodeTimers,
  scheduler: nodeScheduler,
  random: new NodeRandom(),
  disk: { readFile },
  openHttp: async (caFile) =>
    new NodeHttpClient(
      caFile === '' ? undefined : { ...emptyTls(), caFile },
      undefined,
      connectionsMax,
    ),
  post: (message, transfer = []) => port.postMessage(message, transfer),
});
port.on('message', (message: ToWorker) => server.onMessage(message));
