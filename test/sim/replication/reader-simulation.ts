/**
 * `node scripts/sim.mjs --only readers`: faults strike while watchers and ordered consumers on all servers read a stream. No reader
 * may miss a message or go backwards, stay blind, be served twice for long, or be left behind.
 */
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { SimRandom } from '../../../src/platform/sim/sim-random.ts';
import { SimJsCluster } from '../../replication/harness/sim-js-cluster.ts';
import type { SimJsNode } from '../../replication/harness/sim-js-node.ts';
import { OrderedReader } from '../../replication/reads/ordered-reader.ts';
import { healthErrorOf } from '../../replication/repair/healing-steps.ts';
import { addStream } from '../../replication/steps/meta-steps.ts';
import { electedMs, type Fault, faults as ofServers } from './sleep-simulation.ts';

const faultsPerRun = 3;
const inactiveMs = 100_000;
/** After these, the other servers know at once that the server is gone. */
const noticed = ['is killed', 'stops', 'loses its disk', 'is a lame duck'];
/** From the moment at which the server is gone, including the election and the clients' reconnects. */
const promptMs = 2000;
/** A client whose own server was cut off may need its minute of silence. */
const recoveredMs = 75_000;

const scale = (cluster: SimJsCluster, victim: SimJsNode, num_replicas: number): unknown =>
  cluster.client(victim).tryApi('STREAM.UPDATE.S', { name: 'S', subjects: ['S.*'], num_replicas });

const faults: Record<string, Fault> = {
  ...ofServers,
  'is a lame duck': (_, victim) => victim.program!.lameDuck(),
  'loses one neighbour'(cluster, victim) {
    const [other] = cluster.others(victim);
    cluster.block(victim, other!);
    cluster.block(other!, victim);
  },
  'is cut off, and loses its routes'(cluster, victim) {
    cluster.partition(victim);
    cluster.cut(victim);
  },
  'asks for another leader': (cluster, victim) =>
    cluster.client(victim).tryApi('STREAM.LEADER.STEPDOWN.S'),
  async 'scales the stream down and up'(cluster, victim) {
    await scale(cluster, victim, 1);
    await cluster.sleep(2000);
    await scale(cluster, victim, 3);
  },
};

/** The names of the readers that run on a server. */
export function hostedOn({ jetstream }: SimJsNode): string[] {
  const readers = clusterOf(jetstream)?.readers.hosted.keys() ?? [];
  return [...readers].map(({ definition }) => definition.name);
}

class Scene {
  readonly cluster: SimJsCluster;
  readonly random: SimRandom;
  readonly readers: OrderedReader[] = [];

  constructor(cluster: SimJsCluster, random: SimRandom) {
    this.cluster = cluster;
    this.random = random;
  }

  async addReaders(): Promise<void> {
    const { cluster, readers } = this;
    const config = { inactive_threshold: inactiveMs * 1e6 };
    for (const node of cluster.nodes) {
      for (const mode of ['push', 'pull'] as const) {
        const id = `${mode}${readers.length}`;
        readers.push(await OrderedReader.start(cluster, node, { stream: 'S', id, mode, config }));
      }
    }
  }

  /** Clients go to another server when their connection ends. */
  async pass(ms: number, servers: readonly SimJsNode[]): Promise<void> {
    for (let left = ms; left > 0; left -= 100) {
      await this.cluster.sleep(Math.min(left, 100));
      for (const reader of this.readers)
        if (!reader.isConnected) void reader.reconnect(this.random.pick(servers));
    }
  }

