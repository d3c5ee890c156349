// Starts and stops the servers under comparison. Each listens on the loopback address, on a port
// that was free a moment ago, and is ended by the pid that it was started with.
import { spawn } from 'node:child_process';
import {
  closeSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  statfsSync,
  writeFileSync,
} from 'node:fs';
import net from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { SetupError } from './toolchain.mjs';

const running = new Set();
let scratchFolder;

/** What src/platform/stall-watch.ts logs about a turn of 500 ms or more. */
const stallLine = /The server served no client for \d+ ms.*/g;

/** A folder of this run's own for logs, certificates and stores; removed at the end. */
export function scratch() {
  scratchFolder ??= mkdtempSync(join(tmpdir(), 'tnatsd-bench-'));
  return scratchFolder;
}

process.on('exit', () => {
  for (const child of running) child.kill('SIGKILL');
  for (const remove of [...stores]) remove();
  if (scratchFolder) rmSync(scratchFolder, { recursive: true, force: true });
});
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => process.exit(130));

/** Magic numbers of file systems in memory: Linux's tmpfs and ramfs. */
const memoryFileSystems = new Set([0x01021994, 0x858458f6]);
const stores = new Set();

/** The folder below which stores are made; throws when it is not on a disk. */
export function checkStoreParent(path) {
  mkdirSync(path, { recursive: true });
  if (memoryFileSystems.has(statfsSync(path).type))
    throw new SetupError(`${path} is in memory: name a folder on a disk with --store`);
  return path;
}

/** A new, empty store folder; what is left at the end of the run is removed too. */
export function freshStore(parent) {
  const path = mkdtempSync(join(parent, 'bench-store-'));
  const remove = () => {
    rmSync(path, { recursive: true, force: true });
    stores.delete(remove);
  };
  stores.add(remove);
  return { path, remove };
}

/** Remembers a child process, so that it never outlives this one. */
export function own(child) {
  running.add(child);
  child.once('exit', () => running.delete(child));
  return child;
}

/** A TCP port of the loopback address that nobody listens on. */
export function freePort() {
  return new Promise((resolve, reject) => {
    const probe = net.createServer().once('error', reject);
    probe.listen(0, '127.0.0.1', () => {
      const { port } = probe.address();
      probe.close(() => resolve(port));
    });
  });
}

/** Below those that the system gives to outgoing connections, one of which could take it while its server is not there. */
const ports = { first: 30_000, count: 2700 };
let nextPort = process.pid;

export async function lastingPort() {
  for (;;) {
    const port = ports.first + (nextPort++ % ports.count);
    const isFree = await new Promise((resolve) => {
      const probe = net.createServer().once('error', () => resolve(false));
      probe.listen(port, '127.0.0.1', () => probe.close(() => resolve(true)));
    });
    if (isFree) return port;
  }
}

/** Resolves with the time (performance.now) when the first byte of INFO arrived. */
export async function firstByte(port, child, deadlineMs) {
  const end = performance.now() + deadlineMs;
  while (performance.now() < end) {
    if (child.exitCode !== null || child.signalCode !== null) break;
    const at = await tryFirstByte(port);
    if (at) return at;
    await sleep(1);
  }
  return undefined;
}

/** Does a server answer requests about JetStream within some seconds? */
export function answersJetStream(port, patienceMs = 3000) {
  return new Promise((resolve) => {
    const socket = net.connect(port, '127.0.0.1');
    let text = '';
    const done = () => {
      socket.destroy();
      resolve(text.includes('account_info_response'));
    };
    socket.setTimeout(patienceMs, done);
    socket.once('error', done);
    socket.once('end', done);
    socket.on('data', (data) => {
      text += data;
      if (/^H?MSG /m.test(text)) done();
    });
    const connect = '{"verbose":false,"headers":true,"no_responders":true}';
    socket.write(`CONNECT ${connect}\r\nSUB i 1\r\nPUB $JS.API.INFO i 0\r\n\r\n`);
  });
}

function tryFirstByte(port) {
  return new Promise((resolve) => {
    const socket = net.connect(port, '127.0.0.1');
    const done = (value) => {
      socket.destroy();
      resolve(value);
    };
    socket.setTimeout(5000, () => done(undefined));
    socket.once('data', () => done(performance.now()));
    socket.once('error', () => done(undefined));
    socket.once('end', () => done(undefined));
  });
}

const startTries = 3;

/**
 * Starts one server.
 * @param arm what to run: { label, command: [program, ...arguments], startMs }
 * @param setup what the row wants: { flags: string[], config: text, websocket: boolean, mqtt: boolean, startMs }
 * @returns { pid, port, configFile, logFile, stalls(), stop() }; `stop` resolves when the process is gone
 */
