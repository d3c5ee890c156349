/** The streams, consumers and records of MQTT have the form that nats-server gives them. */

import assert from 'node:assert/strict';
import { eventually, until } from '../patience.ts';
import type { Json } from '../replication/harness/js-client.ts';
import { everyQos, hashOf, kept, raw } from './harness/packets.ts';
import { eachEnds, named, scenarios } from './harness/scenarios.ts';

const origin = 'IPyngTPY';

const streams = {
  msgs: { subjects: ['$MQTT.msgs.>'], retention: 'interest' },
  rmsgs: { subjects: ['$MQTT.rmsgs.>'], max_msgs_per_subject: 1 },
  sess: { subjects: ['$MQTT.sess.>'], max_msgs_per_subject: 1 },
  qos2in: {
    subjects: ['$MQTT.qos2.in.>'],
    max_msgs_per_subject: 1,
    discard: 'new',
    discard_new_per_subject: true,
  },
  out: { subjects: ['$MQTT.out.>'], retention: 'interest' },
};

const durable = {
  deliver_policy: 'new',
  ack_policy: 'explicit',
  ack_wait: 30e9,
  replay_policy: 'instant',
  max_ack_pending: 1024,
  num_replicas: 0,
};

const oldRetained = (topic: string) => ({
  origin,
  subject: topic,
  topic,
  msg: btoa('old'),
  flags: 1,
});

const poisons = [
  'null',
  '[]',
  '7',
  '{',
  '{"id":7}',
  '{"id":"@","subs":null,"cons":null,"pubrel":null}',
  '{"id":"@","subs":{"t":1},"cons":{"t":null}}',
  '{"id":"@","subs":{"t":1e99,"u":"x"},"cons":[]}',
  '{"id":"@","subs":{"t":1},"cons":{"t":{}},"pubrel":{}}',
  '{"id":"@","subs":{"__proto__":1,"":0,"a b":0},"__proto__":{"clean":true}}',
  '{"subject":7,"msg":{},"flags":-1}',
];

