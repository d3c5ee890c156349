import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import * as net from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import { eventually } from '../patience.ts';

export { eventually } from '../patience.ts';

/*
 * The program as other people's test suites start it: an executable named `nats-server` found on PATH.
 * Everything is observed from outside: its pid, its files, its standard error, its sockets.
 */

export interface Cleanup {
  after(fn: () => void | Promise<void>): void;
}

/** Another nats-server to judge by the same tests: the tests themselves are judged this way. */
const PROGRAM = process.env.SPAWN_PROGRAM ?? join(builtRoot, 'bin/nats-server.cjs');

const serversOf = new WeakMap<Cleanup, SpawnedServer[]>();

/** Hooks run in the order in which they came, and a server that still writes would keep its folder from going. */
async function endServers(t: Cleanup): Promise<void> {
  for (const { child } of serversOf.get(t) ?? []) {
    if (child.exitCode !== null || child.signalCode !== null) continue;
    child.kill('SIGKILL');
    await once(child, 'exit');
  }
}

export function temporaryFolder(t: Cleanup): string {
  const dir = fs.mkdtempSync(join(tmpdir(), 'tnatsd-spawn-'));
  t.after(async () => {
    await endServers(t);
    fs.rmSync(dir, { recursive: true, force: true });
  });
  return dir;
}

export class SpawnedServer {
  readonly child: ChildProcess;
  readonly pid: number;
  readonly exit: Promise<number | string>;
  stderr = '';
  stdout = '';

  private constructor(child: ChildProcess) {
    this.child = child;
    this.pid = child.pid as number;
    child.stderr?.on('data', (data) => {
      this.stderr += data;
    });
    child.stdout?.on('data', (data) => {
      this.stdout += data;
    });
    this.exit = new Promise((resolve) => {
      child.on('close', (code, signal) => resolve(code ?? signal ?? 'none'));
    });
  }

  /**
   * Starts `nats-server` from PATH; it is killed at the end of the test if it still runs. `under`: a command that runs it.
   */
  static start(
    t: Cleanup,
    args: readonly string[],
    env: Record<string, string> = {},
    under: readonly string[] = [],
  ): SpawnedServer {
    const bin = temporaryFolder(t);
    fs.symlinkSync(PROGRAM, join(bin, 'nats-server'));
    // The executable finds its Node on PATH: let it be the one that runs the tests.
    const path = [bin, dirname(process.execPath), process.env.PATH].join(':');
    const [program, ...words] = [...under, 'nats-server', ...args] as [string, ...string[]];
    const child = spawn(program, words, {
      env: { ...process.env, ...env, PATH: path },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const server = new SpawnedServer(child);
    serversOf.set(t, [...(serversOf.get(t) ?? []), server]);
    t.after(() => endServers(t));
    return server;
  }

  /** Runs it to its end. */
  static async run(t: Cleanup, args: string[], env?: Record<string, string>) {
    const server = SpawnedServer.start(t, args, env);
    return { code: await server.exit, stdout: server.stdout, stderr: server.stderr };
  }

  /** Waits for a match in standard error. */
  async logs(expected: string | RegExp): Promise<RegExpMatchArray> {
    const pattern = typeof expected === 'string' ? new RegExp(escapeRegExp(expected)) : expected;
    let ended: number | string | undefined;
    void this.exit.then((code) => {
      ended = code;
    });
    return eventually(`${pattern} in\n${this.stderr}`, () => {
      const match = this.stderr.match(pattern);
      if (match === null && ended !== undefined) {
        assert.fail(`exit ${ended} without ${pattern} in\n${this.stderr}`);
      }
      return match;
    });
  }

  ready(): Promise<RegExpMatchArray> {
    return this.logs(/\[INF\] Server is ready\n/);
  }

  /** The client port, as launchers read it from the log. */
  async port(): Promise<number> {
    const match = await this.logs(/Listening for client connections on \S*:(\d+)\n/);
    return Number(match[1]);
  }

  signal(name: NodeJS.Signals): void {
    this.child.kill(name);
  }
}

function escapeRegExp(text: string): string {
  return text.replace(/[.*+?^${}()|[\]\\]/g, '\\$&');
}

/** A bare client: lines out, text in. */
export class RawClient {
  readonly socket: net.Socket;
  text = '';
  closed = false;

  constructor(t: Cleanup, port: number, host = '127.0.0.1') {
    this.socket = net.connect({ port, host });
    this.socket.setEncoding('latin1');
    this.socket.on('data', (data) => {
      this.text += data;
    });
    this.socket.on('error', () => {});
    this.socket.on('close', () => {
      this.closed = true;
    });
    t.after(() => {
      this.socket.destroy();
    });
  }

  send(text: string): void {
    this.socket.write(text);
  }

  async sees(expected: RegExp): Promise<RegExpMatchArray> {
    return eventually(`${expected} in ${this.text}`, () => this.text.match(expected));
  }

  async info(): Promise<Record<string, unknown>> {
    const match = await this.sees(/^INFO (\{.*\}) ?\r\n/);
    return JSON.parse(match[1] as string);
  }
}

/** The document behind a monitoring URL, undefined while nobody answers with 200. */
export async function getJson(url: string): Promise<Record<string, unknown> | undefined> {
  try {
    const response = await fetch(url);
    if (response.status !== 200) return undefined;
    return (await response.json()) as Record<string, unknown>;
  } catch {
    return undefined;
  }
}
