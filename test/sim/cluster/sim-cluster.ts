/**
 * Servers on one simulated network, each the production composition on an address of its own. A server
 * that is killed does nothing any more, though its timers are still in the common queue.
 */

import { defaultOptions } from '../../../src/options/default-options.ts';
import { processConfigString } from '../../../src/options/process-config.ts';
import { memoryIo } from '../../../src/options/test-support/memory-io.ts';
import type { Options } from '../../../src/options/types.ts';
import type { SimPlatform } from '../../../src/platform/sim/sim.ts';
import { ProgramServer } from '../../../src/server/program-server.ts';
import { mortal, recordingLogger, simMachineOf, simServerNetwork } from '../sim-server.ts';
import { type SimWorkers, withSimWorkers } from '../sim-workers.ts';

export interface SimNode {
  readonly name: string;
  readonly address: string;
  /** Its configuration file without name and listening address; read again when it starts anew. */
  config: string;
  /** What `config` was first. */
  readonly whole: string;
  /** Undefined while it is down. */
  program: ProgramServer | undefined;
  life: { over: boolean };
  /** Runs when a reload changes the options of the log. */
  configureLog?: () => void;
}

export class SimCluster {
  readonly platform: SimPlatform;
  readonly nodes: SimNode[] = [];
  readonly log: string[] = [];
  /** In which cluster a payload was published. */
  readonly publishedIn = new Map<string, string>();
  /** Which client got a message for its queue group: `account queue payload`. */
  readonly served = new Map<string, string>();
  private readonly area: ReturnType<typeof simMachineOf>['area'];
  private readonly workers: SimWorkers | undefined;

  constructor(seed: number, workers?: SimWorkers) {
    this.workers = workers;
    const { platform, area } = simMachineOf(seed, { headroom: 4096, capacity: 65_536 });
    this.platform = platform;
    this.area = area;
    platform.time.settleByTurns();
  }

  /** The address of the next server that is added. */
  get nextAddress(): string {
    return `10.0.0.${this.nodes.length + 1}`;
  }

  add(name: string, config: string): SimNode {
    const address = this.nextAddress;
    const node: SimNode = {
      name,
      address,
      config,
      whole: config,
      program: undefined,
      life: { over: true },
    };
    this.nodes.push(node);
    return node;
  }

  async start(node: SimNode): Promise<void> {
    const { platform, area } = this;
    const life = { over: false };
    node.life = life;
    const own = mortal(platform, life);
    const network = simServerNetwork(platform, area, (stream) => stream, node.address);
    const program = new ProgramServer({
      options: optionsOf(node),
      logger: recordingLogger(platform, this.log, node.name),
      platform: own,
      network: withSimWorkers(network, own, this.workers),
      pid: 1,
      reread: () => optionsOf(node),
      configureLog: () => node.configureLog?.(),
    });
    await platform.time.runUntil(program.start());
    node.program = program;
  }

  /** Takes over what stands in `config` now. */
  async reload({ program }: SimNode): Promise<void> {
    await this.platform.time.runUntil(program!.reload());
  }

  /** The power goes: peers see broken connections. */
  kill(node: SimNode): void {
    node.life.over = true;
    node.program = undefined;
    this.platform.network.kill(node.address);
  }

  /** Stops it in order. */
  async stop(node: SimNode): Promise<void> {
    const { program } = node;
    if (program === undefined) return;
    await this.platform.time.runUntil(program.shutdown());
    node.program = undefined;
    node.life.over = true;
  }
}

export function optionsOf({
  name,
  address,
  config,
}: Pick<SimNode, 'name' | 'address' | 'config'>): Options {
  const options = defaultOptions();
  options.serverName = name;
  options.host = address;
  options.port = 4222;
  options.noSigs = true;
  processConfigString(config, memoryIo({}), options);
  return options;
}

export function clusterOf({ program }: SimNode): string {
  return program?.server.clusterName ?? '';
}

/** The connections by which an account of this leaf node reaches its hub, and that one its own; empty: none. */
export function wayUp(cluster: SimCluster, node: SimNode, accountName: string): string {
  for (const leaf of node.program?.server.links.allLeafNodes() ?? []) {
    const { account, connection, link } = leaf;
    if (!link.spoke || account.name !== accountName) continue;
    const hub = cluster.nodes.find(({ name }) => name === link.remoteName);
    return `${connection.id} ${hub === undefined ? '' : wayUp(cluster, hub, accountName)}`;
  }
  return '';
}
