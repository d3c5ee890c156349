/** What an operator does to a site. Each operation resolves when its streams and consumers have leaders again. */
import type { ProcessJsNode } from '../replication/harness/process-js-cluster.ts';
import { PlannedChanges } from '../replication/planned-changes.ts';
import type { Site } from './site.ts';

export type Operation = (site: Site) => Promise<void>;

/** The server itself chooses how many replicas the stream of MQTT has. */
const scalable = ['JOBS', 'AFTER'];
const streams = [...scalable, '$MQTT_msgs'];

async function consumersOf({ cluster, client }: Site, stream: string): Promise<string[]> {
  const ask = () => client.tryApi(`CONSUMER.NAMES.${stream}`, '', { timeoutMs: 1000 });
  return cluster.until('the names of consumers', async () => (await ask())?.consumers);
}

function change(
  names: readonly string[],
  how: (changes: PlannedChanges) => Promise<unknown>,
): Operation {
  return async (site) => {
    for (const stream of names) {
      await how(new PlannedChanges(site.cluster, stream));
      for (const name of await consumersOf(site, stream)) await site.cluster.leaderOf(stream, name);
    }
  };
}

function times(count: number, operation: Operation): Operation {
  return async (site) => {
    for (let done = 0; done < count; done++) await operation(site);
  };
}

async function stepDownConsumers(site: Site, stream: string, to?: ProcessJsNode): Promise<void> {
  const { cluster, client } = site;
  const stepDown = async (name: string): Promise<void> => {
    const before = await cluster.leaderOf(stream, name);
    if (before === to) return;
    await client.api(
      `CONSUMER.LEADER.STEPDOWN.${stream}.${name}`,
      to && { placement: { preferred: to.name } },
    );
    await cluster.until(
      `another leader of ${name}`,
      async () => (await cluster.leaderOf(stream, name)) !== before,
    );
  };
  await Promise.all((await consumersOf(site, stream)).map(stepDown));
}

function restarts(signal: NodeJS.Signals): Operation {
  return async ({ cluster }) => {
    for (const node of cluster.nodes.slice(1)) {
      node.target!.signal(signal);
      await node.target!.exited;
      await node.kill();
      await node.start();
      await cluster.until(
        `the health of ${node.name}`,
        async () => (await node.ailment()) === undefined,
      );
      await cluster.routed();
      await cluster.metaLeader();
    }
  };
}

/** In the order in which they can follow each other. */
export const plannedOperations: Readonly<Record<string, Operation>> = {
  'five step-downs of each stream': times(
    5,
    change(streams, (changes) => changes.stepDown()),
  ),
  'five step-downs of each consumer': times(5, async (site) => {
    for (const stream of streams) await stepDownConsumers(site, stream);
  }),
  'move with three replicas': change(streams, (changes) => changes.move()),
  'scale from 3 to 1': change(scalable, (changes) => changes.scale(1)),
  'move with one replica': change(scalable, (changes) => changes.move()),
  'scale from 1 to 3': change(scalable, (changes) => changes.scale(3)),
  'restarts in lame duck mode': restarts('SIGUSR2'),
  'restarts after a clean shutdown': restarts('SIGINT'),
};

/** Lets one server without applications lead the stream of jobs and all its consumers. */
export async function gatherLeaders(site: Site): Promise<void> {
  const changes = new PlannedChanges(site.cluster, 'JOBS');
  const node = site.cluster.node((await changes.members()).at(-1)!.name);
  await changes.stepDown(node);
  await stepDownConsumers(site, 'JOBS', node);
}

/** Call `gatherLeaders` first. The server stays down. */
export async function killLeader({ cluster }: Site): Promise<void> {
  await (await cluster.leaderOf('JOBS')).kill();
  await cluster.leaderOf('JOBS');
  await cluster.metaLeader();
}
