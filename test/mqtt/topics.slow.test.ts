/** Topics and subjects, and messages between MQTT 3.1.1 and NATS. */

import assert from 'node:assert/strict';
import { RawClient } from '../conformance/spawned-server.ts';
import { until } from '../patience.ts';
import type { Json } from '../replication/harness/js-client.ts';
import { everyQos, raw } from './harness/packets.ts';
import { eachEnds, named, scenarios, userLine } from './harness/scenarios.ts';
import { as, isClustered } from './harness/world.ts';

const subjects = {
  'foo/bar': 'foo.bar',
  '/foo': '/.foo',
  'foo/': 'foo./',
  '/': '/./',
  '//': '/././',
  'foo//bar': 'foo./.bar',
  'foo///bar': 'foo././.bar',
  '//foo//': '/./.foo././',
  'foo.bar': 'foo//bar',
  '.': '//',
  '.foo': '//foo',
  'foo.': 'foo//',
  'foo..bar': 'foo////bar',
  'foo/.bar': 'foo.//bar',
  'foo./bar': 'foo//.bar',
  './': '//./',
  '/.': '/.//',
  'a\x01\x0b\\b': 'a\x01\x0b\\b',
  'é/a': '\xc3\xa9.a',
  'a*/b>': 'a*.b>',
  '$SYS/x': '$SYS.x',
};
const withBlanks = [...' \t\r\n\f\x7f'].map((blank) => `a${blank}b`);
const noText = ['', 'a\0', '\xff', '\xc0\x80', '\xed\xa0\x80'];

const importing = `accounts {
  A { jetstream: enabled, users: [${userLine('a')}], exports: [{ stream: "out.>" }], imports: [{ service: { account: B, subject: asked }, to: ask }, { service: { account: B, subject: plain } }] }
  B { jetstream: enabled, users: [${userLine('b')}], imports: [{ stream: { account: A, subject: "out.>" }, prefix: in }], exports: [{ service: asked }, { service: plain }], mappings { asked: served } }
}`;

/** The milliseconds in the bytes of a protobuf varint. */
const varint = (bytes: Buffer) => bytes.reduceRight((sum, byte) => sum * 128 + (byte & 127), 0);

