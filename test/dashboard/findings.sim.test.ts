/** Findings that depend on time, with the default times, on simulated servers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SystemLine } from '../../src/events/system-line.ts';
import { buildFindingsMetrics } from '../../src/monitor/findings/findings-metrics.ts';
import { Reporter } from '../../src/monitor/survey/reporter.ts';
import { rememberedMs } from '../../src/monitor/survey/roll-call.ts';
import type { JsClient } from '../replication/harness/js-client.ts';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';
import type { SimJsNode } from '../replication/harness/sim-js-node.ts';
import { findingsOf, inspectionOf } from './sim-findings.ts';

const beatMs = 1200;

const addStream = (client: JsClient, name: string, more: object = {}) =>
  client.api(`STREAM.CREATE.${name}`, { name, num_replicas: 3, ...more });

function addConsumer(client: JsClient, stream: string, name: string, more: object = {}) {
  const config = { durable_name: name, ack_policy: 'explicit', ...more };
  return client.api(`CONSUMER.CREATE.${stream}.${name}`, { stream_name: stream, config });
}

async function causesOn(cluster: SimJsCluster, node = cluster.node('n1')): Promise<string[]> {
  return (await findingsOf(cluster, node)).findings.map(({ cause }) => cause);
}

test('a healthy busy cluster has no finding for ten minutes', async () => {
  const cluster = await SimJsCluster.start();
  const client = cluster.client();
  await addStream(client, 'S', { subjects: ['s.*'] });
  await addStream(client, 'COPY', { mirror: { name: 'S' } });
  await addStream(client, 'RARE', { num_replicas: 1 });
  await addConsumer(client, 'S', 'full', { max_ack_pending: 2 });
  await addConsumer(client, 'S', 'ordered', { metadata: { 'tnatsd.order': 'subject' } });
  await addConsumer(client, 'S', 'retries');
  await addConsumer(client, 'S', 'unused', { filter_subject: 's.never' });
  await addConsumer(client, 'S', 'push', { deliver_subject: 'pushed', ack_policy: 'none' });
  await addConsumer(client, 'RARE', 'now-and-then');
  client.subscribe('pushed', () => {});
  // Each fails at first, and is done the second time.
  client.subscribe(
    'to.retries',
    ({ reply }) =>
      reply && client.publish(reply, /^\$JS\.ACK\.S\.retries\.1\./.test(reply) ? '-NAK' : '+ACK'),
  );
  client.subscribe('to.work', ({ reply }) => reply && client.publish(reply, '+ACK'));
  const pull = (name: string, batch: number, to = 'to.work') =>
    client.publish(`$JS.API.CONSUMER.MSG.NEXT.${name}`, { batch, expires: 1e9 }, {}, to);
  for (let i = 0; i < 400; i++) client.publish(`s.${i % 2}`);
  const endMs = cluster.time.nowMs() + 600_000;
  for (let beat = 0; cluster.time.nowMs() < endMs; beat++) {
    // The two slow ones are far behind all the time, and are just as fast as the publisher.
    pull('S.full', 2);
    pull('S.ordered', 2);
    pull('S.retries', 6, 'to.retries');
    if (beat % 100 === 0) client.publish('RARE');
    if (beat % 100 === 30) pull('RARE.now-and-then', 1);
    if (beat % 100 === 50) await client.api('STREAM.LEADER.STEPDOWN.S');
    if (beat % 100 === 70) await client.api('CONSUMER.LEADER.STEPDOWN.S.full');
    if (beat % 100 === 90) await addStream(client, `NEW${beat}`);
    await cluster.sleep(beatMs - 10);
    for (let i = 0; i < 2; i++) client.publish(`s.${i}`);
    await cluster.sleep(beat % 10);
    assert.deepEqual(await causesOn(cluster), [], `beat ${beat}`);
  }
  const { survey } = inspectionOf(cluster.node('n1')).surveyor('cluster').last!;
  const full = [...survey.consumers.values()].find(({ name }) => name === 'full')!;
  assert.ok(full.ackFloor > 600 && full.lag! > 300, JSON.stringify(full));
});

test('stalled_after: a minute by default, and known at the first look', async () => {
  const cluster = await SimJsCluster.start();
  const client = cluster.client();
  await addStream(client, 'S');
  await addConsumer(client, 'S', 'c');
  await cluster.sleep(300_000);
  await client.store('S');
  await cluster.sleep(58_000);
  await client.store('S');
  assert.deepEqual(await causesOn(cluster), []);
  await cluster.sleep(2500);
  const cause = 'The consumer A > S > c has 2 messages waiting, and no client is pulling.';
  const leader = await cluster.leaderOf('S', 'c');
  const metrics = await cluster.time.drive(buildFindingsMetrics(inspectionOf(leader)));
  assert.match(metrics, /kind="consumer_not_pulled".*consumer_name="c"\} 1\n/);
  const n2 = cluster.node('n2');
  assert.deepEqual(await causesOn(cluster, n2), [cause]);
  n2.config += 'stalled_after: "5m"';
  await n2.reload();
  await cluster.sleep(beatMs);
  assert.deepEqual(await causesOn(cluster, n2), []);
  await cluster.sleep(240_000);
  assert.deepEqual(await causesOn(cluster, n2), [cause]);
});

test('a message that always fails is a finding while the others get through; long work is none', async () => {
  const cluster = await SimJsCluster.alone();
  const client = cluster.client();
  await addStream(client, 'S', { num_replicas: 1 });
  await addConsumer(client, 'S', 'c');
  await addConsumer(client, 'S', 'long', { ack_wait: 600e9 });
  await client.store('S', 'bad');
  await client.fetch('S', 'long');
  for (let i = 0; i < 7; i++) {
    assert.deepEqual(
      await causesOn(cluster),
      i < 6
        ? []
        : [
            'The consumer A > S > c delivers 1 message repeatedly; the oldest is message 1, delivered 6 times.',
          ],
    );
    await client.store('S', 'good');
    for (const { reply, payload } of await client.fetch('S', 'c', 2))
      client.publish(reply, `${payload}` === 'bad' ? '-NAK' : '+ACK');
    await cluster.sleep(11_000);
  }
});

const losses: Record<string, (cluster: SimJsCluster, node: SimJsNode) => unknown> = {
  killed: (_cluster, node) => node.kill(),
  hangs: (_cluster, node) => node.pause(),
  'cut off': (cluster, node) => cluster.partition(node),
};

for (const [how, lose] of Object.entries(losses)) {
  test(`a lost server is named within five seconds, on the beat of the page: ${how}`, async () => {
    for (const phaseMs of [20, 600, 1150]) {
      const cluster = await SimJsCluster.start();
      const inspection = inspectionOf(cluster.node('n1'));
      assert.deepEqual(await causesOn(cluster), []);
      await cluster.sleep(phaseMs);
      const lostMs = cluster.time.nowMs();
      await lose(cluster, cluster.node('n3'));
      await cluster.sleep(beatMs - phaseMs);
      while (inspection.findingsOf(undefined).length === 0) {
        await cluster.sleep(beatMs);
        assert.ok(cluster.time.nowMs() - lostMs < 5000);
      }
      assert.match((await causesOn(cluster))[0]!, /^The server n3 is offline: /);
      cluster.heal();
      cluster.node('n3').resume();
      await cluster.startAll();
      await cluster.until('its return', async () => (await causesOn(cluster)).length === 0);
    }
  });
}

test('without JetStream a lost server is remembered for a while, then its route is missed', async () => {
  const cluster = new SimJsCluster();
  for (const node of cluster.nodes)
    node.config = node.config
      .replace(/^jetstream \{[^}]*\}/m, '')
      .replaceAll('jetstream: enabled,', '');
  await cluster.startAll();
  await cluster.sleep(5000);
  assert.deepEqual(await causesOn(cluster), []);
  await cluster.node('n3').kill();
  await cluster.sleep(100);
  assert.deepEqual(await causesOn(cluster), ['The server n3 is offline: there is no route to it.']);
  await cluster.sleep(rememberedMs);
  assert.notEqual((await findingsOf(cluster, cluster.node('n1'))).suspected_since, undefined);
  await cluster.sleep(10_000);
  assert.deepEqual(await causesOn(cluster), ['The server n1 has no route to 10.0.0.3:6222.']);
});

test('a mirror that refuses messages lags, until its origin has them no more', async () => {
  const cluster = await SimJsCluster.start();
  const client = cluster.client();
  await addStream(client, 'S');
  for (let i = 0; i < 9; i++) await client.store('S');
  await addStream(client, 'COPY', { mirror: { name: 'S' }, max_msgs: 2, discard: 'new' });
  await cluster.sleep(5000);
  assert.deepEqual(await causesOn(cluster), []);
  await cluster.sleep(10_000);
  assert.deepEqual(await causesOn(cluster), [
    'The stream A > COPY is 7 messages behind its origin S, and refuses the next message: maximum messages exceeded.',
  ]);
  await client.api('STREAM.PURGE.S');
  for (let look = 0; look < 2; look++) {
    await cluster.sleep(11_000);
    assert.deepEqual(await causesOn(cluster), []);
  }
});

test('a mirror that gets further is a finding when it is far behind for a minute', async () => {
  const cluster = await SimJsCluster.alone();
  const client = cluster.client();
  await addStream(client, 'S', { num_replicas: 1 });
  for (let i = 0; i < 1200; i++) await client.store('S').then(() => cluster.sleep(500));
  // It delivers as slowly as they were stored.
  const slow = { deliver_subject: 'copy', ack_policy: 'flow_control', replay_policy: 'original' };
  await addConsumer(client, 'S', 'slow', { ...slow, flow_control: true, idle_heartbeat: 1e9 });
  const mirror = { name: 'S', consumer: { name: 'slow', deliver_subject: 'copy' } };
  await addStream(client, 'COPY', { num_replicas: 1, mirror });
  const seen: boolean[] = [];
  for (let look = 0; look < 6; look++) {
    await cluster.sleep(look === 0 ? 2000 : 22_000);
    seen.push(
      /COPY is 1,\d+ messages behind its origin S\.$/m.test((await causesOn(cluster)).join('\n')),
    );
  }
  assert.deepEqual(seen, [false, false, false, true, true, false]);
});

test('pulls that are refused stall a consumer; a minute after the last one, nobody pulls', async () => {
  const cluster = await SimJsCluster.alone();
  const client = cluster.client();
  await addStream(client, 'S', { num_replicas: 1 });
  await addConsumer(client, 'S', 'c', { max_batch: 5 });
  await client.store('S');
  await cluster.sleep(55_000);
  client.publish('$JS.API.CONSUMER.MSG.NEXT.S.c', { batch: 6 }, {}, 'refused');
  assert.deepEqual(await causesOn(cluster), []);
  await cluster.sleep(58_000);
  assert.match(
    (await causesOn(cluster)).join(),
    /c has delivered none of 1 message .* a client is waiting/,
  );
  await cluster.sleep(3000);
  assert.match(
    (await causesOn(cluster)).join(),
    /c has 1 message waiting, and no client is pulling/,
  );
});

test('a server in lame duck mode is one warning: it is not unhealthy, and its replicas are not behind', async () => {
  const cluster = await SimJsCluster.start({
    hasRouteLogin: true,
    own: () => 'lame_duck_grace_period: 90s',
  });
  const n3 = cluster.node('n3');
  await addStream(cluster.client(), 'S');
  await addConsumer(cluster.client(), 'S', 'c');
  await cluster.connect(n3);
  n3.program!.lameDuck();
  for (let look = 0; look < 4; look++) {
    await cluster.sleep(11_000);
    assert.deepEqual(await causesOn(cluster), [
      'The server n3 is in lame duck mode, and is closing its client connections.',
    ]);
    for (const node of cluster.others(n3)) {
      const own = inspectionOf(node).surveyor('server');
      assert.deepEqual((await cluster.time.drive(own.current())).findings, []);
    }
  }
});

test('a disk that others fill is a finding', async (t) => {
  const cluster = await SimJsCluster.alone();
  const free = t.mock.method(cluster.platform.machine, 'availableBytes', () => 100 * 2 ** 20);
  assert.deepEqual(await causesOn(cluster), [
    'The disk of n1 has 100 MiB of free space, and its streams use 0 B.',
  ]);
  free.mock.restore();
  await cluster.sleep(beatMs);
  assert.deepEqual(await causesOn(cluster), []);
});

test('many who look share one survey, and when they are gone nothing is asked or gathered', async (t) => {
  const builds = t.mock.method(Reporter.prototype, 'build').mock;
  const questions = t.mock.method(SystemLine.prototype, 'ask').mock;
  const cluster = await SimJsCluster.start();
  const n1 = cluster.node('n1');
  await addStream(cluster.client(), 'S');
  await cluster.sleep(60_000);
  assert.deepEqual([builds.callCount(), questions.callCount()], [0, 0]);
  const surveyor = inspectionOf(n1).surveyor('cluster');
  await cluster.time.drive(Promise.all(Array.from({ length: 100 }, () => surveyor.current())));
  await causesOn(cluster);
  await cluster.sleep(120_000);
  assert.deepEqual([builds.callCount(), questions.callCount()], [3, 4]);
  assert.equal(surveyor.last, undefined);
});
