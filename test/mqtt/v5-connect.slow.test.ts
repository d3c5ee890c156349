/** MQTT 5: CONNECT, CONNACK, and the reason codes with which a connection ends. */

import assert from 'node:assert/strict';
import { kept, lineOf, type Part, raw } from './harness/packets.ts';
import { eachEnds, scenarios } from './harness/scenarios.ts';
import { overWebSocket } from './harness/websocket.ts';
import { as, type World } from './harness/world.ts';

const connect = (properties: Part, flags = 2, ...rest: Part[]) =>
  raw(0x10, 'MQTT', 5, flags, 0, 0, properties, '', ...rest);
const twice = (...property: Part[]) => [...property, ...property];

const malformedConnects = {
  'reserved flag': connect([], 3),
  'will QoS 3': connect([], 0x1e, [], 'w', 'x'),
  'unknown property': connect([0x7f, 0]),
  'property of PUBLISH': connect([0x23, 0, 1]),
  'property of CONNECT in the will': connect([], 6, [0x21, 0, 1], 'w', 'x'),
  'properties beyond the packet': connect(99),
  'user property that is no UTF-8': connect([0x26, '\xff', 'v']),
  'bytes behind the end': connect([], 2, 1, 2, 3),
  'user flag without user': connect([], 0x82),
};

const illegalConnects = {
  'session expiry twice': connect(twice(0x11, 0, 0, 0, 1)),
  'receive maximum twice': connect(twice(0x21, 0, 1)),
  'will delay twice': connect([], 6, twice(0x18, 0, 0, 0, 1), 'w', 'x'),
  'receive maximum 0': connect([0x21, 0, 0]),
  'maximum packet size 0': connect([0x27, 0, 0, 0, 0]),
  'request response information 2': connect([0x19, 2]),
  'request problem information 2': connect([0x17, 2]),
};

const malformed = {
  'QoS 3': raw(0x36, 't', 0, 1, []),
  'topic that is no UTF-8': raw(0x30, '\xed\xa0\x80', []),
  'topic with NUL': raw(0x30, 'a\0', []),
  'no property length': raw(0x30, 't'),
  'properties beyond the packet': raw(0x30, 't', 9, 1, 1),
  'unknown property': raw(0x30, 't', [0x7f, 0]),
  'property of CONNECT': raw(0x30, 't', [0x11, 0, 0, 0, 1]),
  'half a user property': raw(0x30, 't', [0x26, 'k']),
  'content type with NUL': raw(0x30, 't', [3, '\0']),
  'length of five bytes': Buffer.of(0x30, 0x80, 0x80, 0x80, 0x80, 1),
  'SUBSCRIBE without options': raw(0x82, 0, 1, [], 't'),
  'PUBACK too short': raw(0x40, 1),
};

const illegal = {
  'second CONNECT': connect([]),
  'content type twice': raw(0x30, 't', twice(3, 'a')),
  'message expiry twice': raw(0x30, 't', twice(2, 0, 0, 0, 9)),
  'response topic twice': raw(0x30, 't', twice(8, 'a')),
  'correlation data twice': raw(0x30, 't', twice(9, 'a')),
  'neither topic nor alias': raw(0x30, '', []),
  'subscription identifier 0': raw(0x82, 0, 1, [0x0b, 0], 't', 0),
  'retain handling 3': raw(0x82, 0, 1, [], 't', 0x30),
  'AUTH without a method': raw(0xf0, 0x19, []),
  'session expiry only at DISCONNECT': raw(0xe0, 0, [0x11, 0, 0, 0, 9]),
};

