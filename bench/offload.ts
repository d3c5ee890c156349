/** `npm run bench -- offload`: a stream that is offloaded to SeaweedFS on this machine, beside a plain one. */

import assert from 'node:assert/strict';
import type { Cleanup } from '../test/conformance/spawned-server.ts';
import { FaultProxy } from '../test/offload/fault-proxy.ts';
import { s3Error } from '../test/offload/loopback.ts';
import { blockOf, OffloadProcesses } from '../test/offload/offload-processes.ts';
import { OffloadServer, tnatsd } from '../test/offload/offload-server.ts';
import { withCleanup } from '../test/offload/outside-tests.ts';
import { SeaweedFs } from '../test/offload/seaweedfs.ts';
import { eventually, pause } from '../test/patience.ts';
import type { ProcessJsNode } from '../test/replication/harness/process-js-cluster.ts';
import {
  exchange,
  memoryOf,
  perWrite,
  publishes,
  withBystander,
  withMainThread,
} from './offload-load.ts';

const scale = Number(process.argv[2]);
const command = process.argv.length > 3 ? process.argv.slice(3) : tnatsd;
const count = Math.ceil((scale * 1e6) / perWrite) * perWrite;
/** The plain stream, and the replays, have at most this many messages. */
const compared = Math.min(count, 1e6);
const localBytes = Math.ceil(Math.min(256, 25.6 * scale) * 2 ** 20);
/** For a stream of `compared` messages that is offloaded to the same degree. */
const comparedLocalBytes = Math.ceil((localBytes * compared) / count);

const times = { uploadAfter: '5s', sweepInterval: '1h', deleteAfter: '24h' };

const megabytes = (bytes: number): string => `${Math.round(bytes / 1e6)} MB`;
const print = (what: string, value: string): void => console.log(`| ${what} | ${value} |`);
const ratio = (rate: number, plain: number): string =>
  `${Math.round(rate)}/s, ${Math.round((100 * rate) / plain)} % of ${Math.round(plain)}/s`;

const multiple = (value: number, plain: number, unit: string): string =>
  `${(value / plain).toFixed(2)} × plain (${value.toFixed(2)} and ${plain.toFixed(2)} ${unit})`;
const offloadedWith = (bytes: number): object => ({
  'tnatsd.offload': 's3',
  'tnatsd.offload.local_bytes': `${bytes}`,
});

/** Creates the streams, and publishes to them in turns. Resolves with the rate. */
async function publish(
  server: Pick<OffloadServer, 'port' | 'ask'>,
  names: readonly string[],
  total: number,
  metadata: object,
): Promise<number> {
  for (const name of names)
    await server.ask(`STREAM.CREATE.${name}`, { name, subjects: [`${name}.*`], metadata });
  const requests = names.map(publishes);
  const rate = await exchange(server.port, (n) => requests[n % names.length]!, '"seq":', total);
  let stored = 0;
  for (const name of names) stored += (await server.ask(`STREAM.INFO.${name}`)).state.messages;
  assert.equal(stored, total);
  return rate;
}

/** Resolves with the rate. */
async function consume(
  server: OffloadServer,
  name: string,
  total: number,
  filter?: string,
): Promise<number> {
  const config = { name: 'C', ack_policy: 'none', mem_storage: true, filter_subject: filter };
  await server.ask(`CONSUMER.CREATE.${name}.C`, { stream_name: name, config });
  const pull = Buffer.from(`PUB $JS.API.CONSUMER.MSG.NEXT.${name}.C i 3\r\n${perWrite}\r\n`);
  const rate = await exchange(server.port, () => pull, '$JS.ACK.', total);
  await server.ask(`CONSUMER.DELETE.${name}.C`);
  return rate;
}

async function replay(server: OffloadServer, name: string) {
  const [[rate, p99], mainMs] = await withMainThread(server.pid, () =>
    withBystander(server.port, () => consume(server, name, compared)),
  );
  return { rate, p99, mainMs };
}

