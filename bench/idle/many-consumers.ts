/** A consumer for each device: creating them, leaving them alone, a crash, and a message for all at once. */
import type { ProcessJsCluster } from '../../test/replication/harness/process-js-cluster.ts';
import { coreShareOf, type Figures, memoryOf, secondsOf } from './costs.ts';
import { Fleet, upTo } from './fleet.ts';
import { stallsOfOnlookers } from './onlookers.ts';

export interface ManyConsumers {
  readonly count: number;
  readonly perStream: number;
  /** If it is set, each consumer has a waiting pull request with these further fields. */
  readonly pulls: object | undefined;
  /** Multiplies the times for which the cluster is left alone. */
  readonly restScale: number;
}

const sampled = 64;
const healthMsMax = 900_000;

export async function measureManyConsumers(
  cluster: ProcessJsCluster,
  { count, perStream, pulls, restScale }: ManyConsumers,
  note: Figures,
): Promise<void> {
  const fleet = new Fleet(cluster, count, perStream, pulls);
  const victim = cluster.nodes[2]!;
  const shareAfter = async (ms: number): Promise<string> => {
    await cluster.sleep(ms * restScale);
    return `${(await coreShareOf(cluster, 10_000 * restScale)).toFixed(1)} %`;
  };
  const create = (): Promise<void> => fleet.createStreams().then(() => fleet.createConsumers());
  note('creating them', await secondsOf(create));
  if (pulls) for (const device of fleet.devices) fleet.keepPulling(device);
  note('share of a core for each idle server, 30 s later', await shareAfter(30_000));
  note('the same after three minutes', await shareAfter(140_000));
  note('memory of a server', memoryOf(cluster));
  note('longest wait of another client', await stallsOfOnlookers(cluster));

  const some = upTo(sampled).map(() => Math.floor(Math.random() * count));
  const failover = async (): Promise<void> => {
    await victim.kill();
    // What is on its way to the killed server is lost, and these clients have no timeout that would repeat it.
    await cluster.sleep(100);
    await fleet.reach(some, 'failover');
  };
  note(`from \`kill -9\` until ${sampled} consumers have delivered`, await secondsOf(failover));
  note('share of a core with one server down, a minute later', await shareAfter(60_000));
  const comeBack = async (): Promise<void> => {
    await victim.start();
    await cluster.until('health', async () => !(await victim.healthError()), healthMsMax, 1000);
  };
  note('until the killed server is healthy again', await secondsOf(comeBack));

  await cluster.sleep(30_000 * restScale);
  const elections = cluster.client().collect('$JS.EVENT.ADVISORY.*.LEADER_ELECTED.>');
  const burst = (): Promise<void> => fleet.reach(fleet.devices, 'burst');
  note('delivering a message for every consumer', await secondsOf(burst));
  await cluster.sleep(10_000 * restScale);
  // The balancer hands leaders back to a server that has restarted.
  const unplanned = elections.filter(
    ({ payload }) => JSON.parse(`${payload}`).leader !== victim.name,
  );
  note('elections that the other two servers have won meanwhile', `${unplanned.length}`);
  note('most memory of a server', memoryOf(cluster, 'VmHWM'));
  note('stopping a server', await secondsOf(() => cluster.nodes[1]!.stop()));
}
