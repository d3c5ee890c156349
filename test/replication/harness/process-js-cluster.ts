/** A JetStream cluster of processes on the loopback address. Each is tnatsd or nats-server, and may come back as the other. */
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot } from '../../../src/base/test-support/project-root.ts';
import { type Cleanup, temporaryFolder } from '../../conformance/spawned-server.ts';
import { startTarget, type Target, type TargetKind } from '../../conformance/target.ts';
import { freePort } from '../../free-port.ts';
import type { Wire, WireHandler } from '../../sim/admin/ground.ts';
import { socketWire } from '../../sim/admin/wires.ts';
import type { ClusterTime } from './js-client.ts';
import { JsCluster, type JsClusterOptions, type JsNode, nodeConfig } from './js-cluster.ts';

interface NodePorts {
  readonly client: number;
  readonly route: number;
  readonly http: number;
}

export class ProcessJsNode implements JsNode {
  readonly name: string;
  /** They and the store are the same in all its lives. */
  readonly ports: NodePorts;
  readonly storeDir: string;
  kind: TargetKind;
  config = '';
  /** Others for a server in a network namespace: its address, and the command that enters it. */
  host = '127.0.0.1';
  /** The command under which the server runs, such as `env` or `strace`. */
  under: readonly string[] = [];
  isPaused = false;
  /** Undefined while it is down. */
  target: Target | undefined;
  private earlierLog = '';

  constructor(name: string, kind: TargetKind, ports: NodePorts, storeDir: string) {
    this.name = name;
    this.kind = kind;
    this.ports = ports;
    this.storeDir = storeDir;
  }

  get isUp(): boolean {
    return this.target !== undefined;
  }

  get url(): string {
    return `nats://${this.host}:${this.ports.client}`;
  }

  get log(): string[] {
    return `${this.earlierLog}${this.target?.log() ?? ''}`.trimEnd().split('\n');
  }

  private get text(): string {
    const { name, host, ports, config } = this;
    return `server_name: ${name}\nlisten: "${host}:${ports.client}"\nhttp: "${host}:${ports.http}"\n${config}`;
  }

  dial(handler: WireHandler): Wire {
    return socketWire(this.ports.client, handler, this.host);
  }

  /** Starts an older nats-server, which .ci/install builds. */
  async startVersion(version: string): Promise<void> {
    const path = join(projectRoot, '.cache/go-bin', version, 'nats-server');
    if (!existsSync(path))
      throw new Error(`nats-server ${version} is missing: run .ci/install more_go`);
    this.kind = 'nats-server';
    const under = [...this.under, 'sh', '-c', 'shift; exec "$0" "$@"', path];
    this.target = await startTarget(this.kind, { text: this.text, flags: [], under });
  }

  async start(kind = this.kind): Promise<void> {
    this.kind = kind;
    this.target = await startTarget(kind, { text: this.text, flags: [], under: this.under });
  }

  /** Undefined: /healthz says ok. */
  async healthError(): Promise<string | undefined> {
    const url = `http://${this.host}:${this.ports.http}/healthz`;
    const answer = await fetch(url, { signal: AbortSignal.timeout(5000) }).catch(() => undefined);
    const text = await answer?.text().catch(() => '');
    return answer?.ok === true ? undefined : (text ?? 'no answer');
  }

  async reload(): Promise<void> {
    await this.target!.reload(this.text);
  }

  async stop(): Promise<void> {
    this.resume();
    this.target?.signal('SIGINT');
    await this.target?.exited;
    await this.kill();
  }

  async kill(): Promise<void> {
    const { target } = this;
    this.target = undefined;
    this.isPaused = false;
    await target?.stop();
    this.earlierLog += target?.log() ?? '';
  }

  async wipe(): Promise<void> {
    await this.kill();
    rmSync(this.storeDir, { recursive: true, force: true });
  }

  pause(): void {
    this.isPaused = true;
    this.target?.signal('SIGSTOP');
  }

  resume(): void {
    this.isPaused = false;
    this.target?.signal('SIGCONT');
  }
}

export const realTime: ClusterTime = {
  nowMs: () => performance.now(),
  after(delayMs, callback) {
    const timer = setTimeout(callback, delayMs);
    return { clear: () => clearTimeout(timer) };
  },
  drive: (promise) => promise,
};

export class ProcessJsCluster extends JsCluster<ProcessJsNode> {
  readonly time = realTime;

  override async ready(account = 'A'): Promise<void> {
    await this.routed(account);
    await super.ready(account);
  }

  /**
   * Waits until messages of the account pass between all running servers. The meta group needs only the route of the
   * system account, and the others can come a second later. When the first of them comes, nats-server also forgets what it
   * knew about that peer, and refuses to place streams there until the peer reports again.
   */
  async routed(account = 'A'): Promise<void> {
    const clients = this.running.map((node) => this.client(node, account));
    const inboxes = clients.map((client) => client.collect('ROUTED'));
    await this.until('all routes', () => {
      for (const [index, client] of clients.entries()) client.publish('ROUTED', `${index}`);
      return inboxes.every(
        (inbox) => new Set(inbox.map(({ payload }) => `${payload}`)).size === clients.length,
      );
    });
    for (const client of clients) client.close();
  }

  /** Nothing is started. Servers and stores end with the test. With `seeds`, the routes name only so many servers. */
  static async prepare(
    t: Cleanup,
    kinds: readonly TargetKind[],
    options: JsClusterOptions & { readonly seeds?: number } = {},
  ): Promise<ProcessJsCluster> {
    const cluster = new ProcessJsCluster();
    const { nodes } = cluster;
    t.after(async () => {
      await Promise.all(nodes.map((node) => node.kill()));
    });
    const folder = temporaryFolder(t);
    for (const [index, kind] of kinds.entries()) {
      const name = `n${index + 1}`;
      const ports = { client: await freePort(), route: await freePort(), http: await freePort() };
      nodes.push(new ProcessJsNode(name, kind, ports, join(folder, name)));
    }
    const routes = nodes.map(({ ports }) => `127.0.0.1:${ports.route}`);
    for (const [index, node] of nodes.entries()) {
      node.config = nodeConfig(options, {
        index,
        storeDir: node.storeDir,
        listen: routes[index]!,
        routes: routes.slice(0, options.seeds),
      });
    }
    return cluster;
  }

  /** Resolves when streams can be placed on all servers. */
  static async start(
    t: Cleanup,
    kinds: readonly TargetKind[],
    options?: JsClusterOptions,
  ): Promise<ProcessJsCluster> {
    const cluster = await ProcessJsCluster.prepare(t, kinds, options);
    await cluster.startAll();
    await cluster.ready();
    return cluster;
  }
}
