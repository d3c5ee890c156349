/**
 * Four servers with JetStream, a leaf node, and a server behind a gateway. Applications use n1 and the last two, which stay up.
 * Another kind of site has the four servers as leaf nodes of a hub.
 */
import { randomBytes } from 'node:crypto';
import type { Cleanup } from '../conformance/spawned-server.ts';
import { startTarget, type TargetKind } from '../conformance/target.ts';
import { freePort } from '../free-port.ts';
import type { JsClient } from '../replication/harness/js-client.ts';
import { ProcessJsCluster } from '../replication/harness/process-js-cluster.ts';

export type Place = 'cluster' | 'leaf' | 'gateway' | 'hub';

/** Addresses as `host:port`. */
export interface Door {
  readonly nats: string;
  readonly mqtt: string;
  /** The domain that clients have to name; empty if none. */
  readonly domain: string;
  readonly http?: string;
  log(): string;
}

export interface Site {
  readonly cluster: ProcessJsCluster;
  readonly client: JsClient;
  readonly doors: Readonly<Partial<Record<Place, Door>>>;
  /** Its hooks run before the servers stop. nats.js can crash if it writes just as a server hangs up. */
  readonly beforeStop: Cleanup;
}

/** A lost acknowledgement shows as a redelivery after this time. */
export const ackWaitSeconds = 5;

const accounts = `accounts {
  A { jetstream: enabled, users: [{ user: a, password: a }] }
  SYS { users: [{ user: sys, password: sys }] }
}
system_account: SYS
no_auth_user: a`;

const freeAddress = async (): Promise<string> => `127.0.0.1:${await freePort()}`;
const mqttBlock = (listen: string, domain = ''): string =>
  `mqtt { listen: "${listen}", js_domain: "${domain}", stream_replicas: 3, ack_wait: "${ackWaitSeconds}s" }\n`;

async function startOutside(
  t: Cleanup,
  kind: TargetKind,
  name: Place,
  config: string,
): Promise<Door> {
  const mqtt = await freeAddress();
  const domain = name === 'leaf' ? 'hub' : '';
  const target = await startTarget(kind, {
    text: `server_name: ${name}\n${mqttBlock(mqtt, domain)}${config}`,
  });
  t.after(() => target.stop());
  return { nats: `127.0.0.1:${target.clientPort}`, mqtt, domain, log: () => target.log() };
}

/** The servers are not started, and have no neighbours. */
async function prepareSite(t: Cleanup, kind: TargetKind, domain: string) {
  const hooks: (() => unknown)[] = [];
  t.after(async () => {
    for (const hook of hooks) await hook();
  });
  const cluster = await ProcessJsCluster.prepare(t, [kind, kind, kind, kind], {
    accounts,
    jetstream: `domain: ${domain}`,
  });
  const first = cluster.node('n1');
  const [mqtt, http] = await Promise.all([freeAddress(), freeAddress()]);
  for (const node of cluster.nodes)
    node.config += 'lame_duck_grace_period: "1s"\nlame_duck_duration: "30s"\n';
  first.config += mqttBlock(mqtt);
  if (kind === 'tnatsd') first.config += `http_api { listen: "${http}", no_tls: true }\n`;
  const finish = async (doors: Site['doors']): Promise<Site> => {
    const client = cluster.client(first);
    t.after(() => client.close());
    const sources = [{ name: 'JOBS', filter_subject: 'jobs.source-cluster' }];
    for (const config of [
      { name: 'JOBS', subjects: ['jobs.*'] },
      { name: 'AFTER', subjects: ['_DLQ.>'], sources },
    ])
      await client.api(`STREAM.CREATE.${config.name}`, { ...config, num_replicas: 3 });
    const nats = `127.0.0.1:${first.ports.client}`;
    const own = { nats, mqtt, http, domain: '', log: () => first.log.join('\n') };
    const beforeStop: Cleanup = { after: (hook) => void hooks.push(hook) };
    return { cluster, client, doors: { ...doors, cluster: own }, beforeStop };
  };
  return { cluster, first, finish };
}

export async function startSite(t: Cleanup, kind: TargetKind): Promise<Site> {
  const { cluster, first, finish } = await prepareSite(t, kind, 'hub');
  const [hub, near] = await Promise.all([freeAddress(), freeAddress()]);
  for (const node of cluster.nodes)
    node.config += `gateway { name: C, listen: "${node === first ? near : await freeAddress()}" }\n`;
  first.config += `leafnodes { listen: "${hub}" }\n`;
  await cluster.startAll();
  await cluster.ready();
  const remotes = `leafnodes { remotes: [{ url: "nats://a:a@${hub}" }] }`;
  const gateways = `gateway { name: FAR, listen: "${await freeAddress()}", gateways: [{ name: C, url: "nats://${near}" }] }`;
  const site = await finish({
    leaf: await startOutside(t, kind, 'leaf', remotes),
    gateway: await startOutside(
      t,
      kind,
      'gateway',
      `${accounts}\n${gateways}\njetstream { enabled: false, domain: hub }`,
    ),
  });
  for (const { ports } of cluster.nodes) {
    await cluster.until('the gateway', async () => {
      const response = await fetch(`http://127.0.0.1:${ports.http}/gatewayz`);
      return 'FAR' in ((await response.json()) as { outbound_gateways: object }).outbound_gateways;
    });
  }
  return site;
}

export async function startSiteBelowHub(t: Cleanup): Promise<Site> {
  const { cluster, finish } = await prepareSite(t, 'tnatsd', 'edge');
  const listen = await freeAddress();
  const hub = await startTarget('tnatsd', { text: `leafnodes { listen: "${listen}" }` });
  t.after(() => hub.stop());
  for (const node of cluster.nodes)
    node.config += `leafnodes { remotes: [{ url: "nats://${listen}", account: A }] }\n`;
  await cluster.startAll();
  await cluster.ready();
  const nats = `127.0.0.1:${hub.clientPort}`;
  return finish({ hub: { nats, mqtt: '', domain: 'edge', log: () => hub.log() } });
}

/** Adds messages of 10 kB that nobody reads, and that every move has to copy. */
export async function addBallast({ client }: Site, megabytes: number): Promise<void> {
  const store = () => client.store('jobs.ballast', randomBytes(10_000), { timeoutMs: 60_000 });
  for (let done = 0; done < megabytes; done++)
    await Promise.all(Array.from({ length: 100 }, store));
}