/** Waits until no more than so many bytes of the streams are whole. */
async function untilOffloaded(server: OffloadServer, wholeBytes: number): Promise<void> {
  const { storage } = await server.ask('INFO');
  const isDone = async () =>
    storage - (await pause(500).then(() => server.metric('offloaded_bytes'))) < wholeBytes;
  await eventually('the stubs', isDone, 120_000 + 120_000 * scale);
}

/** Many streams are published to in turns, each with more than a block. */
async function measureMany(t: Cleanup, endpoint: string): Promise<void> {
  const names = Array.from({ length: scale < 1 ? 2 : 200 }, (_, i) => `S${i}`);
  const memories: string[] = [];
  for (const metadata of [offloadedWith(1 << 20), {}]) {
    const server = await OffloadServer.start(t, endpoint, { prefix: 'many', ...times }, command);
    await publish(server, names, 11_000 * names.length, metadata);
    if ('tnatsd.offload' in metadata) await untilOffloaded(server, names.length * (4 << 20));
    memories.push(megabytes(memoryOf(server.pid, 'HWM')));
    for (const name of names) await server.ask(`STREAM.DELETE.${name}`);
    await server.stop();
  }
  print(`most memory with ${names.length} busy streams`, `${memories[0]} (plain: ${memories[1]})`);
}

/** A stream of `compared` messages gets a second replica. Resolves with the time until that has everything. */
async function addReplica(
  world: OffloadProcesses,
  name: string,
  metadata: object,
): Promise<number> {
  const { cluster, client } = world;
  const ask = (subject: string, body?: object) =>
    client.api(subject, body ?? '', { timeoutMs: 20_000 });
  await publish({ port: cluster.nodes[0]!.ports.client, ask }, [name], compared, metadata);
  const source = await cluster.leaderOf(name);
  const isSettled = async () =>
    (await world.metric(source, 'local_bytes')) < comparedLocalBytes + (16 << 20) + 40 * compared;
  await cluster.until('the stubs', isSettled, 600_000, 200);
  await pause(2000);
  const beganMs = performance.now();
  await ask(`STREAM.UPDATE.${name}`, { name, subjects: [`${name}.*`], metadata, num_replicas: 2 });
  const hasAll = async ({ ports }: ProcessJsNode): Promise<boolean> =>
    JSON.parse(await (await fetch(`http://127.0.0.1:${ports.http}/jsz`)).text()).messages ===
    compared;
  const isFilled = async () =>
    (await Promise.all(cluster.others(source).map(hasAll))).includes(true);
  await cluster.until('the new replica', isFilled, 600_000, 20);
  return performance.now() - beganMs;
}

async function measureReplica(t: Cleanup, endpoint: string): Promise<void> {
  const world = await OffloadProcesses.prepare(
    t,
    blockOf(endpoint, { prefix: 'cluster', sweepInterval: '1h', deleteAfter: '24h' }),
  );
  const { cluster } = world;
  await cluster.startAll();
  await cluster.ready();
  const plainMs = await addReplica(world, 'P', {});
  await world.client.api('STREAM.DELETE.P', '', { timeoutMs: 60_000 });
  const tookMs = await addReplica(world, 'S', offloadedWith(comparedLocalBytes));
  const others = cluster.others(await cluster.leaderOf('S'));
  const gets = await Promise.all(
    others.map((node) => world.metric(node, 'requests_total', 'status="206"')),
  );
  print(
    `a new replica of ${compared} messages`,
    `${Math.round(tookMs)} ms, ${Math.round((100 * tookMs) / plainMs)} % of ${Math.round(plainMs)} ms; ${gets[0]! + gets[1]!} requests for tables`,
  );
}

