/** Each deadline is reached by really waiting and by a jump, from many fractions of a second, and both must look the same. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { headers, nanos } from '@nats-io/transport-node';
import type { TestServer } from '../../src/testing.ts';
import { pause, until } from '../patience.ts';
import { clientFor, clusterFor, patient, serverFor } from './setup.ts';

const hourMs = 3_600_000;
const fractionsMs = [0, 130, 260, 390, 480, 510, 600, 700, 800, 900, 980];

async function streamFor(t: TestContext, nats: TestServer, name: string, more = {}) {
  const { nc, js, jsm } = await clientFor(t, nats.url);
  await jsm.streams.add({ name, subjects: [`${name}.>`], ...more });
  const got: string[] = [];
  nc.subscribe(`to.${name}`, { callback: (_, msg) => void got.push(msg.string()) });
  return {
    nc,
    js,
    jsm,
    got,
    async add(durable_name: string, fields = {}) {
      const body = JSON.stringify({
        stream_name: name,
        config: { durable_name, ack_policy: 'explicit', ...fields },
      });
      const response = await nc.request(`$JS.API.CONSUMER.CREATE.${name}.${durable_name}`, body, {
        ...patient,
      });
      assert.doesNotMatch(response.string(), /"error"/);
    },
    pull: (consumer: string, body = {}) =>
      nc.publish(
        `$JS.API.CONSUMER.MSG.NEXT.${name}.${consumer}`,
        JSON.stringify({ batch: 1, ...body }),
        { reply: `to.${name}` },
      ),
    consumers: async () => (await jsm.consumers.list(name).next()).map((one) => one.name).sort(),
    subjects: async () =>
      (await jsm.streams.info(name, { subjects_filter: '>' })).state.subjects ?? {},
  };
}

function withHeaders(fields: Record<string, string>) {
  const all = headers();
  for (const [name, value] of Object.entries(fields)) all.set(name, value);
  return { headers: all };
}

const every = (ms: number, target: string) =>
  withHeaders({ 'Nats-Schedule': `@every ${ms}ms`, 'Nats-Schedule-Target': target });

/** Makes everything due after `ms`, and returns a function that says what a client sees. */
async function startDeadlines(
  t: TestContext,
  nats: TestServer,
  name: string,
  ms: number,
  num_replicas = 1,
) {
  const s = await streamFor(t, nats, name, {
    allow_msg_schedules: true,
    allow_msg_ttl: true,
    num_replicas,
  });
  const idle = { inactive_threshold: nanos(ms), filter_subject: `${name}.none` };
  await s.add('working', idle);
  s.pull('working');
  await s.add('listening', { ...idle, deliver_subject: `to.${name}` });
  await s.add('idlePull', idle);
  await s.add('idlePush', { ...idle, deliver_subject: 'nobody' });
  await s.js.publish(`${name}.job`, 'first');
  const pinned = {
    priority_groups: ['g'],
    priority_policy: 'pinned_client',
    priority_timeout: nanos(ms),
  };
  await s.add('pinned', {
    ...pinned,
    ack_wait: nanos(1000 * hourMs),
    filter_subject: `${name}.job`,
  });
  s.pull('pinned', { group: 'g' });
  s.pull('pinned', { group: 'g' });
  await s.js.publish(`${name}.job`, 'standby');
  await s.js.publish(`${name}.ttl`, '', { ttl: `${ms / 1000}s` });
  await s.js.publish(`${name}.plan`, '', every(ms, `${name}.tick`));
  return async () => ({
    subjects: Object.keys(await s.subjects())
      .map((one) => one.split('.')[1]!)
      .sort(),
    consumers: await s.consumers(),
    got: s.got.filter(Boolean),
  });
}

const before = {
  subjects: ['job', 'plan', 'ttl'],
  consumers: ['idlePull', 'idlePush', 'listening', 'pinned', 'working'],
  got: ['first'],
};
const after = {
  subjects: ['job', 'plan', 'tick'],
  consumers: ['listening', 'pinned', 'working'],
  got: ['first', 'standby'],
};

const goToFraction = ({ clock }: TestServer, ms: number) =>
  clock.advance(1000 + ms - clock.now().getMilliseconds(), patient);

