import { createServer } from 'node:net';

/** Below what the system gives to connections that go out: they would take a port between the question and its use. */
const first = 12_000;
const count = 18_000;
const given = new Set<number>();

/** A port of the loopback address that nobody listens on, another one each time. */
export const freePort = (): Promise<number> => freePortsInARow(1);

/** The first of so many. */
export async function freePortsInARow(length: number): Promise<number> {
  for (;;) {
    const port = first + Math.floor(Math.random() * count);
    const ports = Array.from({ length }, (_, i) => port + i);
    if (ports.some((one) => given.has(one))) continue;
    // Before the probe, because other calls run meanwhile.
    for (const one of ports) given.add(one);
    if (!(await Promise.all(ports.map(isFree))).includes(false)) return port;
  }
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const probe = createServer().once('error', () => resolve(false));
    probe.listen(port, '127.0.0.1', () => probe.close(() => resolve(true)));
  });
}
