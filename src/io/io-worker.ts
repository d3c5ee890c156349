/** The program of an I/O worker. Its first message is its setup; the others are the bell, or a socket. */
import { nodeScheduler, nodeTimers } from '../platform/node/node-timers.ts';
import { workerPort } from '../platform/node/node-worker.ts';
import { NodeNetwork } from '../transport/node-network.ts';
import type { IoMessage } from './node-threads.ts';
import { SocketHost } from './socket-host.ts';

const port = workerPort();
let host: SocketHost | undefined;

port.on('message', (message: IoMessage) => {
  if (message === 0) host?.channel.wake();
  else if ('setup' in message) {
    host = new SocketHost({
      network: new NodeNetwork(),
      scheduler: nodeScheduler,
      timers: nodeTimers,
      setup: message.setup,
      ring: () => port.postMessage(0),
    });
  } else if (!host?.adopt(message.listener, message.socket)) message.socket.destroy();
});
