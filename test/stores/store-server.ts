/** A server of either kind as a child process on a store directory that outlives it. */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

export interface StoreServerParts {
  /** The program and its first arguments. */
  readonly command: readonly string[];
  /** `store_dir`. */
  readonly store: string;
  /** More of the `jetstream` block. */
  readonly jetstream?: string;
  /** More lines of the configuration. */
  readonly config?: string;
  readonly startMsMax?: number;
}

export class StoreServer {
  readonly port: number;
  /** Of monitoring; 0 without. */
  readonly httpPort: number;
  readonly pid: number;
  /** From the start of the process until clients could connect. */
  readonly startMs: number;
  private readonly child: ChildProcess;
  private readonly output: () => string;

  private constructor(child: ChildProcess, ports: Ports, startMs: number, output: () => string) {
    this.child = child;
    this.pid = child.pid as number;
    this.port = portIn(ports.nats);
    this.httpPort = portIn(ports.monitoring);
    this.startMs = startMs;
    this.output = output;
  }

  static async start(parts: StoreServerParts): Promise<StoreServer> {
    const directory = mkdtempSync(join(tmpdir(), 'tnatsd-server-'));
    const file = join(directory, 'server.conf');
    const more = parts.jetstream ?? '';
    writeFileSync(
      file,
      `server_name: S1\nlisten: "127.0.0.1:-1"\njetstream { store_dir: ${JSON.stringify(parts.store)}, max_file: 100GB, ${more} }\n${parts.config ?? ''}\n`,
    );
    const [program = '', ...first] = parts.command;
    const begin = performance.now();
    const args = [...first, '-c', file, '--ports_file_dir', directory];
    const child = spawn(program, args, { stdio: ['ignore', 'ignore', 'pipe'] });
    let log = '';
    child.stderr?.on('data', (chunk: Buffer) => {
      log = (log + chunk.toString()).slice(-65_536);
    });
    // The server logs an error if its ports file is gone before it stops.
    child.once('exit', () => rmSync(directory, { recursive: true, force: true }));
    const ports = await portsOf(child, directory, () => log, parts.startMsMax ?? 60_000);
    return new StoreServer(child, ports, performance.now() - begin, () => log);
  }

  get log(): string {
    return this.output();
  }

  /** Resolves with the milliseconds it took. */
  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<number> {
    if (this.child.exitCode !== null || this.child.signalCode !== null) return 0;
    const begin = performance.now();
    const gone = new Promise((resolve) => this.child.once('exit', resolve));
    this.child.kill(signal);
    await gone;
    return performance.now() - begin;
  }

  /** Resident memory, in MiB. */
  residentMib(): number {
    const status = readFileSync(`/proc/${this.pid}/status`, 'latin1');
    return Number(/VmRSS:\s+(\d+)/.exec(status)?.[1]) / 1024;
  }
}

/** URLs, as in the ports file. */
interface Ports {
  readonly nats?: readonly string[];
  readonly monitoring?: readonly string[];
}

function portIn(urls: readonly string[] = []): number {
  return urls[0] === undefined ? 0 : Number(new URL(urls[0]).port);
}

async function portsOf(
  child: ChildProcess,
  directory: string,
  log: () => string,
  msMax: number,
): Promise<Ports> {
  const file = join(directory, `nats-server_${child.pid}.ports`);
  for (const end = performance.now() + msMax; ; await sleep(5)) {
    try {
      const ports = JSON.parse(readFileSync(file, 'utf8')) as Ports;
      if (portIn(ports.nats) > 0) return ports;
    } catch {
      // Not there yet, or not written to its end.
    }
    if (child.exitCode === null && child.signalCode === null && performance.now() < end) continue;
    child.kill('SIGKILL');
    throw new Error(`the server did not start:\n${log()}`);
  }
}
