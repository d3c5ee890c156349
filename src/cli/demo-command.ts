/** `tnatsd demo`: a cluster of three servers on this machine, each in a process of its own, so that one can be killed. */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isSea } from 'node:sea';
import { parseArgs } from 'node:util';
import { errorText } from '../base/error-text.ts';
import { nodeTimers } from '../platform/node/node-timers.ts';
import { sleep } from '../platform/waits.ts';
import { NodeHttpClient } from '../transport/http/http-client.ts';
import { type DemoPorts, demoConfig, demoNames, demoSummary } from './demo-config.ts';
import { print } from './print.ts';

const readyMsMax = 120_000;
const askAgainMs = 200;

const usageOf = (program: string): string => `Usage: ${program} demo [options]

Starts three servers on 127.0.0.1, with JetStream, a system account and the dashboard. Ctrl-C stops them and deletes their data.

    --port <port>            The first of three ports for clients (4222)
    --http_port <port>       The first of three monitoring ports (8222)
    --cluster_port <port>    The first of three ports for routes (6222)
    --restart_after <s>      Seconds to wait before a server that has exited is restarted (30)

For tests in any language, --control starts servers on free ports instead, with an HTTP interface that moves their clock and causes
faults. It prints the addresses as one line of JSON, and ends when its standard input is closed.

    --control                Start servers for a test
    --servers <count>        How many, from 1 to 9 (3)
    -c, --config <file>      Their configuration. Its store, ports and peers are not used
`;

interface Settings extends DemoPorts {
  readonly restartMs: number;
  /** With `--control`, the number of servers. */
  readonly controlled: number | undefined;
  readonly configFile: string | undefined;
}

/** Throws an error that can be shown. Undefined: the user has asked for help. */
function settingsOf(args: readonly string[]): Settings | undefined {
  const text = (value: string) => ({ type: 'string', default: value }) as const;
  const { values, tokens } = parseArgs({
    tokens: true,
    args: [...args],
    options: {
      help: { type: 'boolean', short: 'h' },
      control: { type: 'boolean' },
      config: { type: 'string', short: 'c' },
      servers: text('3'),
      port: text('4222'),
      http_port: text('8222'),
      cluster_port: text('6222'),
      restart_after: text('30'),
    },
  });
  const number = (
    name: Exclude<keyof typeof values, 'help' | 'control' | 'config'>,
    most = 65_533,
  ): number => {
    const value = Number(values[name]);
    if (Number.isInteger(value) && value >= 1 && value <= most) return value;
    throw new Error(`--${name} takes a number from 1 to ${most}, not "${values[name]}"`);
  };
  if (values.help === true) return undefined;
  for (const token of tokens) {
    if (token.kind !== 'option' || token.name === 'control') continue;
    const isForTests = token.name === 'servers' || token.name === 'config';
    if (values.control === true && !isForTests)
      throw new Error(
        `--${token.name} cannot be used with --control, which chooses free ports and restarts no server by itself`,
      );
    if (values.control !== true && isForTests) throw new Error(`--${token.name} needs --control`);
  }
  return {
    controlled: values.control === true ? number('servers', 9) : undefined,
    configFile: values.config,
    client: number('port'),
    http: number('http_port'),
    cluster: number('cluster_port'),
    restartMs: number('restart_after') * 1000,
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

export async function demoCommand(args: readonly string[], program: string): Promise<number> {
  let settings: Settings | undefined;
  try {
    settings = settingsOf(args);
  } catch (error) {
    print(2, `${program}: ${errorText(error)}\n\n${usageOf(program)}`);
    return 1;
  }
  if (settings === undefined) print(1, usageOf(program));
  if (settings?.controlled !== undefined) {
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
  return settings === undefined ? 0 : process.exit(await new DemoCluster(settings).run());
}
