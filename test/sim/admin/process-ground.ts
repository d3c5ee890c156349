/** A server as a process of its own, as the ground of a plan. Its disk can be filled up where a file system may be mounted for it. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePort } from '../../free-port.ts';
import { accounts, serverConfig } from './assets.ts';
import type { DiskMood, LivingGround, Wire, WireHandler } from './ground.ts';
import { socketWire } from './wires.ts';

const beatMs = 50;
const startMsMax = 60_000;
const stopMsMax = 30_000;
const quietAfterMs = 50_000;
const restMs = 10_000;
/** Of one core. */
const restingShareMax = 0.1;
const restingMegabytesMax = 400;
const ticksPerSecond = 100;
const logLinesMax = 2000;

export interface ProcessGroundParts {
  /** The program and its first arguments. */
  readonly command: readonly string[];
  readonly directory: string;
  /** The directory has a file system of its own, to be filled up. */
  readonly mounted: boolean;
}

/** A small file system in a directory; false where this is not allowed. */
export function mountSmall(directory: string, megabytes: number): boolean {
  try {
    const args = ['-t', 'tmpfs', '-o', `size=${megabytes}m`, 'tmpfs', directory];
    execFileSync('mount', args, { stdio: 'ignore' });
    return true;
  } catch {
    return false;
  }
}

export class ProcessGround implements LivingGround {
  readonly log: string[] = [];
  private readonly parts: ProcessGroundParts;
  private readonly beganMs = performance.now();
  private child: ChildProcess | undefined;
  /** It is gone. */
  private ended: Promise<void> = Promise.resolve();
  private port = 0;
  /** Without the times in which this process did not run. */
  private attentiveMs = 0;
  private reloads = 0;
  private reloading: Promise<void> = Promise.resolve();
  /** Called with each line of the server. */
  private readonly readers = new Set<(line: string) => void>();

  constructor(parts: ProcessGroundParts) {
    this.parts = parts;
    mkdirSync(join(parts.directory, 'store'), { recursive: true });
    let lastMs = this.nowMs();
    setInterval(() => {
      const now = this.nowMs();
      this.attentiveMs += Math.min(now - lastMs, 2 * beatMs);
      lastMs = now;
    }, beatMs).unref();
  }

  // ---- what the plan uses ----

  nowMs(): number {
    return performance.now() - this.beganMs;
  }

  wallMs(): number {
    return Date.now();
  }

  dueMs(): number {
    return this.attentiveMs;
  }

  after(delayMs: number, callback: () => void): void {
    setTimeout(callback, delayMs);
  }

  pass(ms: number): Promise<void> {
    return sleep(ms);
  }

  dial(handler: WireHandler): Wire {
    return socketWire(this.port, handler);
  }

  /** One after the other: signals that come together are one. */
  reload(withJetStream: readonly string[]): Promise<void> {
    this.reloading = this.reloading.then(async () => {
      const { child } = this;
      if (child === undefined) return;
      this.reloads++;
      this.configure(withJetStream);
      const over = this.line(/Reloaded server configuration|Failed to reload/);
      child.kill('SIGHUP');
      await Promise.race([over, this.ended]);
    });
    return this.reloading;
  }

  private configure(withJetStream: readonly string[]): void {
    const { directory } = this.parts;
    const more = `listen: "127.0.0.1:${this.port}"
jetstream { store_dir: "${join(directory, 'store')}", max_file_store: 10GB }\n`;
    writeFileSync(`${directory}.conf`, serverConfig(withJetStream, this.reloads, more));
  }

  setDisk(mood: DiskMood): void {
    if (!this.parts.mounted) return;
    const filler = join(this.parts.directory, 'filler');
    rmSync(filler, { force: true });
    if (mood !== 'full') return;
    const { bavail, bsize } = statfsSync(this.parts.directory);
    try {
      execFileSync('fallocate', ['-l', String(bavail * bsize), filler], { stdio: 'ignore' });
    } catch {
      // The server was faster: then there is little room all the same.
    }
  }

  // ---- the server ----

  /** Resolves with the next line that fits. */
  private line(pattern: RegExp): Promise<void> {
    return new Promise((resolve) => {
      const read = (line: string): void => {
        if (!pattern.test(line)) return;
        this.readers.delete(read);
        resolve();
      };
      this.readers.add(read);
    });
  }

  async start(): Promise<void> {
    const { command, directory } = this.parts;
    this.port = await freePort();
    this.configure(accounts);
    const [program, ...args] = [...command, '-c', `${directory}.conf`];
    const child = spawn(program as string, args, { stdio: ['ignore', 'ignore', 'pipe'] });
    this.child = child;
    createInterface({ input: child.stderr }).on('line', (line) => {
      this.log.push(line);
      if (this.log.length > 2 * logLinesMax) this.log.splice(0, logLinesMax);
      for (const read of [...this.readers]) read(line);
    });
    this.ended = new Promise((resolve) => {
      child.on('exit', (code, signal) => {
        this.log.push(`--- ended with ${signal ?? code}`);
        resolve();
      });
    });
    const early = this.ended.then(() => Promise.reject(new Error('the server ended at once')));
    early.catch(() => {});
    const ready = Promise.race([this.line(/Server is ready/), early]);
    await within(startMsMax, 'the server does not start', ready);
  }

  async kill(): Promise<void> {
    this.child?.kill('SIGKILL');
    this.child = undefined;
    await this.ended;
  }

  async stop(): Promise<void> {
    this.child?.kill('SIGTERM');
    await within(stopMsMax, 'SIGTERM does not end the server', this.ended);
    this.child = undefined;
  }

  /** Where the system tells: CPU time and memory of the process. */
  async rest(): Promise<string[]> {
    const { pid } = this.child as ChildProcess;
    await sleep(quietAfterMs);
    const before = cpuSeconds(pid as number);
    if (before === undefined) return [];
    await sleep(restMs);
    const share = ((cpuSeconds(pid as number) as number) - before) / (restMs / 1000);
    const status = readFileSync(`/proc/${pid}/status`, 'utf8');
    const megabytes = Math.round(Number(/VmRSS:\s+(\d+)/.exec(status)?.[1]) / 1024);
    return [
      ...(share > restingShareMax ? [`at rest: ${Math.round(share * 100)} % of a core`] : []),
      ...(megabytes > restingMegabytesMax ? [`at rest: ${megabytes} MiB of memory`] : []),
    ];
  }
}

function cpuSeconds(pid: number): number | undefined {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    const fields = stat.slice(stat.lastIndexOf(')')).split(' ');
    return (Number(fields[12]) + Number(fields[13])) / ticksPerSecond;
  } catch {
    return undefined;
  }
}

/** Rejects when the time is over. */
async function within(ms: number, otherwise: string, promise: Promise<void>): Promise<void> {
  const over = new AbortController();
  const late = sleep(ms, undefined, { signal: over.signal }).then(
    () => Promise.reject(new Error(`${otherwise} in ${ms / 1000} s`)),
    () => {},
  );
  try {
    await Promise.race([promise, late]);
  } finally {
    over.abort();
  }
}