test('really waiting, from any fraction of a second', async (t) => {
  const nats = await serverFor(t);
  await Promise.all(
    fractionsMs.map(async (ms) => {
      await pause(ms);
      const look = await startDeadlines(t, nats, `S${ms}`, 3000);
      await until(look, (seen) => isDeepStrictEqual(seen, after));
    }),
  );
});

for (const replicas of [1, 3]) {
  test(`a jump with ${replicas} replicas, from any fraction of a second`, async (t) => {
    const nats = replicas === 1 ? await serverFor(t) : (await clusterFor(t)).servers[0]!;
    for (const ms of fractionsMs) {
      await goToFraction(nats, ms);
      const look = await startDeadlines(t, nats, `S${ms}`, hourMs, replicas);
      await nats.clock.advance('55m', patient);
      assert.deepEqual(await look(), before);
      await nats.clock.advance('5m', patient);
      assert.deepEqual(await look(), after);
    }
  });
}

test('each jump by its interval fires a schedule once', async (t) => {
  const nats = await serverFor(t);
  const s = await streamFor(t, nats, 'S', { allow_msg_schedules: true });
  for (const ms of fractionsMs) {
    await goToFraction(nats, ms);
    await s.js.publish('S.plan', '', every(hourMs, `S.${ms}`));
    for (const [index, by] of [hourMs, hourMs + ms, hourMs].entries()) {
      await nats.clock.advance(by, patient);
      assert.equal((await s.subjects())[`S.${ms}`], index + 1);
    }
  }
});

test('an acknowledged job stays done after a jump or drained, and a crash', async (t) => {
  const nats = await serverFor(t);
  for (let i = 0; i < 6; i++) {
    const s = await streamFor(t, nats, `S${i}`);
    await s.add('c');
    await s.js.publish(`S${i}.job`);
    (await (await s.js.consumers.get(`S${i}`, 'c')).next())?.ack();
    await (i % 2 ? nats.clock.advance('1h', patient) : nats.drained(`S${i}`, 'c', patient));
    await nats.kill();
    await nats.restart();
    const info = await (await clientFor(t, nats.url)).jsm.consumers.info(`S${i}`, 'c');
    assert.equal(info.num_pending + info.num_ack_pending, 0);
  }
});

test('a jump does not delete the consumer of a worker that has to reconnect', async (t) => {
  const nats = await serverFor(t);
  for (const [i, fault] of [nats.restart, nats.disconnect].entries()) {
    await (await streamFor(t, nats, `S${i}`)).add('c', { inactive_threshold: nanos(hourMs) });
    await fault();
    await nats.clock.advance('2h', patient);
    assert.deepEqual(await (await streamFor(t, nats, `S${i}`)).consumers(), ['c']);
  }
});

test('a replay at the original pace follows the clock', async (t) => {
  const nats = await serverFor(t);
  const s = await streamFor(t, nats, 'S');
  for (const text of 'abcd') {
    await s.js.publish('S.x', text);
    await nats.clock.advance('1h', patient);
  }
  await s.add('c', { ack_policy: 'none', replay_policy: 'original', deliver_subject: 'to.S' });
  for (const [by, wanted] of [
    ['50m', 'a'],
    ['80m', 'abc'],
    ['40m', 'abc'],
    ['15m', 'abcd'],
  ] as const) {
    await nats.clock.advance(by, patient);
    assert.equal(s.got.join(''), wanted);
  }
});

test('a jump abandons an open batch, and retries a dead letter', async (t) => {
  const nats = await serverFor(t);
  const s = await streamFor(t, nats, 'S', { allow_atomic: true });
  await s.jsm.streams.add({ name: 'DLQ', subjects: ['_DLQ.>'] });
  await s.add('c', { max_deliver: 1, metadata: { 'tnatsd.dead_letter': 'all' } });
  await s.jsm.streams.delete('DLQ');
  await s.js.publish('S.poison');
  s.pull('c');
  const abandoned = s.nc.subscribe('$JS.EVENT.ADVISORY.STREAM.BATCH_ABANDONED.>');
  s.nc.publish('S.x', '', withHeaders({ 'Nats-Batch-Id': 'b', 'Nats-Batch-Sequence': '1' }));
  await nats.clock.advance('1m', patient);
  assert.equal(abandoned.getReceived(), 1);
  await s.jsm.streams.add({ name: 'DLQ', subjects: ['_DLQ.>'] });
  await nats.clock.advance('1m', patient);
  assert.equal((await s.jsm.streams.info('DLQ')).state.messages, 1);
});
