/**
 * One simulation of many servers: clients subscribe, publish and leave while lines are cut, servers lose
 * sight of each other, die and come back, and reloads take an account away and bring it back. Then everything
 * heals, and must be as if nothing had happened:
 *
 * - every server knows exactly what the clients of the others want, no more and no less;
 * - a message that is published anywhere reaches every plain subscription once, and one member of each group,
 *   in the order of publishing;
 * - at no time did a subscription, or a queue group, get a message twice;
 * - no server ever took another one for part of a loop, or could not understand it.
 */

import { SimRandom } from '../../../src/platform/sim/sim-random.ts';
import { matchesSubject } from '../../../src/subject/match.ts';
import { workersOfSeed } from '../sim-workers.ts';
import { type ClientSub, ClusterClient } from './cluster-client.ts';
import { beliefsOf, ExpectedInterest } from './expected-interest.ts';
import { SimCluster, type SimNode } from './sim-cluster.ts';
import { type Topology, topologies } from './topology.ts';

export interface ClusterResult {
  readonly problems: readonly string[];
  /** Equal for equal seeds. */
  readonly hash: string;
  readonly topology: Topology;
  readonly servers: number;
  readonly probes: number;
  readonly faults: number;
  readonly tail: readonly string[];
}

const literals = ['a', 'a.b', 'a.c', 'b', 'b.x.y', 'c.d.e'];
const patterns = ['>', '*', 'a.*', 'a.>', '*.b', 'b.>', ...literals];
const queues = ['workers', 'others'];
const accountNames = ['A', 'B'];
/** In this time everybody has noticed dead connections, which takes three pings, and reconnected. */
const healMs = 100_000;
const quietMs = 1500;

