/** A client's connection, on the simulated network or to a port of the loopback address. */
import { connect } from 'node:net';
import type { SimNetwork } from '../../../src/platform/sim/sim-network.ts';
import type { Endpoint } from '../../../src/platform/sim/sim-stream.ts';
import type { Wire, WireHandler } from './ground.ts';

export function simWire(
  network: SimNetwork,
  from: string,
  to: Endpoint,
  handler: WireHandler,
): Wire {
  const stream = network.dial(from, to);
  const { buffer, headroom } = network.target;
  stream.handler = {
    onBytes: (count) => handler.onBytes(buffer.subarray(headroom, headroom + count)),
    onDrain() {},
    onClose: () => handler.onClose(),
  };
  return {
    write: (bytes) => void stream.write(bytes, 0, bytes.length),
    close: () => stream.end(),
  };
}

export function socketWire(port: number, handler: WireHandler, host = '127.0.0.1'): Wire {
  const socket = connect(port, host);
  socket.setNoDelay(true);
  socket.on('data', (bytes: Buffer) => handler.onBytes(bytes));
  socket.on('close', () => handler.onClose());
  // The end follows.
  socket.on('error', () => {});
  return { write: (bytes) => void socket.write(bytes), close: () => socket.destroy() };
}
