/**
 * `npm run soak -- 60 offload-cluster`: an offloaded stream with three replicas on four servers, and SeaweedFS. In each round a publisher and
 * a consumer run beside one fault of the bucket and one of a server. Afterwards each replica has to return acknowledged messages unchanged.
 * Every hundredth round has an outage of ten minutes.
 */
import assert from 'node:assert/strict';
import { parseArgs } from 'node:util';
import { SimRandom } from '../../src/platform/sim/sim-random.ts';
import { bucketFaultsOf } from '../offload/bucket-faults.ts';
import { openBucket, settingsFor } from '../offload/client.ts';
import { FaultProxy } from '../offload/fault-proxy.ts';
import { s3Error } from '../offload/loopback.ts';
import { blockOf, OffloadProcesses } from '../offload/offload-processes.ts';
import { contentOf, metadata } from '../offload/offload-server.ts';
import { upTo } from '../offload/offload-world.ts';
import { withCleanup } from '../offload/outside-tests.ts';
import { SeaweedFs } from '../offload/seaweedfs.ts';
import { pause } from '../patience.ts';
import type { ProcessJsNode } from '../replication/harness/process-js-cluster.ts';

const text = { type: 'string' } as const;
const { values } = parseArgs({ options: { minutes: text, seed: text, server: text, node: text } });
const random = new SimRandom(Number(values.seed));
const faults = bucketFaultsOf(random);
const outage = { everyRounds: 100, ms: 600_000, catchUpMs: 300_000 };
/** 80 MB, more than the cache. */
const keptMsgs = 4000;
const counts = { rounds: 0, kills: 0, wipes: 0, moves: 0, outages: 0, replayed: 0 };
/** The first message that the stream must have. */
let first = 1;

async function holdersOf({ cluster, client }: OffloadProcesses): Promise<ProcessJsNode[]> {
  const { cluster: group } = await cluster.until('three replicas', async () => {
    const info = await client.tryApi('STREAM.INFO.S');
    return info?.cluster?.replicas?.length === 2 && info;
  });
  return [group.leader, ...group.replicas.map(({ name }: { name: string }) => name)].map((name) =>
    cluster.node(name),
  );
}

async function strike(world: OffloadProcesses, holders: ProcessJsNode[]): Promise<void> {
  await pause(random.below(3000));
  const node = random.pick([holders[0]!, ...holders]);
  const how = random.pick([
    'none',
    'none',
    'kill',
    'kill',
    'stop',
    'pause',
    'wipe',
    'move',
  ] as const);
  if (how === 'none') return;
  if (how === 'move') {
    counts.moves++;
    await world.client.tryApi('STREAM.PEER.REMOVE.S', { peer: node.name });
    return;
  }
  if (how === 'kill') counts.kills++;
  if (how === 'wipe') counts.wipes++;
  await node[how]();
  await pause(random.below(3000));
  await (how === 'pause' ? node.resume() : node.start());
}

async function publish(world: OffloadProcesses, ms: number): Promise<void> {
  for (const endMs = Date.now() + ms; Date.now() < endMs; await pause(ms > 60_000 ? 2000 : 250))
    await world.publish(8);
}

/** A failover may lose a delivery on its way, so it is repeated. But nothing may be skipped. */
async function replay(
  world: OffloadProcesses,
  name: string,
  from: number,
  last: number,
): Promise<void> {
  const missing = new Set(upTo(last, from));
  const look = async (): Promise<boolean> => {
    const { client } = world;
    for (const message of await client.fetch('S', name, 20, 1000)) {
      const seq = Number(message.reply.split('.').at(-4));
      assert.ok(contentOf(seq).equals(message.payload), `message ${seq}`);
      missing.delete(seq);
      client.publish(message.reply, '+ACK');
    }
    return missing.size === 0;
  };
  await world.cluster.until(`the messages ${from} to ${last}`, look, outage.ms + outage.catchUpMs);
  counts.replayed += last - from + 1;
}

