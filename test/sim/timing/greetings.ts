/** What peers of each kind say first. */
import { encodeFrame } from '../../../src/transport/test-support/test-frames.ts';
import { upgradeRequest } from '../../fuzz/websocket.ts';
import { encodeHello } from '../../mqtt/harness/packets.ts';
import type { Door, LoneServer } from './lone-server.ts';
import type { TimedPeer } from './timed-peer.ts';

/** A login that no stream of the fuzzer knows. */
export const guarded = (seconds?: number): string =>
  `authorization { user: timed, password: exactly${seconds ? `, timeout: ${seconds}` : ''} }`;

export const connect = (more = {}): string =>
  `CONNECT ${JSON.stringify({ verbose: false, user: 'timed', pass: 'exactly', ...more })}\r\n`;

export const info = (more = {}): string =>
  `INFO ${JSON.stringify({ server_id: 'OTHER', server_name: 'other', version: '2.15.2', proto: 3, headers: true, max_payload: 1_048_576, ...more })}\r\n`;

export const deviceHello = (more = {}): Buffer =>
  encodeHello({ username: 'timed', password: 'exactly', keepalive: 0, ...more });

/** With its last byte a peer has done what the door's first time limit asks for. */
export const greetings: Record<Door, Buffer> = {
  client: Buffer.from(connect()),
  websocket: upgradeRequest,
  mqtt: deviceHello(),
  route: Buffer.from(connect({ name: 'OTHER', cluster: 'C' })),
  gateway: Buffer.from(connect({ name: 'OTHER', gateway: 'G' })),
  leafnode: Buffer.from(connect({ name: 'other', server_id: 'OTHER' })),
};

export const frame = (text: string, opcode = 2): Buffer =>
  encodeFrame({ opcode, payload: Buffer.from(text, 'latin1'), mask: 7 });

export async function upgraded(server: LoneServer): Promise<TimedPeer> {
  const peer = server.dial('websocket').send(upgradeRequest);
  await server.run(0);
  return peer;
}

/** Resolves when CONNACK has come, which takes the time of the disk. */
export async function device(server: LoneServer, hello = {}): Promise<TimedPeer> {
  const peer = server.dial('mqtt').send(deviceHello(hello));
  await server.runUntil(() => peer.text !== '');
  return peer;
}
