/** What works with mosquitto's default settings. */

import assert from 'node:assert/strict';
import { startTarget } from '../conformance/target.ts';
import { freePort } from '../free-port.ts';
import { eventually } from '../patience.ts';
import { Device, tcp } from './harness/device.ts';
import { everyQos, kept, lineOf, raw } from './harness/packets.ts';
import { eachEnds, scenarios } from './harness/scenarios.ts';

const will = { topic: 'will', payload: 'gone' };

scenarios('the first day', { versions: [4, 5] }, (it) => {
  it.ours('blanks and line ends in topics: live, queued, retained and in a will', async (w) => {
    const topics = ['z/Living Room', 'z/Living%20Room', 'z/. .', 'z/ ', 'z/a\r\n\tb'];
    await (await w.subscriber('z/+', 2, kept('away'))).leave();
    for (const topic of topics) {
      const device = await w.subscriber(topic, 2);
      for (const qos of everyQos) {
        await w.retain(topic, 'x', qos);
        await device.gets(`${topic}=x q${qos}`);
      }
    }
    await (await w.connect(kept('away'))).gets(
      ...topics.flatMap((topic) => [`${topic}=x q1`, `${topic}=x q2`]),
    );
    const late = await w.subscriber('z/+');
    await late.getsOnly(...topics.map((topic) => `${topic}=x q0 retain`));
    await (await w.connect({ will: { ...will, topic: 'z/last words' } })).drop();
    await late.gets('z/last words=gone q0');
  });

  it.ours('a shared subscription gives each message to one member', async (w) => {
    const members = [await w.subscriber('$share/a b/t', 1), await w.subscriber('$share/a b/t', 1)];
    for (const text of 'abcdefgh') await w.publish('t', text, 1);
    const got = () => members.flatMap(({ history }) => history.filter(({ topic }) => topic));
    await eventually('all', async () => {
      for (const member of members) await member.ping();
      return got().length >= 8;
    });
    assert.deepEqual(
      got()
        .map(({ payload }) => `${payload}`)
        .sort(),
      [...'abcdefgh'],
    );
  });

  it.ours('an acknowledgement of the wrong kind ends the connection', async (w) => {
    const cases = {
      'PUBREC for QoS 1': [1, 'pubrec'],
      'PUBCOMP for QoS 1': [1, 'pubcomp'],
      'PUBACK for QoS 2': [2, 'puback'],
      'PUBCOMP before PUBREC': [2, 'pubcomp'],
    } as const;
    const end = w.version === 5 ? 'disconnect 0x82, closed' : 'closed';
    await eachEnds(end, cases, async ([qos, cmd]) => {
      const device = await w.subscriber(`${cmd}${qos}`, qos);
      await device.publish(`${cmd}${qos}`, 'x', qos);
      return device.ack(cmd, (await device.next('publish')).messageId).outcome();
    });
  });

  it.ours('strict: the standard counts', { server: { mqtt: 'strict: true' } }, async (w) => {
    const device = await w.connect();
    const bad = w.version === 5 ? 0x8f : 0x80;
    assert.deepEqual(await device.trySubscribe(['a/*', 'a/>/b', '>', 'a+', 'will'], 1), [
      1,
      1,
      1,
      bad,
      1,
    ]);
    const literals = ['a/*', 'a/>/b', '>'];
    for (const qos of [0, 1] as const) {
      for (const topic of ['a/b', 'a/>', 'a/x/b', 'x', ...literals])
        await w.retain(topic, 'x', qos);
      await device.getsOnly(...literals.map((topic) => `${topic}=x q${qos}`));
    }
    await (await w.subscriber('a/*')).getsOnly('a/*=x q0 retain');
    for (let i = 0; i < 3; i++) await w.connect({ clientId: 'twin', will });
    await device.getsOnly('will=gone q0', 'will=gone q0');
    assert.match(await device.send(raw(0x38, 't', [])).outcome(), /closed$/);
  });
});

