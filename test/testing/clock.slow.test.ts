import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { AckPolicy } from '@nats-io/jetstream';
import { headers, nanos } from '@nats-io/transport-node';
import mqtt from 'mqtt';
import { pause, until } from '../patience.ts';
import { clientFor, clusterFor, patient, serverFor } from './setup.ts';

const hourMs = 3_600_000;

/** Makes everything that follows the clock due after `ms`. Returns a function that says what a client sees. */
async function startTimedWork(
  t: TestContext,
  url: string,
  ms: number,
  num_replicas: number,
  now: () => Date,
) {
  const { nc, js, jsm } = await clientFor(t, url);
  const add = (name: string, more = {}) =>
    jsm.streams.add({ name, subjects: [`${name}.>`], num_replicas, ...more });
  await add('work');
  await add('aged', { max_age: nanos(ms) });
  await add('ttl', { allow_msg_ttl: true });
  await add('ids', { duplicate_window: nanos(ms) });
  await add('plan', { allow_msg_schedules: true });
  const deliveries = { silent: 0, backoff: 0, nak: 0, paused: 0 };
  const configs = {
    silent: { ack_wait: nanos(ms) },
    backoff: { backoff: [nanos(ms), nanos(100 * hourMs)], max_deliver: 5 },
    nak: { ack_wait: nanos(100 * hourMs) },
    paused: {},
  };
  const soon = (): Date => new Date(now().getTime() + ms);
  for (const name of ['silent', 'backoff', 'nak', 'paused'] as const) {
    nc.subscribe(`to.${name}`, {
      callback(_error, msg) {
        if (++deliveries[name] > 1 || name === 'paused') msg.respond('+ACK');
        else if (name === 'nak') msg.respond(`-NAK ${ms}ms`);
      },
    });
    const config = { durable_name: name, deliver_subject: `to.${name}`, ...configs[name] };
    await jsm.consumers.add('work', { ...config, ack_policy: AckPolicy.Explicit });
  }
  await jsm.consumers.pause('work', 'paused', soon());
  const schedule = headers();
  schedule.set('Nats-Schedule', `@at ${soon().toISOString()}`);
  schedule.set('Nats-Schedule-Target', 'plan.done');
  await js.publish('plan.job', '', { headers: schedule });
  await js.publish('work.1');
  await js.publish('aged.1');
  await js.publish('ttl.1', '', { ttl: `${ms / 1000}s` });
  await js.publish('ids.1', '', { msgID: 'a' });
  const subjectsOf = async (name: string) =>
    Object.keys((await jsm.streams.info(name, { subjects_filter: '>' })).state.subjects ?? {});
  return async () => ({
    ...deliveries,
    stored: [
      ...(await subjectsOf('aged')),
      ...(await subjectsOf('ttl')),
      ...(await subjectsOf('plan')),
    ],
    secondCopy: (await js.publish('ids.1', '', { msgID: 'a' })).seq,
  });
}

const before = {
  silent: 1,
  backoff: 1,
  nak: 1,
  paused: 0,
  stored: ['aged.1', 'ttl.1', 'plan.job'],
  secondCopy: 1,
};
const after = { silent: 2, backoff: 2, nak: 2, paused: 1, stored: ['plan.done'], secondCopy: 2 };

test('after really waiting, a client sees what it sees after a jump', async (t) => {
  const { url, clock } = await serverFor(t);
  const look = await startTimedWork(t, url, 1000, 1, clock.now);
  await pause(1100);
  // The first look stores the second copy, and a later one may store a third.
  const { secondCopy } = await look();
  await until(look, (seen) => isDeepStrictEqual({ ...seen, secondCopy }, after));
});

test('one server does nothing early, and everything at the jump', async (t) => {
  const { url, clock } = await serverFor(t);
  const look = await startTimedWork(t, url, hourMs, 1, clock.now);
  await clock.advance('55m', patient);
  assert.deepEqual(await look(), before);
  await clock.advance('5m', patient);
  assert.deepEqual(await look(), after);
});

test('so does a cluster, and its leaders stay', async (t) => {
  const cluster = await clusterFor(t);
  const look = await startTimedWork(t, cluster.urls[0]!, hourMs, 3, cluster.clock.now);
  const leader = await cluster.leaderOf('work', 'nak');
  await cluster.clock.advance('55m', patient);
  assert.deepEqual(await look(), before);
  await cluster.clock.advance('5m', patient);
  assert.deepEqual(await look(), after);
  assert.equal(await cluster.leaderOf('work', 'nak'), leader);
  assert.deepEqual(
    cluster.servers.flatMap(({ log }) => log.filter((line) => /clock/.test(line))),
    [],
  );
});

