/**
 * `node scripts/sim.mjs --only sleep`: faults strike groups that sleep. During and after each one, a message and a deadline must wake
 * their consumers, and in the end all groups must be healthy and sleep again.
 */
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { SimRandom } from '../../../src/platform/sim/sim-random.ts';
import type { JsClient } from '../../replication/harness/js-client.ts';
import { SimJsCluster } from '../../replication/harness/sim-js-cluster.ts';
import type { SimJsNode } from '../../replication/harness/sim-js-node.ts';
import { healthErrorOf } from '../../replication/repair/healing-steps.ts';
import { addConsumer, addStream } from '../../replication/steps/meta-steps.ts';
import { actAsThousands } from './eager-sleep.ts';
import { Findings } from './findings.ts';
import { Patches } from './patches.ts';
import { RaftWatch } from './raft-watch.ts';

const devices = 8;
const faultsPerRun = 3;
const ackWaitMs = 3000;
/** An election takes up to 9 s, and may fail once. A leader that hears nobody gives up after 20 s. */
export const electedMs = 35_000;

export const groupsOf = (node: SimJsNode) =>
  [...clusterOf(node.jetstream)!.groups.all.values()].filter(({ sleep }) => sleep !== undefined);

export const allSleep = (nodes: readonly SimJsNode[]): boolean =>
  nodes.flatMap(groupsOf).every(({ core }) => core.isAsleep);

export type Fault = (cluster: SimJsCluster, victim: SimJsNode) => unknown;

export const faults: Record<string, Fault> = {
  'is killed': (_, victim) => victim.kill(),
  stops: (_, victim) => victim.stop(),
  'loses its disk': (_, victim) => victim.wipe(),
  'is paused': (_, victim) => victim.pause(),
  'is cut off': (cluster, victim) => cluster.partition(victim),
  'loses its routes': (cluster, victim) => cluster.cut(victim),
  'hears nobody': (cluster, victim) =>
    cluster.others(victim).map((one) => cluster.block(one, victim)),
  'is not heard': (cluster, victim) =>
    cluster.others(victim).map((one) => cluster.block(victim, one)),
  'has a hanging disk': (_, { disk }) => (disk.costMs = { read: 0, sync: electedMs }),
  async 'restarts unseen'(cluster, victim) {
    cluster.partition(victim);
    victim.powerCut();
    await victim.start();
    cluster.heal();
  },
};

/** Nothing is repeated, so nothing but the message and the deadline can wake the group. */
async function probe(cluster: SimJsCluster, client: JsClient, device: number): Promise<void> {
  const inbox = `inbox.${Math.round(cluster.time.nowMs())}`;
  const received = client.collect(inbox);
  const deliveries = () => received.filter(({ reply }) => reply !== '');
  client.publish(`$JS.API.CONSUMER.MSG.NEXT.S.D${device}`, { batch: 2 }, {}, inbox);
  await cluster.sleep(2500);
  await client.store(`S.${device}`, inbox);
  await cluster.until('a message to wake its consumer', () => deliveries()[0], 1500);
  await cluster.until('a deadline to wake its consumer', () => deliveries()[1], ackWaitMs + 1500);
  if (deliveries().some(({ payload }) => `${payload}` !== inbox))
    throw new Error('an old message came');
  if (!(await client.ack(deliveries()[1]!))) throw new Error('an acknowledgement was lost');
}

async function play(seed: number, story: string[]): Promise<void> {
  const random = new SimRandom(seed).fork('sleep');
  const jetstream = random.chance(0.3) ? 'durability: replicated' : '';
  const cluster = await SimJsCluster.start({ seed, jetstream });
  const { nodes } = cluster;
  await addStream(cluster.client(), 'S', { subjects: ['S.*'] });
  for (let i = 0; i < devices; i++)
    await addConsumer(cluster.client(), 'S', `D${i}`, {
      filter_subject: `S.${i}`,
      ack_wait: ackWaitMs * 1e6,
    });
  for (let i = 0; i < faultsPerRun; i++) {
    const [victim, fault] = [random.pick(nodes), random.pick(Object.keys(faults))];
    const client = cluster.client(random.pick(cluster.others(victim)));
    await cluster.sleep(random.pick([0, 900, 1100, 20_000]) + random.below(200));
    story.push(`${victim.name} ${fault}`);
    await faults[fault]!(cluster, victim);
    const isShort = random.chance(0.3);
    await cluster.sleep(isShort ? random.below(6000) : electedMs);
    if (!isShort) await probe(cluster, client, random.below(devices));
    story.push('the fault ends');
    victim.disk.costMs = { read: 0, sync: 0 };
    victim.resume();
    cluster.heal();
    await cluster.startAll();
    await cluster.sleep(5000);
    await cluster.until('health and sleep', () => !nodes.some(healthErrorOf) && allSleep(nodes));
    await probe(cluster, cluster.client(victim), random.below(devices));
  }
}

export async function simulateSleep(seed: number) {
  const [patches, findings] = [new Patches(), new Findings()];
  const story: string[] = [];
  const watch = new RaftWatch(patches, findings);
  actAsThousands(patches, seed % 2 === 1);
  await play(seed, story).catch((error: Error) => findings.problems.push(error.message));
  patches.undo();
  return { problems: findings.problems, story, elections: watch.elections };
}
