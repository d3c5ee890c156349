/**
 * Two planned operations at about the same time, under applications that never repeat anything. There are
 * five servers, of which the first two have the applications and stay up.
 */
import type { SimRandom } from '../../../src/platform/sim/sim-random.ts';
import type { JsClient, Json } from '../harness/js-client.ts';
import type { JsCluster, JsNode } from '../harness/js-cluster.ts';
import { BusyApplication, createStreams } from '../steps/busy-application.ts';
import { monitor, serversOf } from '../steps/peers-world.ts';

export const pairServers = {
  count: 5,
  own: () => 'lame_duck_duration: 30s, lame_duck_grace_period: 1s',
};

export interface PairWorld<Node extends JsNode> {
  readonly cluster: JsCluster<Node>;
  readonly random: SimRandom;
  enterLameDuck(node: Node): void;
  /** Makes the routes of this server slow. */
  slowDown?(node: Node): void;
}

interface Operator {
  readonly random: SimRandom;
  /** The info of the stream S before the operations. */
  readonly info: Json;
  readonly servers: readonly string[];
  readonly consumers: readonly string[];
  /** The request may be refused, as a second move is, but it must get a response. */
  readonly ask: (subject: string, body?: object) => Promise<void>;
  readonly restart: (isLameDuck: boolean) => Promise<void>;
}

const stepDowns = (operator: Operator, subjects: readonly string[]) =>
  Promise.all(subjects.map((subject) => operator.ask(subject)));
const scale = ({ ask, info }: Operator, num_replicas: number) =>
  ask('STREAM.UPDATE.S', { ...info.config, num_replicas });

const operations = {
  'a step-down of the stream': ({ ask }) => ask('STREAM.LEADER.STEPDOWN.S'),
  'step-downs of its consumers': (operator) =>
    stepDowns(
      operator,
      operator.consumers.map((name) => `CONSUMER.LEADER.STEPDOWN.S.${name}`),
    ),
  'step-downs of the streams behind it': (operator) =>
    stepDowns(
      operator,
      ['AUDIT', 'COPY', 'DEAD'].map((name) => `STREAM.LEADER.STEPDOWN.${name}`),
    ),
  'a step-down of the meta leader': ({ ask }) => ask('META.LEADER.STEPDOWN'),
  'a move': ({ ask, info, random, servers }) =>
    ask('ACCOUNT.STREAM.MOVE.A.S', {
      server: random.pick([info.cluster.leader, ...serversOf(info)]),
      tnatsd_to: random.pick(servers.filter((name) => !serversOf(info).includes(name))),
    }),
  'scaling up': (operator) => scale(operator, operator.info.config.num_replicas + 2),
  'scaling down': (operator) => scale(operator, 1),
  'a restart': ({ restart }) => restart(false),
  'a restart in lame duck mode': ({ restart }) => restart(true),
} satisfies Record<string, (operator: Operator) => Promise<unknown>>;

type Operation = keyof typeof operations;
export type Pair = readonly [Operation, Operation];

const names = Object.keys(operations) as Operation[];
export const pairs: Pair[] = names.flatMap((first) => names.map((second): Pair => [first, second]));
export const pairRule = { nameOf: (pair: Pair) => pair.join(), areasOf: (pair: Pair) => [...pair] };

/** Resolves with what the applications or the operator have noticed. */
export async function playPair<Node extends JsNode>(
  world: PairWorld<Node>,
  pair: Pair,
): Promise<string[]> {
  const { cluster, random } = world;
  const homes = cluster.nodes.slice(0, 2);
  const admin = cluster.client(homes[0]);
  const beginsAlone =
    pair.includes('scaling up') && !pair.includes('scaling down') && random.chance(0.7);
  await createStreams(admin, beginsAlone ? 1 : 3);
  const applications = homes.map(
    (home) => new BusyApplication(cluster, cluster.client(home), home.name, 4000),
  );
  for (const [at, one] of applications.entries()) await one.start(cluster.client(homes[1 - at]));
  const problems: string[] = [];
  const info = await admin.api('STREAM.INFO.S');
  const system = cluster.client(homes[0], 'SYS');
  // A stream with one replica is offline while its server is down.
  const mayBeAlone = beginsAlone || pair.includes('scaling down');
  const others = cluster.nodes.slice(2);
  const stoppable = others.filter(({ name }) => !mayBeAlone || !serversOf(info).includes(name));
  let restarts = Promise.resolve();
  const operator: Operator = {
    random,
    info,
    servers: cluster.nodes.map(({ name }) => name),
    consumers: applications.flatMap(({ consumers }) => consumers),
    async ask(subject, body) {
      const client = /^(META|ACCOUNT)/.test(subject) ? system : admin;
      if (!(await client.tryApi(subject, body))) problems.push(`error: no response to ${subject}`);
    },
    // Two servers that are down together would cost some groups their majority.
    restart(isLameDuck) {
      if (stoppable.length === 0) return restarts;
      const node =
        stoppable.find(({ name }) => name === info.cluster.leader) ?? random.pick(stoppable);
      return (restarts = restarts.then(() => restart(world, node, isLameDuck)));
    },
  };
  world.slowDown?.(homes[1]!);
  await cluster.sleep(300 + random.below(300));
  const offsetMs = random.below(random.pick([5, 50, 500]));
  const run = async (name: Operation, afterMs: number): Promise<void> => {
    await cluster.sleep(afterMs);
    for (const one of applications) void one.burst();
    await operations[name](operator);
  };
  await cluster.time.drive(Promise.all([run(pair[0], 0), run(pair[1], offsetMs)]));
  await atRest(cluster, admin);
  await cluster.time.drive(Promise.all(applications.map((one) => one.stop())));
  return [...problems, ...applications.flatMap((one) => one.problems)];
}

async function restart<Node extends JsNode>(
  world: PairWorld<Node>,
  node: Node,
  isLameDuck: boolean,
): Promise<void> {
  const { cluster } = world;
  if (isLameDuck) {
    await cluster.connect(node);
    world.enterLameDuck(node);
    await cluster.sleep(500);
  }
  await node.stop();
  await cluster.sleep(300);
  await node.start();
  await cluster.until(
    'its health',
    async () => (await monitor(cluster, node, 'HEALTHZ'))?.status === 'ok',
  );
}

async function atRest(cluster: JsCluster, admin: JsClient): Promise<void> {
  const isAtRest = async (): Promise<boolean> => {
    const info = await admin.tryApi('STREAM.INFO.S');
    return Boolean(info?.cluster?.leader) && info.cluster.desired === undefined;
  };
  await cluster.until('the end of the change', isAtRest, 30_000, 200);
  await cluster.sleep(1000);
}