  /** Waits until these readers have all that the stream has, but at most `withinMs` from now. With `isIdle`, no new message shows them a gap. */
  async expectAll(servers: SimJsNode[], withinMs: number, isIdle: boolean): Promise<void> {
    const { cluster } = this;
    const endMs = cluster.time.nowMs() + withinMs;
    const client = cluster.client(servers[0]);
    const last: number = await cluster.until('the stream', async () =>
      isIdle
        ? (await client.tryApi('STREAM.INFO.S', '', { timeoutMs: 300 }))?.state?.last_seq
        : (await client.ask('S.a', '', { timeoutMs: 300 }))?.seq,
    );
    client.close();
    const blind = () =>
      this.readers.find((one) => servers.some((node) => node === one.node) && one.last < last);
    const leftMs = (): number => endMs - cluster.time.nowMs();
    if (leftMs() < 0) throw new Error(`the stream has responded ${-leftMs()} ms too late`);
    while (blind() && leftMs() >= 1) await this.pass(Math.min(100, leftMs()), servers);
    const one = blind();
    if (one) throw new Error(`${one.name} on ${one.node.name} is blind at ${one.last} of ${last}`);
  }

  check(servers: readonly SimJsNode[]): void {
    for (const { name, sequences } of this.readers) {
      const at = sequences.findIndex((sequence, i) => sequence !== i + 1);
      if (at >= 0) throw new Error(`${name} is out of order: ${sequences[at]} follows ${at}`);
    }
    const names = servers.flatMap(hostedOn);
    const twice = names.find((name, i) => names.indexOf(name) !== i);
    if (twice !== undefined) throw new Error(`${twice} is served twice`);
  }

  async playFault(story: string[]): Promise<void> {
    const { cluster, random } = this;
    const { nodes } = cluster;
    const [victim, fault] = [random.pick(nodes), random.pick(Object.keys(faults))];
    const others = cluster.others(victim);
    const writer = await cluster.connect(random.pick(nodes));
    await writer.store('S.a');
    await cluster.sleep(random.pick([0, 300, 5000]));
    for (let i = random.below(60); i > 0; i--) writer.publish('S.a');
    await cluster.sleep(random.fraction() * random.pick([5, 20, 400]));
    story.push(`${Math.round(cluster.time.nowMs())} ms: ${victim.name} ${fault}`);
    await faults[fault]!(cluster, victim);
    const isPrompt = noticed.includes(fault);
    const isShort = !isPrompt && random.chance(0.3);
    await this.pass(isShort ? random.below(6000) : isPrompt ? promptMs / 2 : electedMs, others);
    if (!isShort) {
      await this.expectAll(others, isPrompt ? promptMs / 2 : recoveredMs, random.chance(0.5));
      this.check(others);
    }
    story.push(`${Math.round(cluster.time.nowMs())} ms: the fault ends`);
    writer.close();
    if (fault === 'is a lame duck') await victim.stop();
    victim.disk.costMs = { read: 0, sync: 0 };
    victim.resume();
    cluster.heal();
    await cluster.startAll();
    await this.pass(10_000, nodes);
    await cluster.until('health', () => !nodes.some(healthErrorOf));
    await this.expectAll(nodes, recoveredMs, random.chance(0.5));
    await this.expectAll(nodes, recoveredMs, false);
    this.check(nodes);
  }

  async expectNoneLeft(): Promise<void> {
    const { cluster } = this;
    for (const reader of this.readers) reader.close();
    await cluster.sleep(inactiveMs + 10_000);
    const node = cluster.nodes.find(
      (one) => !clusterOf(one.jetstream)!.readers.isEmpty || hostedOn(one).length > 0,
    );
    if (node !== undefined) throw new Error(`a reader is left behind on ${node.name}`);
  }
}

export async function simulateReaders(seed: number) {
  const random = new SimRandom(seed).fork('readers');
  const cluster = await SimJsCluster.start({ seed, servers: random.pick([3, 3, 4]) });
  const scene = new Scene(cluster, random);
  const [story, problems]: [string[], string[]] = [[], []];
  try {
    await addStream(cluster.client(), 'S', { subjects: ['S.*'] });
    await scene.addReaders();
    for (let i = 0; i < faultsPerRun; i++) await scene.playFault(story);
    await scene.expectNoneLeft();
  } catch (error) {
    problems.push((error as Error).message);
  }
  const sum = (of: 'restarts' | 'silences'): number =>
    scene.readers.reduce((total, reader) => total + reader[of], 0);
  return { problems, story, restarts: sum('restarts'), silences: sum('silences') };
}
