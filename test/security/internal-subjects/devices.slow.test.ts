/** Forged messages of MQTT on real processes: from a client on another server, and from a leaf node. */

import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { RawLeaf } from '../../cluster/raw-leaf.ts';
import { freePort } from '../../free-port.ts';
import { Broker } from '../../mqtt/harness/broker.ts';
import { startMqttCluster } from '../../mqtt/harness/cluster.ts';
import { hashOf, kept } from '../../mqtt/harness/packets.ts';
import { World } from '../../mqtt/harness/world.ts';
import { eventually, until } from '../../patience.ts';
import type { Received } from '../../replication/harness/js-client.ts';
import { socketWire } from '../../sim/admin/wires.ts';

const recall = { hash: hashOf('victim') };
const recallReply = '$MQTT.JSA.somebody.RC.x1';
const takeover = [
  `$MQTT.JSA.somebody.SP.${recall.hash}.x`,
  { stream: '$MQTT_sess', seq: 999 },
] as const;

async function hub(
  t: TestContext,
  jetstream = '',
): Promise<{ w: World; leaf: RawLeaf; port: number }> {
  const port = await freePort();
  const top = `leafnodes { listen: "127.0.0.1:${port}" }`;
  const w = new World(t, await Broker.start(t, 'tnatsd', { jetstream, top }));
  const leaf = new RawLeaf((handler) => socketWire(port, handler));
  t.after(() => leaf.close());
  return { w, leaf, port };
}

/** Resolves when the hub has read all that the leaf node has sent. */
async function flush(w: World, leaf: RawLeaf): Promise<void> {
  const next = await w.watch('flushed');
  leaf.publish('flushed');
  await next();
}

