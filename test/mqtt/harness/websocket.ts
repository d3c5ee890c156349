import type { Duplex } from 'node:stream';
import { type ClientOptions, createWebSocketStream, WebSocket } from 'ws';
import type { World } from './world.ts';

/** A socket for a device; each write is a frame. With TLS if the server's block has it. */
export function overWebSocket(
  { broker }: World,
  options: ClientOptions = {},
  path = '/mqtt',
): Duplex {
  const scheme = broker.setup.websocket?.includes('cert_file') ? 'wss' : 'ws';
  const url = `${scheme}://127.0.0.1:${broker.ports.websocket}${path}`;
  return createWebSocketStream(
    new WebSocket(url, 'mqtt', { rejectUnauthorized: false, ...options }),
  );
}