async function untilUploaded(world: OffloadProcesses, holders: ProcessJsNode[]): Promise<void> {
  for (const node of holders)
    await world.cluster.until(
      `a small store on ${node.name}`,
      async () => (await world.metric(node, 'local_bytes')) < 20e6,
      outage.catchUpMs,
      500,
    );
}

async function playRound(world: OffloadProcesses, proxy: FaultProxy): Promise<void> {
  const { cluster, last } = world;
  const isOutage = counts.rounds % outage.everyRounds === outage.everyRounds / 2;
  const direction = random.chance(0.04) && !isOutage ? 'none' : 's3';
  const config = { metadata: { ...metadata, 'tnatsd.offload': direction } };
  await cluster.until('the update', async () => !(await world.configure('UPDATE', config)));
  const from = random.between(first, last);
  const name = `C${counts.rounds}`;
  const consumer = {
    durable_name: name,
    ack_policy: 'explicit',
    ack_wait: 3e9,
    deliver_policy: 'by_start_sequence',
    opt_start_seq: from,
  };
  await cluster.until(
    'the consumer',
    async () =>
      (
        await world.client.tryApi(`CONSUMER.CREATE.S.${name}`, {
          stream_name: 'S',
          config: consumer,
        })
      )?.name,
  );
  const holders = await holdersOf(world);
  proxy.faultOf = isOutage ? () => ({ respond: s3Error(503, 'SlowDown') }) : random.pick(faults);
  counts.outages += Number(isOutage);
  await Promise.all([
    publish(world, isOutage ? outage.ms : 6000).then(() => (proxy.faultOf = faults[0]!)),
    replay(world, name, from, Math.min(last, from + 200)),
    strike(world, holders),
  ]);
  proxy.requests.length = 0;
  await world.untilHealthy();
  await world.client.tryApi(`CONSUMER.DELETE.S.${name}`);
  const now = await holdersOf(world);
  if (isOutage) await untilUploaded(world, now);
  await world.assertMessages(
    Array.from({ length: 8 }, () => random.between(first, world.last)),
    now,
  );
  if (world.last - first > keptMsgs) {
    first += random.between(1, keptMsgs / 2);
    await world.client.api('STREAM.PURGE.S', { seq: first });
  }
  assert.deepEqual(
    world.alarms.filter((line) => !/copy of the store, or has lost contact/.test(line)),
    [],
  );
}

await withCleanup(async (t) => {
  const endMs = Date.now() + Number(values.minutes) * 60_000;
  const weed = await SeaweedFs.start(t);
  const proxy = await FaultProxy.start(t, weed.url);
  const times = {
    key: random.pick(['', 'secret']),
    uploadAfter: '5s',
    sweepInterval: '5s',
    deleteAfter: '15s',
  };
  const durability = `durability: ${random.pick(['synced', 'replicated'])}`;
  const world = await OffloadProcesses.prepare(t, `${durability}\n${blockOf(proxy.url, times)}`, 4);
  await world.cluster.startAll();
  await world.cluster.ready();
  assert.equal(await world.configure('CREATE', { metadata }), undefined);
  await world.publish(1000);
  while (Date.now() < endMs) {
    // The run must end in time.
    if (
      counts.rounds % outage.everyRounds === outage.everyRounds / 2 &&
      endMs - Date.now() < outage.ms
    )
      counts.rounds++;
    await playRound(world, proxy);
    if (++counts.rounds % 20 === 0)
      console.log(`  ${world.last} messages, ${JSON.stringify(counts)}`);
  }
  assert.equal(await world.configure('UPDATE', { metadata }), undefined);
  const holders = await holdersOf(world);
  await untilUploaded(world, holders);
  await world.assertMessages(upTo(world.last, first), holders);
  await world.client.api('STREAM.DELETE.S');
  const bucket = openBucket(t, settingsFor(weed.url));
  await world.cluster.until(
    'an empty bucket',
    async () => (await bucket.list('')).length === 0,
    60_000,
    1000,
  );
  console.log(`  ${durability}, ${world.last} messages, ${JSON.stringify(counts)}`);
});
