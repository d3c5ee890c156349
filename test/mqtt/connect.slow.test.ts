/** CONNECT of MQTT 3.1.1, malformed packets, and the limits of a connection. */

import assert from 'node:assert/strict';
import { until } from '../patience.ts';
import { encodeLength, everyQos, type Part, raw } from './harness/packets.ts';
import { eachEnds, named, scenarios } from './harness/scenarios.ts';

const connect = (flags: number, ...rest: Part[]) => raw(0x10, 'MQTT', 4, flags, 0, 0, ...rest);
const announce = (first: number, length: number) =>
  Buffer.concat([Buffer.of(first), encodeLength(length)]);

const badConnects = {
  'name mqtt': raw(0x10, 'mqtt', 4, 2, 0, 0, 'c'),
  'flags in the fixed header': raw(0x11, 'MQTT', 4, 2, 0, 0, 'c'),
  'reserved flag': connect(3, 'c'),
  'password without user': connect(0x42, 'c', 'p'),
  'will QoS without will': connect(0x0a, 'c'),
  'will retain without will': connect(0x22, 'c'),
  'will QoS 3': connect(0x1e, 'c', 'w', 'x'),
  ...Object.fromEntries(
    ['', 'w/#', 'w/+', 'w\0', '\xff'].map((topic) => [
      `will on ${topic}`,
      connect(6, 'c', topic, 'x'),
    ]),
  ),
  'will without message': connect(6, 'c', 'w'),
  'user flag without user': connect(0x82, 'c'),
  'no client id': connect(2),
  'client id beyond the packet': connect(2, 0, 9, 65),
  empty: raw(0x10),
  'length of five bytes': Buffer.of(0x10, 0x80, 0x80, 0x80, 0x80, 1),
  'PUBLISH first': raw(0x30, 't'),
  'SUBSCRIBE first': raw(0x82, 0, 1, 't', 0),
  'PINGREQ first': raw(0xc0),
};

const acks = { PUBACK: 0x40, PUBREC: 0x50, PUBREL: 0x62, PUBCOMP: 0x70 };

const badPackets = {
  'second CONNECT': connect(2, 'again'),
  'type 0': raw(0),
  'type 15': raw(0xf0),
  CONNACK: raw(0x20, 0, 0),
  SUBACK: raw(0x90, 0, 1, 0),
  UNSUBACK: raw(0xb0, 0, 1),
  PINGRESP: raw(0xd0),
  'PINGREQ with flags': raw(0xc1),
  'PINGREQ with a body': raw(0xc0, 0),
  'DISCONNECT with flags': raw(0xe1),
  'DISCONNECT with a body': raw(0xe0, 0),
  'PUBLISH QoS 3': raw(0x36, 't', 0, 1),
  'PUBLISH identifier 0': raw(0x32, 't', 0, 0),
  'PUBLISH topic beyond the packet': raw(0x30, 0, 99, 65),
  'SUBSCRIBE flags': raw(0x80, 0, 1, 't', 0),
  'SUBSCRIBE identifier 0': raw(0x82, 0, 0, 't', 0),
  'SUBSCRIBE nothing': raw(0x82, 0, 1),
  'SUBSCRIBE QoS 3': raw(0x82, 0, 1, 't', 3),
  'SUBSCRIBE options of MQTT 5': raw(0x82, 0, 1, 't', 4),
  'SUBSCRIBE without QoS': raw(0x82, 0, 1, 't'),
  'UNSUBSCRIBE flags': raw(0xa0, 0, 1, 't'),
  'UNSUBSCRIBE identifier 0': raw(0xa2, 0, 0, 't'),
  'UNSUBSCRIBE nothing': raw(0xa2, 0, 1),
  'UNSUBSCRIBE empty filter': raw(0xa2, 0, 1, ''),
  ...Object.fromEntries(
    Object.entries(acks).flatMap(([name, first]) => [
      [`${name} flags`, raw(first ^ 2, 0, 1)],
      [`${name} identifier 0`, raw(first, 0, 0)],
      [`${name} too short`, raw(first, 1)],
      [`${name} too long`, raw(first, 0, 1, 0)],
    ]),
  ),
};