scenarios('the first day with 3.1 and 3.1.1', {}, (it) => {
  it.ours('MQTT 3.1 has sessions, no Session Present, and DUP in any packet', async (w) => {
    const connect = async (flags = 0) => {
      const device = w.dial();
      const hello = raw(0x10, 'MQIsdp', 3, flags, 0, 0, 'phone');
      assert.equal(await device.verdict(hello), 'connack, open');
      return device;
    };
    const first = await connect(0xc0);
    await first.send(raw(0x8a, 0, 1, 't', 2)).next('suback');
    await first.leave();
    const second = await connect();
    second.post('t', 'x', 2, { messageId: 9 });
    await second.next('pubrec');
    await second.send(raw(0x6a, 0, 9)).gets('t=x q2');
    assert.equal(second.connack.bytes.toString('hex'), '20020000');
    assert.equal(
      await w.dial().verdict(raw(0x10, 'MQIsdp', 4, 2, 0, 0, 'c')),
      'connack 0x01, closed',
    );
  });

  it.ours('a bridge gets no echo, and the retain flag', async (w) => {
    const bridge = w.dial();
    const hello = raw(0x10, 'MQTT', 0x84, 0xc0, 0, 0, 'pi.home', w.account, w.account);
    assert.equal(await bridge.verdict(hello), 'connack, open');
    await bridge.subscribe('#', 1);
    for (const qos of [0, 1] as const) {
      await bridge.publish('t', 'own', qos);
      await w.retain('t', 'other', qos);
      await bridge.getsOnly(`t=other q${qos} retain`);
    }
  });

  it.ours('an empty user name is none', async (w) => {
    const hello = raw(0x10, 'MQTT', 4, 0xc2, 0, 0, 'esp', '', '');
    assert.equal(await w.dial().verdict(hello), 'connack, open');
  });

  it.ours('after a takeover and a proper end the id is free at once', async (w) => {
    await w.connect(kept('s'));
    await (await w.connect(kept('s'))).leave();
    assert.equal(await w.verdict(kept('s')), 'connack, open');
  });

  it.ours('a single server needs only the port, in the file or as a flag', async (w) => {
    for (const isFlag of [false, true]) {
      const port = await freePort();
      const server = await startTarget('tnatsd', {
        text: `store_dir: "@DIR@"\nmqtt { host: 127.0.0.1, port: ${isFlag ? 0 : port} }`,
        flags: ['-a', '127.0.0.1', '-p', '-1', ...(isFlag ? ['--mqtt', `${port}`] : [])],
      });
      w.t.after(() => server.stop());
      await eventually('the port', () => server.log().includes('Server is ready'));
      const device = await (await new Device(tcp(port)).login(kept('s'))).subscribe('t', 1);
      await device.publish('t', 'x', 1);
      await device.gets('t=x q1');
      await device.leave();
    }
  });
});

scenarios('the first day with MQTT 5', { versions: [5] }, (it) => {
  it('* and > are letters', async (w) => {
    const device = await w.subscriber('a/*', 1);
    for (const topic of ['a/b', 'a/*']) await w.publish(topic, 'x', 1);
    await device.getsOnly('a/*=x q1');
  });

  it.ours('unless strict is false', { server: { mqtt: 'strict: false' } }, async (w) => {
    const device = await w.subscriber('a/*');
    await w.publish('a/b', 'x');
    await device.gets('a/b=x q0');
  });

  it.ours('a message with an expiry of 0 reaches those who are connected', async (w) => {
    await (await w.subscriber('t', 1, kept('away'))).leave();
    const device = await w.subscriber('t', 2);
    for (const qos of everyQos) {
      await w.publish('t', 'x', qos, { retain: true, properties: { messageExpiryInterval: 0 } });
      await device.gets(`t=x q${qos}`);
    }
    await device.getsNothing();
    await (await w.subscriber('t', 1, kept('away'))).getsNothing();
  });

  it.ours(
    'refusals have a reason string',
    { permissions: 'publish: ok, subscribe: ok' },
    async (w) => {
      const [stranger, device] = [w.dial(), await w.connect(w.limited)];
      await stranger.verdict(w.hello({ password: 'wrong' }));
      await device.trySubscribe(['ok', 'no']);
      for (const qos of [1, 2] as const) await device.publish('no', 'x', qos);
      await device.unsubscribe('a/#/b');
      await device.send(raw(0x36, 't', 0, 1, [])).end();
      assert.deepEqual(
        [stranger.connack, ...device.history.slice(1)].map(
          (packet) => `${lineOf(packet)}: ${packet.properties.reasonString}`,
        ),
        [
          'connack 0x86: wrong user name or password',
          'suback 0x00 0x87: not authorized',
          'puback 0x87: not authorized',
          'pubrec 0x87: not authorized',
          'unsuback 0x8f: the topic filter is invalid or too long',
          'disconnect 0x81: QoS=3 is invalid in MQTT',
        ],
      );
    },
  );

  it.ours('the Maximum Packet Size of a client holds for every packet', async (w) => {
    const properties = { maximumPacketSize: 10, requestResponseInformation: true };
    const device = await w.connect({ properties });
    assert.deepEqual(await device.trySubscribe(['a#']), [0x8f]);
    assert.equal(await device.publish('$MQTT/x', '', 1), 0x87);
    const subscriptions = [...'abcdef'].map((topic) => ({ topic, qos: 0 as const }));
    device.send({ cmd: 'subscribe', messageId: 9, subscriptions });
    assert.equal(await device.end(), 'disconnect 0x95, closed');
    assert.deepEqual(device.history.filter(({ bytes }) => bytes.length > 10).map(lineOf), []);
    assert.equal(await w.verdict({ clientId: '', properties }), 'connack 0x95, closed');
  });
});