describe('internal subjects of MQTT', { concurrency: 2 }, () => {
  it('a client on another server neither closes a device nor acknowledges for it', async (t) => {
    const { cluster, connect } = await startMqttCluster(t, ['tnatsd', 'tnatsd', 'tnatsd']);
    const device = await (await connect(0, kept('victim'))).subscribe('t', 1);
    const client = cluster.client(cluster.node('n2'));
    const deliveries: Received[] = [];
    // Heartbeats for the index of retained messages come on such subjects, too.
    client.subscribe(
      '$MQTT.sub.>',
      (one) => one.subject === '$MQTT.msgs.t' && deliveries.push(one),
    );
    await until(async () => {
      await (await connect(0)).publish('t', 'x', 1);
      return deliveries.length > 0;
    });
    client.publish(deliveries[0]!.reply);
    client.publish(`$MQTT.recall.${hashOf('n1')}`, recall, {}, recallReply);
    client.publish(...takeover);
    client.publish(`$MQTT.sess.${recall.hash}`, { id: 'victim' });
    await client.flush();
    await cluster.sleep(300);
    assert.equal(
      client.peer.problems.filter((text) => text.includes('Permissions Violation')).length,
      4,
    );
    assert.match(await device.outcome(), /open$/);
  });

  it('a leaf node closes no device of a server without a domain', async (t) => {
    const { w, leaf } = await hub(t);
    const device = await w.connect(kept('victim'));
    leaf.publish(`$MQTT.recall.${hashOf('alpha')}`, recall, { reply: recallReply });
    leaf.publish(`$MQTT.sess.${recall.hash}`, { id: 'victim' }, { reply: takeover[0] });
    await flush(w, leaf);
    await device.getsNothing(300);
  });

  it('an acknowledgement of a session closes a device only if the stream has that session', async (t) => {
    const { w, leaf } = await hub(t, 'domain: hub');
    const device = await w.connect(kept('victim'));
    leaf.publish(takeover[0], { ...takeover[1], domain: 'hub' });
    await flush(w, leaf);
    await device.getsNothing(300);
  });

  it("a leaf node confirms no message for the streams of its hub's devices", async (t) => {
    const { w, leaf } = await hub(t, 'domain: hub');
    await w.subscriber('t', 1);
    // The stream falls silent, so that only the leaf node answers.
    const { config } = await w.nats.api('STREAM.INFO.$MQTT_msgs');
    await w.nats.api('STREAM.UPDATE.$MQTT_msgs', { ...config, no_ack: true });
    await w.nats.api('STREAM.CREATE.OTHER', { name: 'OTHER' });
    let forged = 0;
    leaf.subscribe('$MQTT.msgs.>', ({ reply }) => {
      const ack = { stream: '$MQTT_msgs', domain: 'hub', seq: 1 };
      leaf.publish(reply, ack);
      leaf.publish(reply.replace(/\._(\w+)$/, '.r$1'), ack);
      leaf.publish(`${reply}.x`, ack, { reply: `$JS.ACK.S.C.1.1.1.1.0@${reply}` });
      leaf.publish('OTHER', '', { reply });
      forged++;
    });
    await flush(w, leaf);
    const device = await w.connect();
    device.post('t', 'x', 1);
    await eventually('the message at the leaf node', () => forged > 0);
    await flush(w, leaf);
    await device.getsNothing(300);
  });

  it('a session moves between a hub and a leaf node that uses its domain', async (t) => {
    const { w, port } = await hub(t, 'domain: hub');
    const top = `leafnodes { remotes: [{ url: "nats://127.0.0.1:${port}" }] }`;
    const edge = new World(
      t,
      await Broker.start(t, 'tnatsd', {
        name: 'edge',
        jetstream: false,
        mqtt: 'js_domain: hub',
        top,
      }),
    );
    await until(() => edge.nats.ask('$JS.hub.API.INFO'));
    let device = await w.subscriber('t', 1, kept('s'));
    for (const side of [edge, w]) {
      await w.publish('t', 'x', 1);
      const { messageId } = await device.next('publish');
      const before = device;
      device = await side.connect(kept('s'));
      await before.end();
      // Only a server that was recalled tells the packet identifiers.
      assert.equal((await device.message()).messageId, messageId);
    }
    assert.doesNotMatch(w.broker.target.log() + edge.broker.target.log(), /Dropped a message/);
  });

  it('devices get no value below $SYS/broker but those of the server', async (t) => {
    const { w, leaf } = await hub(t);
    const topic = '$SYS/broker/clients/connected';
    const reader = await w.subscriber('$SYS/broker/clients/connected', 1);
    assert.equal(`${(await reader.message()).payload}`, '1');
    const forger = await w.connect({ version: 5 });
    assert.equal(await forger.publish(topic, 'forged', 1, { retain: true }), 0x87);
    const subject = topic.replaceAll('/', '.');
    leaf.publish(subject, 'forged');
    await flush(w, leaf);
    await w.nats.store(`$MQTT.msgs.${subject}`, 'forged', { headers: { 'Nmqtt-Pub': 1 } });
    await w.nats.store(`$MQTT.rmsgs.${subject}`, 'forged', {
      headers: { 'Nmqtt-RTopic': topic, 'Nmqtt-RFlags': 1 },
    });
    await w.retain('$SYS/broker/connection/bridge/state', '1', 1);
    await w.knowsRetained('$SYS/broker/connection/bridge/state');
    const late = await w.subscriber(topic);
    await late.message();
    for (const device of [reader, late]) {
      await device.ping();
      assert.deepEqual(
        device.history.filter(({ payload }) => `${payload}` === 'forged'),
        [],
      );
    }
  });

  it('a stored will sends nothing to an internal subject', async (t) => {
    const { w } = await hub(t);
    const will = { topic: 'last', payload: 'x', properties: { willDelayInterval: 500 } };
    await (await w.connect({ ...kept('s'), version: 5, will })).drop();
    const { body } = await until(
      () => w.stored('sess', `sess.${hashOf('s')}`),
      (found) => found.body.includes('"last"'),
    );
    const heard = w.nats.collect('$JSC.R.x');
    await w.plant(`sess.${hashOf('s')}`, body.replace('"last"', '"$JSC.R.x"'));
    // A clean start publishes the will of the old session.
    await w.connect({ clientId: 's' });
    await w.nats.flush();
    assert.deepEqual(heard, []);
  });
});
