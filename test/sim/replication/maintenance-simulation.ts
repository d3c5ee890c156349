/**
 * Planned changes under applications that never repeat anything: on a server of the cluster, behind a leaf node, behind a
 * gateway, and at a hub. Whatever they notice fails the seed. Then a server crashes in the middle of a handover, which may cost them errors, but
 * no acknowledged message and not the order.
 */

import type { SimRandom } from '../../../src/platform/sim/sim-random.ts';
import type { JsClient, Json } from '../../replication/harness/js-client.ts';
import { SimJsCluster } from '../../replication/harness/sim-js-cluster.ts';
import type { SimJsNode } from '../../replication/harness/sim-js-node.ts';
import { formWithHub } from '../../replication/harness/with-hub.ts';
import { addConsumer, infoSubject, serversOf } from '../../replication/steps/peers-world.ts';
import { create, update } from '../../replication/steps/stream-works.ts';
import { actAsThousands } from './eager-sleep.ts';
import { Patches } from './patches.ts';
import { SteadyApplication } from './steady-application.ts';

const changesPerRun = 8;

/** Four servers with JetStream, of which the first stays up. */
function newCluster(seed: number) {
  const cluster = new SimJsCluster({ seed, servers: 4 });
  const members = [...cluster.nodes];
  const random = cluster.platform.random.fork('maintenance');
  cluster.platform.network.link.jitterMs = random.pick([0.1, 1, 5]);
  for (const node of members) {
    node.costs = { readMs: 0, syncMs: random.pick([0, 2, 10]), turnMs: 0 };
    node.config += 'lame_duck_duration: 30s, lame_duck_grace_period: 1s\n';
  }
  return { cluster, members, random };
}

async function clusterWithHub(seed: number) {
  const { cluster, members, random } = newCluster(seed);
  const [servers, domain] = [random.pick([1, 3, 3]), random.pick(['', 'edge'])];
  const hub = await formWithHub(cluster, { servers, domain });
  return { cluster, members, neighbours: hub, random };
}

/** The leaf node and the other cluster connect to the first server. */
async function clusterWithNeighbours(seed: number) {
  const { cluster, members, random } = newCluster(seed);
  for (const node of members)
    node.config += `gateway { name: C, listen: "${node.address}:7222" }\n`;
  members[0]!.config += 'leafnodes { listen: "10.0.0.1:7422" }, default_js_domain { A: "" }';
  await cluster.form();
  await cluster.ready();
  const [leaf, far] = [cluster.add(), cluster.add()];
  leaf.config = `authorization { user: a, password: a }
    leafnodes { remotes: [{ url: "nats://a:a@10.0.0.1:7422" }] }
    default_js_domain { "$G": "" }`;
  far.config = `${far.config.slice(0, far.config.indexOf('jetstream {\n'))}
    gateway { name: D, listen: "${far.address}:7222", gateways: [{ name: C, url: "nats://10.0.0.1:7222" }] }`;
  await cluster.startAll();
  await cluster.sleep(3000);
  return { cluster, members, neighbours: [leaf, far], random };
}

class Maintenance {
  readonly story: string[] = [];
  readonly applications: SteadyApplication[] = [];
  readonly admin: JsClient;
  private readonly system: JsClient;
  private readonly cluster: SimJsCluster;
  private readonly members: readonly SimJsNode[];
  private readonly random: SimRandom;
  private replicas = 3;

  constructor(cluster: SimJsCluster, members: readonly SimJsNode[], random: SimRandom) {
    this.cluster = cluster;
    this.members = members;
    this.random = random;
    this.admin = cluster.client(members[0]);
    this.system = cluster.client(members[0], 'SYS');
  }

  private tell(what: string): void {
    this.story.push(`${this.cluster.time.nowMs().toFixed(1)} ms: ${what}`);
    for (const application of this.applications) void application.burst();
  }

  private get consumers(): string[] {
    return this.applications.flatMap(({ name }) => [`S.${name}`, `S.watch_${name}`]);
  }

  /** Under load a follower is hardly ever current, so a small lag counts as settled. */
  private settled(asset: string, wanted?: readonly string[]): Promise<Json> {
    const look = async (): Promise<Json> => {
      const info = await this.admin.tryApi(infoSubject(asset), '', { timeoutMs: 1000 });
      const { leader, desired, replicas = [] } = info?.cluster ?? {};
      const isBehind = ({ lag, offline }: Json): boolean => offline || lag > 10;
      if (!leader || desired || replicas.some(isBehind)) return undefined;
      const servers = serversOf(info);
      const isPlaced = wanted === undefined || wanted.every((name) => servers.includes(name));
      return servers.length === this.replicas && isPlaced && info;
    };
    return this.cluster.until(`${asset} settles`, look, 20_000);
  }

  private async settle(): Promise<Json> {
    const info = await this.settled('S');
    for (const consumer of this.consumers) await this.settled(consumer, serversOf(info));
    return info;
  }

  async change(): Promise<void> {
    const info = await this.settle();
    const changes = [() => this.move(info), () => this.scale(this.replicas === 3 ? 1 : 3)];
    if (this.replicas > 1)
      changes.push(
        () => this.stepDown(),
        () => this.stepDown(),
        () => this.restart(),
        () => this.restart(),
      );
    await this.random.pick(changes)();
  }