scenarios('topics', {}, (it) => {
  it('each topic has its subject, in both directions', async (w) => {
    const device = await w.connect();
    await eachEnds('', named(Object.keys(subjects)), async (topic) => {
      const subject = subjects[topic as keyof typeof subjects];
      const heard = await w.watch(subject);
      const subscriber = await w.subscriber(topic, 1);
      device.post(topic, 'mqtt');
      assert.equal((await heard()).subject, subject);
      await subscriber.gets(`${topic}=mqtt q0`);
      w.nats.publish(subject, 'nats');
      await subscriber.gets(`${topic}=nats q0`);
      device.post(topic, 'stored', 1);
      await subscriber.gets(`${topic}=stored q1`);
      return '';
    });
  });

  it('GHSA-qrcv-3558-gj4f: no blank or line break of a topic or filter reaches NATS', async (w) => {
    const unfit = w.isOurs ? [] : withBlanks;
    for (const [i, topic] of w.isOurs ? withBlanks.entries() : []) {
      const subject = `a/%${['20', '09', '0D', '0A', '0C', '7F'][i]}b`;
      const heard = await w.watch(subject);
      await w.retain(topic, 'x', 1);
      await heard();
      const { headers } = await w.stored('rmsgs', `rmsgs.${subject}`);
      assert.ok(
        headers.every((header) => /^Nmqtt-[^\r\n]+$/.test(header)),
        `${headers}`,
      );
    }
    await eachEnds('closed', named([...unfit, ...noText, 'a/+', '#', 'a#']), async (topic) =>
      (await w.connect()).send(raw(0x30, topic)).outcome(),
    );
    await eachEnds('closed', named(noText), async (filter) =>
      (await w.connect()).send(raw(0x82, 0, 1, filter, 0)).outcome(),
    );
    const refused = [...unfit, 'a/#/b', '#/a'];
    assert.deepEqual(await (await w.connect()).trySubscribe([...refused, 'ok'], 1), [
      ...refused.map(() => 0x80),
      1,
    ]);
  });

  it('each filter has its subscriptions', async (w) => {
    const device = await w.connect({ clientId: 'filters' });
    await device.trySubscribe([
      '+',
      'f/+/b',
      '#',
      'g/#',
      '/#',
      'h/+/#',
      'a#',
      'a+/b',
      '+a',
      'i/*',
      'j/>',
      '$MQTT',
      '$SYS/#',
    ]);
    const [{ subscriptions_list_detail: list }] = (
      await w.monitor('/connz?subs=detail&mqtt_client=filters')
    ).connections;
    const sids = [
      '*',
      'f.*.b',
      '>',
      'g.>',
      'g fwc',
      '/.>',
      '/ fwc',
      'h.*.>',
      'h.* fwc',
      'a>',
      'a*.b',
      '*a',
      'i.*',
      'j.>',
      'j fwc',
      '$MQTT',
      '$SYS.>',
      '$SYS fwc',
    ];
    assert.deepEqual(list.map(({ sid }: Json) => sid).sort(), sids.sort());
    for (const { sid, subject } of list) assert.equal(subject, sid.replace(' fwc', ''));
  });

  it('* and > are wildcards in filters, and letters in topics', async (w) => {
    const [wild, literal] = [await w.subscriber('a/*'), await w.subscriber('a/b')];
    for (const topic of ['a/*', 'a/>', 'a/b']) await w.publish(topic, '');
    await wild.gets('a/*= q0', 'a/>= q0', 'a/b= q0');
    await literal.gets('a/b= q0');
  });

  it('messages on $ topics and _GR_ are acknowledged where they are not delivered', async (w) => {
    const device = await w.subscriber('>', 1);
    for (const topic of ['$x/a', '_GR_/x', '$JS/API/INFO', 'last']) await w.publish(topic, '', 1);
    await device.getsOnly('last= q1');
    await w.holds('msgs', 0);
  });

  it('the subject / is not delivered, because its topic would be empty', async (w) => {
    const device = await w.subscriber('#');
    for (const subject of ['/', 'a/b']) w.nats.publish(subject, 'x');
    await device.gets(...(w.isOurs ? [] : ['=x q0']), 'ab=x q0');
  });

  it('mappings apply to messages, retained messages and wills', {
    account: 'jetstream: enabled, mappings { "map.in": "map.out" }',
  }, async (w) => {
    const device = await w.subscriber('map/+', 2);
    for (const qos of everyQos) {
      await w.retain('map/in', 'x', qos);
      await device.gets(`map/out=x q${qos}`);
    }
    await (await w.connect({ will: { topic: 'map/in', payload: 'will' } })).drop();
    await device.gets(w.isOurs ? 'map/out=will q0' : 'map/in=will q0');
    await (await w.subscriber('map/+')).getsOnly('map/out=x q0 retain');
    (await w.connect({ clientId: 'm' })).post('map/in', 'x', 2);
    const { headers } = await w.stored('qos2in', 'qos2.in.m.1');
    assert.deepEqual(w.isOurs ? headers.slice(0, -1) : headers, [
      'Nmqtt-Pub:24',
      'Nmqtt-Subject:map.out',
      'Nmqtt-Mapped:map.in',
    ]);
  });

  it('NATS clients and streams get one header, old clients only the payload', async (w) => {
    await w.nats.api('STREAM.CREATE.OWN', { name: 'OWN', subjects: ['t'] });
    const heard = await w.watch('t');
    const old = new RawClient(w.t, w.broker.target.clientPort);
    old.send(`CONNECT {"user":"${w.account}","pass":"${w.account}"}\r\nSUB t 1\r\nPING\r\n`);
    await old.sees(/PONG/);
    for (const qos of everyQos) {
      await w.publish('t', `m${qos}`, qos);
      const message = await heard();
      const id = isClustered() && qos === 2 ? /Nats-Msg-Id:q2-.*\r\n/.exec(message.header) : '';
      assert.deepEqual(message, {
        subject: 't',
        reply: '',
        header: `NATS/1.0\r\nNmqtt-Pub:${qos}\r\n${id}\r\n`,
        payload: Buffer.from(`m${qos}`),
      });
      await old.sees(new RegExp(`\nMSG t 1 2\r\nm${qos}\r\n`));
    }
    await until(
      () => w.nats.api('STREAM.INFO.OWN'),
      ({ state }) => state.messages === 3,
    );
  });

  it('NATS messages arrive with QoS 0 and without headers, stored ones with their QoS', async (w) => {
    const [low, high] = [await w.subscriber('t', 0), await w.subscriber('t', 2)];
    w.nats.publish('t', 'plain', { headers: { A: 'b' } }, 'reply');
    w.nats.peer.publish('t', '', 'marked', 'Nmqtt-Pub:1\r\n');
    w.nats.peer.publish('$MQTT.msgs.t', '', 'stored', 'Nmqtt-Pub:1\r\n');
    await low.getsOnly('t=plain q0', 't=marked q0');
    await high.getsOnly('t=plain q0', 't=stored q1');
  });

  it('accounts are apart, but for what they import', {
    server: { logins: importing },
  }, async (w) => {
    const importer = await w.subscriber('#', 1, { ...as('b'), clientId: 'same' });
    const exporter = await w.connect({ ...as('a'), clientId: 'same' });
    for (const topic of ['private', 'out/a', 'ask']) await exporter.publish(topic, 'x');
    for (const topic of ['private', 'ask']) await exporter.publish(topic, 'x', 1);
    await importer.getsOnly('in/out/a=x q0', 'served=x q0', 'served=x q1');
    await exporter.publish('plain', 'x', 1);
    await importer.getsOnly(...(w.isOurs ? ['plain=x q1'] : []));
  });

  it('Sparkplug B: births become retained certificates, unless they are retained themselves', async (w) => {
    const live = await w.subscriber('$sparkplug/#');
    const births = ['spBv1.0/g/NBIRTH/n', 'spBv1.0/g/DBIRTH/n/d'];
    for (const topic of [...births, 'spBv1.0/g/NDATA/n']) await w.publish(topic, 'x');
    await w.retain('spBv1.0/g/NBIRTH/other', 'x');
    const certificates = births.map((topic) => `$sparkplug/certificates/${topic}=x q0 retain`);
    await live.getsOnly(...certificates);
    await (await w.subscriber('$sparkplug/#')).getsOnly(...certificates);
  });

  it('Sparkplug B: deaths get the time of their delivery', async (w) => {
    const device = await w.subscriber('spBv1.0/#', 1);
    const cases = [
      ['NDEATH/n', 0, '08011805', /^08(.{12})1805$/],
      ['DDEATH/n/d', 1, '1805', /^180508(.{12})$/],
    ] as const;
    for (const [topic, qos, sent, form] of cases) {
      const before = Date.now();
      await w.publish(`spBv1.0/g/${topic}`, Buffer.from(sent, 'hex'), qos);
      const got = (await device.message()).payload.toString('hex');
      const time = varint(Buffer.from(form.exec(got)?.[1] ?? '', 'hex'));
      assert.ok(time >= before - 1000 && time <= Date.now() + 1000, got);
    }
    await w.publish('spBv1.0/g/NDEATH/n', '\x12\x7fcut');
    await device.gets('spBv1.0/g/NDEATH/n=\x12\x7fcut q0');
  });
});
