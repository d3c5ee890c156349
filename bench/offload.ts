/** `npm run bench -- offload`: a stream that is offloaded to SeaweedFS on this machine, beside a plain one. Messages have 1 KiB of random bytes. */

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import type { Cleanup } from '../test/conformance/spawned-server.ts';
import { FaultProxy } from '../test/offload/fault-proxy.ts';
import { s3Error } from '../test/offload/loopback.ts';
import { blockOf, OffloadProcesses } from '../test/offload/offload-processes.ts';
import { OffloadServer, tnatsd } from '../test/offload/offload-server.ts';
import { withCleanup } from '../test/offload/outside-tests.ts';
import { SeaweedFs } from '../test/offload/seaweedfs.ts';
import { eventually, pause } from '../test/patience.ts';
import type { ProcessJsNode } from '../test/replication/harness/process-js-cluster.ts';

const scale = Number(process.argv[2]);
const perWrite = 250;
const count = Math.ceil((scale * 1e6) / perWrite) * perWrite;
/** The plain stream, and the replays, have at most this many messages. */
const compared = Math.min(count, 1e6);
const localBytes = Math.ceil(Math.min(256, 25.6 * scale) * 2 ** 20);
/** For a stream of `compared` messages that is offloaded to the same degree. */
const comparedLocalBytes = Math.ceil((localBytes * compared) / count);

const megabytes = (bytes: number): string => `${Math.round(bytes / 1e6)} MB`;
const print = (what: string, value: string): void => console.log(`| ${what} | ${value} |`);
const ratio = (rate: number, plain: number): string =>
  `${Math.round(rate)}/s, ${Math.round((100 * rate) / plain)} % of ${Math.round(plain)}/s`;

/** Each `request` causes `perWrite` messages that contain `mark`. Resolves with their rate. */
function exchange(port: number, request: Buffer, mark: string, total: number): Promise<number> {
  const socket = connect(port, '127.0.0.1').setNoDelay();
  const beganMs = performance.now();
  let [asked, got] = [0, 0];
  let rest = Buffer.alloc(0);
  socket.write('CONNECT {"verbose":false,"headers":true}\r\nSUB i 1\r\n');
  return new Promise<number>((resolve, reject) => {
    socket.setTimeout(60_000, () => reject(new Error(`only ${got} of ${total} messages`)));
    socket.on('data', (chunk: Buffer) => {
      const bytes = Buffer.concat([rest, chunk]);
      for (let at = bytes.indexOf(mark); at >= 0; at = bytes.indexOf(mark, at + 1)) got++;
      rest = bytes.subarray(1 - mark.length);
      for (; asked < total && asked - got < 8 * perWrite; asked += perWrite) socket.write(request);
      if (got >= total) resolve((1000 * total) / (performance.now() - beganMs));
    });
  }).finally(() => socket.destroy());
}

async function publish(
  server: Pick<OffloadServer, 'port' | 'ask'>,
  name: string,
  total: number,
  metadata: object,
): Promise<number> {
  await server.ask(`STREAM.CREATE.${name}`, { name, metadata });
  const messages = Array.from(
    { length: perWrite },
    () => `PUB ${name} i 1024\r\n${randomBytes(1024).toString('latin1')}\r\n`,
  );
  const rate = await exchange(
    server.port,
    Buffer.from(`${messages.join('')}PONG\r\n`, 'latin1'),
    '"seq":',
    total,
  );
  assert.equal((await server.ask(`STREAM.INFO.${name}`)).state.messages, total);
  return rate;
}

async function replay(
  server: OffloadServer,
  name: string,
): Promise<{ rate: number; waits: string }> {
  await server.ask(`CONSUMER.CREATE.${name}.C`, {
    stream_name: name,
    config: { name: 'C', ack_policy: 'none', mem_storage: true },
  });
  const pull = Buffer.from(`PUB $JS.API.CONSUMER.MSG.NEXT.${name}.C i 3\r\n${perWrite}\r\n`);
  const waits = [await server.nc.rtt()];
  const timer = setInterval(() => void server.nc.rtt().then((ms) => waits.push(ms)), 10);
  const rate = await exchange(server.port, pull, '$JS.ACK.', compared).finally(() =>
    clearInterval(timer),
  );
  waits.sort((a, b) => b - a);
  return { rate, waits: `${waits[Math.floor(waits.length / 100)]} / ${waits[0]} ms` };
}

