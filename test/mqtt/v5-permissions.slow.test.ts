/** What MQTT 5 adds gives a device nothing that its permissions do not, and a stranger nothing to keep the server busy with. */
import assert from 'node:assert/strict';
import { everyQos, type Hello } from './harness/packets.ts';
import { eachEnds, scenarios, userLine } from './harness/scenarios.ts';
import { as, headerLines, type World } from './harness/world.ts';

const answerTo = (responseTopic: string) => ({ properties: { responseTopic } });
const sensor = 'publish: "sensors.>", subscribe: ["sensors.>", "cmd.>", "_INBOX.>"]';

async function archive(w: World): Promise<(count: number) => Promise<void>> {
  await w.nats.api('STREAM.CREATE.S', { name: 'S', subjects: ['sensors.>'] });
  // The stream acknowledges in order: behind this one nothing comes any more.
  return async (count) => assert.equal(await w.nats.store('sensors.last'), count + 1);
}

const userProperties = (count: number, value = '') => ({
  userProperties: { k: Array<string>(count).fill(value) },
});

scenarios('MQTT 5 and permissions', { versions: [5] }, (it) => {
  for (const permissions of [
    'publish: { deny: "secret.>" }, subscribe: { deny: "secret.>" }',
    'subscribe: { deny: "secret.>" }',
    'publish: ">", subscribe: "mine"',
    'publish: "*.API.>"',
  ]) {
    it.ours(`the API is closed to a device with ${permissions}`, { permissions }, async (w) => {
      await w.nats.api('STREAM.CREATE.S', {
        name: 'S',
        subjects: ['secret.>'],
        allow_direct: true,
      });
      await w.retain('secret/pin', '1234', 1);
      const device = await w.subscriber('mine', 0, w.limited);
      const requests = {
        '$JS/API/STREAM/MSG/GET/$MQTT_rmsgs': '{"last_by_subj":"$MQTT.rmsgs.secret.pin"}',
        '$JS/API/STREAM/MSG/GET/S': '{"seq":1}',
        '$JS/API/DIRECT/GET/S': '{"seq":1}',
        '$JS/API/CONSUMER/CREATE/S': '{"stream_name":"S","config":{"deliver_subject":"mine"}}',
        '$SYS/REQ/ACCOUNT/PING/CONNZ': '',
      };
      for (const [topic, body] of Object.entries(requests)) {
        assert.equal(await device.publish(topic, body, 1, answerTo('mine')), 0x87, topic);
      }
      await device.getsNothing();
    });
  }

  it.ours(
    'a device uses the API as far as its permissions name it, but not for the streams of MQTT',
    { permissions: 'publish: "$JS.API.STREAM.INFO.*"' },
    async (w) => {
      await archive(w);
      for (const hello of [w.limited, {}]) {
        const device = await w.subscriber('mine', 0, hello);
        const ask = (name: string) =>
          device.publish(`$JS/API/STREAM/INFO/${name}`, '', 1, answerTo('mine'));
        assert.equal(await ask('S'), 0);
        assert.match(`${(await device.message()).payload}`, /"name":"S"/);
        assert.equal(await ask('$MQTT_sess'), 0x87);
        await device.leave();
      }
    },
  );

  it.ours(
    'a stream acknowledges on a response topic only where the device may publish, or in its inbox',
    { permissions: sensor },
    async (w) => {
      const hasStored = await archive(w);
      const heard = w.nats.collect('*.door');
      await w.nats.flush();
      const device = await w.connect(w.limited);
      for (const qos of everyQos) {
        for (const first of ['cmd', 'other', '_INBOX']) {
          await device.publish('sensors/1', 'x', qos, answerTo(`${first}/door`));
        }
      }
      await hasStored(9);
      assert.deepEqual(
        heard.map(({ subject }) => subject),
        Array(3).fill('_INBOX.door'),
      );
    },
  );

  const logins = `accounts {
    A { jetstream: enabled, users: [${userLine('a')}], exports: [{ service: "sensors.>" }] }
    B { jetstream: enabled, users: [${userLine('b')}, ${userLine('sensor', `permissions { ${sensor} }`)}]
        imports: [{ service: { account: A, subject: "sensors.>" } }] }
  }`;
  it.ours('nor does a stream behind an import', { server: { logins } }, async (w) => {
    const [exporter, importer] = [w.natsAs('a'), w.natsAs('b')];
    await exporter.api('STREAM.CREATE.S', { name: 'S', subjects: ['sensors.>'] });
    const heard = importer.collect('*.door');
    await importer.flush();
    const device = await w.connect(as('sensor'));
    for (const first of ['cmd', '_INBOX'])
      await device.publish('sensors/1', 'x', 0, answerTo(`${first}/door`));
    assert.equal(await importer.store('sensors.last'), 3);
    assert.deepEqual(
      heard.map(({ subject }) => subject),
      ['_INBOX.door'],
    );
  });

  it.ours('nor on that of a will', { permissions: sensor }, async (w) => {
    const hasStored = await archive(w);
    const heard = w.nats.collect('cmd.door');
    await w.nats.flush();
    const watcher = await w.subscriber('sensors/gone');
    for (const willDelayInterval of [0, 1]) {
      const properties = { responseTopic: 'cmd/door', willDelayInterval };
      const will = { topic: 'sensors/gone', payload: 'x', properties };
      await (
        await w.connect({ ...w.limited, will, properties: { sessionExpiryInterval: 9 } })
      ).drop();
      assert.equal((await watcher.message()).properties.responseTopic, 'cmd/door');
    }
    await hasStored(2);
    assert.deepEqual(heard, []);
  });

  it.ours(
    'NATS clients get a reply subject only if the device may listen there, devices always get the topic',
    { permissions: sensor },
    async (w) => {
      const next = await w.watch('sensors.1');
      const others = [await w.subscriber('sensors/1', 0), await w.subscriber('sensors/1', 2)];
      const device = await w.connect(w.limited);
      const replies = { 'cmd/1': 'cmd.1', 'other/1': '', '$JS/API/STREAM/PURGE/S': '' };
      for (const qos of everyQos) {
        for (const [topic, reply] of Object.entries(replies)) {
          await device.publish('sensors/1', 'x', qos, answerTo(topic));
          assert.equal((await next()).reply, reply);
          for (const other of others) {
            assert.deepEqual((await other.message()).properties, { responseTopic: topic });
          }
        }
      }
    },
  );

  it.ours(
    'a client that stores a request with all its headers is acknowledged',
    { permissions: 'publish: ask, subscribe: mine' },
    async (w) => {
      await archive(w);
      const next = await w.watch('ask');
      await (await w.connect(w.limited)).publish('ask', 'x', 0, answerTo('mine'));
      const headers = Object.fromEntries(
        headerLines((await next()).header).map((one) => one.split(':')),
      );
      assert.equal(headers['Nats-Mqtt-No-Ack'], 'mine');
      assert.equal(await w.nats.store('sensors.copy', 'x', { headers }), 1);
    },
  );

  it.ours('before the login a packet has 256 user properties at most, later 16,384', async (w) => {
    const withWill = (count: number): Hello => ({
      will: { topic: 'w', payload: '', properties: userProperties(count) },
    });
    assert.equal(await w.verdict(withWill(256)), 'connack, open');
    await eachEnds(
      'connack 0x97, closed',
      { will: withWill(257), connect: { properties: userProperties(257) } },
      (hello) => w.verdict({ ...hello, ...as('nobody') }),
    );
    const device = await w.connect();
    device.post('t', 'x', 0, { properties: userProperties(16_384) });
    assert.equal(await device.outcome(), 'open');
    device.post('t', 'x', 0, { properties: userProperties(16_385) });
    assert.equal(await device.outcome(), 'disconnect 0x97, closed');
  });

  const small = { account: 'jetstream: enabled, limits: { max_payload: 1000 }' };
  it.ours(
    'a will with its headers has to fit max_payload, which only a user learns',
    small,
    async (w) => {
      const will = (payload: number, value = '') => ({
        will: { topic: 'w', payload: 'x'.repeat(payload), properties: userProperties(1, value) },
      });
      assert.equal(await w.verdict(will(900)), 'connack, open');
      // Each line feed takes three bytes in a header.
      const large = { payload: will(1000), header: will(0, '\n'.repeat(400)) };
      await eachEnds('connack 0x95, closed', large, (hello) => w.verdict(hello));
      await eachEnds('connack 0x86, closed', large, (hello) =>
        w.verdict({ ...hello, ...as('nobody') }),
      );
      const old = { version: 4, will: { topic: 'w', payload: 'x'.repeat(1000) } } as const;
      assert.equal(await w.verdict(old), 'closed');
    },
  );
});
