/** Permissions of devices, and the subjects below `$MQTT.`. */

import assert from 'node:assert/strict';
import { everyQos, hashOf, kept } from './harness/packets.ts';
import { scenarios, userLine } from './harness/scenarios.ts';
import { as, World } from './harness/world.ts';

const users = (...lines: string[]) => ({
  logins: `authorization { users: [${userLine('all')}, ${lines.join()}] }`,
});

scenarios('permissions', {}, (it) => {
  it('a forbidden message is acknowledged and dropped, also retained or as a will', {
    permissions: 'publish: ["ok.>"]',
  }, async (w) => {
    const watcher = await w.subscriber('#', 2);
    const device = await w.connect({
      ...w.limited,
      will: { topic: 'no/will', payload: 'x', qos: 1, retain: true },
    });
    for (const qos of everyQos) {
      await device.publish('no/a', 'x', qos, { retain: true });
      await device.publish('ok/a', 'x', qos);
      await watcher.gets(`ok/a=x q${qos}`);
    }
    await device.drop();
    await w.broker.logs(
      'Publish Violation - Subject "no.a"',
      'Publish Violation - Subject "no.will"',
    );
    await (await watcher.subscribe('no/#')).getsNothing();
  });

  it('a filter needs permission, a/# also for a, but the deliveries of QoS 1 and 2 need none', {
    permissions: 'subscribe: ["ok.>", "both", "both.>"]',
  }, async (w) => {
    const device = await w.connect(w.limited);
    assert.deepEqual(
      await device.trySubscribe(['no', 'ok/#', '#', 'ok/+', 'both/#'], 2),
      [0x80, 0x80, 0x80, 2, 2],
    );
    for (const topic of ['no', 'ok/a/b', 'ok/a'])
      for (const qos of [0, 2] as const) await w.publish(topic, 'x', qos);
    await device.getsOnly('ok/a=x q0', 'ok/a=x q2');
    await w.consumers(w.isOurs ? 1 : 3);
  });

  it('a deny rule for the delivery subjects leaves only QoS 0', {
    permissions: 'subscribe: { deny: "$MQTT.sub.>" }',
  }, async (w) => {
    assert.deepEqual(await (await w.subscriber('a', 0, w.limited)).trySubscribe(['b'], 1), [0x80]);
  });

  it('GHSA-7qmq-8cc4-hxwg: deny rules hold for retained and stored messages', {
    permissions: 'subscribe: { deny: ["t.secret", "*.hidden"] }',
  }, async (w) => {
    const topics = ['t/secret', 't/hidden', 't/open'];
    for (const topic of topics) await w.retain(topic, 'r', 1);
    const device = await w.subscriber('t/+', 2, w.limited);
    for (const topic of topics) for (const qos of everyQos) await w.publish(topic, 'x', qos);
    await device.getsOnly('t/open=r q1 retain', ...everyQos.map((qos) => `t/open=x q${qos}`));
    await w.holds('msgs', 0);
  });

  it('who resumes a session gets only what is allowed now', {
    server: users(userLine('less')),
  }, async (w) => {
    const [hello, all] = [{ ...kept('s'), ...as('less') }, await w.connect(as('all'))];
    const first = await (await w.subscriber('t/+', 1, hello)).subscribe('other', 1);
    const publishBoth = async () => {
      for (const topic of ['t/secret', 'other']) await all.publish(topic, 'x', 1);
    };
    await publishBoth();
    for (let i = 0; i < 2; i++) await first.next('publish');
    await first.leave();
    await publishBoth();
    await all.publish('t/open', 'x', 1);
    await w.broker.reload(
      users(userLine('less', 'permissions { subscribe: { allow: "t.*", deny: "t.secret" } }')),
    );
    await (await w.connect(hello)).getsOnly('t/open=x q1');
  });

  it.ours(
    'the session of another user is refused to a user who may not read all of it',
    { permissions: 'subscribe: { allow: "t.*", deny: "t.secret" }' },
    async (w) => {
      await (await w.subscriber('t/+', 1, kept('s'))).leave();
      await w.publish('t/secret', 'x', 1);
      for (const hello of [kept('s'), { clientId: 's' }])
        assert.equal(await w.verdict({ ...hello, ...w.limited }), 'connack 0x05, closed');
      await w.broker.logs('the session of client ID "s" belongs to a user with other permissions');
      await (await w.connect(kept('s'))).getsOnly('t/secret=x q1');
    },
  );

  it.ours(
    'what a member of a shared subscription may not read goes to one who may, else nowhere',
    { permissions: 'subscribe: { deny: "t.secret" }' },
    async (w) => {
      const limited = await w.subscriber('$share/g/t/+', 1, w.limited);
      await w.publish('t/secret', 'for nobody', 1);
      await w.holds('msgs', 0);
      await limited.leave();
      const [texts, hello] = [[...'abcdefghijkl'], kept('reader')];
      const reader = await w.subscriber('$share/g/t/+', 1, hello);
      const other = await w.subscriber('$share/g/t/+', 1, w.limited);
      for (const text of texts) await w.publish('t/secret', text, 1);
      await reader.getsOnly(...texts.map((text) => `t/secret=${text} q1`));
      await reader.leave();
      await w.publish('t/secret', 'later', 1);
      await other.getsNothing();
      await (await w.connect(hello)).gets('t/secret=later q1');
    },
  );

  it('GHSA-4g68-3pwx-5vfj: no filter reaches the subjects of the server', async (w) => {
    const device = await w.connect();
    assert.deepEqual(
      await device.trySubscribe([
        '$MQTT/#',
        '$MQTT/sub/+',
        '$MQTT/JSA/#',
        '$MQTT/deliver/pubrel/+',
      ]),
      [0x80, 0x80, 0x80, 0x80],
    );
    await device.trySubscribe(['+/sess/#', '*/msgs/>', '+/JSA/#', '+/sub/+']);
    const other = await w.subscriber('t', 2);
    await other.publish('t', 'x', 2);
    await other.message();
    await device.getsNothing();
  });

  it('CVE-2026-33217: permissions hold below $MQTT. too', {
    permissions: 'publish: ["ok"], subscribe: ["ok", "_INBOX.>"]',
  }, async (w) => {
    const watcher = await w.subscriber('t', 1);
    await (await w.connect(w.limited)).publish('$MQTT/msgs/t', 'x', 1);
    const client = w.natsAs(w.limited.username!);
    client.peer.publish('$MQTT.msgs.t', '', 'x', 'Nmqtt-Pub:1\r\n');
    client.publish('$MQTT.JSA.other.SP.hash.x');
    for (const subject of ['$MQTT.sub.>', '$MQTT.deliver.pubrel.*']) client.collect(subject);
    await client.flush();
    assert.equal(
      client.peer.problems.filter((text) => text.includes('Permissions Violation')).length,
      4,
    );
    await watcher.getsNothing();
  });

  it.ours('no device publishes below $MQTT/, whatever it may do', async (w) => {
    const watcher = await w.subscriber('t', 1);
    const heard = w.nats.collect('$MQTT.msgs.>');
    await w.nats.flush();
    const device = await w.connect({ will: { topic: '$MQTT/msgs/will', payload: 'x', qos: 1 } });
    for (const qos of everyQos) await device.publish('$MQTT/msgs/t', 'x', qos, { retain: true });
    assert.equal(await (await w.connect({ version: 5 })).publish('$MQTT/msgs/t', 'x', 1), 0x87);
    await device.drop();
    await w.broker.logs('Publish Violation - Subject "$MQTT.msgs.will"');
    await watcher.getsNothing();
    await w.holds('rmsgs', 0);
    assert.deepEqual(heard, []);
  });

  it.ours(
    'CVE-2026-33215: a client cannot evict a device by a forged acknowledgement',
    async (w) => {
      const device = await w.connect(kept('victim'));
      w.nats.publish(`$MQTT.JSA.${hashOf('other')}.SP.${hashOf('victim')}.x`, {
        stream: '$MQTT_sess',
        seq: 999,
      });
      await w.nats.flush();
      await device.getsNothing(300);
    },
  );

  it('a reload applies to devices, their wills and their retained messages', {
    server: users(userLine('less'), userLine('gone')),
  }, async (w) => {
    const less = await w.connect({ ...as('less'), will: { topic: 'r/no', payload: 'will' } });
    const [gone, all] = [await w.connect(as('gone')), await w.connect(as('all'))];
    await less.trySubscribe(['s/+'], 1);
    for (const topic of ['r/ok', 'r/no']) await less.publish(topic, 'x', 1, { retain: true });
    await gone.publish('r/gone', 'x', 1, { retain: true });
    await w.broker.reload(
      users(userLine('less', 'permissions { publish: "r.ok", subscribe: { deny: "s.no" } }')),
    );
    assert.equal(await gone.end(), 'closed');
    for (const topic of ['s/no', 's/ok'])
      for (const qos of [0, 1] as const) await all.publish(topic, 'x', qos);
    await less.getsOnly('s/ok=x q0', 's/ok=x q1');
    await new World(w.t, w.broker, 4, 'all').holds('rmsgs', 1);
    await all.subscribe('r/+');
    await less.drop();
    await all.getsOnly('r/ok=x q0 retain');
  });
});
