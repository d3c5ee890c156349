/** MQTT with tnatsd and nats-server together: on one store in turns, in one cluster, and through a leaf node. */

import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { buildRelease, hasHistory, secondRelease } from '../earlier-release.ts';
import { freePort } from '../free-port.ts';
import { eventually, until } from '../patience.ts';
import type { Json } from '../replication/harness/js-client.ts';
import { Broker } from './harness/broker.ts';
import { startMqttCluster } from './harness/cluster.ts';
import type { Device } from './harness/device.ts';
import { hashOf, kept, lineOf } from './harness/packets.ts';
import { World } from './harness/world.ts';

const pairs = [
  ['tnatsd', 'nats-server'],
  ['nats-server', 'tnatsd'],
] as const;

/** Leaves a session with messages at every step of their way; resolves with the identifier of the open PUBREL. */
async function leaveWork(w: World): Promise<number> {
  const subscriber = await w.subscriber('t/#', 2, kept('s'));
  await w.publish('t', 'released', 2);
  const { messageId } = await subscriber.next();
  await subscriber.ack('pubrec', messageId).next('pubrel');
  await w.holds('msgs', 0);
  await w.publish('t/a', 'unacknowledged', 1);
  await subscriber.next('publish');
  await subscriber.leave();
  for (const qos of [1, 2] as const) await w.publish('t/a', 'waiting', qos);
  const publisher = await w.connect({ ...kept('p'), version: w.isOurs ? 5 : 4 });
  await publisher.subscribe('$share/g/x', 1);
  await publisher.publish('r/a.b', 'kept', 1, { retain: true, properties: { contentType: 'a/b' } });
  for (const text of ['deleted', '']) await w.retain('r/gone', text, 1);
  publisher.post('t', 'held', 2, { messageId: 7, properties: { contentType: 'a/b' } });
  await publisher.next('pubrec');
  return messageId;
}

/** Publishes until the subscriber's interest has reached the publisher's server. */
async function reaches(publisher: Device, subscriber: Device, topic: string): Promise<void> {
  await until(
    () => publisher.publish(topic, 'probe').then(() => subscriber.outcome()),
    (outcome) => outcome.includes('probe'),
  );
  await publisher.publish(topic, 'last');
  await until(
    () => subscriber.message(),
    ({ payload }) => `${payload}` === 'last',
  );
}

