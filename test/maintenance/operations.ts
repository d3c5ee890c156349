/** What an operator does to a site. Each operation resolves when its streams and consumers have leaders again. */
import { infoSubject } from '../replication/steps/peers-world.ts';
import { PlannedChanges } from '../replication/steps/planned-changes.ts';
import type { Site } from './site.ts';

export type Operation = (site: Site) => Promise<void>;

/** The server itself chooses how many replicas the stream of MQTT has. */
const scalable = ['JOBS', 'AFTER'];
const streams = [...scalable, '$MQTT_msgs'];

async function consumersOf({ cluster, client }: Site, stream: string): Promise<string[]> {
  const ask = () => client.tryApi(`CONSUMER.NAMES.${stream}`, '', { timeoutMs: 1000 });
  const names: string[] = await cluster.until(
    'the consumers',
    async () => (await ask())?.consumers,
  );
  return names.map((name) => `${stream}.${name}`);
}

/** Unlike `JsCluster.leaderOf`, it does not wait for a moment in which no follower lags, which is rare under load. */
function leaderOf({ cluster, client }: Site, asset: string): Promise<string> {
  const ask = () => client.tryApi(infoSubject(asset), '', { timeoutMs: 2000 });
  return cluster.until(`a leader of ${asset}`, async () => (await ask())?.cluster?.leader);
}

function change(
  names: readonly string[],
  how: (changes: PlannedChanges) => Promise<unknown>,
): Operation {
  return async (site) => {
    for (const stream of names) {
      await how(new PlannedChanges(site.cluster, stream));
      await Promise.all((await consumersOf(site, stream)).map((asset) => leaderOf(site, asset)));
    }
  };
}

/** `asset` is `S`, or its consumer `S.C`. */
async function stepDown(site: Site, asset: string, preferred?: string): Promise<void> {
  const before = await leaderOf(site, asset);
  if (before === preferred) return;
  const subject = infoSubject(asset).replace('INFO', 'LEADER.STEPDOWN');
  await site.client.api(subject, preferred && { placement: { preferred } });
  await site.cluster.until(
    `another leader of ${asset}`,
    async () => (await leaderOf(site, asset)) !== before,
  );
}

async function fiveStepDowns(site: Site, assets: readonly string[]): Promise<void> {
  for (let done = 0; done < 5; done++) {
    await Promise.all(assets.map((asset) => stepDown(site, asset)));
    // Otherwise the pauses would add up.
    await site.cluster.sleep(500);
  }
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
        async () => (await node.healthError()) === undefined,
      );
      await cluster.routed();
      await cluster.metaLeader();
    }
  };
}

/** In the order in which they can follow each other. */
export const plannedOperations: Readonly<Record<string, Operation>> = {
  'five step-downs of each stream': (site) => fiveStepDowns(site, streams),
  'five step-downs of each consumer': async (site) => {
    const consumers = await Promise.all(streams.map((stream) => consumersOf(site, stream)));
    await fiveStepDowns(site, consumers.flat());
  },
  'move with three replicas': change(streams, (changes) => changes.move()),
  'scale from 3 to 1': change(scalable, (changes) => changes.scale(1)),
  'move with one replica': change(scalable, (changes) => changes.move()),
  'scale from 1 to 3': change(scalable, (changes) => changes.scale(3)),
  'restarts in lame duck mode': restarts('SIGUSR2'),
  'restarts after a clean shutdown': restarts('SIGINT'),
};

/** Lets one server without applications lead the stream of jobs and all its consumers. */
export async function gatherLeaders(site: Site): Promise<void> {
  if ((await leaderOf(site, 'JOBS')) === 'n1') await stepDown(site, 'JOBS');
  const leader = await leaderOf(site, 'JOBS');
  await Promise.all(
    (await consumersOf(site, 'JOBS')).map((asset) => stepDown(site, asset, leader)),
  );
}

/** Call `gatherLeaders` first. The server stays down. */
export async function killLeader({ cluster }: Site): Promise<void> {
  await (await cluster.leaderOf('JOBS')).kill();
  await cluster.leaderOf('JOBS');
  await cluster.metaLeader();
}
