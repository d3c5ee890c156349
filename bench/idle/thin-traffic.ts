/** Many replicated streams with a worker on each, and few messages: what creating them costs, and what one message does. */
import type { ProcessJsCluster } from '../../test/replication/harness/process-js-cluster.ts';
import { coreShareOf, cpuMsOf, type Figures } from './costs.ts';
import { Fleet, patiently } from './fleet.ts';

const messagesPerSecond = 200;

export async function measureThinTraffic(
  cluster: ProcessJsCluster,
  { count, restScale }: { readonly count: number; readonly restScale: number },
  note: Figures,
): Promise<void> {
  const fleet = new Fleet(cluster, count, 1);
  /** It includes the work that follows the responses, but not what the idle servers take anyway. */
  const costOf = async (work: () => Promise<void>, restMs: number): Promise<string> => {
    const [beforeMs, beganMs] = [cpuMsOf(cluster), performance.now()];
    await work();
    await cluster.sleep(restMs * restScale);
    const [spentMs, tookMs] = [cpuMsOf(cluster) - beforeMs, performance.now() - beganMs];
    const idleMs = ((await coreShareOf(cluster, 5000 * restScale)) / 100) * tookMs * 3;
    return `${((spentMs - idleMs) / count).toFixed(1)} ms`;
  };
  note('processor time for a new stream', await costOf(() => fleet.createStreams(), 40_000));
  note('for a new watcher', await costOf(() => fleet.createWatchers(), 1000));
  note('for a new consumer', await costOf(() => fleet.createConsumers(), 40_000));

  for (const device of fleet.devices) fleet.keepPulling(device);
  await publishSteadily(cluster, fleet, 20 * restScale);
  const threads = cluster.nodes[0]!.kind === 'tnatsd' ? 'main' : 'all';
  const beforeMs = cpuMsOf(cluster, threads);
  const latencies = await publishSteadily(cluster, fleet, 40 * restScale);
  const eachMs = (cpuMsOf(cluster, threads) - beforeMs) / latencies.length;
  const at = (share: number): string => latencies[Math.floor(latencies.length * share)]!.toFixed(1);
  note(`${threads} threads for a message`, `${eachMs.toFixed(2)} ms`);
  note('from publish to delivery: median; p99', `${at(0.5)} ms; ${at(0.99)} ms`);
  note(
    'share of a core for each server afterwards',
    `${(await coreShareOf(cluster, 5000 * restScale)).toFixed(1)} %`,
  );
}

/** Resolves with the sorted times from publish to delivery. */
async function publishSteadily(
  cluster: ProcessJsCluster,
  fleet: Fleet,
  seconds: number,
): Promise<number[]> {
  const latencies: number[] = [];
  const stored: Promise<number>[] = [];
  const beganMs = performance.now();
  fleet.onDelivery = (_, { payload }) => latencies.push(performance.now() - Number(`${payload}`));
  while (stored.length < seconds * messagesPerSecond) {
    const waitMs = beganMs + (stored.length * 1000) / messagesPerSecond - performance.now();
    if (waitMs > 0) await cluster.sleep(waitMs);
    const device = Math.floor(Math.random() * fleet.devices.length);
    const client = fleet.clientOf(device);
    stored.push(client.store(fleet.subjectOf(device), `${performance.now()}`, patiently));
  }
  await Promise.all(stored);
  await cluster.until('all deliveries', () => latencies.length >= stored.length);
  return latencies.sort((a, b) => a - b);
}
