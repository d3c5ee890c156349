/** What the standards of MQTT 3.1.1 and 5 both demand. */

import assert from 'node:assert/strict';
import { pause } from '../patience.ts';
import { everyQos, kept, lineOf, raw } from './harness/packets.ts';
import { scenarios } from './harness/scenarios.ts';

const will = { topic: 'will', payload: 'gone' };

scenarios('both versions', { versions: [4, 5] }, (it) => {
  it('keep-alive ends a silent connection after one and a half periods, with its will', async (w) => {
    const watcher = await w.subscriber('will');
    const began = performance.now();
    const silent = await w.connect({ keepalive: 1, will });
    assert.equal(
      await silent.end(),
      w.isOurs && w.version === 5 ? 'disconnect 0x8d, closed' : 'closed',
    );
    // The others count whole seconds.
    assert.ok(performance.now() - began > (w.isOurs ? 1400 : 900), 'too early');
    await watcher.getsOnly('will=gone q0');
  });

  it('any packet restarts keep-alive', async (w) => {
    const device = await w.connect({ keepalive: 2 });
    for (let i = 0; i < 17; i++) {
      device.post('t', '');
      await pause(200);
    }
    assert.equal(await device.outcome(), 'open');
  });

  it('packets behind CONNECT wait for CONNACK, and bytes may come one by one', async (w) => {
    const none = w.version === 5 ? [[]] : [];
    const rest = [
      raw(0x82, 0, 1, ...none, 't', 0),
      raw(0x30, 't', ...none, Buffer.alloc(130, 'x')),
    ];
    const [hasty, slow] = [w.dial().send(w.hello(), ...rest), w.dial()];
    await slow.send(w.hello()).next('connack');
    await hasty.message();
    for (const byte of Buffer.concat(rest)) await pause(1).then(() => slow.send(Buffer.of(byte)));
    await slow.message();
    for (const { history } of [hasty, slow])
      assert.deepEqual(history.map(lineOf), ['connack', 'suback 0x00', `t=${'x'.repeat(130)} q0`]);
  });

  it('a message arrives with the lower QoS of publisher and subscriber', async (w) => {
    const devices = await Promise.all(everyQos.map((qos) => w.subscriber('t', qos)));
    for (const qos of everyQos) {
      await w.publish('t', 'x', qos, { dup: qos > 0 });
      for (const [most, device] of devices.entries())
        await device.gets(`t=x q${Math.min(qos, most)}`);
    }
    await Promise.all(devices.map((device) => device.getsNothing()));
  });

  it('payloads of any bytes and length arrive unchanged, also at their publisher', async (w) => {
    const device = await w.subscriber('t', 2);
    const pattern = Buffer.from('NATS/1.0\r\n\r\n\0\xff', 'latin1');
    for (const qos of everyQos) {
      for (const size of [0, 1, 121, 122, 123, 124, 125, 16_378, 16_381, 500_000]) {
        await device.publish('t', Buffer.alloc(size, pattern), qos);
        assert.ok(
          (await device.message()).payload.equals(Buffer.alloc(size, pattern)),
          `${size} bytes, QoS ${qos}`,
        );
      }
    }
  });

  it('wildcards match levels, and at the beginning no topic with $', async (w) => {
    const plain = ['a', 'A', 'a/', 'a/b', 'a/b/c', 'a//c', '/', '/a', '\ufeffa'];
    const matches = {
      '#': plain,
      '+': ['a', 'A', '\ufeffa'],
      'a/#': ['a', 'a/', 'a/b', 'a/b/c', 'a//c'],
      'a/+': ['a/', 'a/b'],
      'a/+/c': ['a/b/c', 'a//c'],
      'a/+/#': ['a/', 'a/b', 'a/b/c', 'a//c'],
      '+/+': ['a/', 'a/b', '/', '/a'],
      '/#': ['/', '/a'],
      '$x/#': ['$x', '$x/b'],
    };
    const devices = await Promise.all(
      Object.keys(matches).map((filter) => w.subscriber(filter, 1)),
    );
    for (const qos of [0, 1] as const) {
      for (const topic of [...plain, '$x', '$x/b']) await w.publish(topic, '', qos);
      await Promise.all(
        Object.values(matches).map((topics, i) =>
          devices[i]!.getsOnly(...topics.map((topic) => `${topic}= q${qos}`)),
        ),
      );
    }
  });

  it('the same filter again replaces the QoS, and UNSUBSCRIBE ends it', async (w) => {
    const device = await w.connect();
    // nats-server keeps the QoS that a consumer was made with.
    const steps =
      w.broker.kind === 'nats-server' ? ([0, 1, 0, 2] as const) : ([0, 1, 2, 1, 0, 2] as const);
    for (const qos of steps) {
      await device.subscribe('t/#', qos);
      await w.publish('t', 'x', 2);
      await device.gets(`t=x q${qos}`);
    }
    assert.deepEqual(
      (await device.unsubscribe('t/+', 't/#')).granted,
      w.version === 5 ? [0x11, 0] : undefined,
    );
    // It also keeps the subscription to the level above.
    const topics = w.broker.kind === 'nats-server' ? ['t/a'] : ['t', 't/a'];
    for (const qos of everyQos) for (const topic of topics) await w.publish(topic, 'x', qos);
    await device.getsNothing();
  });

  it('QoS 2 is delivered once however often it is sent, also over a reconnect', async (w) => {
    const watcher = await w.subscriber('t', 2);
    let device = await w.connect(kept('p'));
    for (const dup of [false, true]) {
      device.post('t', 'first', 2, { messageId: 7, dup });
      assert.equal((await device.next('pubrec')).messageId, 7);
    }
    await device.drop();
    device = await w.connect(kept('p'));
    await device.publish('t', 'first', 2, { messageId: 7, dup: true });
    await device.release(7);
    await device.publish('t', 'second', 2, { messageId: 7 });
    await watcher.getsOnly('t=first q2', 't=second q2');
  });

  it('a session keeps subscriptions and messages until a clean start', async (w) => {
    await w.retain('z', 'old');
    const first = await w.subscriber('t/#', 2, kept('s'));
    await (await first.subscribe('z')).gets('z=old q0 retain');
    await first.leave();
    for (const qos of everyQos) await w.publish('t/a', 'away', qos);
    const second = await w.connect(kept('s'));
    await second.gets('t/a=away q1', 't/a=away q2');
    await second.publish('z', 'new');
    await second.getsOnly('z=new q0');
    await second.leave();
    await w.publish('t', 'lost', 1);
    const third = await w.connect({ clientId: 's' });
    await third.publish('z', 'unheard');
    await third.getsNothing();
    await third.leave();
    const all = [first, second, third, await w.connect(kept('s'))];
    assert.deepEqual(
      all.map(({ connack }) => connack.sessionPresent),
      [false, true, false, false],
    );
  });

  it('the last retained message goes to new subscriptions, behind SUBACK, with the lower QoS', async (w) => {
    const live = await w.subscriber('r/0');
    await w.retain('r/0', 'old');
    for (const qos of everyQos) await w.retain(`r/${qos}`, 'x', qos);
    await w.retain('r', 'top');
    await w.publish('r/1', 'not retained', 1);
    await live.gets('r/0=old q0', 'r/0=x q0');
    for (const most of everyQos) {
      const device = await w.subscriber('r/#', most);
      await device.getsOnly(
        'r=top q0 retain',
        ...everyQos.map((qos) => `r/${qos}=x q${Math.min(qos, most)} retain`),
      );
      assert.equal(device.history[1]!.cmd, 'suback');
    }
    await (await live.subscribe('r/0')).getsOnly('r/0=x q0 retain');
  });

  it('an empty retained message is delivered and deletes; # finds no retained $ topic', async (w) => {
    if (w.broker.kind !== 'nats-server') await w.retain('$x', 'hidden');
    await w.retain('r', 'x', 1);
    const live = await w.subscriber('r');
    await live.gets('r=x q0 retain');
    await w.retain('r', '', 1);
    await live.gets('r= q0');
    await (await w.subscriber('#')).getsNothing();
  });

  it('a will is sent with its QoS when a connection breaks, not after DISCONNECT', async (w) => {
    const watcher = await w.subscriber('will', 2);
    await (await w.connect({ will: { ...will, payload: 'never' } })).leave();
    for (const qos of everyQos) {
      await (await w.connect({ will: { ...will, qos } })).drop();
      await watcher.gets(`will=gone q${qos}`);
    }
    await (await w.subscriber('will')).getsNothing();
    (await w.connect({ will: { ...will, qos: 1, retain: true } })).send(raw(0));
    await watcher.getsOnly('will=gone q1');
    await (await w.subscriber('will', 2)).gets('will=gone q1 retain');
  });
});
