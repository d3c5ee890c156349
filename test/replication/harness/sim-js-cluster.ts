/**
 * A JetStream cluster of whole servers on simulated time, the same in every run of a seed. Time passes while a test
 * awaits something of the cluster, its nodes or its clients; nothing has to be closed.
 *
 * `SIM_LOG=file` appends all events, logs and messages to that file.
 */
import { appendFileSync } from 'node:fs';
import type { SimPlatform } from '../../../src/platform/sim/sim.ts';
import { missingInCluster } from '../../../src/server/jetstream/cluster-readiness.ts';
import { type SimServerParts, simMachineOf } from '../../sim/sim-server.ts';
import { DrivenTime } from './driven-time.ts';
import { JsCluster, type JsClusterOptions, nodeConfig } from './js-cluster.ts';
import { addressOf, SimJsNode, simStoreDir } from './sim-js-node.ts';

export interface SimJsClusterOptions extends JsClusterOptions {
  /** 1 if left out. */
  readonly seed?: number;
  /** 3 if left out. */
  readonly servers?: number;
  readonly workers?: SimServerParts['workers'];
}

const routeOf = (index: number): string => `${addressOf(index)}:6222`;

export class SimJsCluster extends JsCluster<SimJsNode> {
  readonly platform: SimPlatform;
  readonly time: DrivenTime;
  private readonly world: SimServerParts;
  private readonly options: SimJsClusterOptions;
  private readonly routes: readonly string[];
  private readonly isolated = new Set<SimJsNode>();

  /** Nothing is started. */
  constructor(options: SimJsClusterOptions = {}) {
    super();
    const { seed = 1, servers = 3 } = options;
    this.options = options;
    const machine = simMachineOf(seed, { headroom: 4096, capacity: 65_536 });
    this.world = { ...machine, workers: options.workers };
    this.platform = this.world.platform;
    this.platform.network.link.chunked = false;
    this.time = new DrivenTime(this.platform.time);
    const file = process.env.SIM_LOG;
    if (file) this.platform.trace.onLine = (line) => appendFileSync(file, `${line}\n`);
    this.routes = Array.from({ length: servers }, (_, index) => routeOf(index));
    while (this.nodes.length < servers) this.add();
  }

  /** Resolves when streams can be placed on all servers. */
  static async start(options?: SimJsClusterOptions): Promise<SimJsCluster> {
    const cluster = new SimJsCluster(options);
    await cluster.form();
    await cluster.ready();
    return cluster;
  }

  /** One server that is in no cluster, and has started. */
  static async alone(options?: SimJsClusterOptions): Promise<SimJsCluster> {
    const cluster = new SimJsCluster({ ...options, servers: 1 });
    const node = cluster.node('n1');
    node.config = node.config.replace(/^cluster \{[^}]*\}/m, '');
    await node.start();
    return cluster;
  }

  /** Starts all, and waits for their leader and all their routes: two may lack theirs for a second. */
  async form(): Promise<void> {
    await this.startAll();
    const servers = this.nodes.map(({ program }) => program!.server);
    await this.until('all routes', () => missingInCluster(servers) === undefined);
    await this.sleep(10);
  }

  override get running(): SimJsNode[] {
    return super.running.filter((node) => !this.isolated.has(node));
  }

  /** One more server, not started. */
  add(): SimJsNode {
    const index = this.nodes.length;
    const place = { index, storeDir: simStoreDir, listen: routeOf(index), routes: this.routes };
    const node = new SimJsNode(this.world, this.time, index, nodeConfig(this.options, place));
    this.nodes.push(node);
    return node;
  }

  /** Nothing passes between these and the others. Connections stay, and deliver after `heal` unless they are `cut`. */
  partition(...these: readonly SimJsNode[]): void {
    for (const node of these) {
      this.isolated.add(node);
      for (const other of this.others(...these))
        this.platform.network.partition(node.address, other.address);
    }
  }

  /** Nothing passes in this direction. */
  block(from: SimJsNode, to: SimJsNode): void {
    this.platform.network.block(from.address, to.address);
  }

  /** Breaks its routes: what is under way is lost. */
  cut(node: SimJsNode, others = this.others(node)): void {
    for (const stream of this.platform.network.streams) {
      const isRoute = others.some(({ address }) => address === stream.remoteAddress);
      if (isRoute && stream.localAddress === node.address) stream.cut();
    }
  }

  heal(): void {
    this.isolated.clear();
    for (const [i, a] of this.nodes.entries()) {
      for (const b of this.nodes.slice(0, i)) this.platform.network.heal(a.address, b.address);
    }
  }
}
