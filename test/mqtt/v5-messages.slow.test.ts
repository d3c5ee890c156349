/** MQTT 5: properties of messages, options of subscriptions, and flow control. */

import assert from 'node:assert/strict';
import { pause } from '../patience.ts';
import { encodePart, everyQos, kept, lineOf, raw } from './harness/packets.ts';
import { eachEnds, scenarios } from './harness/scenarios.ts';

const properties = {
  payloadFormatIndicator: true,
  contentType: 'text/é',
  responseTopic: 'answer/a.b//',
  correlationData: Buffer.of(0, 13, 10, 255),
  userProperties: { a: ['1', '2'], B: 'é' },
};
const expiring = (messageExpiryInterval: number) => ({
  retain: true,
  properties: { messageExpiryInterval },
});
const reserved = { properties: { responseTopic: '_GR_/x' } };
const aliased = (topicAlias: number) => ({ properties: { topicAlias } });

scenarios('MQTT 5 messages', { versions: [5] }, (it) => {
  it('an expired message is not sent, another with the time that remains', async (w) => {
    await (await w.subscriber('t/+', 2, kept('s'))).leave();
    for (const qos of [1, 2] as const) await w.publish(`t/${qos}`, 'x', qos, expiring(1));
    await w.publish('t/long', 'x', 1, expiring(100));
    await pause(2100);
    for (const device of [await w.connect(kept('s')), await w.subscriber('t/+')]) {
      const { topic, properties } = await device.message();
      assert.match(`${topic} ${properties.messageExpiryInterval}`, /^t\/long ([6-8]\d|9[0-8])$/);
      await device.getsNothing();
    }
    if (w.isOurs) await w.holds('msgs', 0);
  });

  it('properties arrive unchanged: at each QoS, retained, and in a will', async (w) => {
    const devices = [await w.subscriber('t', 0), await w.subscriber('t', 2)];
    const old = await w.subscriber('t', 2, { version: 4 });
    for (const qos of everyQos) {
      await w.publish('t', 'x', qos, { properties, retain: true });
      await (await w.connect({ will: { topic: 't', payload: 'x', qos, properties } })).drop();
      for (const device of devices)
        for (const message of await device.messages(2))
          assert.deepEqual(message.properties, properties);
      await old.gets(`t=x q${qos}`, `t=x q${qos}`);
      assert.deepEqual((await (await w.subscriber('t', 1)).message()).properties, properties);
    }
    await old.publish('t', 'plain', 1);
    assert.deepEqual((await devices[1]!.message()).properties, {});
  });

  it('user properties keep their order, whatever their names and values are', async (w) => {
    const pairs = [
      ['b', '1'],
      ['a b', 'x=%41'],
      ['a', ' padded '],
      ['b', '2'],
      ['', ''],
      ['e', ''],
      ['Nats-Msg-Id', 'same'],
      ['Content-Type', 'own'],
      ['k:=', ':'],
      ['\xc3\xa9', 'v'],
      ['__proto__', 'v'],
      ['Nmqtt-User', 'x=y'],
    ];
    // mosquitto refuses control characters.
    if (w.isOurs) pairs.push(['line', 'a\r\n\r\nb']);
    const block = encodePart(pairs.flatMap((pair) => [0x26, ...pair]));
    const device = await w.subscriber('t', 1);
    for (const packet of [
      raw(0x30, 't', block),
      raw(0x32, 't', 0, 1, block),
      raw(0x32, 't', 0, 2, block),
    ]) {
      assert.equal(
        (await device.send(packet).message()).bytes.toString('latin1').slice(-block.length),
        block.toString('latin1'),
      );
    }
  });

  it.ours('so do odd content types, empty correlation data and the longest expiry', async (w) => {
    const device = await w.subscriber('t', 1);
    for (const contentType of ['', ' a ', 'a\r\nNats-Rollup: all']) {
      for (const qos of [0, 1] as const) {
        await w.publish('t', 'x', qos, {
          properties: {
            contentType,
            correlationData: Buffer.of(),
            messageExpiryInterval: 0xffffffff,
          },
        });
        const { messageExpiryInterval, ...rest } = (await device.message()).properties;
        assert.deepEqual(rest, { contentType, correlationData: Buffer.of() });
        assert.ok(messageExpiryInterval > 0xffffff00, `${messageExpiryInterval}`);
      }
    }
  });

  it('a topic alias can be set, used and changed, and is not passed on', async (w) => {
    const watcher = await w.subscriber('+', 2);
    for (const qos of everyQos) {
      for (const [topic, alias] of [
        ['a', 1],
        ['b', 10],
        ['', 1],
        ['c', 1],
        ['', 10],
        ['', 1],
      ] as const)
        await w.publish(topic, '', qos, aliased(alias));
      assert.deepEqual(
        (await watcher.messages(6)).map(({ topic, properties }) => [topic, properties]),
        [...'abacbc'].map((topic) => [topic, {}]),
      );
    }
  });

  it('an alias that is 0, too high, or of an earlier connection ends the connection', async (w) => {
    const first = await w.connect(kept('s'));
    await first.publish('t', '', 0, aliased(1));
    await first.leave();
    assert.match(
      await (await w.connect(kept('s'))).send(raw(0x30, '', [0x23, 0, 1])).end(),
      /^disconnect 0x(82|94), closed$/,
    );
    await eachEnds(
      w.isOurs ? 'disconnect 0x94, closed' : /^disconnect/,
      { 0: 0, high: first.connack.properties.topicAliasMaximum + 1 },
      async (alias) =>
        (await w.connect()).send(raw(0x30, 't', [0x23, alias >> 8, alias & 255])).end(),
    );
  });

  it('messages name the identifiers of their subscriptions, until these are replaced', async (w) => {
    await w.retain('t', 'r');
    const device = await w.connect();
    const nextIds = async (): Promise<number[]> =>
      [(await device.message()).properties.subscriptionIdentifier].flat();
    for (const [filter, id] of [
      ['t', 1],
      ['t/#', 268_435_455],
    ] as const) {
      await device.subscribe(filter, 2, {}, { subscriptionIdentifier: id });
      assert.deepEqual(await nextIds(), [id]);
    }
    for (const qos of everyQos) {
      await w.publish('t', 'x', qos);
      const ids = await nextIds();
      if (ids.length === 1) ids.push(...(await nextIds()));
      assert.deepEqual(ids.sort(), [1, 268_435_455]);
    }
    await device.subscribe('t/#', 2, { rh: 2 });
    await w.publish('t/a', 'x', 1);
    assert.deepEqual(await nextIds(), [undefined]);
  });

  it('No Local keeps only its own messages from a client', async (w) => {
    for (const most of [0, 2] as const) {
      const device = await (await w.connect()).subscribe('t/#', most, { nl: true });
      for (const qos of everyQos) {
        await device.publish('t', 'own', qos);
        await w.publish('t', 'other', qos);
        await device.gets(`t=other q${Math.min(qos, most)}`);
      }
    }
    if (w.isOurs) await w.holds('msgs', 0);
  });

  it('Retain As Published keeps the flag, from publishers of both versions', async (w) => {
    const devices = await Promise.all(
      everyQos.map(async (qos) => (await w.connect()).subscribe('t', qos, { rap: true })),
    );
    for (const publisher of [await w.connect(), await w.connect({ version: 4 })]) {
      for (const qos of everyQos) {
        for (const retain of [true, false]) {
          await publisher.publish('t', 'x', qos, { retain });
          for (const device of devices)
            assert.equal(
              (await device.message()).retain,
              retain,
              `level ${publisher.version}, QoS ${qos}`,
            );
        }
      }
    }
  });

  it('Retain Handling: always, for a new subscription, or never', async (w) => {
    await w.retain('t', 'x');
    for (const rh of [0, 1, 2]) {
      const device = await w.connect();
      for (let i = 0; i < 2; i++) await device.subscribe('t', 1, { rh });
      await device.getsOnly(...Array(2 - rh).fill('t=x q0 retain'));
    }
  });

  it('the receive maximum of a client holds messages back, in order, but not QoS 0', async (w) => {
    const device = await w.subscriber('t', 1, { properties: { receiveMaximum: 2 } });
    for (const text of '12345') await w.publish('t', text, 1);
    const [first] = [await device.next(), await device.next()];
    if (w.isOurs) await w.publish('t', 'free').then(() => device.gets('t=free q0'));
    await device.getsNothing();
    await device.ack('puback', first.messageId, 0x80).gets('t=3 q1', 't=4 q1', 't=5 q1');
  });

  it.ours('it counts retained messages, and QoS 2 until PUBCOMP', async (w) => {
    for (const topic of 'abc') await w.retain(topic, 'x', 2);
    const device = await w.subscriber('+', 2, { properties: { receiveMaximum: 1 } });
    await w.publish('d', 'x', 2);
    for (const isRetained of [true, true, true, false]) {
      const { messageId, qos, retain } = await device.next();
      assert.deepEqual([qos, retain], [2, isRetained]);
      await device.ack('pubrec', messageId).next('pubrel');
      await device.getsNothing();
      device.ack('pubcomp', messageId);
    }
  });

  it('a PUBREC that refuses ends the exchange', async (w) => {
    // mosquitto does not give the place in the window back.
    const device = await w.subscriber('t', 2, { properties: { receiveMaximum: w.isOurs ? 1 : 2 } });
    await w.publish('t', '1', 2);
    await device.ack('pubrec', (await device.next()).messageId, 0x80).ping();
    await w.publish('t', '2', 2);
    await device.getsOnly('t=2 q2');
    if (w.isOurs) await w.holds('msgs', 0);
  });

  it('messages beyond the maximum packet size of a client are skipped', async (w) => {
    await w.retain('t', 'x'.repeat(100), 1);
    const device = await w.subscriber('t', 2, { properties: { maximumPacketSize: 100 } });
    for (const qos of everyQos) {
      const fitting = qos === 0 ? 94 : 92;
      // mosquitto does not count the first byte.
      for (const size of [fitting + (w.isOurs ? 1 : 2), fitting])
        await w.publish('t', 'x'.repeat(size), qos);
      assert.equal((await device.message()).bytes.length, 100);
    }
    if (w.isOurs) await w.holds('msgs', 0);
  });

  it.ours('unknown identifiers get 0x92, success the short form', async (w) => {
    const device = await w.subscriber('other', 2);
    assert.equal((await device.release(5)).code, 0x92);
    assert.equal(lineOf(await device.ack('pubrec', 6).next()), 'pubrel 0x92');
    for (const qos of [1, 2] as const) await device.publish('t', 'x', qos, { messageId: 9 });
    assert.deepEqual(
      device.history.slice(-3).map(({ bytes }) => bytes.toString('hex')),
      ['40020009', '50020009', '70020009'],
    );
  });

  const narrow = {
    permissions: 'publish: { deny: "no" }, subscribe: { deny: "no" }',
    account: 'jetstream { max_file: 20000, max_consumers: 1 }',
  };

  it.ours(
    'refused messages and filters have codes, and no texts if none are wanted',
    narrow,
    async (w) => {
      const device = await w.connect({
        ...w.limited,
        properties: { requestProblemInformation: false },
      });
      assert.deepEqual(
        await device.trySubscribe(
          ['no', '$share/g/no', 'a/#/b', 'a#', 'a+/b', 'ok', '$share/g/more'],
          1,
        ),
        [0x87, 0x87, 0x8f, 0x8f, 0x8f, 1, 0x97],
      );
      for (const qos of [1, 2] as const) {
        const codes = [
          await device.publish('no', 'x', qos),
          await device.publish('ok', 'x', qos, reserved),
          await device.publish('ok', 'x'.repeat(30_000), qos),
        ];
        assert.deepEqual(codes, [0x87, 0x90, 0x97]);
      }
      assert.equal(
        await device.publish('ok', Buffer.of(0xff), 1, {
          properties: { payloadFormatIndicator: true },
        }),
        0x99,
      );
      await device.publish('no', 'x');
      for (const packet of device.history.slice(1)) assert.deepEqual(packet.properties, {});
      device.post('ok', 'x', 0, reserved);
      assert.equal(await device.end(), 'disconnect 0x90, closed');
    },
  );

  it.ours(
    'refusals keep their place among the acknowledgements, and fit the client',
    narrow,
    async (w) => {
      const device = await w.connect({ ...w.limited, properties: { maximumPacketSize: 20 } });
      device.send(...['ok', 'no', 'ok'].map((topic, i) => raw(0x32, topic, 0, i + 1, [])));
      for (const line of ['puback', 'puback 0x87', 'puback'])
        assert.equal(lineOf(await device.next()), line);
      await device.send(raw(0)).end();
      assert.ok(
        device.history.every(({ bytes }) => bytes.length <= 20),
        'a packet is too long',
      );
    },
  );
});
