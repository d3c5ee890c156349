/** `tnatsd demo`: a cluster of three servers on this machine, each in a process of its own, so that one can be killed. */

import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isSea } from 'node:sea';
import { errorText } from '../base/error-text.ts';
import { nodeTimers } from '../platform/node/node-timers.ts';
import { sleep } from '../platform/waits.ts';
import { NodeHttpClient } from '../transport/http/http-client.ts';
import { type CommandLine, expectWords, UsageError } from './command-line.ts';
import { type DemoPorts, demoConfig, demoNames, demoSummary } from './demo-config.ts';
import { print } from './print.ts';

const readyMsMax = 120_000;
const askAgainMs = 200;

interface Settings extends DemoPorts {
  readonly restartMs: number;
  /** With `--control`, the number of servers. */
  readonly controlled: number | undefined;
  readonly configFile: string | undefined;
}

function settingsOf(line: CommandLine): Settings {
  expectWords(line, 0);
  const { flags } = line;
  const number = (name: string, byDefault: number, most = 65_533): number => {
    const value = Number(flags.get(name) ?? byDefault);
    if (Number.isInteger(value) && value >= 1 && value <= most) return value;
    throw new UsageError(`--${name} takes a number from 1 to ${most}, not "${flags.get(name)}"`);
  };
  const isControlled = flags.has('control');
  for (const name of flags.keys()) {
    const isForTests = ['control', 'servers', 'config'].includes(name);
    if (isControlled && !isForTests)
      throw new UsageError(
        `--${name} cannot be used with --control, which chooses free ports and restarts no server by itself`,
      );
    if (!isControlled && isForTests) throw new UsageError(`--${name} needs --control`);
  }
  return {
    controlled: isControlled ? number('servers', 3, 9) : undefined,
    configFile: flags.get('config'),
    client: number('port', 4222),
    http: number('http_port', 8222),
    cluster: number('cluster_port', 6222),
    restartMs: number('restart_after', 30) * 1000,
  };
}

class DemoCluster {
  private readonly settings: Settings;
  private readonly folder = mkdtempSync(join(tmpdir(), 'tnatsd-demo-'));
  private readonly running = new Map<string, ChildProcess>();
  private state: 'starting' | 'ready' | 'stopping' = 'starting';
  private onStopped: (code: number) => void = () => {};
  private exitCode = 0;

  constructor(settings: Settings) {
    this.settings = settings;
  }

  /** Resolves with the exit code when all servers have stopped. */
  async run(): Promise<number> {
    const stopped = new Promise<number>((resolve) => (this.onStopped = resolve));
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => this.stop(0));
    for (const [index, name] of demoNames.entries()) {
      writeFileSync(join(this.folder, `${name}.conf`), demoConfig(index, this.settings));
      this.start(name);
    }
    void this.announceWhenReady();
    const code = await stopped;
    rmSync(this.folder, { recursive: true, force: true });
    return code;
  }

  private start(name: string): void {
    // The single executable has no script. In its place, `argv` has the command as it was typed.
    const script = isSea() ? [] : process.argv.slice(1, 2);
    const args = [...script, '-c', `${name}.conf`];
    const child = spawn(process.execPath, args, { cwd: this.folder, stdio: 'ignore' });
    this.running.set(name, child);
    child.on('error', (error) => print(2, `${name}: ${error.message}\n`));
    child.on('close', (code) => this.onEnded(name, code));
  }

  private onEnded(name: string, code: number | null): void {
    this.running.delete(name);
    if (this.state === 'ready') this.restartLater(name);
    else if (this.state === 'stopping' || code === 0) this.stop(0);
    else {
      print(2, `${name} could not start. The last lines of its log:\n${this.lastLinesOf(name)}\n`);
      this.stop(1);
    }
  }

  private restartLater(name: string): void {
    const { restartMs } = this.settings;
    // After Ctrl-C, a server may end before this process has seen the signal.
    nodeTimers.after(100, () =>
      print(1, `${name} has exited. It will be restarted in ${restartMs / 1000} s.\n`),
    );
    nodeTimers.after(restartMs, () => {
      if (this.state !== 'ready') return;
      this.start(name);
      print(1, `${name} is running again, as process ${this.running.get(name)?.pid}.\n`);
    });
  }

  private lastLinesOf(name: string): string {
    try {
      return readFileSync(join(this.folder, `${name}.log`), 'utf8')
        .trim()
        .split('\n')
        .slice(-2)
        .join('\n');
    } catch (error) {
      return errorText(error);
    }
  }

  private async announceWhenReady(): Promise<void> {
    const client = new NodeHttpClient(undefined);
    const endMs = performance.now() + readyMsMax;
    const isHealthy = (index: number): Promise<boolean> =>
      client
        .get(`http://127.0.0.1:${this.settings.http + index}/healthz`, {
          timeoutMs: 2000,
          bytesMax: 1 << 16,
        })
        .then(
          ({ status }) => status === 200,
          () => false,
        );
    do {
      await sleep(nodeTimers, askAgainMs);
      if (this.state !== 'starting') return;
      if (performance.now() > endMs) {
        print(
          2,
          `The cluster did not become healthy. The last lines of the log of n1:\n${this.lastLinesOf('n1')}\n`,
        );
        return this.stop(1);
      }
    } while ((await Promise.all(demoNames.map((_, index) => isHealthy(index)))).includes(false));
    client.close();
    if (this.state !== 'starting') return;
    this.state = 'ready';
    const pids = demoNames.map((name) => this.running.get(name)?.pid ?? 0);
    print(1, demoSummary(this.settings, pids, this.folder));
  }

  /** The data is deleted anyway, so nothing waits for a clean shutdown. */
  private stop(code: number): void {
    if (this.state !== 'stopping') this.exitCode = code;
    this.state = 'stopping';
    for (const child of this.running.values()) child.kill('SIGKILL');
    if (this.running.size === 0) this.onStopped(this.exitCode);
  }
}

export async function demoCommand(line: CommandLine, program: string): Promise<number> {
  const settings = settingsOf(line);
  if (settings.controlled !== undefined) {
    const { runControlled } = await import('./demo-control.ts');
    const code = await runControlled(settings.controlled, settings.configFile).catch(
      (error: unknown) => {
        print(2, `${program}: ${errorText(error).trimEnd()}\n`);
        return 1;
      },
    );
    return process.exit(code);
  }
  // Timers for restarts may still be running.
  return process.exit(await new DemoCluster(settings).run());
}