/** Its line in the configuration. */
const accountB = /^ {2}B \{.*\n/m;

/** No fault excuses what servers would only say of each other when one of them is wrong. */
const never =
  /Loop detected|Parse Error|(Publish|Subscription) Violation|cannot be parsed|without its end|Invalid|same cluster name/;

/**
 * What was said that must never be. A link that was too slow to log in hears so, and closes with "Parse Error" like that
 * of nats-server.
 */
function complaintsIn(log: readonly string[]): string[] {
  const late = new Set<string>();
  return log.filter((line) => {
    const link = /\S+ - \w+:\d+/.exec(line)?.[0] ?? '';
    if (line.includes("Error 'Authentication Timeout'")) late.add(link);
    return never.test(line) && !(line.includes('Parse Error') && late.delete(link));
  });
}

class ClusterSimulation {
  private readonly random: SimRandom;
  private readonly cluster: SimCluster;
  private readonly clients: ClusterClient[] = [];
  private readonly problems: string[] = [];
  private probes = 0;
  private faults = 0;
  private calm = false;
  /** Apart from the other faults, so that these stay what they are for a seed. */
  private readonly reloads: SimRandom;

  readonly topology: Topology;

  constructor(seed: number, topology: Topology, onLine: ((line: string) => void) | undefined) {
    this.random = new SimRandom(seed).fork('cluster');
    this.reloads = new SimRandom(seed).fork('reloads');
    this.cluster = new SimCluster(seed, workersOfSeed(seed));
    this.cluster.platform.trace.onLine = onLine;
    this.topology = topology;
  }

  private get time() {
    return this.cluster.platform.time;
  }

  private get up(): SimNode[] {
    return this.cluster.nodes.filter((node) => node.program !== undefined);
  }

  async run(rounds: number): Promise<ClusterResult> {
    const { random, cluster } = this;
    topologies[this.topology](cluster, random);
    for (const node of cluster.nodes) await cluster.start(node);
    for (let i = random.between(3, 8); i > 0; i--) this.addClient(i);
    for (let round = 0; round < rounds && this.problems.length === 0; round++) {
      await this.disturb();
      await this.heal();
      this.checkInterest();
      await this.probe();
      this.problems.push(...this.clients.flatMap((client) => client.problems));
      this.problems.push(...complaintsIn(cluster.log));
    }
    for (const node of this.up) await cluster.stop(node);
    const { trace } = cluster.platform;
    const { probes, faults, problems, topology } = this;
    return {
      problems,
      topology,
      probes,
      faults,
      servers: cluster.nodes.length,
      hash: trace.hash,
      tail: trace.tail,
    };
  }

  // ---- the clients ----

  private addClient(number: number): void {
    const choose = (): SimNode | undefined =>
      this.up.length === 0 ? undefined : this.random.pick(this.up);
    const account = this.random.pick(accountNames);
    const client = new ClusterClient(this.cluster, `c${number}`, account, choose);
    this.clients.push(client);
    this.act(client);
  }

  private act(client: ClusterClient): void {
    const { random } = this;
    this.time.after(random.between(1, 200), () => {
      if (!this.calm) {
        const choice = random.below(10);
        const subs = [...client.subs.values()];
        if (choice < 3) client.subscribe(random.pick(patterns));
        else if (choice < 5) client.subscribe(random.pick(patterns), random.pick(queues));
        else if (choice < 7 && subs.length > 0) client.unsubscribe(random.pick(subs));
        else if (random.chance(0.02)) client.leave();
        else client.publish(random.pick(literals));
      }
      this.act(client);
    });
  }

  // ---- faults ----

  private async disturb(): Promise<void> {
    this.calm = false;
    for (let i = this.random.between(1, 5); i > 0; i--) {
      await this.time.run(this.random.between(10, 2000));
      await this.fault();
    }
    await this.time.run(this.random.between(10, 5000));
  }

  private async fault(): Promise<void> {
    const { random, cluster } = this;
    const { network } = cluster.platform;
    this.faults++;
    const [one, other] = [random.pick(cluster.nodes), random.pick(cluster.nodes)];
    // Remotes want their accounts to be there. Found seeds of leaf nodes shall stay what they are.
    const mayReload = this.topology !== 'leafnodes' && !one.config.includes('remotes:');
    if (mayReload && this.reloads.chance(0.2)) await this.reload(one);
    const choice = random.below(6);
    if (choice === 0 && one !== other) network.partition(one.address, other.address);
    else if (choice === 1 && network.streams.length > 0) random.pick(network.streams).cut();
    else if (choice === 2) network.link.latencyMs = random.pick([0.1, 1, 20, 100]);
    else if (choice === 3 && one.program !== undefined) cluster.kill(one);
    else if (choice === 4) await cluster.stop(one);
    else if (one.program === undefined) await cluster.start(one);
  }

  /** An account goes, or comes back. */
  private async reload(node: SimNode): Promise<void> {
    const { config, whole } = node;
    node.config = config === whole ? whole.replace(accountB, '') : whole;
    if (node.program !== undefined) await this.cluster.reload(node);
  }

  private async heal(): Promise<void> {
    const { cluster } = this;
    for (const node of cluster.nodes) {
      if (node.config !== node.whole) await this.reload(node);
    }
    const { network } = cluster.platform;
    for (const a of cluster.nodes) {
      for (const b of cluster.nodes) if (a !== b) network.heal(a.address, b.address);
    }
    network.link.latencyMs = 0.2;
    for (const node of cluster.nodes) if (node.program === undefined) await cluster.start(node);
    this.calm = true;
    await this.time.run(healMs);
    for (const client of this.clients) await this.time.runUntil(client.flush());
    await this.time.run(quietMs);
  }

  // ---- what must hold ----

  private checkInterest(): void {
    const { nodes } = this.cluster;
    for (const account of accountNames) {
      const expected = new ExpectedInterest(nodes, this.clients, account);
      for (const node of nodes) {
        const want = expected.of(node);
        const have = beliefsOf(node, account);
        for (const key of new Set([...want.keys(), ...have.keys()])) {
          if (want.get(key) === have.get(key)) continue;
          this.problems.push(
            `${node.name} believes ${account} ${key}: ${have.get(key) ?? 'nothing'}, it is ${want.get(key) ?? 'nothing'}`,
          );
        }
      }
    }
  }

  /** Every client publishes once on every subject, and who must have got it is looked up. */
  private async probe(): Promise<void> {
    const published: { payload: string; subject: string; account: string }[] = [];
    for (const client of this.clients) {
      for (const subject of literals) {
        published.push({ payload: client.publish(subject), subject, account: client.account });
      }
    }
    await this.time.run(quietMs);
    this.probes += published.length;
    const subs = this.clients.flatMap((client) => [...client.subs.values()]);
    for (const { payload, subject, account } of published) {
      const matching = subs.filter(
        (sub) => sub.client.account === account && matchesSubject(sub.subject, subject),
      );
      this.checkProbe(`${payload} on ${account} ${subject}`, payload, matching);
    }
    const probes = new Set(published.map(({ payload }) => payload));
    for (const sub of subs) this.checkOrder(sub, probes);
  }

  /** What comes from one client comes in the order of publishing. */
  private checkOrder({ client, subject, got }: ClientSub, probes: ReadonlySet<string>): void {
    const last = new Map<string, number>();
    for (const payload of got.keys()) {
      if (!probes.has(payload)) continue;
      const [from = '', number = ''] = payload.split('-');
      if (Number(number) < (last.get(from) ?? 0)) {
        this.problems.push(`${client.name} got ${payload} late for ${subject}`);
      }
      last.set(from, Number(number));
    }
  }

  private checkProbe(what: string, payload: string, matching: readonly ClientSub[]): void {
    const groups = new Map<string, number>();
    for (const { queue, got, client, subject, sid } of matching) {
      const times = got.get(payload) ?? 0;
      if (queue !== '') groups.set(queue, (groups.get(queue) ?? 0) + times);
      else if (times !== 1) {
        const at = client.node?.name ?? 'nowhere';
        this.problems.push(
          `${what}: ${client.name} at ${at} got it ${times} times (${subject} ${sid})`,
        );
      }
    }
    for (const [queue, times] of groups) {
      if (times !== 1) this.problems.push(`${what}: the group ${queue} got it ${times} times`);
    }
  }
}

/** Runs one simulation of so many rounds of faults and healing. `onLine` gets all that happens. */
export function simulateCluster(
  seed: number,
  rounds: number,
  topology: Topology,
  onLine?: (line: string) => void,
): Promise<ClusterResult> {
  return new ClusterSimulation(seed, topology, onLine).run(rounds);
}
