/** A store whose consumers, TTLs, schedules and source positions all have a state worth losing. */
import assert from 'node:assert/strict';
import { until } from '../patience.ts';
import type { StoreClient } from './store-client.ts';
import { payloadsOf } from './visit.ts';

export const policies = ['all', 'new', 'last', 'last_per_subject'];

/** Relative to the folder of the streams. */
export const stateFiles = [
  ...policies.map((policy) => `JOBS/obs/${policy}/o.dat`),
  'TIMED/msgs/thw.db',
  'TIMED/msgs/sched.db',
  'COPY/sources.db',
];

/** Each consumer has acknowledged the first of three jobs. A TTL and a schedule end after `seconds`. */
export async function fillState(client: StoreClient, seconds = 3600): Promise<void> {
  await client.api('STREAM.CREATE.JOBS', { name: 'JOBS' });
  await client.api('STREAM.CREATE.COPY', { name: 'COPY', sources: [{ name: 'JOBS' }] });
  for (const policy of policies) {
    const config = {
      durable_name: policy,
      deliver_policy: policy,
      ack_policy: 'explicit',
      filter_subject: 'JOBS',
    };
    await client.api(`CONSUMER.CREATE.JOBS.${policy}`, { stream_name: 'JOBS', config });
  }
  for (const job of ['1', '2', '3']) await client.ask('JOBS', job);
  await takeJob(client, '1');
  await assertCopied(client);
  await client.api('STREAM.CREATE.TIMED', {
    name: 'TIMED',
    subjects: ['t.*'],
    allow_msg_ttl: true,
    allow_msg_schedules: true,
  });
  const at = new Date(Date.now() + seconds * 1000).toISOString();
  await client.ask('t.ttl', 'mortal', `Nats-TTL: ${seconds}s`);
  await client.ask('t.plan', 'planned', `Nats-Schedule: @at ${at}\r\nNats-Schedule-Target: t.due`);
}

export async function takeJob(client: StoreClient, expected: string): Promise<void> {
  for (const policy of policies) {
    const { payload, reply } = await client.ask(`$JS.API.CONSUMER.MSG.NEXT.JOBS.${policy}`, '1');
    assert.equal(payload, expected, policy);
    await client.ask(reply, '+ACK');
  }
}

export async function assertCopied(client: StoreClient): Promise<void> {
  const jobs = await payloadsOf(client, 'JOBS');
  await until(
    () => payloadsOf(client, 'COPY'),
    (copies) => copies.join() === jobs.join(),
  );
}

export async function assertNotDue(client: StoreClient): Promise<void> {
  assert.deepEqual(await payloadsOf(client, 'TIMED'), ['mortal', 'planned']);
  assert.deepEqual(await payloadsOf(client, 'TIMED', 't.due'), []);
}
