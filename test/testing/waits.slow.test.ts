import assert from 'node:assert/strict';
import { test } from 'node:test';
import { natsTest } from '../../src/testing.ts';
import { clientFor, patient, serverFor } from './setup.ts';

const brief = { timeout: 20 };
const stream = {
  name: 'S',
  subjects: ['s'],
  republish: { src: 's', dest: 'copy' },
  consumers: [
    { durableName: 'c', maxDeliver: 1 },
    { durableName: 'push', deliverSubject: 'to' },
  ],
};
const jetstream = { streams: [stream] };
const replicated = { streams: [{ ...stream, numReplicas: 3 }] };

test(
  'after heal, only the elected leader leads',
  natsTest(
    async (cluster) => {
      for (let round = 0; round < 8; round++) {
        cluster.isolate(await cluster.leaderOf('S', 'c', patient));
        await cluster.leaderOf('S', 'c', patient);
        await cluster.heal();
        const leading = cluster.servers.filter(
          ({ server }) =>
            server['program'].server.jetstream?.current
              ?.account('$G')
              ?.streams.get('S')
              ?.consumers.get('c')?.leads,
        );
        assert.ok(leading.length <= 1, `round ${round}`);
      }
      await assert.rejects(cluster.stepDown('T'), /after 4 s: there is no stream T/);
      cluster.isolate('n1');
      await cluster.servers[1]!.kill();
      await assert.rejects(cluster.subscribed('x', brief), /n1 is isolated. n2 is not running/);
    },
    { servers: 3, jetstream: replicated },
  ),
);

test(
  'a worker is waited for, and what the servers publish is recorded once',
  natsTest(
    async (cluster, t) => {
      const { js, nc } = await clientFor(t, cluster.urls[0]!);
      nc.subscribe('to');
      const from = 'server';
      const recorders = [
        cluster.record('copy', { from }),
        cluster.record('$JS.EVENT.ADVISORY.CONSUMER.MAX_DELIVERIES.S.c', { from }),
        cluster.record('s', { from: 'all' }),
        cluster.record('s', { from }),
      ];
      const consumer = await js.consumers.get('S', 'c');
      await assert.rejects(cluster.pulling('S', 'c', brief), /the worker has not started/);
      const next = consumer.next();
      await cluster.pulling('S', 'c', patient);
      assert.equal((await consumer.info()).num_waiting, 1);
      await js.publish('s');
      await next;
      await cluster.clock.advance('1m', patient);
      assert.deepEqual(
        recorders.map(({ messages }) => messages.length),
        [1, 1, 1, 0],
      );
    },
    { servers: 3, jetstream: replicated },
  ),
);

test('a wait or a loss that fails names its likely cause', async (t) => {
  const nats = await serverFor(t, { jetstream });
  const { nc, js, jsm } = await clientFor(t, nats.url);
  await assert.rejects(nats.loseAcks('T', 'c', brief).done, /no stream T.*streams: S/);
  await assert.rejects(nats.loseAcks('S', 'd', brief).done, /no consumer d.*consumers: c/);
  await assert.rejects(nats.loseAcks('S', 'c', brief).done, /no message to acknowledge/);
  await assert.rejects(nats.pulling('S', 'd', brief), /no consumer d/);
  await assert.rejects(nats.pulling('S', 'push'), /use subscribed\('to'\)/);
  await assert.rejects(nats.subscribed('s', brief), /use pulling/);
  assert.throws(() => nats.record('s', { from: 'me' as 'all' }), /'clients', 'server' or 'all'/);

  const [misspelled, plain, unheard] = ['plian', 'plain', 'unheard'].map((one) =>
    nats.loseReplies(one, brief),
  );
  const copies = nats.record('copy');
  nc.publish('plain');
  await assert.rejects(nc.request('unheard'));
  await js.publish('s');
  (await (await js.consumers.get('S', 'c')).next())?.ack();
  await jsm.consumers.pause('S', 'c', new Date(Date.now() + 3_600_000));
  await assert.rejects(misspelled!.done, /published on: plain/);
  await assert.rejects(plain!.done, /no reply subject/);
  await assert.rejects(unheard!.done, /no responders/);
  await assert.rejects(
    copies.waitFor(1, brief),
    /The server itself published on this subject. To record that, pass { from: 'server' }/,
  );
  await assert.rejects(nats.drained('S', 'c', brief), /is paused.*loseAcks\('S', 'c'\) has lost 1/);
  copies.stop();
  await assert.rejects(copies.waitFor(1, brief), /was stopped/);
  await nats.stop();
  await assert.rejects(nats.subscribed('x', brief), /The server is not running/);
});
