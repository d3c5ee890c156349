// A replicated work queue that gets its jobs from another stream, with one worker for each kind of job.
import { jetstream } from '@nats-io/jetstream';

const kinds = ['mail', 'print', 'ship', 'bill'];
const body = 'j'.repeat(1024);

/** A new cluster refuses requests until it has a leader that knows all three servers. */
async function addFirstStream(client, config) {
  const isCreated = () =>
    client.nats.request(`$JS.API.STREAM.CREATE.${config.name}`, JSON.stringify(config)).then(
      (response) => response.json().error === undefined,
      () => false,
    );
  await client.until('the first stream is created', isCreated, true);
}

/** nats-server may confirm a stream before the client's server knows of its subjects. The stream refuses this message. */
async function untilListening(client, subject) {
  const isAnswered = () =>
    client.request(subject, '', { 'Nats-Expected-Stream': 'another' }).then(
      () => true,
      () => false,
    );
  await client.until(`a stream listens on ${subject}`, isAnswered, true);
}

async function work(client, kind, count) {
  const config = { durable_name: kind, filter_subject: `jobs.${kind}`, ack_policy: 'explicit' };
  await client.addConsumer('JOBS', config);
  const consumer = await jetstream(client.nats, { timeout: client.patienceMs }).consumers.get(
    'JOBS',
    kind,
  );
  const done = new Set();
  for await (const job of await consumer.consume({ max_messages: 200 })) {
    job.ack();
    if (done.add(job.seq).size === count) break;
  }
}

export const jobs = {
  name: 'jobs',
  async run(trial) {
    const total = trial.scaled(50_000, kinds.length);
    await trial.startCluster();
    const { client } = trial;
    await addFirstStream(client, { name: 'IN', subjects: ['jobs.>'], num_replicas: 3 });
    await untilListening(client, 'jobs.mail');
    await client.fill(total, (n) => [`jobs.${kinds[n % kinds.length]}`, body]);
    await trial.step(`copy and finish ${total} jobs, three servers`, async () => {
      const sources = [{ name: 'IN' }];
      await client.addStream({ name: 'JOBS', retention: 'workqueue', num_replicas: 3, sources });
      await Promise.all(kinds.map((kind) => work(client, kind, total / kinds.length)));
      await client.untilHolds('JOBS', 0);
    });
  },
};
