// Streams from which many messages are removed.
import { check } from '../client.mjs';

const body = 'v'.repeat(128);

/** Starts a server with a stream whose messages go to the subjects `s.<n % parts>.…` in turn. */
async function startFilled(trial, config, { total, parts, consumers = [] }) {
  await trial.start();
  await trial.client.addStream(config);
  for (const consumer of consumers) await trial.client.addConsumer(config.name, consumer);
  await trial.step(`fill with ${total} messages`, async () => {
    await trial.client.fill(total, (n) => [`s.${n % parts}.${n % 1000}`, body]);
    await trial.client.checkHolds(config.name, total);
  });
}

export const rollups = {
  name: 'rollups',
  async run(trial) {
    const subjects = 10;
    const total = trial.scaled(10_000, subjects);
    const fields = { 'Nats-TTL': '2s', 'Nats-Rollup': 'sub' };
    await trial.start();
    const { client } = trial;
    const allowed = { allow_msg_ttl: true, allow_rollup_hdrs: true };
    await client.addStream({ name: 'S', subjects: ['s.>'], ...allowed });
    await trial.step(`${total} with a TTL`, async () => {
      await client.fill(total, (n) => [`s.${n % subjects}`, 'x', fields]);
      const state = await client.state('S');
      check('the last sequence', state.last_seq, total);
      // On a slow machine the last message of a subject may have expired already.
      check('messages beyond one for each subject', Math.max(0, state.messages - subjects), 0);
    });
    if (!trial.isQuick) await client.untilHolds('S', 0);
  },
};

export const trim = {
  name: 'trim',
  async run(trial) {
    const total = trial.scaled(500_000, 8);
    const config = { name: 'S', subjects: ['s.>'], duplicate_window: 100e6 };
    await startFilled(trial, config, { total, parts: 4 });
    const { client } = trial;
    await trial.step('purge a quarter', async () => {
      const { purged } = await client.api('STREAM.PURGE.S', { filter: 's.1.>' });
      check('purged messages', purged, total / 4);
      await client.checkHolds('S', total - purged);
    });
    await trial.step('lower max_msgs to half of the rest', async () => {
      const kept = (total * 3) / 8;
      await client.updateStream({ ...config, max_msgs: kept });
      await client.untilHolds('S', kept);
      check('the first sequence', (await client.state('S')).first_seq, total / 2 + 1);
    });
    await trial.step('lower max_age, so that all expire', async () => {
      await client.updateStream({ ...config, max_age: config.duplicate_window });
      await client.untilHolds('S', 0);
      check('the last sequence', (await client.state('S')).last_seq, total);
    });
  },
};

/** A step during which a publisher sends one message after the other. It prints the longest wait for an acknowledgement. */
async function besidePublisher(trial, name, work) {
  let isDone = false;
  let longestMs = 0;
  const publish = async () => {
    while (!isDone) {
      const beganMs = performance.now();
      check(
        'the error of a publisher',
        (await trial.client.request('s.new', body)).error,
        undefined,
      );
      longestMs = Math.max(longestMs, performance.now() - beganMs);
    }
  };
  await trial.step(name, () => Promise.all([publish(), work().finally(() => (isDone = true))]));
  console.error(`${name}: the publisher waited for at most ${Math.ceil(longestMs)} ms`);
}

export const front = {
  name: 'front',
  async run(trial) {
    const devices = trial.scaled(20_000, 10);
    const total = 25 * devices;
    const reading = 'v'.repeat(1024);
    await trial.start();
    const { client } = trial;
    const config = { name: 'S', subjects: ['s.>'] };
    await client.addStream(config);
    const fill = () => client.fill(total, (n) => [`s.${n % devices}`, reading]);
    await fill();
    const keep = Math.min(1000, devices);
    await trial.step(`purge all but ${keep} of ${total} messages`, async () => {
      await client.api('STREAM.PURGE.S', { keep });
      await client.checkHolds('S', keep);
    });
    await fill();
    await besidePublisher(trial, 'purge the first fifth', async () => {
      const { purged } = await client.api('STREAM.PURGE.S', { seq: total + 5 * devices + 1 });
      check('purged messages', purged, keep + 5 * devices);
    });
    await besidePublisher(trial, 'lower max_msgs_per_subject to 5', async () => {
      await client.updateStream({ ...config, max_msgs_per_subject: 5 });
      await client.untilHolds('S', 5 * devices + 5);
    });
  },
};

export const interest = {
  name: 'interest',
  async run(trial) {
    const total = trial.scaled(100_000, 2);
    const config = { name: 'S', subjects: ['s.>'], retention: 'interest' };
    const consumers = [
      { durable_name: 'all', ack_policy: 'explicit' },
      { durable_name: 'half', ack_policy: 'explicit', filter_subject: 's.0.>' },
    ];
    await startFilled(trial, config, { total, parts: 2, consumers });
    const verify = async () => {
      await trial.client.untilHolds('S', total / 2);
      check('consumers', (await trial.client.state('S')).consumer_count, 1);
      const info = await trial.client.api('CONSUMER.INFO.S.half');
      check('pending messages', info.num_pending, total / 2);
    };
    await trial.step('delete a consumer, which frees half', async () => {
      await trial.client.api('CONSUMER.DELETE.S.all');
      await verify();
    });
    await trial.startAfterKill(verify);
  },
};

export const deletes = {
  name: 'deletes',
  async run(trial) {
    const total = trial.scaled(2_000_000, 8);
    await startFilled(trial, { name: 'S', subjects: ['s.>'] }, { total, parts: 4 });
    const verify = async () => {
      const state = await trial.client.state('S');
      check('messages', state.messages, (total * 3) / 4);
      check('interior deletes', state.num_deleted, total / 4);
      const request = { seq: total / 2 + 2, next_by_subj: 's.>' };
      const { message } = await trial.client.api('STREAM.MSG.GET.S', request);
      check('the sequence behind a deleted one', message.seq, request.seq + 1);
    };
    await trial.step('delete every fourth message', async () => {
      await trial.client.api('STREAM.PURGE.S', { filter: 's.1.>' });
      await verify();
    });
    await trial.startAfterKill(verify);
    await trial.startAfterStop(verify);
  },
};
