/**
 * Agents of node:http and node:https whose requests reach a slow address, too (see platform/sockets/connect-by-name.ts). Over TLS the
 * other side is judged as it is on every other link.
 */
import type * as http from 'node:http';
import type * as https from 'node:https';
import type { Socket } from 'node:net';
import { nodeScheduler } from '../../platform/node/node-timers.ts';
import { connectByName } from '../../platform/sockets/connect-by-name.ts';
import type { HttpProxy } from '../proxy/proxy-environment.ts';
import { connectSecure, type TlsClientSettings } from '../tls/tls-dial.ts';

/** Beside the options of a request. */
export interface ConnectLimit {
  /** For how long it is worth to connect. */
  readonly connectTimeoutMs: number;
  readonly proxy?: HttpProxy | undefined;
}

interface Target extends ConnectLimit {
  readonly host: string;
  readonly port: number | string;
}

type Connected = (error: Error | null, socket?: Socket) => void;
type Connect = (options: object, done?: Connected) => undefined;

/** Changes the agent: it connects by name. `tls` is asked when a secure one needs it. */
export function reachingAll<T extends http.Agent | https.Agent>(
  agent: T,
  tls: () => TlsClientSettings,
): T {
  const own = agent as unknown as { createConnection: Connect; protocol: string };
  const secure = own.protocol === 'https:';
  own.createConnection = (options, done) => {
    connect(options as Target, secure ? tls : undefined).then(
      (socket) => done?.(null, socket),
      (error: Error) => done?.(error),
    );
    return undefined;
  };
  return agent;
}

async function connect(
  target: Target,
  tls: (() => TlsClientSettings) | undefined,
): Promise<Socket> {
  const { host, connectTimeoutMs: timeoutMs, proxy } = target;
  const place = { host, port: Number(target.port), timeoutMs };
  const socket =
    proxy === undefined
      ? await connectByName(place)
      : await (await import('../proxy/http-proxy.ts')).connectBehind(
          proxy,
          place,
          tls !== undefined,
        );
  if (tls === undefined) return socket;
  const settings = tls();
  const secured = await connectSecure({ ...settings, socket, serverName: host }, timeoutMs);
  await settings.checkServer?.(secured).catch((error: unknown) => {
    secured.destroy();
    throw error;
  });
  allowUnreadTickets(secured);
  return secured;
}

/**
 * Node 26 refuses a connection with unread bytes, which on a kept one could be a response that nobody asked for. On a new one they
 * are the session tickets that follow the handshake. So its check is suspended until the request has taken the connection.
 */
function allowUnreadTickets(secured: Socket): void {
  const { _handle: handle } = secured as { _handle?: { hasPendingRead?: () => boolean } | null };
  if (!handle?.hasPendingRead) return;
  handle.hasPendingRead = () => false;
  nodeScheduler.endOfTurn(() => delete handle.hasPendingRead);
}
