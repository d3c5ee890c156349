/** Devices on both sides of a leaf node connection, and the ids that keep their messages of QoS 2 apart. */
import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { freePort } from '../free-port.ts';
import { until } from '../patience.ts';
import { Broker, type BrokerSetup } from './harness/broker.ts';
import { startMqttCluster } from './harness/cluster.ts';
import { kept } from './harness/packets.ts';
import { World } from './harness/world.ts';

const start = async (t: TestContext, setup: BrokerSetup): Promise<World> =>
  new World(t, await Broker.start(t, 'tnatsd', setup));

/** A hub without a domain, and what a leaf node needs to dial it. */
async function startHub(t: TestContext): Promise<{ hub: World; top: string }> {
  const port = await freePort();
  const hub = await start(t, { top: `leafnodes { listen: "127.0.0.1:${port}" }` });
  return { hub, top: `leafnodes { remotes: [{ url: "nats://127.0.0.1:${port}" }] }` };
}

/** Resolves when `from` knows all the interest that `to` has had so far. */
async function knows(from: World, to: World): Promise<void> {
  const heard = to.nats.collect('probe');
  await until(() => {
    from.nats.publish('probe');
    return heard.length > 0;
  });
}

const idOf = async (w: World, subject: string): Promise<string | undefined> =>
  (await w.stored('msgs', `msgs.${subject}`)).headers.find((one) => one.startsWith('Nats-Msg-Id'));

describe('MQTT beside leaf nodes', { concurrency: 2 }, () => {
  it('two JetStreams without a domain lose no message of QoS 2 to each other, and log nothing', async (t) => {
    const { hub, top } = await startHub(t);
    const edge = await start(t, { name: 'edge', top });
    const subscribers = [await hub.subscriber('t', 2), await edge.subscriber('t', 2)];
    await knows(hub, edge);
    await knows(edge, hub);
    for (const side of [hub, edge]) {
      const payload = side === hub ? 'hub' : 'edge';
      await side.publish('t', payload, 2);
      for (const device of subscribers)
        assert.equal(`${(await device.message()).payload}`, payload);
    }
    assert.doesNotMatch(hub.broker.target.log() + edge.broker.target.log(), /Dropped a message/);
  });

  it('a held message keeps its id over a crash, also one that was held without an id', async (t) => {
    const w = await start(t, {});
    await (await w.subscriber('t/+', 2, kept('s'))).leave();
    const first = await w.connect(kept('p'));
    const headers = { 'Nmqtt-Pub': '24', 'Nmqtt-Subject': 't.old' };
    await w.plant('qos2.in.p.1', 'x', { headers }, 'qos2in');
    first.post('t/new', 'x', 2, { messageId: 2 });
    await first.next('pubrec');
    const held = await w.stored('qos2in', 'qos2.in.p.2');
    await w.broker.restart('SIGKILL');
    const device = await w.connect(kept('p'));
    for (const messageId of [1, 2]) await device.release(messageId);
    assert.equal(await idOf(w, 't.old'), 'Nats-Msg-Id:q2-1');
    const id = /^Nmqtt-ReleaseId:(q2-\w{22})$/.exec(held.headers.at(-1) ?? '')?.[1];
    assert.deepEqual((await w.stored('msgs', 'msgs.t.new')).headers, [
      'Nmqtt-Pub:2',
      `Nats-Msg-Id:${id}`,
    ]);
  });

  it('in a cluster, a held message has a random id', async (t) => {
    const { cluster, connect } = await startMqttCluster(t, ['tnatsd', 'tnatsd']);
    await (await connect(0)).subscribe('t', 2);
    const device = await connect(0);
    await device.publish('t', 'x', 2);
    const request = { last_by_subj: '$MQTT.msgs.t' };
    const { hdrs } = (await cluster.client().api('STREAM.MSG.GET.$MQTT_msgs', request)).message;
    assert.match(atob(hdrs), /Nats-Msg-Id:q2-\w{22}\s/);
  });

  it('a leaf node uses the domain of another one through a hub with sessions of its own', async (t) => {
    const { hub, top } = await startHub(t);
    await hub.connect();
    const site = await start(t, { name: 'site', jetstream: 'domain: site', top });
    const edge = await start(t, { name: 'edge', jetstream: false, mqtt: 'js_domain: site', top });
    await until(() => edge.nats.ask('$JS.site.API.INFO'));
    await site.connect();
    await knows(edge, site);
    const device = await edge.subscriber('t', 2, kept('s'));
    await edge.publish('t', 'x', 2);
    assert.equal(`${(await device.message()).payload}`, 'x');
    await hub.holds('sess', 1);
    await hub.holds('qos2in', 0);
    assert.doesNotMatch(hub.broker.target.log(), /Dropped a message/);
  });
});
