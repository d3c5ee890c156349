/** Plays many trials at once on the same servers. Each has a stream of its own, and shows the effect of one option. */
import type { JsClient, Json } from '../../replication/harness/js-client.ts';
import type { JsCluster } from '../../replication/harness/js-cluster.ts';

/** What happens before the effect is checked. With `update`, the option is set only by an update. */
export type History = 'creation' | 'update' | 'restart' | 'failover';

export interface Place {
  readonly cluster: JsCluster;
  readonly client: JsClient;
  readonly stream: string;
}

export interface Trial {
  readonly name: string;
  /** The consumer whose leader changes in a failover, or '' for the stream's. */
  readonly consumer: string;
  /** The stream mirrors or sources another, whose name is its own with an O in front. */
  readonly hasOrigin?: boolean;
  prepare(place: Place): Promise<void>;
  /** Rejects if the option does not have its effect. */
  check(place: Place): Promise<void>;
}

export function putStream(place: Place, verb: 'CREATE' | 'UPDATE', config = {}): Promise<Json> {
  const { cluster, client, stream } = place;
  return client.api(`STREAM.${verb}.${stream}`, {
    name: stream,
    subjects: [`${stream}.*`],
    num_replicas: cluster.nodes.length,
    ...config,
  });
}

async function changeLeader({ cluster, client, stream }: Place, consumer: string): Promise<void> {
  const old = await cluster.leaderOf(stream, consumer);
  await client.api(
    consumer === ''
      ? `STREAM.LEADER.STEPDOWN.${stream}`
      : `CONSUMER.LEADER.STEPDOWN.${stream}.${consumer}`,
  );
  await cluster.until(
    'a new leader',
    async () => (await cluster.leaderOf(stream, consumer)) !== old,
  );
}

/** Resolves with one line for each trial that has failed. */
export async function playTrials(
  cluster: JsCluster,
  history: History,
  trials: readonly Trial[],
): Promise<string[]> {
  const failures: string[] = [];
  const each = (step: (trial: Trial, place: Place) => Promise<unknown>): Promise<unknown> =>
    Promise.all(
      trials.map(async (trial, index) => {
        const client = cluster.client();
        await step(trial, { cluster, client, stream: `S${index}` }).catch((error: Error) =>
          failures.push(`${trial.name}: ${error.message.replace(/\s+/g, ' ')}`),
        );
        client.close();
      }),
    );
  await each((trial, place) => trial.prepare(place));
  if (history === 'failover') await each((trial, place) => changeLeader(place, trial.consumer));
  if (history === 'restart') {
    for (const node of cluster.nodes) await node.stop();
    await cluster.startAll();
  }
  if (cluster.nodes.length > 1) {
    await each(async ({ consumer, hasOrigin }, { stream }) => {
      for (const name of new Set(['', consumer])) await cluster.leaderOf(stream, name);
      if (hasOrigin) await cluster.leaderOf(`O${stream}`);
    });
  }
  await cluster.sleep(500);
  await each((trial, place) => trial.check(place));
  return failures;
}
