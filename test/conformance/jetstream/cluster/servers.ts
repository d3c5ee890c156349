/** Three servers with the configuration of a scenario. They are watched by HTTP, which JetStream does not count. */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePort } from '../../../free-port.ts';
import { startTarget, type Target, type TargetKind } from '../../target.ts';

const names = ['S1', 'S2', 'S3'];
const readyMsMax = 60_000;
const lookEveryMs = 150;

interface Group {
  leader?: string;
  replicas?: { current: boolean; offline?: boolean }[];
}

interface Jsz {
  meta_cluster?: Group;
  account_details?: {
    stream_detail?: {
      config?: { allow_direct: boolean };
      cluster?: Group;
      consumer_detail?: { cluster?: Group }[];
    }[];
  }[];
}

/** Adds those that come up to `started`, also when it rejects. Resolves when all groups have leaders. */
export async function startCluster(
  kind: TargetKind,
  config: string,
  store: string,
  started: Target[],
): Promise<void> {
  const ports = await Promise.all(names.map(() => freePort()));
  const starts = names.map((name, i) => {
    const routes = JSON.stringify(ports.map((port) => `nats://127.0.0.1:${port}`));
    const own = config.replace('S1', name).replaceAll('@STORE@', join(store, name));
    const text = `${own}\ncluster { name: C, listen: "127.0.0.1:${ports[i]}", routes: ${routes} }\n`;
    return startTarget(kind, { text });
  });
  for (const start of await Promise.allSettled(starts))
    if (start.status === 'fulfilled') started.push(start.value);
  await Promise.all(starts);
  const endMs = Date.now() + readyMsMax;
  while (!(await Promise.all(started.map(isReady))).every(Boolean)) {
    if (Date.now() > endMs) throw new Error(`the cluster is not ready:\n${started[0]?.log()}`);
    await sleep(lookEveryMs);
  }
  await sleep(lookEveryMs);
}

/**
 * An update is confirmed by the stream's leader, and the other replicas follow later. A direct get that is on its way to one of
 * them at that moment gets no response, as on nats-server. Resolves when no server allows direct gets any more.
 */
export async function untilDirectGetsEnd(servers: readonly Target[]): Promise<void> {
  const endMs = Date.now() + readyMsMax;
  // The first server is the client's. When it is asked last, it has also heard from the others.
  for (const server of servers.toReversed()) {
    while (await allowsDirectGets(server)) {
      if (Date.now() > endMs) throw new Error(`a replica allows direct gets:\n${server.log()}`);
      await sleep(lookEveryMs);
    }
  }
}

async function allowsDirectGets({ ports }: Target): Promise<boolean> {
  const response = await fetch(`${ports.monitoring?.[0]}/jsz?streams=true&config=true`);
  const { account_details = [] } = (await response.json()) as Jsz;
  return account_details.some(({ stream_detail = [] }) =>
    stream_detail.some(({ config }) => config?.allow_direct),
  );
}

async function isReady({ ports }: Target, index: number): Promise<boolean> {
  const get = async (path: string) => (await fetch(`${ports.monitoring?.[0]}${path}`)).json();
  if (((await get('/healthz')) as { status: string }).status !== 'ok') return false;
  // Three of a pool and that of the system account, to each of the others.
  if (((await get('/routez')) as { num_routes: number }).num_routes < 8) return false;
  const { meta_cluster: meta, account_details = [] } = (await get('/jsz?consumers=true')) as Jsz;
  if (meta?.leader === names[index] && meta?.replicas?.length !== 2) return false;
  const streams = account_details.flatMap(({ stream_detail = [] }) => stream_detail);
  const assets = streams.flatMap((stream) => [stream, ...(stream.consumer_detail ?? [])]);
  return [meta ?? {}, ...assets.flatMap(({ cluster }) => cluster ?? [])].every(
    ({ leader, replicas = [] }) =>
      leader === names[index]
        ? replicas.every((one) => one.current && !one.offline)
        : Boolean(leader),
  );
}