/** The standard leaves the code open, or mosquitto 2.0 lets them pass. */
const wrong = {
  'type 0': raw(0),
  CONNACK: raw(0x20, 0, 0, []),
  'DUP at QoS 0': raw(0x38, 't', []),
  'identifier 0': raw(0x32, 't', 0, 0, []),
  'payload format 2': raw(0x30, 't', [1, 2]),
  'property beyond its block': raw(0x30, 't', [2, 0, 0], 0, 9),
  'length with a needless byte': raw(0x30, 't', 0x80, 0),
  'packet length with a needless byte': Buffer.of(0xc0, 0x80, 0),
  'subscription identifier from a client': raw(0x30, 't', [0x0b, 1]),
  'subscription identifier twice': raw(0x82, 0, 1, twice(0x0b, 1), 't', 0),
  'SUBSCRIBE flags': raw(0x80, 0, 1, [], 't', 0),
  'SUBSCRIBE reserved options': raw(0x82, 0, 1, [], 't', 0x40),
  'SUBSCRIBE QoS 3': raw(0x82, 0, 1, [], 't', 3),
  'SUBSCRIBE nothing': raw(0x82, 0, 1, []),
  'UNSUBSCRIBE flags': raw(0xa0, 0, 1, [], 't'),
  'UNSUBSCRIBE nothing': raw(0xa2, 0, 1, []),
  'PUBREL flags': raw(0x60, 0, 1),
  'PUBACK with an unknown code': raw(0x40, 0, 1, 0x55),
  'PUBACK with a foreign property': raw(0x40, 0, 1, 0, [1, 1]),
  'PUBACK with bytes behind': raw(0x40, 0, 1, 0, [], 1),
  'PINGREQ with a body': raw(0xc0, 0),
  'DISCONNECT flags': raw(0xe1),
};

const after = (w: World) => async (bytes: Buffer) => (await w.connect()).send(bytes).outcome();

