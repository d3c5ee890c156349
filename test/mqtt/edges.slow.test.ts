/** Large backlogs, crashes, streams that go away, and what only tnatsd offers to devices. */

import assert from 'node:assert/strict';
import { freePort } from '../free-port.ts';
import { eventually, patienceMs, until } from '../patience.ts';
import type { Json } from '../replication/harness/js-client.ts';
import { Broker } from './harness/broker.ts';
import type { Device } from './harness/device.ts';
import { type Hello, hashOf, kept, lineOf, raw } from './harness/packets.ts';
import { scenarios, userLine } from './harness/scenarios.ts';
import { as, World } from './harness/world.ts';

const importing = `accounts {
  A { jetstream: enabled, users: [${userLine('a')}], exports: [{ stream: t }] }
  B { jetstream: enabled, users: [${userLine('b')}], imports: [{ stream: { account: A, subject: t } }] }
}`;
const leafnodes = 'leafnodes { listen: "127.0.0.1:-1" }';
/** A delete waits for several syncs, on a disk that the scenarios beside it fill with megabytes. */
const patiently = { timeoutMs: patienceMs };

scenarios('edges', {}, (it) => {
  it.ours(
    'max_keep_alive is the longest keep-alive of MQTT 5',
    { server: { mqtt: 'max_keep_alive: "1s"' } },
    async (w) => {
      const old = await w.connect();
      const devices = await Promise.all(
        [0, 1, 600].map((keepalive) => w.connect({ version: 5, keepalive })),
      );
      assert.deepEqual(
        devices.map(({ connack }) => connack.properties.serverKeepAlive),
        [1, undefined, 1],
      );
      for (const device of devices) assert.equal(await device.end(), 'disconnect 0x8d, closed');
      await old.ping();
    },
  );

  it.ours(
    'a session goes on after consumer_inactive_threshold has removed its consumers',
    { server: { mqtt: 'consumer_inactive_threshold: "1s"' } },
    async (w) => {
      await (await w.subscriber('t', 2, kept('s'))).leave();
      await Promise.all([w.consumers(0), w.consumers(0, 'out')]);
      const device = await w.connect(kept('s'));
      await device.publish('t', 'x', 2);
      await device.gets('t=x q2');
    },
  );

  it.ours(
    'after a crash a QoS 2 message has the same identifier, and clean sessions are gone',
    { server: {} },
    async (w) => {
      await w.subscriber('t', 1);
      const first = await w.subscriber('t', 2, kept('s'));
      for (const text of ['done', 'open']) await w.publish('t', text, 2);
      await first.gets('t=done q2');
      const { messageId } = await first.next('publish');
      await w.broker.restart('SIGKILL');
      const again = await (await w.connect(kept('s'))).next('publish');
      assert.deepEqual([`${again.payload}`, again.messageId], ['open', messageId]);
      await Promise.all([w.consumers(1), w.holds('sess', 1)]);
    },
  );

  it.ours('streams that were deleted are made again', async (w) => {
    const first = await w.subscriber('t', 2, kept('s'));
    await first.publish('r/old', 'x', 1, { retain: true });
    await first.leave();
    for (const name of (await w.nats.api('STREAM.NAMES', '', patiently)).streams)
      await w.nats.api(`STREAM.DELETE.${name}`, '', patiently);
    await w.retain('r/new', 'x', 2);
    await (await w.subscriber('r/+', 2, kept('s'))).getsOnly('r/new=x q2 retain');
  });

  it.ours(
    'after a consumer or stream was deleted under load, a reconnect mends the session',
    async (w) => {
      await (await w.subscriber('t', 2, kept('s'))).leave();
      for (const stream of ['', 'msgs', 'qos2in', 'out']) {
        const [{ name }] = await w.consumers(1);
        const [first, publisher] = [await w.connect(kept('s')), await w.connect()];
        for (let i = 0; i < 50; i++) publisher.post('t', 'load', i % 2 ? 1 : 2);
        await w.nats.api(
          stream ? `STREAM.DELETE.$MQTT_${stream}` : `CONSUMER.DELETE.$MQTT_msgs.${name}`,
          '',
          patiently,
        );
        await Promise.all([first.drop(), publisher.drop()]);
        const second = await w.connect(kept('s'));
        await eventually(`a message without ${stream}`, () =>
          w.publish('t', `after ${stream}`, 2).catch(() => false),
        );
        await until(
          () => second.message(),
          ({ payload }) => `${payload}` === `after ${stream}`,
        );
        await second.leave();
      }
    },
  );

  it.ours(
    'any client id is taken, and the QoS 2 messages of each are kept apart',
    { server: { top: leafnodes } },
    async (w) => {
      const ids = ['a b', 'a.b', 'a', '*', '>', 'a\r\nPING', 'x'.repeat(60_000)];
      const watcher = await w.subscriber('t', 2);
      for (const [i, id] of ids.entries()) {
        const device = await w.connect(kept(id));
        device.post('t', `${i}`, 2);
        await device.next('pubrec');
        await device.drop();
      }
      for (const [i, id] of ids.entries()) {
        const device = await w.connect({ ...kept(id), version: 5 });
        await device.release(1);
        await watcher.gets(`t=${i} q2`);
        await device.leave();
        await w.connect({ clientId: id, version: 5 });
      }
    },
  );

  it.ours('a backlog of many megabytes arrives in order, stored or retained', async (w) => {
    const slow: Hello = { version: 5, properties: { receiveMaximum: 1 } };
    const device = await w.subscriber('t/+', 2, slow);
    const names = [...'abcdefghijkl'];
    for (const name of names)
      await w.publish(`t/${name}`, name.repeat(600_000), 1, { retain: true });
    const intact = async (one: Device) =>
      (await one.messages(names.length)).map(
        ({ topic, payload }) => payload.equals(Buffer.alloc(600_000, topic[2])) && topic[2],
      );
    assert.deepEqual(await intact(device), names);
    assert.deepEqual((await intact(await w.subscriber('t/+', 1, slow))).sort(), names);
  });

  it.ours('a clean start forgets QoS 2 messages that were not released', async (w) => {
    const watcher = await w.subscriber('t');
    for (const hello of [kept('lasting'), { clientId: 'clean' }]) {
      const first = await w.connect(hello);
      first.post('t', 'old', 2);
      await first.next('pubrec');
      await first.drop();
      await (await w.connect({ ...hello, clean: true })).publish('t', 'new', 2);
      await watcher.gets('t=new q0');
    }
  });

  it.ours(
    'aliases to a client stay within its maximum, and none is set by a skipped message',
    async (w) => {
      const device = await w.subscriber('#', 1, {
        version: 5,
        properties: { topicAliasMaximum: 2, maximumPacketSize: 100 },
      });
      const known = new Map<number, string>();
      for (const [i, name] of [...'aabcabcc'].entries()) {
        for (const text of ['x'.repeat(100), 'x'])
          await w.publish(`sensors/${name}`, text, i % 2 ? 1 : 0);
        const {
          topic,
          properties: { topicAlias },
        } = await device.message();
        assert.ok([undefined, 1, 2].includes(topicAlias), `alias ${topicAlias}`);
        if (topic && topicAlias) known.set(topicAlias, topic);
        assert.equal(topic || known.get(topicAlias), `sensors/${name}`);
      }
    },
  );

  it.ours(
    'MQTT 5 finishes an exchange after UNSUBSCRIBE, and keeps to a smaller window after a reconnect',
    async (w) => {
      const first = await (await w.subscriber('u', 2, { ...kept('s'), version: 5 })).subscribe(
        't',
        1,
      );
      await w.publish('u', 'x', 2);

      const begun = await first.next('publish');
      await first.unsubscribe('u');
      await first.confirm(begun);
      assert.equal(lineOf(first.history.at(-1)!), 'pubrel');
      for (const text of 'ab') await w.publish('t', text, 1).then(() => first.next('publish'));
      await first.drop();
      const second = await w.connect({
        ...kept('s'),
        version: 5,
        properties: { receiveMaximum: 1 },
      });
      const one = await second.next('publish');
      await second.getsNothing();
      await second.ack('puback', one.messageId).gets('t=b q1 dup');
    },
  );

  it('what a device publishes just before it closes its socket arrives', async (w) => {
    const watcher = await w.subscriber('t', 1);
    const hello = w.hello({ will: { topic: 't', payload: 'will' } });
    w.dial()
      .send(hello, raw(0x30, 't', 0x61), raw(0xe0))
      .socket.end();
    await watcher.getsOnly('t=a q0');
    const device = await w.connect({ will: { topic: 't', payload: 'will' } });
    device.send(raw(0x82, 0, 1, 'other', 1), raw(0x30, 't', 0x62), raw(0xe0)).socket.end();
    await watcher.getsOnly('t=b q0');
  });

  it('an imported message with QoS 1 arrives with QoS 0', {
    server: { logins: importing },
  }, async (w) => {
    const importer = await w.subscriber('t', 1, as('b'));
    await (await w.connect(as('a'))).publish('t', 'x', 1);
    await importer.getsOnly(...(w.isOurs ? ['t=x q0'] : []));
  });

  it.ours(
    'with other servers, a topic has to fit their protocol lines',
    { server: { top: `${leafnodes}\nmax_control_line: 1000` } },
    async (w) => {
      const device = await w.connect({ version: 5 });
      const [longest, longer] = ['t'.repeat(4000), 't'.repeat(4001)];
      assert.deepEqual(
        [await device.publish(longest, '', 1), await device.publish(longer, '', 1)],
        [0, 0x90],
      );
      assert.deepEqual(await device.trySubscribe([longest, longer]), [0, 0x8f]);
    },
  );

  it('default_js_domain of an account goes before js_domain', {
    server: { logins: '', jetstream: 'domain: hub' },
  }, async (w) => {
    const address = `127.0.0.1:${await freePort()}`;
    w.broker.setup = { ...w.broker.setup, top: `leafnodes { listen: "${address}" }` };
    await w.broker.restart();
    const top = `leafnodes { remotes: [{ url: "nats://${address}" }] }\ndefault_js_domain { "$G": hub }`;
    const leaf = new World(
      w.t,
      await Broker.start(w.t, w.broker.kind, {
        name: 'leaf',
        jetstream: false,
        mqtt: 'js_domain: nowhere',
        top,
      }),
    );
    await until(() => leaf.nats.ask('$JS.hub.API.INFO'));
    const device = await leaf.connect(kept('s'));
    assert.equal(JSON.parse((await w.stored('sess', `sess.hub.${hashOf('s')}`)).body).id, 's');
    if (!w.isOurs) return;
    // In the domain of another server the filters of a session have 512 KiB.
    const filters = Array.from({ length: 33 }, (_, i) => `${i}`.padEnd(16_384 - 32, 'f'));
    assert.deepEqual(await device.trySubscribe(filters), [...Array(32).fill(0), 0x80]);
  });

  it('a message trace names the delivery to a device, and can leave it out', async (w) => {
    const [device, traces] = [await w.subscriber('t'), await w.watch('traces')];
    for (const only of ['true', 'false']) {
      w.nats.publish('t', only, {
        headers: { 'Nats-Trace-Dest': 'traces', 'Nats-Trace-Only': only },
      });
      const { events } = JSON.parse(`${(await traces()).payload}`);
      assert.deepEqual(
        events.map(({ type }: Json) => type),
        w.isOurs ? ['in', 'eg'] : ['in'],
      );
    }
    await device.getsOnly(...(w.isOurs ? [] : ['t=true q0']), 't=false q0');
  });
});
