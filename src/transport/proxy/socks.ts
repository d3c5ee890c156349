/** Connects through a SOCKS5 proxy (RFC 1928, 1929), which looks up names itself. */
import { isIP, type Socket } from 'node:net';
import { nodeTimers } from '../../platform/node/node-timers.ts';
import { connectByName } from '../../platform/sockets/connect-by-name.ts';
import type { HttpProxy } from './proxy-environment.ts';

const version = 5;
const noLogin = 0;
const byPassword = 2;
const refusals = [
  'general SOCKS server failure',
  'connection not allowed by ruleset',
  'network unreachable',
  'host unreachable',
  'connection refused',
  'TTL expired',
  'command not supported',
  'address type not supported',
];

export interface SocksTarget {
  readonly host: string;
  readonly port: number;
  readonly timeoutMs: number;
}

/** Resolves with the connection to the target; rejects with the reason, the socket destroyed. */
export async function dialSocks(proxy: HttpProxy, target: SocksTarget): Promise<Socket> {
  const { timeoutMs } = target;
  const socket = await connectByName({ host: proxy.host, port: proxy.port, timeoutMs });
  const late = () => socket.destroy(new Error('i/o timeout'));
  const timer = nodeTimers.after(timeoutMs, late);
  try {
    await logIn(socket, proxy);
    socket.write(encodeRequest(target));
    const [, result = 0, , kind = 0] = await readBytes(socket, 4);
    if (result !== 0) throw new Error(refusals[result - 1] ?? `unknown code: ${result}`);
    // The address that the proxy uses: four bytes, sixteen, or a name with its length.
    const size = kind === 1 ? 4 : kind === 4 ? 16 : ((await readBytes(socket, 1))[0] ?? 0);
    await readBytes(socket, size + 2);
    return socket;
  } catch (error) {
    socket.destroy();
    throw new Error(`socks connect: ${(error as Error).message}`, { cause: error });
  } finally {
    timer.clear();
  }
}

async function logIn(socket: Socket, { user, password }: HttpProxy): Promise<void> {
  const methods = user === '' ? [noLogin] : [noLogin, byPassword];
  socket.write(Buffer.from([version, methods.length, ...methods]));
  const [, method] = await readBytes(socket, 2);
  if (method === noLogin) return;
  if (method !== byPassword || user === '') throw new Error('no acceptable authentication methods');
  socket.write(Buffer.concat([Buffer.from([1]), shortText(user), shortText(password)]));
  const [, refused] = await readBytes(socket, 2);
  if (refused !== 0) throw new Error('username/password authentication failed');
}

function shortText(text: string): Buffer {
  const bytes = Buffer.from(text, 'utf8');
  if (bytes.length > 255) throw new Error('name or password is too long');
  return Buffer.concat([Buffer.from([bytes.length]), bytes]);
}

function encodeRequest({ host, port }: SocksTarget): Buffer {
  const place = isIP(host) === 4 ? Buffer.from([1, ...host.split('.').map(Number)]) : named(host);
  return Buffer.concat([
    Buffer.from([version, 1, 0]),
    place,
    Buffer.from([port >> 8, port & 0xff]),
  ]);
}

/** A proxy takes the text of an IPv6 address, too. */
function named(host: string): Buffer {
  return Buffer.concat([Buffer.from([3]), shortText(host)]);
}

/** Exactly so many; what follows stays in the socket. */
function readBytes(socket: Socket, count: number): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const end = (): void =>
      void socket.off('readable', read).off('close', closed).off('error', fail);
    const fail = (error: Error): void => {
      end();
      reject(error);
    };
    const closed = (): void => fail(new Error('unexpected EOF'));
    const read = (): void => {
      const bytes = socket.read(count) as Buffer | null;
      if (bytes === null) return;
      end();
      resolve(bytes);
    };
    socket.on('readable', read).on('close', closed).on('error', fail);
    read();
  });
}