function memoryOf({ pid }: OffloadServer, kind: 'RSS' | 'HWM'): string {
  return megabytes(
    1024 *
      Number(
        new RegExp(`Vm${kind}:\\s*(\\d+)`).exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1],
      ),
  );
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
  await publish({ port: cluster.nodes[0]!.ports.client, ask }, name, compared, metadata);
  const source = await cluster.leaderOf(name);
  const isSettled = async () =>
    (await world.metric(source, 'local_bytes')) < comparedLocalBytes + (16 << 20) + 40 * compared;
  await cluster.until('the stubs', isSettled, 600_000, 200);
  await pause(2000);
  const beganMs = performance.now();
  await ask(`STREAM.UPDATE.${name}`, { name, metadata, num_replicas: 2 });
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
  const metadata = {
    'tnatsd.offload': 's3',
    'tnatsd.offload.local_bytes': `${comparedLocalBytes}`,
  };
  const tookMs = await addReplica(world, 'S', metadata);
  const others = cluster.others(await cluster.leaderOf('S'));
  const gets = await Promise.all(
    others.map((node) => world.metric(node, 'requests_total', 'status="206"')),
  );
  print(
    `a new replica of ${compared} messages`,
    `${Math.round(tookMs)} ms, ${Math.round((100 * tookMs) / plainMs)} % of ${Math.round(plainMs)} ms; ${gets[0]! + gets[1]!} downloads`,
  );
}

await withCleanup(async (t) => {
  const weed = await SeaweedFs.start(t);
  const proxy = await FaultProxy.start(t, weed.url);
  const server = await OffloadServer.start(
    t,
    weed.url,
    { uploadAfter: '5s', sweepInterval: '1h' },
    tnatsd,
  );
  console.log(
    `| ${count} messages, ${megabytes(localBytes)} local, Node ${process.version} | |\n| --- | --- |`,
  );
  const plain = {
    published: await publish(server, 'P', compared, {}),
    ...(await replay(server, 'P')),
  };
  await server.ask('STREAM.DELETE.P');

  const beganMs = performance.now();
  print(
    'publishing during uploads',
    ratio(
      await publish(server, 'S', count, {
        'tnatsd.offload': 's3',
        'tnatsd.offload.local_bytes': `${localBytes}`,
      }),
      plain.published,
    ),
  );
  print('on disk when the publisher ends', megabytes(server.diskBytes));
  const { bytes } = (await server.ask('STREAM.INFO.S')).state;
  await eventually(
    'the stubs',
    async () =>
      bytes - (await pause(200).then(() => server.metric('offloaded_bytes'))) <
      localBytes + (8 << 20),
    60_000 + 120_000 * scale,
  );
  print(
    'published and offloaded',
    `${megabytes((1000 * bytes) / (performance.now() - beganMs))}/s`,
  );
  print('on disk in the end', `${megabytes(server.diskBytes)} of ${megabytes(bytes)}`);
  print('most memory so far', memoryOf(server, 'HWM'));

  server.configure(proxy.url, { uploadAfter: '1h', sweepInterval: '1h' });
  proxy.faultOf = () => ({ respond: s3Error(503, 'SlowDown') });
  for (const signal of ['SIGKILL', 'SIGINT'] as const) {
    await server.stop(signal);
    const stoppedMs = performance.now();
    await server.run();
    print(
      `start without the bucket after ${signal}`,
      `${Math.round(performance.now() - stoppedMs)} ms, ${memoryOf(server, 'RSS')}`,
    );
  }
  proxy.faultOf = () => undefined;
  proxy.delayMs = 50;
  await eventually('the listing', async () => (await server.metric('bucket_bytes')) > 0);
  // After its first listing, the server looks into the newest object.
  await pause(2000);
  proxy.requests.length = 0;
  await server.ask('STREAM.MSG.GET.S', { seq: count / 2 });
  print('requests for a get', `${proxy.requests.filter(({ headers }) => headers.range).length}`);
  const { rate, waits } = await replay(server, 'S');
  print('replay with 50 ms for each request', ratio(rate, plain.rate));
  print('wait of another client, p99 / longest', `${waits}; plain: ${plain.waits}`);
  await server.stop();
  await measureReplica(t, weed.url);
});