describe('beside nats-server', { concurrency: 3 }, () => {
  it(`what ${secondRelease} has stored goes on, with further filters`, {
    skip: !hasHistory,
  }, async (t) => {
    const w = new World(t, await Broker.start(t, 'tnatsd', { under: buildRelease(secondRelease) }));
    const released = await leaveWork(w);
    await (await w.connect({ ...kept('p'), version: 5 })).leave();
    await w.publish('x', 'job', 1);
    w.broker.setup = {};
    await w.broker.restart();
    await (await w.subscriber('r/#', 2)).getsOnly('r/a.b=kept q1 retain');
    const subscriber = await w.connect(kept('s'));
    assert.equal((await subscriber.next('pubrel')).messageId, released);
    await subscriber
      .ack('pubcomp', released)
      .gets('t/a=unacknowledged q1 dup', 't/a=waiting q1', 't/a=waiting q2');
    const publisher = await w.connect({ ...kept('p'), version: 5 });
    await publisher.release(7);
    await subscriber.gets('t=held q2');
    assert.equal(`${(await publisher.message()).payload}`, 'job');
    await (await subscriber.subscribe('more', 1)).leave();
    await w.broker.restart();
    for (const topic of ['t', 't/a', 'more']) await w.publish(topic, 'x', 1);
    await (await w.connect(kept('s'))).getsOnly('t=x q1', 't/a=x q1', 'more=x q1');
  });

  for (const [one, other] of pairs) {
    it(`a cluster whose streams ${one} has made`, async (t) => {
      const { cluster, connect } = await startMqttCluster(t, [one, other, one]);
      const { streams } = await (await cluster.connect()).api('STREAM.LIST');
      assert.deepEqual(
        streams.map(({ config }: Json) => config.num_replicas),
        [3, 3, 3, 3, 3],
      );
      let tries = 0;
      const isJailed = async (here: number, there: number) => {
        const hello = kept(`flapping${++tries}`);
        const [old] = [await connect(here, hello), await connect(there, hello)];
        await old.end();
        return connect(here, hello).then(
          () => false,
          ({ message }) => message.startsWith('closed'),
        );
      };
      for (const [here, there] of [
        [0, 1],
        [1, 0],
      ] as const) {
        const [topic, state] = [`t${here}`, `r${here}`];
        const publisher = await (await connect(there)).subscribe('will', 1);
        const first = await (
          await connect(here, { ...kept(topic), will: { topic: 'will', payload: 'x' } })
        ).subscribe(topic, 2);
        await first.subscribe(`${topic}/more`, 1);
        await reaches(publisher, first, topic);
        for (const qos of [2, 1, 0] as const)
          await publisher.publish(topic, 'x', qos).then(() => first.gets(`${topic}=x q${qos}`));
        for (const text of ['x', '']) {
          await publisher.publish(state, text, 1, { retain: true });
          await until(
            async () => (await (await connect(here)).subscribe(state)).outcome(),
            (outcome) => outcome === (text ? `${state}=x q0 retain, open` : 'open'),
          );
        }
        const second = await connect(there, kept(topic));
        assert.deepEqual([second.connack.sessionPresent, await first.end()], [true, 'closed']);

        await until(
          () => cluster.nodes[here]!.log.join(),
          (log) => log.includes('remote connection has started with the same client ID'),
        );
        await second.unsubscribe(`${topic}/more`);
        await publisher.publish(topic, 'moved', 2);
        await second.getsOnly(`${topic}=moved q2`);
        await publisher.getsNothing();
        if ([one, other][here] === 'nats-server')
          await eventually('an id in jail', () => isJailed(here, there));
      }
    });

    it(`${other} takes over the store of ${one}, and gives it back`, async (t) => {
      const w = new World(t, await Broker.start(t, one, { mqtt: 'ack_wait: "2s"' }));
      const released = await leaveWork(w);
      await w.broker.restart('SIGINT', other);
      if (!w.isOurs) await w.knowsRetained('r/a.b');
      await (await w.subscriber('r/#', 2)).getsOnly('r/a.b=kept q1 retain');
      await (await w.connect(kept('p'))).release(7);
      const subscriber = await w.connect(kept('s'));
      const seen = new Set<string>();
      while (
        seen.size < 4 ||
        !subscriber.history.some(({ cmd, messageId }) => cmd === 'pubrel' && messageId === released)
      ) {
        const packet = await subscriber.next();
        if (packet.cmd === 'publish') seen.add(lineOf({ ...packet, dup: false }));
        subscriber.ack(
          packet.cmd === 'pubrel' ? 'pubcomp' : packet.qos === 1 ? 'puback' : 'pubrec',
          packet.messageId,
        );
      }
      assert.deepEqual([...seen].sort(), [
        't/a=unacknowledged q1',
        't/a=waiting q1',
        't/a=waiting q2',
        't=held q2',
      ]);
      await w.holds('msgs', 0);
      await (await subscriber.subscribe('more', 1)).leave();
      await w.publish('more', 'back', 1);
      await w.broker.restart('SIGINT', one);
      await new World(t, w.broker).holds('msgs', 1);
      await (await w.connect(kept('s'))).gets('more=back q1');
    });

    it(`${one} as a leaf node keeps its sessions in the domain of ${other}`, async (t) => {
      const address = `127.0.0.1:${await freePort()}`;
      const hub = new World(
        t,
        await Broker.start(t, other, {
          name: 'hub',
          jetstream: 'domain: hub',
          mqtt: 'js_domain: hub',
          top: `leafnodes { listen: "${address}" }`,
        }),
      );
      const leaf = new World(
        t,
        await Broker.start(t, one, {
          name: 'leaf',
          jetstream: false,
          mqtt: 'js_domain: hub',
          top: `leafnodes { remotes: [{ url: "nats://${address}" }] }`,
        }),
      );
      await until(() => leaf.nats.ask('$JS.hub.API.INFO'));
      const device = await leaf.subscriber('t', 2, kept('s'));
      assert.equal(
        JSON.parse((await hub.stored('sess', `sess.hub.${hashOf('s')}`)).body).origin,
        hashOf('leaf'),
      );
      for (const side of [hub, leaf])
        for (const qos of [2, 1, 0] as const)
          await side.retain('t', 'x', qos).then(() => device.gets(`t=x q${qos}`));
      await (await leaf.subscriber('t')).gets('t=x q0 retain');
      assert.equal((await hub.connect(kept('s'))).connack.sessionPresent, true);
      assert.equal(await device.end(), 'closed');
    });
  }
});