scenarios('CONNECT', { top: 'max_payload: 2000' }, (it) => {
  it.ours(
    'a half-sent CONNECT times out also where nobody has to log in',
    { server: { logins: '', mqtt: 'authorization { timeout: 3 }' } },
    async (w) => {
      const beginnings = {
        nothing: Buffer.of(),
        half: w.hello().subarray(0, 9),
        long: announce(0x10, 900_000),
      };
      const trickling = w.dial().send(announce(0x10, 9000));
      const timer = setInterval(() => trickling.send(Buffer.of(0)), 100);
      w.t.after(() => clearInterval(timer));
      const sound = await w.connect();
      await eachEnds('closed', beginnings, (bytes) => w.dial().send(bytes).end());
      assert.equal(await trickling.end(), 'closed');
      await sound.ping();
    },
  );

  it('a malformed CONNECT, or another packet first, closes without an answer', async (w) => {
    await eachEnds('closed', badConnects, (bytes) => w.dial().verdict(bytes));
  });

  it('an older level gets CONNACK 0x01', async (w) => {
    const device = w.dial();
    assert.equal(await device.verdict(raw(0x10, 'MQTT', 3, 2, 0, 0, 'c')), 'connack 0x01, closed');
    assert.equal(device.connack.bytes.toString('hex'), '20020001');
  });

  it('an empty client id is replaced by 22 characters, for a clean session only', async (w) => {
    await w.connect({ clientId: '' });
    assert.match(JSON.parse((await w.stored('sess', 'sess.*')).body).id, /^\w{22}$/);
    assert.equal(await w.dial().verdict(connect(0, '')), 'connack 0x02, closed');
  });

  it('client ids that are no text are refused', async (w) => {
    const attempt = (id: string) => w.dial().verdict(connect(2, `a${id}b`));
    await eachEnds('connack 0x02, closed', named([...'\0\xff']), attempt);
    await eachEnds(
      w.isOurs ? 'connack, open' : 'connack 0x02, closed',
      named([...' \t\r\n\f.*>']),
      attempt,
    );
    await eachEnds(
      'connack, open',
      named(['/', '\x01', '"', '\xc3\xa9', 'x'.repeat(300)]),
      attempt,
    );
  });

  it('a user name that is no text gets 0x04, a wrong password 0x05', async (w) => {
    assert.equal(await w.dial().verdict(connect(0x82, 'c', '\xff')), 'connack 0x04, closed');
    assert.equal(await w.verdict({ password: 'wrong' }), 'connack 0x05, closed');
  });

  it('an account without JetStream gets CONNACK 0x03', { account: '' }, async (w) => {
    assert.equal(await w.verdict(), w.isOurs ? 'connack 0x03, closed' : 'closed');
    await w.broker.logs('unable to connect: ');
  });

  it('so does an account that may not have five streams', {
    account: 'jetstream { max_streams: 2 }',
  }, async (w) => {
    assert.equal(await w.verdict(), w.isOurs ? 'connack 0x03, closed' : 'closed');
  });

  it('an HTTP request is named in the log', async (w) => {
    assert.equal(
      await w.dial().verdict(Buffer.from(`GET /mqtt HTTP/1.1\r\nHost: ${'h'.repeat(80)}\r\n\r\n`)),
      'closed',
    );
    await w.broker.logs(/mid:\d+ .*websocket/i);
  });

  it('every malformed packet is a protocol violation, and closes without an answer', async (w) => {
    let count = 0;
    await eachEnds('closed: Protocol Violation', badPackets, async (bytes) => {
      const clientId = `bad${++count}`;
      const outcome = await (await w.connect({ clientId })).send(bytes).outcome();
      return outcome === 'closed' ? `closed: ${await w.closedBecause(clientId)}` : outcome;
    });
  });

  it('GHSA-r72h-j7qq-v6qg: a packet that is too long is refused by its length field', async (w) => {
    assert.equal(await w.dial().send(announce(0x10, 2001)).end(), 'closed');
    assert.equal(await w.dial().send(announce(0x10, 268_435_455)).end(), 'closed');
    const device = await w.connect({ will: { topic: 'w', payload: 'x'.repeat(1900) } });
    await device.publish('t'.repeat(60_000), 'x'.repeat(1900));
    assert.equal(await device.send(announce(0x82, 2000 + 65_545)).end(), 'closed');
  });

  it('max_payload counts the 25 bytes of the NATS header', async (w) => {
    for (const qos of everyQos) {
      const device = await w.connect({ clientId: `large${qos}` });
      await device.publish('t', 'x'.repeat(qos === 2 ? 1900 : 1975), qos);
      device.post('t', 'x'.repeat(qos === 2 ? 1975 : 1976), qos);
      if (w.isOurs)
        await w.broker.logs(new RegExp(`large${qos}.*dropped a message of 20\\d\\d bytes`));
      else assert.equal(await w.closedBecause(`large${qos}`), 'Maximum Message Payload Exceeded');
    }
  });

  it.ours(
    'a message that is too large is not acknowledged, and the next one arrives',
    async (w) => {
      const reader = await w.subscriber('t');
      const device = await w.connect();
      for (const qos of everyQos) {
        for (const size of [2001, 67_540, 3_000_000]) {
          device.post('t', Buffer.alloc(size, 0x30), qos);
          await device.publish('t', `after ${size}`, qos);
          assert.equal((await reader.message()).payload.toString(), `after ${size}`);
        }
      }
      await device.getsNothing();
      await w.broker.logs('dropped a message of 2026 bytes for "t", because max_payload is 2000');
    },
  );

  it.ours(
    'a client that waits for such an acknowledgement is closed, and can send it again',
    {
      server: { top: 'max_payload: 2000', mqtt: 'ack_wait: "300ms"' },
    },
    async (w) => {
      const [device, carefree] = [await w.connect(), await w.connect()];
      carefree.post('t', Buffer.alloc(3000), 0);
      await carefree.ping();
      device.post('t', Buffer.alloc(3000), 1);
      assert.equal(await device.end(), 'closed');
      assert.equal(await carefree.outcome(), 'open');
      assert.match(await w.broker.reload({ top: 'max_payload: 4000' }), /^Reloaded/);
      const reader = await w.subscriber('t', 1);
      await w.publish('t', Buffer.alloc(3000), 1, { dup: true });
      assert.equal((await reader.message()).payload.length, 3000);
    },
  );

  it('max_connections counts devices', { server: { top: 'max_connections: 1' } }, async (w) => {
    const first = await w.connect();
    assert.equal(await w.verdict(), 'closed');
    await first.leave();
    await until(
      () => w.verdict(),
      (verdict) => verdict === 'connack, open',
    );
  });

  it('in lame duck mode no device is accepted', {
    server: { top: 'lame_duck_grace_period: "3s"' },
  }, async (w) => {
    await w.connect();
    w.broker.target.signal('SIGUSR2');
    await w.broker.logs('Entering lame duck mode');
    assert.equal(await w.verdict(), 'closed');
  });
});
