// `npm run bench -- timeline`: each step of a message on three replicas, from the publisher's call to the worker's.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '../large/client.mjs';
import { scratch } from '../servers.mjs';
import { startSetup } from '../wide/setups.mjs';
import { readEvents } from './events.mjs';
import { renderTimeline } from './table.mjs';

const patienceMs = 10_000;
const payload = '.'.repeat(200);

/** The clock of trace.c. */
const nowUs = () => Number(process.hrtime.bigint()) / 1000;

/** Creates the stream and its consumer, and resolves with the servers that lead them. */
async function prepare(servers) {
  const admin = await Client.connect(servers.all[0].port, patienceMs);
  const stream = await admin.addStream({ name: 'S', subjects: ['s'], num_replicas: 3 });
  const config = { durable_name: 'C', ack_policy: 'explicit' };
  const consumer = await admin.api('CONSUMER.CREATE.S.C', { stream_name: 'S', config });
  await admin.nats.close();
  return [stream, consumer].map(({ cluster }) => servers.all[Number(cluster.leader.slice(1))]);
}

/** Sends one message at a time, with a pause in which its acknowledgement is committed. So no two of them overlap. */
async function travel({ port }, count) {
  const [publisher, worker] = await Promise.all([1, 2].map(() => Client.connect(port, patienceMs)));
  const jobs = worker.nats.subscribe('jobs')[Symbol.asyncIterator]();
  worker.nats.publish('$JS.API.CONSUMER.MSG.NEXT.S.C', `{"batch":${count}}`, { reply: 'jobs' });
  await worker.nats.flush();
  const trips = [];
  while (trips.length < count) {
    const fromUs = nowUs();
    const stored = publisher.request('s', payload);
    const { value: job } = await jobs.next();
    trips.push({ fromUs, toUs: nowUs() });
    job.respond();
    const { error } = await stored;
    if (error !== undefined) throw new Error(error.description);
    await sleep(2);
  }
  await Promise.all([publisher, worker].map(({ nats }) => nats.close()));
  return trips;
}

/** `arm` runs tnatsd with trace.c. The first half of the messages is the warm-up. */
export async function printTimeline(context, arm, count) {
  const trace = join(scratch(), 'trace');
  const command = ['env', `BENCH_TRACE=${trace}`, ...arm.command];
  const servers = await startSetup(context, 'three', { ...arm, command });
  const [leader, consumerLeader] = await prepare(servers);
  const trips = (await travel(leader, 2 * count)).slice(count);
  await servers.stop();
  const traces = [leader, ...servers.all.filter((one) => one !== leader)].map((one, i) => ({
    path: `${trace}.${one.pid}`,
    role:
      (i === 0 ? 'leader' : `follower ${i}`) +
      (i > 0 && one === consumerLeader ? ', which leads the consumer,' : ''),
  }));
  console.log(renderTimeline(trips, readEvents(traces)));
}
