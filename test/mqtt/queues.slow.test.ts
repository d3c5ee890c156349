/** Nothing lost and nothing twice: the queue of a session, shared subscriptions, wills and retained messages. */

import assert from 'node:assert/strict';
import { until } from '../patience.ts';
import { hashOf, kept, lineOf } from './harness/packets.ts';
import { scenarios } from './harness/scenarios.ts';

const properties = { responseTopic: 'r', contentType: 'text/plain' };

scenarios('queues', { versions: [5] }, (it) => {
  it.ours('a queue keeps its order over filters, also over those that overlap', async (w) => {
    const device = await w.subscriber('a', 1, kept('s'));
    await (await (await device.subscribe('b/+', 1)).subscribe('+/c/#', 1)).leave();
    const topics = ['a', 'b/1', 'x/c', 'a', 'x/c/1', 'b/2', 'a', 'b/c'];
    for (const topic of topics) await w.publish(topic, '', 1);
    await (await w.connect(kept('s'))).gets(...[...topics, 'b/c'].map((topic) => `${topic}= q1`));
    await w.holds('msgs', 0);
  });

  it.ours('and while one of the filters gets its retained messages', async (w) => {
    for (const name of 'abcdef') await w.retain(`r/${name}`, 'x'.repeat(800_000), 1);
    const device = await w.subscriber('t', 1, { properties: { receiveMaximum: 1 } });
    await device.subscribe('r/+', 1);
    const topics = ['r/a', 't', 'r/b', 't'];
    for (const topic of topics) await w.publish(topic, 'live', 1);
    const live = (await device.messages(6 + 4)).filter(({ retain }) => !retain);
    assert.deepEqual(
      live.map(({ topic }) => topic),
      topics,
    );
  });

  it.ours('a further filter gets nothing that was queued for others before it', async (w) => {
    await (await w.subscriber('old', 1, kept('away'))).leave();
    const device = await w.subscriber('own', 1, kept('s'));
    await w.publish('old', 'before', 1);
    await device.subscribe('old', 1);
    await w.publish('old', 'behind', 1);
    await device.getsOnly('old=behind q1');
  });

  it.ours('UNSUBSCRIBE takes only its own messages from the queue', async (w) => {
    const hello = { properties: { receiveMaximum: 1 } };
    const device = await (await w.subscriber('a', 1, hello)).subscribe('b', 1);
    for (const topic of 'abab') await w.publish(topic, '', 1);
    const first = await device.next();
    await device.unsubscribe('a');
    await device.confirm(first);
    await device.getsOnly('b= q1', 'b= q1');
    await w.holds('msgs', 0);
  });

  it.ours('a message of QoS 2 that a member has begun stays with its session', async (w) => {
    const first = await w.subscriber('$share/g/t', 2, kept('s'));
    await w.publish('t', 'x', 2);
    const { messageId } = await first.next('publish');
    const other = await w.subscriber('$share/g/t', 2);
    await first.drop();
    await w.holds('msgs', 0);
    const again = await (await w.connect(kept('s'))).next('publish');
    const last = await w.connect(kept('s'));
    for (const message of [again, await last.message()])
      assert.deepEqual([lineOf(message), message.messageId], ['t=x q2 dup', messageId]);
    await last.leave();
    await (await w.connect(kept('s'))).getsNothing();
    await other.getsNothing();
  });

  it.ours(
    'a crash gives no other member a message of QoS 2 that was sent',
    { server: { mqtt: 'ack_wait: "300ms"' } },
    async (w) => {
      const [lasting, clean] = [
        await w.subscriber('$share/g/a', 2, kept('s')),
        await w.subscriber('$share/g/b', 2),
      ];
      for (const topic of 'ab')
        await (await w.subscriber(`$share/g/${topic}`, 2, kept('other'))).leave();
      for (const topic of 'ab') await w.publish(topic, 'x', 2, { properties });
      const { messageId } = await lasting.next('publish');
      await clean.next('publish');
      await w.broker.restart('SIGKILL');
      const other = await w.connect(kept('other'));
      await w.holds('msgs', 0);
      await other.getsNothing();
      const again = await (await w.connect(kept('s'))).message();
      assert.deepEqual(
        [lineOf(again), again.messageId, again.properties],
        ['a=x q2 dup', messageId, properties],
      );
    },
  );

  // It is sent only when the group is done with it, so nobody has seen this one.
  for (const [who, comer, itGets, otherGets] of [
    ['its member', kept('s'), ['t=x q2 dup'], []],
    ['nobody', undefined, [], []],
    ['a clean start', { clientId: 's' }, [], ['t=x q2']],
  ] as const) {
    it.ours(
      `one that a session and its group both have after a crash has one owner, when ${who} comes`,
      { server: { mqtt: 'ack_wait: "500ms"' } },
      async (w) => {
        for (const id of ['s', 'other'])
          await (await w.subscriber('$share/g/t', 2, kept(id))).leave();
        const name = (await w.consumers(1))[0]!.durable_name;
        const holder = await w.subscriber('$share/g/t', 1);
        await w.publish('t', 'x', 2);
        await holder.next('publish');
        const copy = `share.${name.slice('$MQTT_SHARE_'.length)}.${hashOf('s')}.40000.1`;
        const ack = `$JS.ACK.$MQTT_msgs.${name}.1.1.1.0.0`;
        // With the acknowledgement of a second message, the delivery of the first one is on disk.
        await w.publish('t', 'second', 1);
        await holder.gets('t=second q1');
        await w.holds('msgs', 1);
        await w.plant(`sess.${copy}`, 'x', {
          headers: { 'Nmqtt-Subject': 't', 'Nmqtt-Ack': ack, 'Nmqtt-Pub': '2' },
        });
        await w.broker.restart('SIGKILL');
        if (comer) await (await w.connect(comer)).getsOnly(...itGets);
        const other = await w.connect(kept('other'));
        await other.gets(...otherGets);
        await w.holds('msgs', 0);
        await other.getsNothing();
      },
    );
  }

  it.ours('what is too large for one member goes to another, also with QoS 2', async (w) => {
    await w.subscriber('$share/g/t', 2, { properties: { maximumPacketSize: 50 } });
    const large = await w.subscriber('$share/g/t', 2);
    for (let i = 0; i < 10; i++) await w.publish('t', 'x'.repeat(100), 2);
    await large.messages(10);
  });

  it.ours('what is too large for one member goes to another', async (w) => {
    await w.subscriber('$share/g/t', 1, { properties: { maximumPacketSize: 50 } });
    const large = await w.subscriber('$share/g/t', 1);
    for (let i = 0; i < 10; i++) await w.publish('t', 'x'.repeat(100), 1);
    await large.messages(10);
  });

  it.ours(
    'the will of a connection that is taken over comes before the next CONNACK',
    async (w) => {
      const will = { topic: 'state', payload: 'offline', qos: 1 as const, retain: true };
      const watcher = await w.subscriber('state', 1);
      for (let i = 0; i < 6; i++) {
        await (await w.connect({ clientId: 'd', will })).publish('state', 'online', 1, {
          retain: true,
        });
        await watcher.gets(...(i > 0 ? ['state=offline q1'] : []), 'state=online q1');
      }
      await (await w.subscriber('state')).getsOnly('state=online q0 retain');
    },
  );

  it.ours(
    'packet identifiers of QoS 1 and of retained messages last over a reconnect',
    async (w) => {
      await w.retain('t', 'kept', 1);
      const first = await w.subscriber('t', 1, kept('s'));
      for (const text of ['done', 'open']) await w.publish('t', text, 1);
      const [retained, done, open] = [await first.next(), await first.next(), await first.next()];
      await first.confirm(done);
      await first.leave();
      const again = await (await w.connect(kept('s'))).messages(2);
      assert.deepEqual(
        again.map((one) => [lineOf(one), one.messageId]),
        [retained, open].map((one) => [`${lineOf(one)} dup`, one.messageId]),
      );
    },
  );

  it.ours('no live message overtakes a retained one', async (w) => {
    for (const topic of ['a', 'b']) await w.retain(topic, 'old', 1);
    const device = await w.subscriber('+', 1, { properties: { receiveMaximum: 1 } });
    const first = await device.next();
    const heard = await w.subscriber('b', 0, { version: 4 });
    await w.retain('b', 'new');
    await heard.gets('b=old q0 retain', 'b=new q0');
    await device.ping();
    await device.confirm(first);
    await device.gets('b=old q1 retain', 'b=new q0');
  });

  it.ours('a retained message that a limit refuses is not acknowledged', async (w) => {
    await w.connect();
    await w.nats.api('STREAM.UPDATE.$MQTT_rmsgs', {
      ...(await w.nats.api('STREAM.INFO.$MQTT_rmsgs')).config,
      max_msg_size: 1000,
    });
    assert.equal(await w.retain('t', 'x'.repeat(2000), 1), 0x97);
    const old = await w.connect({ version: 4 });
    old.post('t', 'x'.repeat(2000), 1, { retain: true });
    assert.equal(await old.end(), 'closed');
  });

  it.ours('a client id with the hash of another does not end its connection', async (w) => {
    const device = await w.connect({ clientId: 'cid-03579431' });
    assert.equal(await w.verdict({ clientId: 'cid-09191235' }), 'connack 0x85, closed');
    await device.getsNothing();
  });

  it.ours('the inbox of a device is closed to others', async (w) => {
    const { connack } = await w.connect({ properties: { requestResponseInformation: true } });
    const filter = `${connack.properties.responseInformation}/#`;
    assert.deepEqual(await (await w.connect()).trySubscribe([filter]), [0x87]);
  });

  it.ours(
    'a full store lets devices in, and one empty its queue',
    { server: { jetstream: 'max_file_store: 200KB' } },
    async (w) => {
      const away = await (await w.subscriber('t', 2, kept('away'))).subscribe('$share/g/job', 1);
      await w.retain('r', 'x'.repeat(100), 1);
      await w.publish('t', 'first', 2);
      await away.next('publish');
      await away.leave();
      await w.publish('t', 'second', 2);
      let queued = 2;
      for (const size of [20_000, 500, 0])
        while ((await w.publish('t', 'x'.repeat(size), 1)) === 0) queued++;
      await w.broker.restart();
      const other = await w.subscriber('live');
      await other.publish('live', 'x');
      await other.gets('live=x q0');
      assert.deepEqual(await (await w.connect(kept('new'))).trySubscribe(['t'], 1), [0x97]);
      const back = await w.subscriber('t', 2, kept('away'));
      assert.equal(back.connack.sessionPresent, true);
      await back.messages(queued);
      await w.holds('msgs', 0);
      await until(
        () => w.record('away'),
        ({ v5 }) => v5.left === undefined,
      );
    },
  );

  it.ours(
    'a queue loses its oldest messages beyond max_queued_messages',
    { server: { mqtt: 'max_queued_messages: 3' } },
    async (w) => {
      await (await (await w.subscriber('u/+', 1, kept('few'))).subscribe('+/c', 1)).leave();
      for (const text of 'xy') await w.publish('u/c', text, 1);
      const first = await w.subscriber('t/+', 1, kept('away'));
      await first.subscribe('+/a', 1);
      await (await w.subscriber('$share/g/t/a', 1, kept('worker'))).leave();
      await w.publish('t/b', '0', 1);
      await first.next('publish');
      await first.drop();
      for (const text of '1234567') await w.publish('t/a', text, 1);
      await w.holds('msgs', 2 + 3);
      await w.broker.logs(
        /dropped the \d oldest messages for client "away"/,
        /dropped the \d oldest messages for group "g"/,
      );
      await until(
        () => w.broker.page('/metrics'),
        (page) => /^tnatsd_mqtt_dropped_messages_total.* 9$/m.test(page),
      );
      await until(
        () => w.broker.page('/findings'),
        (page) => /dropped 9 MQTT messages .* because of max_queued_messages/.test(page),
      );
      for (const [id, copies] of [
        ['away', 2],
        ['worker', 1],
      ] as const) {
        const messages = await (await w.connect(kept(id))).messages(3 * copies);
        assert.deepEqual([...new Set(messages.map(({ payload }) => `${payload}`))], [...'567']);
      }
    },
  );
});