export async function startServer(arm, setup = {}) {
  for (let tries = 1; ; tries++) {
    try {
      return await startOnce(arm, setup);
    } catch (error) {
      // Somebody took the port that was free.
      if (tries === startTries || !/address already in use/.test(error.message)) throw error;
    }
  }
}

async function startOnce(arm, setup) {
  const port = await freePort();
  const log = join(scratch(), `server-${port}.log`);
  const flags = ['-a', '127.0.0.1', '-p', String(port), ...(setup.flags ?? [])];
  const websocketPort = setup.websocket ? await freePort() : undefined;
  const websocket = `websocket { listen: "127.0.0.1:${websocketPort}", no_tls: true }\n`;
  const mqtt = setup.mqtt ? `127.0.0.1:${await freePort()}` : undefined;
  const config =
    (setup.config ?? '') +
    (setup.websocket ? websocket : '') +
    (mqtt ? `mqtt { listen: "${mqtt}" }\n` : '');
  const configFile = config ? join(scratch(), `server-${port}.conf`) : undefined;
  if (configFile) {
    writeFileSync(configFile, config);
    flags.push('-c', configFile);
  }
  const [program, ...first] = arm.command;
  const fd = openSync(log, 'w');
  const child = own(spawn(program, [...first, ...flags], { stdio: ['ignore', fd, fd] }));
  closeSync(fd);
  child.on('error', (error) => writeFileSync(log, String(error)));
  const server = {
    pid: child.pid,
    port,
    mqtt,
    url: setup.websocket ? `ws://127.0.0.1:${websocketPort}` : `nats://127.0.0.1:${port}`,
    configFile,
    logFile: log,
    stalls: () => readFileSync(log, 'utf8').match(stallLine) ?? [],
    log: () => logTail(log),
    stop: (patienceMs) => stopChild(child, patienceMs),
  };
  if (!(await firstByte(port, child, setup.startMs ?? arm.startMs ?? 15_000))) {
    await server.stop();
    throw new Error(
      `${arm.label} did not start: ${[program, ...first, ...flags].join(' ')}\n${server.log()}`,
    );
  }
  return server;
}

/**
 * Starts a cluster; the load goes to the first server, its subscribers to `far`, one after the other.
 * @param cluster { nodes, others, more }: how many; the arm that all but the first are of, if another; more
 *   configuration, by index. With `certs`, the folder of the certificates, clients and routes use TLS
 */
export async function startCluster(arm, { nodes, others = arm, more = () => '', certs }) {
  const files = `cert_file: "${certs}/server.pem", key_file: "${certs}/server-key.pem", ca_file: "${certs}/ca.pem"`;
  const tls = certs ? `tls { ${files} }\n` : '';
  const routePorts = [];
  for (let i = 0; i < nodes; i++) routePorts.push(await lastingPort());
  const routes = routePorts.map((port) => `nats://127.0.0.1:${port}`).join(', ');
  const servers = [];
  const stop = async () => {
    for (const server of servers) await server.stop();
  };
  try {
    for (const [i, port] of routePorts.entries()) {
      const config = `${tls}cluster {\n${tls}name: bench, listen: "127.0.0.1:${port}", routes: [${routes}] }`;
      servers.push(await startServer(i === 0 ? arm : others, { config: more(i) + config }));
    }
  } catch (error) {
    await stop();
    throw error;
  }
  const log = () => servers.map((server) => server.log()).join('\n');
  const stalls = () => servers.flatMap((server) => server.stalls());
  const [first, ...rest] = servers;
  const peers = rest.map(({ pid }) => pid);
  return { ...first, peers, far: [...rest, first].map(({ url }) => url), log, stalls, stop };
}

/** What a log says last, warnings and errors first of all; a few lines. */
function logTail(file) {
  const lines = readFileSync(file, 'utf8').trimEnd().split('\n');
  const bad = lines.filter((line) => /\[(WRN|ERR|FTL)\]|^\S*Error\b/.test(line));
  return (bad.length > 0 ? bad : lines)
    .slice(-3)
    .map((line) => `    ${line.slice(0, 200)}`)
    .join('\n');
}

/** Asks a child to end; insists after some seconds. */
export async function stopChild(child, patienceMs = 5000) {
  if (child.exitCode !== null || child.signalCode !== null || child.pid === undefined) return;
  const gone = new Promise((resolve) => child.once('exit', resolve));
  child.kill('SIGTERM');
  const timer = setTimeout(() => child.kill('SIGKILL'), patienceMs);
  await gone;
  clearTimeout(timer);
}