scenarios('MQTT 5 connections', { versions: [5], top: 'max_payload: 2000' }, (it) => {
  // mosquitto 2.0 mostly closes without a code.
  const ending = (w: World, last: string) => (w.isOurs ? `${last}, closed` : /closed$/);

  it('a bad CONNECT gets CONNACK 0x81 or 0x82', async (w) => {
    await eachEnds(ending(w, 'connack 0x81'), malformedConnects, (bytes) =>
      w.dial().verdict(bytes),
    );
    await eachEnds(ending(w, 'connack 0x82'), illegalConnects, (bytes) => w.dial().verdict(bytes));
  });

  it('a bad packet gets DISCONNECT 0x81 or 0x82', async (w) => {
    await eachEnds(ending(w, 'disconnect 0x81'), malformed, after(w));
    await eachEnds(ending(w, 'disconnect 0x82'), illegal, after(w));
  });

  it.ours('so does every other violation', async (w) => {
    await eachEnds(/^disconnect 0x8[12], closed$/, wrong, after(w));
    const wildcards = { topic: raw(0x30, 'a/+', []), 'response topic': raw(0x30, 't', [8, 'a/#']) };
    await eachEnds(/^disconnect 0x(8[12]|90), closed$/, wildcards, after(w));
    const connects = {
      'data without method': connect([0x16, 'x']),
      'will QoS alone': connect([], 0x0a),
      'will retain alone': connect([], 0x22),
      'will with wildcard': connect([], 6, [], '#', 'x'),
    };
    await eachEnds(/^connack 0x(8[12]|90), closed$/, connects, (bytes) => w.dial().verdict(bytes));
  });

  it('an empty client id is replaced, with and without clean start', async (w) => {
    const ids = new Set<string>();
    for (const flags of [0, 2]) {
      const device = w.dial();
      assert.equal(await device.verdict(connect([0x11, 0, 0, 0, 99], flags)), 'connack, open');
      await device.leave();
      const id = device.connack.properties.assignedClientIdentifier;
      ids.add(id);
      const { connack } = await w.dial().login(kept(id));
      assert.deepEqual(
        [
          device.connack.sessionPresent,
          connack.sessionPresent,
          connack.properties.assignedClientIdentifier,
        ],
        [false, true, undefined],
      );
    }
    assert.equal(ids.size, 2);
  });

  it('an unknown authentication method gets 0x8c', async (w) => {
    assert.equal(
      await w.verdict({ properties: { authenticationMethod: 'OTHER' } }),
      'connack 0x8c, closed',
    );
  });

  it('every packet may have user properties, and acknowledgements any of their lengths', async (w) => {
    const [user, reason] = [twice(0x26, 'k', 'v'), [0x1f, 'why']];
    const device = await w.connect({ properties: { userProperties: { k: ['v', 'v'] } } });
    await device.send(raw(0x82, 0, 1, user, 't', 1)).next('suback');
    for (const rest of [[], [0], [0x80, []], [0, [...reason, ...user]]]) {
      await w.publish('t', 'x', 1);
      device.send(raw(0x40, 0, (await device.next()).messageId, ...rest));
    }
    await device.send(raw(0xa2, 0, 2, user, 't')).next('unsuback');
    await eachEnds(
      'closed',
      { 0: raw(0xe0), 1: raw(0xe0, 0), more: raw(0xe0, 0, [...reason, ...user]) },
      (bytes) => w.connect().then((one) => one.send(bytes).end()),
    );
  });

  it.ours(
    'CONNACK names the limits and nothing that is default, also over WebSocket',
    async (w) => {
      for (const socket of [undefined, overWebSocket]) {
        const { receiveMaximum, topicAliasMaximum, ...rest } = (
          await w.connect({ keepalive: 60 }, socket?.(w))
        ).connack.properties;
        assert.ok(
          receiveMaximum <= 1024 && topicAliasMaximum >= 10,
          `${receiveMaximum}, ${topicAliasMaximum}`,
        );
        assert.deepEqual(rest, { maximumPacketSize: 2000 + 65_544 });
      }
    },
  );

  it.ours('each refusal of a CONNECT has its code', { account: '' }, async (w) => {
    assert.equal(
      await w.dial().verdict(raw(0x10, 'MQTT', 6, 2, 0, 0, [], 'c')),
      'connack 0x84, closed',
    );
    await w.connect({ ...as('guest'), clientId: 'cid-03579431' });
    const sameHash = { ...as('guest'), clientId: 'cid-09191235' };
    assert.equal(await w.verdict(sameHash), 'connack 0x85, closed');
    assert.equal(await w.verdict({ password: 'wrong' }), 'connack 0x86, closed');
    assert.equal(await w.verdict(), 'connack 0x88, closed');
  });

  it.ours(
    'too many connections of an account get 0x97',
    { account: 'jetstream: enabled, limits { max_connections: 1 }' },
    async (w) => {
      await w.connect();
      assert.equal(await w.verdict(), 'connack 0x97, closed');
    },
  );

  it.ours(
    'too many connections of a server get 0x97, and its end is 0x8b',
    { server: { top: 'max_connections: 1' } },
    async (w) => {
      const device = await w.connect();
      assert.equal(await w.verdict(), 'connack 0x97, closed');
      w.broker.target.signal('SIGINT');
      assert.equal(await device.end(), 'disconnect 0x8b, closed');
    },
  );

  it.ours(
    'a token needs no user name, and lame duck mode sends devices elsewhere',
    {
      server: {
        logins: 'authorization { token: secret }',
        top: 'lame_duck_grace_period: "100ms", lame_duck_duration: "30s"',
      },
    },
    async (w) => {
      const device = w.dial();
      assert.equal(await device.verdict(connect([], 0x42, 'secret')), 'connack, open');
      w.broker.target.signal('SIGUSR2');
      assert.match(await device.end(), /^disconnect 0x9[cd], closed$/);
    },
  );

  it.ours(
    'without QoS 2, CONNACK says so and 0x9b refuses it',
    { server: { mqtt: 'reject_qos2_publish: true' } },
    async (w) => {
      assert.equal((await w.connect()).connack.properties.maximumQoS, 1);
      assert.equal(await after(w)(raw(0x34, 't', 0, 1, [])), 'disconnect 0x9b, closed');
      assert.equal(
        await w.verdict({ will: { topic: 'w', payload: 'x', qos: 2 } }),
        'connack 0x9b, closed',
      );
    },
  );

  it.ours(
    'a packet above the announced size gets DISCONNECT 0x95, and a large payload PUBACK 0x83',
    async (w) => {
      assert.equal(await after(w)(Buffer.of(0x30, 0xff, 0xff, 0x7f)), 'disconnect 0x95, closed');
      const reader = await w.subscriber('t');
      const device = await w.connect();
      device.send(raw(0x30, 't', [3, 'x'.repeat(2001)]));
      device.post('t', Buffer.alloc(2001), 1);
      assert.equal((await device.next('puback')).code, 0x83);
      await device.publish('t', 'next', 1);
      assert.equal((await reader.message()).payload.toString(), 'next');
    },
  );

  it.ours('more open messages than the receive maximum get 0x93', async (w) => {
    const device = await w.connect();
    const most = device.connack.properties.receiveMaximum;
    for (let i = 0; i < most; i++) device.post('t', '', 2);
    for (let i = 0; i < most; i++) assert.equal(lineOf(await device.next()), 'pubrec');
    device.post('t', '', 2);
    assert.equal(await device.end(), 'disconnect 0x93, closed');
  });
});
