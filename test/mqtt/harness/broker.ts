/** A server with MQTT as a process: tnatsd, nats-server, or mosquitto. */
import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Cleanup, temporaryFolder } from '../../conformance/spawned-server.ts';
import { startTarget, type Target, type TargetKind } from '../../conformance/target.ts';
import { freePort } from '../../free-port.ts';
import { eventually, patienceMs } from '../../patience.ts';
import { Device, tcp } from './device.ts';

export type BrokerKind = TargetKind | 'mosquitto';

/** Lines of the configuration, by where they stand. */
export interface BrokerSetup {
  readonly name?: string;
  readonly top?: string;
  readonly mqtt?: string;
  /** Instead of `no_tls`. */
  readonly websocket?: string;
  /** False: no JetStream. */
  readonly jetstream?: string | false;
  /** The only lines that mosquitto gets. */
  readonly mosquitto?: string;
  /** What runs the server; see `TargetConfig`. */
  readonly under?: readonly string[];
  /** Accounts and users. */
  readonly logins?: string;
}

/** Lines of `mqtt {}` with time limits for a busy machine, unless they set these themselves. */
function patient(lines: string): string {
  const login = /auth\w+ \{/.test(lines) ? '' : 'authorization { timeout: 60 }';
  return [login, lines.includes('api_timeout') ? '' : 'js_api_timeout: "15s"', lines].join('\n');
}

export class Broker {
  kind: BrokerKind;
  setup: BrokerSetup;
  /** They and the store are the same in all its lives. */
  readonly ports = { mqtt: 0, websocket: 0 };
  /** Not of mosquitto. */
  target!: Target;
  /** The other servers of its cluster. */
  private peers: Broker[] = [];
  private readonly folder: string;

  private constructor(t: Cleanup, kind: BrokerKind, setup: BrokerSetup) {
    this.kind = kind;
    this.setup = setup;
    t.after(() => this.target?.stop());
    this.folder = temporaryFolder(t);
  }

  static async start(t: Cleanup, kind: BrokerKind, setup: BrokerSetup = {}): Promise<Broker> {
    const broker = new Broker(t, kind, setup);
    Object.assign(broker.ports, { mqtt: await freePort(), websocket: await freePort() });
    await (kind === 'mosquitto' ? broker.startMosquitto(t) : broker.startAs(kind));
    return broker;
  }

  /** The first of three tnatsd; resolves when each has served a device without credentials. */
  static async startCluster(t: Cleanup, setup: BrokerSetup): Promise<Broker> {
    const ports = [await freePort(), await freePort(), await freePort()];
    const routes = ports.map((port) => `"nats://127.0.0.1:${port}"`);
    const start = (name: string, i: number) =>
      Broker.start(t, 'tnatsd', {
        ...setup,
        name,
        top: `${setup.top ?? ''}\ncluster { name: C, listen: "127.0.0.1:${ports[i]}", routes: [${routes}] }`,
      });
    const [first, ...peers] = await Promise.all(['alpha', 'beta', 'gamma'].map(start));
    first!.peers = peers;
    await first!.logs('metadata leader');
    for (const { ports } of [first!, ...peers]) {
      const visit = () => new Device(tcp(ports.mqtt)).login().then((device) => device.leave());
      await eventually('a first device', () => visit().catch(() => false), 3 * patienceMs);
    }
    return first!;
  }

  /** The servers of a cluster take turns. */
  portFor(turn: number): number {
    return (this.peers[turn % (this.peers.length + 1)] ?? this).ports.mqtt;
  }

  private get text(): string {
    const {
      name = 'alpha',
      top = '',
      mqtt = '',
      websocket = 'no_tls: true',
      jetstream = '',
      logins = '',
    } = this.setup;
    return [
      `server_name: ${name}, http: "127.0.0.1:-1"`,
      jetstream === false
        ? ''
        : `jetstream { store_dir: ${JSON.stringify(this.folder)}\n${jetstream}\n}`,
      `mqtt { listen: "127.0.0.1:${this.ports.mqtt}"\n${patient(mqtt)}\n}`,
      `websocket { listen: "127.0.0.1:${this.ports.websocket}", handshake_timeout: "60s"\n${websocket}\n}`,
      logins,
      top,
    ].join('\n');
  }

  private async startAs(kind: TargetKind): Promise<void> {
    this.kind = kind;
    this.target = await startTarget(kind, { text: this.text, under: this.setup.under ?? [] });
    await this.logs('Server is ready');
  }

  private async startMosquitto(t: Cleanup): Promise<void> {
    const file = join(this.folder, 'mosquitto.conf');
    const lines = [
      'allow_anonymous true',
      'set_tcp_nodelay true',
      `listener ${this.ports.mqtt} 127.0.0.1`,
    ];
    if (this.setup.websocket !== undefined)
      lines.push(
        `listener ${this.ports.websocket} 127.0.0.1`,
        'protocol websockets',
        'socket_domain ipv4',
      );
    writeFileSync(file, `${[...lines, this.setup.mosquitto ?? ''].join('\n')}\n`);
    const env = { PATH: `${process.env.PATH}:/usr/sbin` };
    const child = spawn('mosquitto', ['-c', file], { env, stdio: ['ignore', 'ignore', 'pipe'] });
    t.after(() => void child.kill('SIGKILL'));
    let log = '';
    await new Promise((resolve, reject) => {
      child.stderr.on('data', (text) => (log += text).includes(' running') && resolve(log));
      child.on('error', () => reject(new Error('mosquitto is not on PATH: install it')));
      child.on('close', () => reject(new Error(`mosquitto did not start:\n${log}`)));
    });
  }

  /** Ends it with the signal, and starts it or the other kind on the same store. */
  async restart(signal: NodeJS.Signals = 'SIGINT', kind = this.target.kind): Promise<void> {
    this.target.signal(signal);
    await this.target.exited;
    await this.target.stop();
    await this.startAs(kind);
  }

  /** Resolves with the verdict of the log. */
  reload(changes: BrokerSetup): Promise<string> {
    this.setup = { ...this.setup, ...changes };
    return this.target.reload(this.text);
  }

  async logs(...texts: (string | RegExp)[]): Promise<void> {
    const has = (text: string | RegExp) =>
      typeof text === 'string' ? this.target.log().includes(text) : text.test(this.target.log());
    await eventually('the log', () => texts.every(has)).catch(() => {
      throw new Error(
        `not in the log: ${texts.filter((text) => !has(text)).join('\n')}\n${this.target.log().slice(-1200)}`,
      );
    });
  }

  async page(path: string): Promise<string> {
    return (await fetch(`${this.target.ports.monitoring![0]}${path}`)).text();
  }
}
