/** QoS 1 and 2, sessions and takeover in MQTT 3.1.1. */

import assert from 'node:assert/strict';
import { eventually, until } from '../patience.ts';
import { kept, lineOf, raw } from './harness/packets.ts';
import { scenarios } from './harness/scenarios.ts';

const numbers = (count: number) => Array.from({ length: count }, (_, i) => i + 1);

scenarios('delivery', {}, (it) => {
  it('a third connection within a second of a takeover is held, and turned away', async (w) => {
    let tries = 0;
    // On a busy machine the second may be over before the third CONNECT arrives.
    await eventually('a connection that is turned away', async () => {
      const hello = kept(`flapping${++tries}`);
      const first = await w.connect(hello);
      // The time starts when the first connection is closed. The CONNACK may come much later.
      const second = w.connect(hello);
      // If the third connection takes over, the second may get no CONNACK, and is not awaited.
      second.catch(() => {});
      const third = w.dial();
      await first.end();
      const began = performance.now();
      if ((await third.verdict(w.hello(hello))) !== 'closed') return false;
      assert.ok(performance.now() - began > 900, 'too early');
      return (await second).ping();
    });
  });

  it('a takeover keeps the session and sends no will', async (w) => {
    const watcher = await w.subscriber('will');
    const first = await w.subscriber('t', 1, {
      ...kept('twin'),
      will: { topic: 'will', payload: 'x' },
    });
    const second = await w.connect(kept('twin'));

    assert.equal(await first.end(), 'closed');
    assert.equal(await w.closedBecause('twin'), 'Duplicate Client ID');
    await w.broker.logs('Replacing old client');
    await w.publish('t', 'x', 1);
    await second.gets('t=x q1');
    await watcher.getsNothing();
  });

  it('of many connections with one id at a time, one stays', async (w) => {
    await w.connect();
    const devices = numbers(6).map(() => w.dial().send(w.hello(kept('crowd'))));
    await eventually('five ends', () => devices.filter(({ isClosed }) => isClosed).length === 5);
    const last = await devices.find(({ isClosed }) => !isClosed)!.subscribe('t', 1);
    await last.publish('t', 'x', 1);
    await last.gets('t=x q1');
  });

  it('PUBLISH and PUBREL are repeated after ack_wait until they are answered', {
    server: { mqtt: 'ack_wait: "3s"' },
  }, async (w) => {
    for (const qos of [1, 2] as const) {
      const device = await w.subscriber(`t${qos}`, qos);
      await w.publish(`t${qos}`, 'x', qos);
      const [first, again] = [await device.next(), await device.next()];
      assert.deepEqual(
        [lineOf(first), lineOf(again), again.messageId],
        [`t${qos}=x q${qos}`, `t${qos}=x q${qos} dup`, first.messageId],
      );
      device.ack(qos === 1 ? 'puback' : 'pubrec', first.messageId);
      await w.holds('msgs', 0);
      if (qos === 1) continue;
      for (const _ of numbers(2))
        assert.equal((await device.next('pubrel')).messageId, first.messageId);
      device.ack('pubcomp', first.messageId);
      await w.holds('out', 0);
    }
  });

  it.ours(
    'session_expiry removes a session that nobody resumes',
    { server: { mqtt: 'session_expiry: "1s"' } },
    async (w) => {
      const staying = await w.subscriber('s', 1, kept('staying'));
      await (await w.subscriber('t', 2, kept('gone'))).leave();
      await staying.publish('t', 'x', 1);
      await w.consumers(1);
      await Promise.all([w.consumers(0, 'out'), w.holds('msgs', 0), w.holds('sess', 1)]);
      assert.equal((await w.connect(kept('gone'))).connack.sessionPresent, false);
      await staying.publish('s', 'x', 1);
      await staying.gets('s=x q1');
    },
  );

  it.ours('what was not acknowledged comes right after a reconnect, in order', async (w) => {
    const first = await w.subscriber('t', 2, kept('s'));
    for (const [i, qos] of ([2, 1, 2, 1] as const).entries()) await w.publish('t', `${i}`, qos);
    const ids: number[] = [];
    for (const _ of numbers(4)) ids.push((await first.next()).messageId);
    await first.ack('pubrec', ids[0]!).next('pubrel');
    await first.drop();
    await w.publish('t', 'new', 1);
    const second = await w.connect(kept('s'));
    const again = [await second.next('pubrel'), ...(await second.messages(3))];
    assert.deepEqual(again.map(lineOf), ['pubrel', 't=1 q1 dup', 't=2 q2 dup', 't=3 q1 dup']);
    assert.deepEqual(
      again.map(({ messageId }) => messageId),
      ids,
    );
    await second.getsOnly('t=new q1');
  });

  it.ours(
    'messages beyond max_ack_pending follow as soon as there is room',
    { server: { mqtt: 'max_ack_pending: 2' } },
    async (w) => {
      const device = await (await w.subscriber('a', 1)).subscribe('b', 1);
      for (const topic of ['a', 'b']) for (const n of numbers(4)) await w.publish(topic, `${n}`, 1);
      const open = [await device.next(), await device.next()];
      await device.getsNothing();
      for (const message of open) await device.confirm(message);
      const lines = [...open, ...(await device.messages(6))].map(lineOf);
      for (const topic of ['a', 'b'])
        assert.deepEqual(
          lines.filter((line) => line[0] === topic),
          numbers(4).map((n) => `${topic}=${n} q1`),
        );
    },
  );

  it.ours('wills are stored before the server stops', { server: {} }, async (w) => {
    await (await w.subscriber('will', 1, kept('s'))).leave();
    await w.connect({ will: { topic: 'will', payload: 'x', qos: 1, retain: true } });
    await w.broker.restart();
    await (await w.connect(kept('s'))).gets('will=x q1');
    await (await w.subscriber('will')).gets('will=x q0 retain');
  });

  it('more than 1,024 messages at once are answered and delivered in order', async (w) => {
    const [subscriber, device] = [await w.subscriber('t', 1), await w.connect()];
    const ids = numbers(1300);
    device.send(
      ...ids.map((id) => raw(id % 100 ? 0x32 : 0x34, 't', id >> 8, id & 255, Buffer.from(`${id}`))),
    );
    for (const id of ids) assert.equal((await device.next()).messageId, id);
    await subscriber.gets(...ids.filter((id) => id % 100).map((id) => `t=${id} q1`));
  });

  it('QoS 2 waits for PUBREL, and another message under its identifier is dropped', async (w) => {
    const [watcher, device] = [await w.subscriber('t'), await w.connect()];
    for (const text of ['first', 'second']) {
      device.post('t', text, 2, { messageId: 9 });
      await device.next('pubrec');
    }
    await watcher.getsNothing();
    await device.release(9);
    await watcher.getsOnly('t=first q0');
  });

  it('PUBREL before its PUBREC closes', async (w) => {
    const attempt = async () =>
      (await w.connect()).send(raw(0x34, 't', 0, 1), raw(0x62, 0, 1)).outcome();
    // nats-server may have stored the message between the two packets.
    await until(attempt, (outcome) => outcome === 'closed');
  });

  it('unknown identifiers: PUBREL and PUBREC are answered, PUBACK and PUBCOMP ignored', async (w) => {
    const device = await w.subscriber('t', 2);
    await device.ack('puback', 5).ack('pubcomp', 6).release(7);
    assert.equal((await device.ack('pubrec', 8).next()).bytes.toString('hex'), '62020008');
    await device.getsNothing();
  });

  it('each matching filter brings a copy', async (w) => {
    const device = await w.connect();
    assert.deepEqual(
      await device.subscribeAll([
        { topic: 'a/b', qos: 2 },
        { topic: 'a/+', qos: 0 },
        { topic: '#', qos: 1 },
      ]),
      [2, 0, 1],
    );
    await w.publish('a/b', 'x', 2);
    await device.getsOnly('a/b=x q0', 'a/b=x q1', 'a/b=x q2');
  });

  it('packet identifiers count on over acknowledgements and reconnects', async (w) => {
    for (const id of numbers(2)) {
      const device = await w.subscriber('t', 1, kept('s'));
      await w.publish('t', 'x', 1);
      assert.equal((await device.message()).messageId, id);
      await device.leave();
    }
  });

  it('the windows of a session may add up to more than 65,535', {
    server: { mqtt: 'max_ack_pending: 20000' },
  }, async (w) => {
    const device = await w.connect();
    const beyond = w.isOurs ? 1 : 0x80;
    assert.deepEqual(await device.trySubscribe(['a/#', 'b/#', 'c', 'd'], 1), [
      1,
      beyond,
      1,
      beyond,
    ]);
    await device.subscribe('d', 0);
    await device.unsubscribe('a/#');
    await device.subscribe('b/#', 1);
  });

  it('UNSUBSCRIBE frees the identifiers of its messages', {
    server: { mqtt: 'max_ack_pending: 1' },
  }, async (w) => {
    const device = await (await w.subscriber('a', 1)).subscribe('b', 1);
    for (const text of ['1', '2']) await w.publish('a', text, 1);
    await device.next('publish');
    await device.getsNothing();
    await device.unsubscribe('a');
    await w.consumers(1);
    await w.publish('b', 'x', 1);
    await device.getsOnly('b=x q1');
  });

  it('a full store closes at QoS 1; a retained message is delivered all the same', {
    account: 'jetstream { max_file: 20000 }',
  }, async (w) => {
    const [watcher, device] = [await w.subscriber('t', 1), await w.connect()];
    await device.publish('t', 'x'.repeat(30_000), 0, { retain: true });
    assert.equal((await watcher.message()).payload.length, 30_000);
    device.post('t', 'x'.repeat(30_000), 1);
    assert.equal(await device.end(), 'closed');
  });

  it('a filter beyond the limits of the account fails alone', {
    account: 'jetstream { max_consumers: 1 }',
  }, async (w) => {
    await w.subscriber('other', 1);
    const device = await w.connect();
    const filters = [
      { topic: 'a', qos: 0 },
      { topic: 'b', qos: 1 },
    ] as const;
    assert.deepEqual(await device.subscribeAll([...filters]), [0, 0x80]);
    for (const topic of ['b', 'a']) await device.publish(topic, 'x');
    await device.getsOnly('a=x q0');
  });
});
