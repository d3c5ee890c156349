/**
 * `npm run soak -- 60 offload`: an offloaded stream on SeaweedFS, with outages, lies, kills, purges and the way back. In each round a
 * publisher, gets and a consumer run beside one fault of the bucket. Every acknowledged message has to be there, in order and unchanged.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { jetstream } from '@nats-io/jetstream';
import { SimRandom } from '../../src/platform/sim/sim-random.ts';
import { bucketFaultsOf } from '../offload/bucket-faults.ts';
import { openBucket, settingsFor } from '../offload/client.ts';
import { FaultProxy } from '../offload/fault-proxy.ts';
import { contentOf, metadata, OffloadServer } from '../offload/offload-server.ts';
import { withCleanup } from '../offload/outside-tests.ts';
import { SeaweedFs } from '../offload/seaweedfs.ts';
import { eventually, pause } from '../patience.ts';

const text = { type: 'string' } as const;
const { values } = parseArgs({ options: { minutes: text, seed: text, server: text, node: text } });
const random = new SimRandom(Number(values.seed));
const command = /js$/.test(values.server!) ? [values.node!, values.server!] : [values.server!];
/** A stream of 120 MB, nearly twice the cache. */
const config = { name: 'S', max_msgs: 6000, metadata };
const counts = { rounds: 0, restarts: 0, gets: 0, unavailable: 0, replayed: 0 };
/** The messages that the stream must have. */
const kept = { first: 1, last: 0 };

const faults = bucketFaultsOf(random);

async function publish(server: OffloadServer): Promise<void> {
  const js = jetstream(server.nc, { timeout: 30_000 });
  for (let left = random.between(10, 40); left > 0; left--) {
    const sequences = Array.from({ length: 10 }, () => ++kept.last);
    const acks = await Promise.all(sequences.map((n) => js.publish('S', contentOf(n))));
    assert.deepEqual(
      acks.map(({ seq }) => seq),
      sequences,
    );
    await pause(300);
  }
  kept.first = Math.max(kept.first, kept.last - config.max_msgs + 1);
}

async function get(server: OffloadServer, seq: number): Promise<void> {
  await pause(random.below(3000));
  const { message, error } = await server.ask('STREAM.MSG.GET.S', { seq });
  counts.gets++;
  if (error?.err_code === 10008) counts.unavailable++;
  else
    assert.ok(
      message?.data === contentOf(seq).toString('base64'),
      `message ${seq}: ${JSON.stringify(error)}`,
    );
}

async function replay(server: OffloadServer, first: number, last: number): Promise<void> {
  const js = jetstream(server.nc, { timeout: 30_000 });
  const name = `C${counts.rounds}`;
  await server.ask(`CONSUMER.CREATE.S.${name}`, {
    stream_name: 'S',
    config: {
      name,
      ack_policy: 'none',
      deliver_policy: 'by_start_sequence',
      opt_start_seq: first,
      inactive_threshold: 60e9,
    },
  });
  const consumer = await js.consumers.get('S', name);
  for (let next = first; next <= last;) {
    const end = Math.min(next + 500, last + 1);
    for await (const { seq, data } of await consumer.fetch({
      max_messages: end - next,
      expires: 90_000,
    }))
      assert.ok(
        seq === next++ && contentOf(seq).equals(data),
        `message ${seq} in place of ${next - 1}`,
      );
    assert.equal(next, end, 'the consumer has stalled');
  }
  counts.replayed += last - first + 1;
}

async function playRound(server: OffloadServer, proxy: FaultProxy): Promise<void> {
  const { last } = kept;
  // The limit does not reach these during the round.
  const anySequence = (): number =>
    random.between(Math.max(kept.first, last - config.max_msgs + 401), last);
  const from = anySequence();
  const direction = random.chance(0.04) ? 'none' : 's3';
  assert.equal(
    (
      await server.ask('STREAM.UPDATE.S', {
        ...config,
        metadata: { ...metadata, 'tnatsd.offload': direction },
      })
    ).error,
    undefined,
  );
  proxy.faultOf = random.pick(faults);
  await Promise.all([
    publish(server).then(() => (proxy.faultOf = faults[0]!)),
    replay(server, from, Math.min(last, from + 500)),
    ...Array.from({ length: 10 }, () => get(server, anySequence())),
  ]);
  if (random.chance(0.03)) await server.ask('STREAM.PURGE.S', { seq: (kept.first = from) });
  assert.doesNotMatch(server.log, /\[(ERR|FTL)\]|Warning:/);
  if (random.chance(0.25)) {
    await pause(random.below(500));
    await server.stop(random.pick(['SIGKILL', 'SIGKILL', 'SIGINT'] as const));
    await server.run(command);
    counts.restarts++;
  }
  const { state } = await server.ask('STREAM.INFO.S');
  assert.deepEqual(
    [state.first_seq, state.last_seq, state.bytes],
    [kept.first, kept.last, (kept.last - kept.first + 1) * 20_031],
  );
}

await withCleanup(async (t) => {
  const endMs = Date.now() + Number(values.minutes) * 60_000;
  const weed = await SeaweedFs.start(t);
  const proxy = await FaultProxy.start(t, weed.url);
  const server = await OffloadServer.start(
    t,
    proxy.url,
    { key: random.pick(['', 'secret']), uploadAfter: '5s', sweepInterval: '3s' },
    command,
  );
  await server.ask('STREAM.CREATE.S', config);
  await publish(server);
  while (Date.now() < endMs) {
    await playRound(server, proxy);
    if (++counts.rounds % 20 !== 0) continue;
    const memory = /VmRSS:\s*(.*)/.exec(readFileSync(`/proc/${server.pid}/status`, 'utf8'))?.[1];
    console.log(
      `  ${kept.last} messages, ${server.diskBytes} bytes on disk, RSS ${memory}, ${JSON.stringify(counts)}`,
    );
  }
  await server.ask('STREAM.UPDATE.S', config);
  await eventually('a small store', () => server.diskBytes < 12e6, 60_000);
  await replay(server, kept.first, kept.last);
  await server.ask('STREAM.DELETE.S');
  const bucket = openBucket(t, settingsFor(weed.url));
  await eventually('an empty bucket', async () => (await bucket.list('')).length === 0);
  console.log(`  ${kept.last} messages, ${JSON.stringify(counts)}`);
});
