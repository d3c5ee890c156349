import { createSocket } from 'node:dgram';
import { createServer } from 'node:net';

/** Below what the system gives to connections that go out: they would take a port between the question and its use. */
const first = 12_000;
const count = 18_000;

/** A port of the loopback address that nobody listens on, and that no other test gets while this process runs. */
export const freePort = (): Promise<number> => freePortsInARow(1);

/** The first of so many. */
export async function freePortsInARow(length: number): Promise<number> {
  for (;;) {
    const port = first + Math.floor(Math.random() * count);
    const ports = Array.from({ length }, (_, i) => port + i);
    const usable = await Promise.all(ports.map(async (one) => (await claim(one)) && isFree(one)));
    if (!usable.includes(false)) return port;
  }
}

/**
 * A port looks free until its server has started, and while that server is down. So the process also binds the UDP port of the
 * same number, which only one can do, and which the system releases when the process ends.
 */
function claim(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = createSocket('udp4').unref();
    socket.once('error', () => socket.close(() => resolve(false)));
    socket.bind(port, '127.0.0.1', () => resolve(true));
  });
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const probe = createServer().once('error', () => resolve(false));
    probe.listen(port, '127.0.0.1', () => probe.close(() => resolve(true)));
  });
}