/** A plain stream is stored and replayed on a server of its own. */
async function measurePlain(t: Cleanup, endpoint: string) {
  const server = await OffloadServer.start(t, endpoint, times, command);
  const [published, storeMs] = await withMainThread(server.pid, () =>
    publish(server, ['P'], compared, {}),
  );
  const memory = memoryOf(server.pid, 'HWM');
  await server.stop();
  await server.run(command);
  const replayed = await replay(server, 'P');
  const [, offloadMs] = await withMainThread(server.pid, async () => {
    await server.ask('STREAM.UPDATE.P', {
      name: 'P',
      subjects: ['P.*'],
      metadata: offloadedWith(1),
    });
    await untilOffloaded(server, 9 << 20);
  });
  const perMegabyte = 1e6 / (await server.ask('STREAM.INFO.P')).state.bytes;
  print(
    'main thread for offloading a stored megabyte',
    multiple(offloadMs * perMegabyte, storeMs * perMegabyte, 'ms'),
  );
  await server.stop();
  return { published, storeMs, memory, replayed };
}

await withCleanup(async (t) => {
  const weed = await SeaweedFs.start(t);
  const proxy = await FaultProxy.start(t, weed.url);
  console.log(
    `| ${count} messages, ${megabytes(localBytes)} local | ${command.join(' ')} |\n| --- | --- |`,
  );
  const plain = await measurePlain(t, weed.url);

  const server = await OffloadServer.start(t, weed.url, times, command);
  const beganMs = performance.now();
  const [, bothMs] = await withMainThread(server.pid, async () => {
    print(
      'publishing during uploads',
      ratio(await publish(server, ['S'], count, offloadedWith(localBytes)), plain.published),
    );
    print('on disk when the publisher ends', megabytes(server.diskBytes));
    await untilOffloaded(server, localBytes + (8 << 20));
  });
  const { bytes } = (await server.ask('STREAM.INFO.S')).state;
  print(
    'published and offloaded',
    `${megabytes((1000 * bytes) / (performance.now() - beganMs))}/s`,
  );
  print(
    'main thread for storing and offloading a message',
    multiple((1000 * bothMs) / count, (1000 * plain.storeMs) / compared, 'µs'),
  );
  print('on disk in the end', `${megabytes(server.diskBytes)} of ${megabytes(bytes)}`);
  print(
    'most memory so far',
    `${megabytes(memoryOf(server.pid, 'HWM'))} (plain: ${megabytes(plain.memory)})`,
  );

  server.configure(proxy.url, { ...times, uploadAfter: '1h' });
  proxy.faultOf = () => ({ respond: s3Error(503, 'SlowDown') });
  for (const signal of ['SIGKILL', 'SIGINT'] as const) {
    await server.stop(signal);
    const stoppedMs = performance.now();
    await server.run(command);
    print(
      `start without the bucket after ${signal}`,
      `${Math.round(performance.now() - stoppedMs)} ms, ${megabytes(memoryOf(server.pid, 'RSS'))}`,
    );
  }
  proxy.faultOf = () => undefined;
  proxy.delayMs = 50;
  await eventually('the listing', async () => (await server.metric('bucket_bytes')) > 0);
  // After its first listing, the server looks into the newest objects, and tries its keys.
  await pause(5000);
  proxy.requests.length = 0;
  await server.ask('STREAM.MSG.GET.S', { seq: count / 2 });
  print('requests for a get', `${proxy.requests.filter(({ headers }) => headers.range).length}`);
  const { rate, p99, mainMs } = await replay(server, 'S');
  print('replay with 50 ms for each request', ratio(rate, plain.replayed.rate));
  print('main thread for that replay', multiple(mainMs / 1000, plain.replayed.mainMs / 1000, 's'));
  print('p99 of another client meanwhile', multiple(p99, plain.replayed.p99, 'ms'));
  const matches = Math.min(
    2000,
    Math.floor((count - localBytes / 1000) / perWrite ** 2) * perWrite,
  );
  if (matches > 0)
    print(
      'a filter that matches one message in 250',
      `${Math.round(await consume(server, 'S', matches, 'S.rare'))}/s`,
    );
  await server.stop();
  await measureMany(t, weed.url);
  await measureReplica(t, weed.url);
});