scenarios('records', {}, (it) => {
  it('the first device of an account makes five streams', async (w) => {
    const { config: plain } = await w.nats.api('STREAM.CREATE.PLAIN', { name: 'PLAIN' });
    assert.deepEqual((await w.nats.api('STREAM.NAMES')).streams, ['PLAIN']);
    await w.connect();
    for (const [name, own] of Object.entries(streams)) {
      assert.deepEqual((await w.nats.api(`STREAM.INFO.$MQTT_${name}`)).config, {
        ...plain,
        name: `$MQTT_${name}`,
        ...own,
      });
    }
    await w.broker.logs(
      `Creating MQTT streams/consumers with replicas 1 for account "${w.account}"`,
    );
    const [reader] = await w.consumers(1, 'rmsgs');
    assert.equal(reader.headers_only ?? false, w.isOurs);
    assert.match(
      `${reader.name} ${reader.deliver_subject}`,
      new RegExp(`^\\$MQTT_rmsgs_${w.isOurs ? 'tnatsd_' : ''}\\w{22} \\$MQTT\\.sub\\.\\w{22}$`),
    );
    assert.deepEqual(
      [reader.durable_name, reader.deliver_policy, reader.ack_policy, reader.inactive_threshold],
      [undefined, 'all', 'none', 300e9],
    );
  });

  it('a stream that exists is taken as it is', async (w) => {
    const { config } = await w.nats.api('STREAM.CREATE.$MQTT_msgs', {
      name: '$MQTT_msgs',
      ...streams.msgs,
      storage: 'memory',
      max_msgs: 5,
    });
    await w.publish('t', 'x', 1);
    assert.deepEqual((await w.nats.api('STREAM.INFO.$MQTT_msgs')).config, config);
  });

  it('beside nats-server a session record names a consumer for each filter', {
    server: { top: 'leafnodes { listen: "127.0.0.1:-1" }' },
  }, async (w) => {
    const device = await w.connect(kept('s'));
    const hash = hashOf('s');
    assert.deepEqual(
      { ...(await w.record('s')), v5: undefined },
      { origin, id: 's', v5: undefined },
    );
    if (w.isOurs) await w.pretendNatsServer();
    await device.subscribeAll([
      { topic: 't/a', qos: 2 },
      { topic: 'u/#', qos: 1 },
      { topic: 'z', qos: 0 },
    ]);
    const { cons, pubrel, v5, ...rest } = await w.record('s');
    assert.deepEqual(v5, w.isOurs ? { owner: hashOf(w.account), recall: true } : undefined);
    assert.deepEqual(rest, { origin, id: 's', subs: { 't.a': 2, 'u.>': 1, z: 0 } });
    assert.deepEqual(pubrel, {
      ...durable,
      durable_name: `$MQTT_PUBREL_${hash}`,
      filter_subject: `$MQTT.out.pubrel.${hash}`,
      deliver_subject: `$MQTT.deliver.pubrel.${hash}`,
    });
    assert.deepEqual(Object.keys(cons).sort(), ['t.a', 'u fwc', 'u.>']);
    for (const [sid, { durable_name, deliver_subject, ...config }] of Object.entries<Json>(cons)) {
      assert.match(
        `${durable_name} ${deliver_subject}`,
        new RegExp(`^${hash}_\\w{22} \\$MQTT\\.sub\\.\\w{22}$`),
      );
      assert.deepEqual(config, {
        ...durable,
        filter_subject: `$MQTT.msgs.${sid.replace(' fwc', '')}`,
      });
      const made = (await w.nats.api(`CONSUMER.INFO.$MQTT_msgs.${durable_name}`)).config;
      assert.deepEqual(made, { ...made, ...config, deliver_subject });
    }
    await device.unsubscribe('u/#', 'z');
    await w.consumers(1);
    assert.deepEqual((await w.record('s')).subs, { 't.a': 2 });
  });

  it.ours('otherwise it names one for all, in a way that nats-server can use', async (w) => {
    const device = await w.subscriber('u/#', 1, kept('s'));
    await device.trySubscribe(['u/a', 't'], 1);
    const [{ durable_name, deliver_subject, filter_subjects }] = await w.consumers(1);
    const names = { durable_name, deliver_subject };
    assert.deepEqual(filter_subjects, ['$MQTT.msgs.u.>', '$MQTT.msgs.u', '$MQTT.msgs.t']);
    assert.deepEqual((await w.record('s')).cons, {
      'u.>': { ...durable, ...names },
      'u fwc': names,
      'u.a': names,
      t: names,
    });
    await device.unsubscribe('u/#', 't');
    assert.deepEqual((await w.record('s')).cons, {
      'u.a': { ...durable, ...names, filter_subject: '$MQTT.msgs.u.a' },
    });
    assert.equal((await w.consumers(1))[0].filter_subject, '$MQTT.msgs.u.a');
  });

  it('a record is written on a condition, with a reply that other servers see', async (w) => {
    const subject = `$MQTT.sess.${hashOf('s')}`;
    const [written, replies] = [await w.watch(subject), await w.watch('$MQTT.JSA.*.SP.*.*')];
    const device = await w.subscriber('a', 0, kept('s'));
    const [first, second, reply] = [await written(), await written(), await replies()];
    assert.match(
      first.reply,
      new RegExp(`^\\$MQTT\\.JSA\\.${origin}\\.SP\\.${hashOf('s')}\\.\\w+$`),
    );
    assert.deepEqual(
      [reply.subject, JSON.parse(`${reply.payload}`)],
      [first.reply, { stream: '$MQTT_sess', seq: 1 }],
    );
    assert.equal(/Nats-Expected-Last-Subject-Sequence: ?0\r/.test(first.header), w.isOurs);
    assert.match(second.header, /Nats-Expected-Last-Subject-Sequence: ?1\r/);
    await w.plant(`sess.${hashOf('s')}`, { id: 's' });
    assert.equal(await device.send(raw(0x82, 0, 9, 'b', 0)).end(), 'closed');
  });

  it('a clean session discards the old one, and leaves nothing', async (w) => {
    await (await w.subscriber('old/#', 2, kept('s'))).leave();
    const device = await w.connect({ clientId: 's' });
    const { v5, ...record } = await w.record('s');
    assert.deepEqual(record, { origin, id: 's', clean: true });
    assert.deepEqual(v5, w.isOurs ? { owner: hashOf(w.account) } : undefined);
    await w.consumers(0);
    await (await device.subscribe('t/#', 2)).publish('t', 'x', 1);
    await device.drop();
    await Promise.all([
      w.consumers(0),
      w.consumers(0, 'out'),
      w.holds('sess', 0),
      w.holds('msgs', 0),
    ]);
  });

  it('a message passes the streams with its headers', async (w) => {
    const [subscriber, device] = [
      await w.subscriber('t/a', 2, kept('s')),
      await w.connect({ clientId: 'p' }),
    ];
    await device.publish('t/a', 'one', 1);
    assert.deepEqual(await w.stored('msgs', 'msgs.t.a'), {
      seq: 1,
      headers: ['Nmqtt-Pub:1'],
      body: 'one',
    });
    await subscriber.message();
    device.post('t/a', 'two', 2, { messageId: 7, retain: true });
    await device.next('pubrec');
    const held = await w.stored('qos2in', 'qos2.in.p.7');
    const id = /^Nmqtt-ReleaseId:(q2-\w{22})$/.exec(held.headers.at(-1) ?? '')?.[1];
    assert.deepEqual(held, {
      seq: 1,
      headers: [
        'Nmqtt-Pub:25',
        'Nmqtt-Subject:t.a',
        ...(w.isOurs ? [`Nmqtt-ReleaseId:${id}`] : []),
      ],
      body: 'two',
    });
    await device.release(7);
    // tnatsd adds the flags of a retained message, for subscribers of MQTT 5.
    assert.equal(
      (await w.stored('msgs', 'msgs.t.a')).headers.join(),
      `Nmqtt-Pub:${w.isOurs ? 25 : 2},Nats-Msg-Id:${w.isOurs ? id : 'q2-1'}`,
    );
    const { messageId } = await subscriber.next('publish');
    await subscriber.ack('pubrec', messageId).next('pubrel');
    const [mark, ...more] = (await w.stored('out', `out.pubrel.${hashOf('s')}`)).headers;
    assert.equal(mark, `Nmqtt-PubRel:${messageId}`);
    assert.match(more.join(), w.isOurs ? /^Nmqtt-Ack:\$JS\.ACK\.[^,]+$/ : /^$/);
    subscriber.ack('pubcomp', messageId);
    for (const stream of ['qos2in', 'msgs', 'out']) await w.holds(stream, 0);
  });

  it('a retained message has a record, and its deletion a marker and a notice', async (w) => {
    for (const qos of everyQos) {
      await w.retain('t/r', 'x', qos);
      const headers = [
        'Nmqtt-RTopic:t/r',
        `Nmqtt-RFlags:${2 * qos + 1}`,
        `Nmqtt-ROrigin:${origin}`,
        `Nmqtt-RSource:${w.account}`,
      ];
      assert.deepEqual(
        await until(
          () => w.stored('rmsgs', 'rmsgs.t.r'),
          ({ seq }) => seq > qos,
        ),
        { seq: qos + 1, headers, body: 'x' },
      );
    }
    const [markers, notices] = [
      await w.watch('$MQTT.rmsgs.t.r'),
      await w.watch(`$MQTT.JSA.${origin}.RD`),
    ];
    await w.retain('t/r', '', 1);
    assert.match((await markers()).header, /Nmqtt-RFlags:-3\r/);
    assert.deepEqual(JSON.parse(`${(await notices()).payload}`), { subject: 't.r', seq: 3 });
    await w.holds('rmsgs', 0);
  });

  it('NATS clients can write retained messages; unreadable ones are skipped', async (w) => {
    await w.connect();
    const store = (subject: string, flags: string) =>
      w.nats.peer.request(`$MQTT.rmsgs.${subject}`, 'x', {
        header: `Nmqtt-RTopic:other\r\nNmqtt-RFlags:${flags}\r\n`,
      });
    await w.nats.store('$MQTT.rmsgs.bare', 'x');
    await w.nats.store('$MQTT.rmsgs.json', oldRetained('json'));
    await Promise.all([
      store('qos3', '7'),
      store('word', 'zz'),
      store('a\x7f', '1'),
      store('good', '3'),
    ]);
    await w.knowsRetained('good');
    await (await w.subscriber('#', 2)).getsOnly('good=x q1 retain', 'json=old q0 retain');
  });

  it('sessions and retained messages of old versions are converted', async (w) => {
    const name = `$MQTT_sess_${hashOf('old')}`;
    await w.nats.api(`STREAM.CREATE.${name}`, { name, max_msgs: 1 });
    await w.nats.store(name, { id: 'old', subs: { t: 0 } });
    await w.nats.api('STREAM.CREATE.$MQTT_rmsgs', {
      name: '$MQTT_rmsgs',
      subjects: ['$MQTT.rmsgs'],
    });
    for (const topic of ['a', 'b']) await w.nats.store('$MQTT.rmsgs', oldRetained(topic));
    await w.knowsRetained('b');
    await (await w.subscriber('+')).getsOnly('a=old q0 retain', 'b=old q0 retain');
    await eventually(
      'the end of the old stream',
      async () => (await w.nats.tryApi(`STREAM.INFO.${name}`)).error,
    );
    const device = await w.connect(kept('old'));
    await device.publish('t', 'x');
    await device.gets('t=x q0');
    const { config } = await w.nats.api('STREAM.INFO.$MQTT_rmsgs');
    assert.deepEqual(config, { ...config, ...streams.rmsgs });
  });

  it('CVE-2026-33215: a client id with the hash of another does not get its session', async (w) => {
    const [owner, other] = ['cid-03579431', 'cid-09191235'];
    await w.connect();
    await w.plant(`sess.${hashOf(other)}`, { id: owner, subs: { t: 0 } });
    assert.equal(await w.verdict(kept(other)), 'connack 0x02, closed');
    const device = await w.connect(kept(owner));
    assert.equal(await w.verdict({ clientId: other }), 'connack 0x02, closed');
    await device.publish('t', 'x');
    await device.gets('t=x q0');
  });

  it('records and replies of any shape harm nobody else', {
    server: {},
  }, async (w) => {
    const bystander = await w.subscriber('ok', 1);
    await eachEnds(/^(connack.*, )?(open|closed)$/, named(poisons), async (poison) => {
      const id = `p${poisons.indexOf(poison)}`;
      await w.plant(`sess.${hashOf(id)}`, poison.replace('@', id));
      await w.nats.store(`$MQTT.rmsgs.r.${id}`, poison);
      for (const kind of ['other.RD', `other.SP.${hashOf(id)}.x`, `${origin}.ML.x`])
        w.nats.publish(`$MQTT.JSA.${kind}`, poison);
      return w.verdict(kept(id));
    });
    await w.subscriber('r/#');
    await w.publish('ok', 'x', 1);
    await bystander.getsOnly('ok=x q1');
    assert.doesNotMatch(w.broker.target.log(), /TypeError|RangeError/);
  });
});