  /** Several at once, and in quick succession. */
  private async stepDown(): Promise<void> {
    const { random, admin, system } = this;
    const subjects = [
      'META.LEADER.STEPDOWN',
      'STREAM.LEADER.STEPDOWN.S',
      ...this.consumers.map((consumer) => `CONSUMER.LEADER.STEPDOWN.${consumer}`),
    ];
    for (let round = 0; round < 3; round++) {
      const some = subjects.filter(() => random.chance(0.5));
      this.tell(some.join(', '));
      await Promise.all(some.map((one) => (one.startsWith('META') ? system : admin).api(one)));
      await this.cluster.sleep(random.pick([0, 5, 100]));
    }
  }

  private async move(info: Json): Promise<void> {
    const hosts = serversOf(info);
    const server = this.random.pick([info.cluster.leader, ...hosts]);
    const to = this.random.pick(this.members.filter(({ name }) => !hosts.includes(name))).name;
    this.tell(`a move from ${server} to ${to}`);
    await this.system.api('ACCOUNT.STREAM.MOVE.A.S', { server, tnatsd_to: to });
    await this.settled('S', [to, ...hosts.filter((name) => name !== server)]);
  }

  private async scale(replicas: number): Promise<void> {
    this.replicas = replicas;
    this.tell(`scaling to ${replicas}`);
    await update(this.admin, { num_replicas: replicas });
  }

  private async restart(): Promise<void> {
    const node = this.random.pick(this.members.slice(1));
    const isGentle = this.random.chance(0.5);
    this.tell(`${node.name} restarts${isGentle ? ' in lame duck mode' : ''}`);
    if (isGentle) {
      this.cluster.client(node);
      await this.cluster.sleep(15);
      node.program!.server.enterLameDuck();
      await this.cluster.sleep(500);
    }
    await node.stop();
    await this.cluster.sleep(300);
    await node.start();
    await this.cluster.sleep(1500);
  }

  async crashInHandover(): Promise<void> {
    const { cluster, random } = this;
    await this.settle();
    if (this.replicas === 1) await this.scale(3);
    const hosts = serversOf(await this.settle());
    const node = cluster.node(random.pick(hosts.filter((name) => name !== 'n1')));
    this.tell(`${node.name} loses power during a handover`);
    this.admin.publish('$JS.API.STREAM.LEADER.STEPDOWN.S', '', {}, 'ignored');
    await cluster.sleep((random.below(100) * random.pick([5, 20, 80])) / 100);
    node.powerCut();
    await cluster.sleep(1000);
    await node.start();
    await this.settle();
  }
}

async function storedProblems(client: JsClient, { name, confirmed }: SteadyApplication) {
  const config = { ack_policy: 'none', filter_subject: `S.${name}.n` };
  await addConsumer(client, 'S', { durable_name: `all_${name}`, ...config });
  const stored = (await client.fetch('S', `all_${name}`, 1e6)).map((one) =>
    Number(`${one.payload}`),
  );
  const lost = confirmed.filter((number) => !stored.includes(number));
  const misplaced = stored.filter((number, at) => at > 0 && number <= stored[at - 1]!);
  return [
    ...lost.map((number) => `loss: ${number} of ${name} was acknowledged`),
    ...misplaced.map((number) => `order: ${number} of ${name} is stored late or twice`),
  ];
}

export function simulateMaintenance(seed: number) {
  const patches = new Patches();
  if (seed % 4 === 3) actAsThousands(patches);
  return playMaintenance(seed).finally(() => patches.undo());
}

async function playMaintenance(seed: number) {
  const build = seed % 5 === 3 ? clusterWithHub : clusterWithNeighbours;
  const { cluster, members, neighbours, random } = await build(seed);
  const maintenance = new Maintenance(cluster, members, random);
  const { admin, applications, story } = maintenance;
  const metadata = random.chance(0.3) ? { 'tnatsd.read_consistency': 'strong' } : {};
  await create(admin, 'S', { allow_direct: true, allow_atomic: true, metadata });
  await admin.store('S.first');
  const homes = [members[0]!, random.pick(neighbours)];
  const start = async (prefix: string): Promise<void> => {
    for (const [at, home] of homes.entries()) {
      applications[at] = new SteadyApplication(cluster, cluster.client(home), prefix + home.name);
      await applications[at].start(cluster.client(homes[1 - at]));
    }
  };
  const problems: string[] = [];
  const stop = () => Promise.all(applications.map((one) => one.stop()));
  try {
    await start('a');
    for (let i = 0; i < changesPerRun; i++) await maintenance.change();
    await cluster.sleep(1000);
    await stop();
    problems.push(...applications.flatMap((one) => one.problems));
    await start('b');
    await maintenance.crashInHandover();
    await stop();
    for (const one of applications) problems.push(...(await storedProblems(admin, one)));
  } catch (error) {
    await stop();
    problems.push(
      `error: ${(error as Error).message.split('\n')[0]}`,
      ...applications.flatMap((one) => one.problems),
    );
  }
  const { held } = members[0]!.program!.server.deliverer.holds!.counts;
  return { problems, story, held };
}
