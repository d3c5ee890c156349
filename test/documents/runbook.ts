/**
 * A reader who follows a page: its shell blocks run one after the other in a real shell, with the real `nats` CLI, against
 * servers that have the configuration of docs/REPLICATION.md. Only addresses, ports and folders are replaced, and this
 * file stands in for systemd and npm. TLS is left out unless a machine has `hasTls`. A comment `# → text` says what a command prints.
 */
import assert from 'node:assert/strict';
import { execFile, execFileSync, spawn } from 'node:child_process';
import { existsSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { TestContext } from 'node:test';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import { SpawnedServer, temporaryFolder } from '../conformance/spawned-server.ts';
import { freePort } from '../free-port.ts';
import { eventually, pause } from '../patience.ts';
import { blocksOf, type Command, clusterPage, commandsOf } from './blocks.ts';

const tools = join(builtRoot, '.cache/go-bin');
const waitMs = 45_000;

/** Installs a program of Go, unless it is there. */
export function ensureTool(name: string, module: string): void {
  if (existsSync(join(tools, name))) return;
  const env = { ...process.env, GOBIN: tools, GOFLAGS: '' };
  execFileSync('go', ['install', module], { env, stdio: 'pipe' });
}

/** The blocks that some test has run. */
export const blocksRun = new Set<string>();

export class Machine {
  readonly name: string;
  readonly folder: string;
  ports: Record<string, number> = {};
  /** What is installed as the server; by default this tnatsd. */
  program: readonly string[] = [process.execPath, join(builtRoot, 'bin/tnatsd.cjs')];
  flags: readonly string[] = [];
  hasTls = false;
  process: SpawnedServer | undefined;
  private readonly t: TestContext;

  constructor(t: TestContext, name: string) {
    this.t = t;
    this.name = name;
    this.folder = temporaryFolder(t);
    mkdirSync(this.store);
  }

  get store(): string {
    return join(this.folder, 'store');
  }

  get configFile(): string {
    return join(this.folder, 'server.conf');
  }

  /** A text of the manual, as it is on this machine. */
  own(text: string): string {
    const withTls = this.hasTls
      ? text.replace(/\/etc\/nats(?=\/[\w-]+\.pem)/g, this.folder)
      : text.replace(/ --tlsca \S+|^( *)tls \{[\s\S]*?^\1\}\n/gm, '');
    return withTls
      .replace(/\b[468]222\b/g, (port) => String(this.ports[port]))
      .replaceAll('0.0.0.0', '127.0.0.1')
      .replace(/\/var\/lib\/nats|~\/nats-data/g, this.store)
      .replaceAll('/etc/nats/nats-server.conf', this.configFile);
  }

  async start(): Promise<void> {
    const args = [
      ...this.flags,
      '-c',
      this.configFile,
      '-a',
      '127.0.0.1',
      '-p',
      String(this.ports[4222]),
    ];
    // The name that SpawnedServer puts before the arguments ends up in $0.
    const under = ['sh', '-c', `exec ${this.program.map((word) => `'${word}'`).join(' ')} "$@"`];
    this.process = SpawnedServer.start(this.t, args, {}, under);
    await this.process.ready();
  }

  /** By default as the unit does. */
  async stop(signal: NodeJS.Signals = 'SIGUSR2'): Promise<void> {
    let hasEnded = false;
    void this.process?.exit.then(() => (hasEnded = true));
    this.process?.signal(signal);
    await eventually(`the end of ${this.name}`, () => hasEnded, waitMs);
  }

  async untilHealthy(): Promise<void> {
    const url = this.own('http://127.0.0.1:8222/healthz');
    await eventually(`${this.name} is healthy`, async () => (await fetch(url)).ok, waitMs);
  }
}

export interface Program {
  readonly exit: Promise<number | null>;
  prints(words: string): Promise<void>;
  stop(): void;
}

export class Site {
  readonly machines: Machine[] = [];
  readonly env: Record<string, string> = {};
  readonly folder: string;
  private readonly t: TestContext;

  constructor(t: TestContext) {
    this.t = t;
    this.folder = temporaryFolder(t);
    symlinkSync(join(builtRoot, 'bin/tnatsd.cjs'), join(this.folder, 'tnatsd'));
  }

  async addMachine(): Promise<Machine> {
    const machine = new Machine(this.t, `n${this.machines.length + 1}`);
    for (const port of ['4222', '6222', '8222']) machine.ports[port] = await freePort();
    this.machines.push(machine);
    return machine;
  }

  /** Writes the file of the example; without members, that of a single server. */
  configure(machine: Machine, members: readonly Machine[], path = machine.configFile): void {
    const [{ text = '' } = {}] = blocksOf(clusterPage, 'conf');
    const routeOf = (_: string, n: string): string =>
      `127.0.0.1:${members[Number(n) - 1]?.ports[6222]}`;
    const file =
      members.length === 0
        ? text.replace(/^cluster \{[\s\S]*?^\}\n/m, '')
        : text.replace(/10\.0\.0\.(\d):6222/g, routeOf);
    writeFileSync(path, machine.own(file).replaceAll('"n1"', `"${machine.name}"`));
  }

  /** Resolves with both outputs, and whether it ended well. */
  shell(line: string): Promise<{ ok: boolean; output: string }> {
    const { folder } = this;
    const PATH = [folder, tools, dirname(process.execPath), process.env.PATH].join(':');
    // The tools find the home of the user without HOME, too.
    const homes = { HOME: folder, XDG_CONFIG_HOME: folder, XDG_DATA_HOME: folder };
    const env = { PATH, ...homes, NO_COLOR: '1', ...this.env };
    return new Promise((resolve) => {
      const options = { cwd: folder, env, timeout: waitMs };
      execFile('sh', ['-c', line], options, (error, stdout, stderr) =>
        resolve({ ok: error === null, output: stdout + stderr }),
      ).stdin?.end();
    });
  }

  /** Repeats a command that fails, or does not print `expected`, as a reader would while the servers need a moment. */
  async type(line: string, expected = ''): Promise<string> {
    const end = performance.now() + waitMs;
    for (;;) {
      const { ok, output } = await this.shell(line);
      if (expected === '' ? ok : output.includes(expected)) return output;
      assert.ok(performance.now() < end, `${line}\nexpected: ${expected}\n${output}`);
      await pause(500);
    }
  }

  /** Runs the JavaScript of a page until the test ends. `adapt` puts the addresses of this site into it. */
  startProgram(page: string, adapt: (text: string) => string): Program {
    const [block] = blocksOf(page, 'js');
    assert.ok(block !== undefined, `${page} has no program`);
    blocksRun.add(block.place);
    writeFileSync(join(this.folder, 'program.mjs'), adapt(block.text));
    const child = spawn(process.execPath, ['program.mjs'], { cwd: this.folder, env: this.env });
    this.t.after(() => void child.kill());
    let output = '';
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (text) => (output += text));
    const exit = new Promise<number | null>((resolve) => child.on('close', resolve));
    const prints = async (words: string): Promise<void> => {
      await eventually(words, () => output.includes(words), waitMs).catch(() =>
        assert.fail(output),
      );
    };
    return { exit, prints, stop: () => void child.kill('SIGINT') };
  }

  /** Links the packages that the project has installed. */
  install(names: readonly string[]): void {
    for (const name of names) {
      const link = join(this.folder, 'node_modules', name);
      mkdirSync(dirname(link), { recursive: true });
      symlinkSync(join(builtRoot, 'node_modules', name), link);
    }
  }

  /** Runs the block of a page that has `words`, on a machine; `nth` of several. Resolves with the last output. */
  async follow(page: string, words: string, machine: Machine, nth = 0): Promise<string> {
    const block = blocksOf(page, 'sh').filter(({ text }) => text.includes(words))[nth];
    assert.ok(block !== undefined, `${page} has no ${words}`);
    blocksRun.add(block.place);
    let output = '';
    for (const command of commandsOf(page)) {
      if (command.place === block.place) output = await this.run(command, machine);
    }
    return output;
  }

  private async run({ place, text, comment }: Command, machine: Machine): Promise<string> {
    const [, condition, rest] = /^(.*) && (sudo systemctl .*)$/.exec(text) ?? [];
    if (condition !== undefined && rest !== undefined) {
      await this.type(machine.own(condition));
      return this.run({ place, text: rest, comment }, machine);
    }
    if (text.startsWith('npm install ')) {
      this.install(text.split(' ').slice(2));
      return '';
    }
    if (text.startsWith('npm start -- ')) {
      machine.flags = machine.own(text).split(' ').slice(3);
      await machine.start();
      return '';
    }
    const [, verb] = /^sudo systemctl (enable --now|stop|restart) tnatsd$/.exec(text) ?? [];
    if (verb === undefined) {
      const line = machine
        .own(text)
        .replace(/^sudo (-u nats |(?=install ))| -g nats/g, '')
        .replace(/ n1(?=(-key)?\.pem)/, ` ${machine.name}`);
      assert.doesNotMatch(line, /\bsudo\b/);
      return this.type(line, comment.startsWith('→ ') ? comment.slice(2) : '');
    }
    if (verb !== 'enable --now') await machine.stop();
    if (verb !== 'stop') await machine.start();
    return '';
  }
}