test('an acknowledgement on its way counts, and the offset outlasts a restart', async (t) => {
  const nats = await serverFor(t);
  const { js, jsm } = await clientFor(t, nats.url);
  await jsm.streams.add({ name: 'S', subjects: ['s'] });
  await jsm.consumers.add('S', { durable_name: 'c', ack_policy: AckPolicy.Explicit });
  await js.publish('s');
  const consumer = await js.consumers.get('S', 'c');
  const waiting = await consumer.consume();
  let count = 0;
  for await (const msg of waiting) {
    count++;
    msg.ack();
    await nats.clock.advance('7d', patient);
    break;
  }
  assert.deepEqual([count, (await consumer.info()).delivered.consumer_seq], [1, 1]);
  await nats.restart();
  const { created } = await (await clientFor(t, nats.url)).jsm.streams.add({ name: 'T' });
  assert.equal(Math.round((Date.parse(created) - Date.now()) / hourMs), 7 * 24);
});

test('one jump expires and redelivers more than one piece of work holds', async (t) => {
  const nats = await serverFor(t);
  const { nc, js, jsm } = await clientFor(t, nats.url);
  const total = 20_000;
  await jsm.streams.add({ name: 'S', subjects: ['s'], max_age: nanos(hourMs) });
  for (let i = 1; i < total; i++) nc.publish('s');
  await js.publish('s');
  let count = 0;
  nc.subscribe('to', {
    callback: () => {
      count++;
    },
  });
  const ack = { ack_policy: AckPolicy.Explicit, ack_wait: nanos(hourMs / 2), max_ack_pending: -1 };
  await jsm.consumers.add('S', { durable_name: 'c', deliver_subject: 'to', ...ack });
  await nats.clock.advance('31m', patient);
  assert.equal(count, 2 * total);
  await nats.clock.advance('29m', patient);
  assert.equal((await jsm.streams.info('S')).state.messages, 0);
});

test('drained waits for a mirror that has not connected yet', async (t) => {
  const copy = { name: 'COPY', mirror: { name: 'S' }, consumers: [{ durableName: 'c' }] };
  const nats = await serverFor(t, {
    jetstream: { streams: [{ name: 'S', subjects: ['s'] }, copy] },
  });
  const { js } = await clientFor(t, nats.url);
  let count = 0;
  await (await js.consumers.get('COPY', 'c')).consume({
    callback(msg) {
      count++;
      msg.ack();
    },
  });
  await js.publish('s');
  await nats.drained('COPY', 'c', patient);
  assert.equal(count, 1);
});

test('a client that never stops publishing does not hold the clock', async (t) => {
  const nats = await serverFor(t);
  const { nc } = await clientFor(t, nats.url);
  nc.subscribe('again', {
    callback: () => {
      if (!nc.isClosed()) nc.publish('again');
    },
  });
  nc.publish('again');
  await nats.clock.advance('1s', patient);
});

test('a delayed will and the expiry of an MQTT session follow the clock', async (t) => {
  const nats = await serverFor(t, { jetstream: true, serverName: 's', mqtt: { port: -1 } });
  const { nc } = await clientFor(t, nats.url);
  let wills = 0;
  nc.subscribe('gone', {
    callback: () => {
      wills++;
    },
  });
  const session = {
    clientId: 'd',
    protocolVersion: 5,
    clean: false,
    reconnectPeriod: 0,
    properties: { sessionExpiryInterval: 7200 },
  } as const;
  const will = {
    topic: 'gone',
    payload: Buffer.from('x'),
    properties: { willDelayInterval: 3600 },
  };
  const device = await mqtt.connectAsync(nats.mqttUrl!, { ...session, will });
  await device.endAsync(true);
  await nats.clock.advance('55m', patient);
  assert.equal(wills, 0);
  await nats.clock.advance('5m', patient);
  assert.equal(wills, 1);
  await nats.clock.advance('1h', patient);
  const back = mqtt.connect(nats.mqttUrl!, session);
  t.after(() => back.endAsync(true));
  assert.equal(
    await new Promise((resolve) => back.on('connect', (ack) => resolve(ack.sessionPresent))),
    false,
  );
});

test('wrong arguments are named', async (t) => {
  const { clock } = await serverFor(t, {});
  for (const by of ['-1s', '31', 'soon', -1, Number.NaN, undefined, '1d-1h'])
    await assert.rejects(
      clock.advance(by as string),
      /must be a number of milliseconds or a text such as '31s'/,
    );
  await assert.rejects(clock.advance('99999d'), /beyond the year 2200/);
  await assert.rejects(clock.advance('1s', { timout: 1 } as object), /no option "timout"/);
  await assert.rejects(clock.advance('1s'), /JetStream, which is off/);
});
