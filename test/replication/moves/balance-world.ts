/** What the tests of the balancer share. */
import assert from 'node:assert/strict';
import { firstSeed as seed } from '../../../src/base/test-support/seeds.ts';
import type { Finding, FindingKind } from '../../../src/monitor/findings/finding.ts';
import { findingsOf } from '../../dashboard/sim-findings.ts';
import type { JsClient, Json } from '../harness/js-client.ts';
import type { JsCluster, JsNode } from '../harness/js-cluster.ts';
import { SimJsCluster, type SimJsClusterOptions } from '../harness/sim-js-cluster.ts';
import { filled } from '../steps/peers-world.ts';

/** Three servers with streams S0, S1 and so on. Their threads report to be busy for `busyShare` of the time. */
export async function busyCluster(
  streams: readonly Json[],
  options: SimJsClusterOptions = {},
  busyShare = 0.7,
) {
  const cluster = new SimJsCluster({ seed, cluster: 'pool_size: 1', ...options });
  const { platform, time } = cluster;
  const busyMs = (): number => busyShare * time.nowMs();
  Object.assign(platform, { processStats: { ...platform.processStats, busyMs } });
  await cluster.form();
  await cluster.ready();
  const client = cluster.client();
  const names = streams.map((_, i) => `S${i}`);
  for (const [i, name] of names.entries())
    await filled(client, { name, num_replicas: 3, ...streams[i] });
  return { cluster, client, names };
}

export const plainStreams = (count: number): Json[] => Array(count).fill({});

export async function grow(cluster: SimJsCluster, size: number): Promise<void> {
  while (cluster.nodes.length < size) cluster.add();
  await cluster.startAll();
}

/** Sets one line of the block `jetstream`, and reloads. */
export async function setOption(
  nodes: readonly JsNode[],
  key: string,
  value: string,
): Promise<void> {
  for (const node of nodes) {
    const others = node.config.replace(new RegExp(`^${key}: .*\n`, 'm'), '');
    node.config = others.replace(/^jetstream \{\n/m, `$&${key}: ${value}\n`);
    if (node.isUp && !node.isPaused) await node.reload();
  }
}

export const logged = ({ nodes }: JsCluster, pattern: RegExp): string[] =>
  nodes.flatMap(({ log }) => log.filter((line) => pattern.test(line)));

export async function found(
  cluster: SimJsCluster,
  kind: FindingKind,
): Promise<Finding | undefined> {
  const { findings } = await findingsOf(cluster, cluster.running[0]!);
  return findings.find((one) => one.kind === kind);
}

export const untilFound = (
  cluster: SimJsCluster,
  kind: FindingKind,
  cause = /./,
): Promise<Finding> =>
  cluster.until(
    `${kind} ${cause}`,
    async () => {
      const one = await found(cluster, kind);
      return one !== undefined && cause.test(one.cause) && one;
    },
    240_000,
    2000,
  );

/**
 * Publishes to each stream once a second, and sends a message again until it is acknowledged. The returned function ends that,
 * checks that each stream has just these messages beyond its first ten, and resolves with the longest wait.
 */
export function steadyLoad(
  cluster: JsCluster,
  names: readonly string[],
  client = cluster.client(),
): () => Promise<number> {
  const { time } = cluster;
  let goesOn = true;
  let longestMs = 0;
  const counts = names.map(async (name) => {
    let count = 10;
    while (goesOn) {
      const beganMs = time.nowMs();
      const options = { headers: { 'Nats-Msg-Id': ++count }, timeoutMs: 500 };
      await cluster.until(
        `an acknowledgement of ${name}`,
        async () => (await client.ask(name, 'x', options))?.seq,
      );
      longestMs = Math.max(longestMs, time.nowMs() - beganMs);
      // This wait does not drive the time, so a test that has failed comes to an end.
      await new Promise<void>((resolve) => time.after(1000, resolve));
    }
    return count;
  });
  return async () => {
    goesOn = false;
    for (const [i, count] of (await time.drive(Promise.all(counts))).entries())
      assert.equal((await client.api(`STREAM.INFO.${names[i]}`)).state.messages, count);
    return longestMs;
  };
}

/**
 * The load of the busiest server as a multiple of the average, if all streams have the same load. `consumer` names a consumer
 * of each stream that delivers all its messages.
 */
export async function busiestOf(
  { nodes }: JsCluster,
  client: JsClient,
  consumer?: string,
): Promise<number> {
  const loads = new Map(nodes.map(({ name }) => [name, 0]));
  const count = ({ cluster }: Json, followerShare: number): void => {
    loads.set(cluster.leader, loads.get(cluster.leader)! + 1);
    for (const { name } of cluster.replicas ?? [])
      loads.set(name, loads.get(name)! + followerShare);
  };
  for (const stream of (await client.api('STREAM.LIST')).streams) {
    count(stream, 0.6);
    if (consumer) count(await client.api(`CONSUMER.INFO.${stream.config.name}.${consumer}`), 0.4);
  }
  return (Math.max(...loads.values()) * nodes.length) / [...loads.values()].reduce((a, b) => a + b);
}

/** The servers take turns on three machines. */
export const onMachines = {
  jetstream: 'unique_tag: "machine:"',
  own: (index: number) => `server_tags: ["machine:${index % 3}"]`,
};
