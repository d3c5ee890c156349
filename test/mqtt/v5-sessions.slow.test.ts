/** MQTT 5: the life of sessions, delayed wills, and shared subscriptions. */

import assert from 'node:assert/strict';
import { eventually, pause } from '../patience.ts';
import type { Device } from './harness/device.ts';
import { kept, lineOf, raw } from './harness/packets.ts';
import { eachEnds, scenarios } from './harness/scenarios.ts';
import type { World } from './harness/world.ts';

const delayed = (willDelayInterval: number, payload = 'gone') => ({
  will: { topic: 'will', payload, qos: 1 as const, properties: { willDelayInterval } },
});
const isPresent = async (w: World, id: string) =>
  (await w.connect(kept(id))).connack.sessionPresent;

/** The payloads that each has got, once there are `count` in all. */
async function sharesOf(members: Device[], count: number): Promise<string[][]> {
  const got = (member: Device) => member.history.filter(({ cmd }) => cmd === 'publish');
  await eventually(`${count} messages`, async () => {
    for (const member of members) await member.ping();
    return members.flatMap(got).length >= count;
  });
  for (const member of members)
    await member.messages(got(member).length).then(() => member.getsNothing());
  return members.map((member) => got(member).map(({ payload }) => `${payload}`));
}

scenarios('MQTT 5 sessions', { versions: [5], mqtt: 'ack_wait: "60s"' }, (it) => {
  it('a session lasts for its expiry from the end of the connection; DISCONNECT may change it', async (w) => {
    const cases = {
      none: [0],
      short: [1],
      endless: [0xffffffff],
      months: [9e6],
      longer: [1, 600],
      ended: [600, 0],
    };
    const staying = await w.subscriber('s', 1, kept('staying', 1));
    for (const [id, [first, sessionExpiryInterval]] of Object.entries(cases)) {
      await (await w.subscriber('t', 1, kept(id, first))).leave(
        0,
        sessionExpiryInterval === undefined ? {} : { sessionExpiryInterval },
      );
    }
    await pause(w.isOurs ? 1500 : 3100);
    assert.deepEqual(await Promise.all(Object.keys(cases).map((id) => isPresent(w, id))), [
      false,
      false,
      true,
      true,
      true,
      false,
    ]);
    await w.publish('s', 'x', 1);
    await staying.gets('s=x q1');
  });

  it.ours('expiry, options and delayed wills survive kill -9', { server: {} }, async (w) => {
    const device = await (await w.connect(kept('s'))).subscribe(
      't',
      1,
      { nl: true, rap: true },
      { subscriptionIdentifier: 7 },
    );
    await device.trySubscribe(['will', '$share/g/job'], 1);
    await device.leave();
    await w.subscriber('other', 1, kept('connected', 1));
    const dying = await w.subscriber('other', 1, { ...kept('dying', 3), ...delayed(2) });
    await dying.drop();
    await w.publish('job', 'x', 1);
    await w.broker.restart('SIGKILL');
    const back = await w.connect(kept('s'));
    await back.getsOnly('job=x q1', 'will=gone q1');
    await back.publish('t', 'own', 1);
    await w.retain('t', 'x', 1);
    const message = await back.message();
    assert.deepEqual(
      [lineOf(message), message.properties],
      ['t=x q1 retain', { subscriptionIdentifier: 7 }],
    );
    // Those of this session and of its group. The other two sessions have expired.
    await w.consumers(2);
  });

  it('a will waits for its delay or the end of the session, and a reconnect cancels it', async (w) => {
    const watcher = await w.subscriber('will', 1);
    // In a cluster, the first device of an account on a server waits for its setup, which can take longer than the delay.
    for (const clientId of ['second', 'third']) await w.connect({ clientId });
    await (await w.connect({ ...kept('back'), ...delayed(2, 'cancelled') })).drop();
    await w.connect(kept('back'));
    const began = performance.now();
    await (await w.connect({ ...kept('a'), ...delayed(2, 'delay') })).drop();
    await (await w.connect({ ...kept('b', 2), ...delayed(600, 'expiry') })).drop();
    const first = await watcher.message();
    assert.ok(performance.now() - began > (w.isOurs ? 1900 : 900), 'too early');
    assert.deepEqual([first, await watcher.message()].map(lineOf).sort(), [
      'will=delay q1',
      'will=expiry q1',
    ]);
    assert.deepEqual(first.properties, {});
    await watcher.getsNothing();
  });

  it.ours(
    'a delayed will is sent at once without a session, or when a clean start ends it',
    async (w) => {
      const watcher = await w.subscriber('will', 1);
      await (await w.connect(delayed(600))).drop();
      await watcher.gets('will=gone q1');
      await (await w.connect({ ...kept('s'), ...delayed(600) })).drop();
      await w.connect({ clientId: 's' });
      await watcher.getsOnly('will=gone q1');
    },
  );

  it.ours(
    'a delayed will needs permission',
    { permissions: 'publish: { deny: will }' },
    async (w) => {
      const watcher = await w.subscriber('will', 1);
      await (await w.connect({ ...kept('a'), ...delayed(1, 'forbidden'), ...w.limited })).drop();
      await (await w.connect({ ...kept('b'), ...delayed(1) })).drop();
      await watcher.getsOnly('will=gone q1');
    },
  );

  it('only DISCONNECT 0x00 discards the will', async (w) => {
    const watcher = await w.subscriber('will', 1);
    for (const code of w.isOurs ? [0x04, 0x80] : [0x04]) {
      await (await w.connect(delayed(0))).leave(code);
      await watcher.gets('will=gone q1');
    }
  });

  it.ours(
    'a takeover gets 0x8e and sends the will, unless it is delayed and the session goes on',
    async (w) => {
      const watcher = await w.subscriber('will', 1);
      for (const [id, delay, clean] of [
        ['a', 0, false],
        ['b', 600, false],
        ['c', 600, true],
      ] as const) {
        const old = await w.connect({ ...kept(id), ...delayed(delay, id) });
        assert.equal((await w.connect({ ...kept(id), clean })).connack.sessionPresent, !clean);
        assert.equal(await old.end(), 'disconnect 0x8e, closed');
      }
      await watcher.getsOnly('will=a q1', 'will=c q1');
    },
  );

  it('a clean start with an expiry begins a session that both versions resume', async (w) => {
    await (await w.subscriber('t', 1, { ...kept('s'), clean: true })).leave();
    for (const version of [4, 5] as const) {
      await w.publish('t', `${version}`, 1);
      const device = await w.connect({ ...kept('s'), version });
      await device.gets(`t=${version} q1`);
      await device.leave();
    }
  });

  it('PUBLISH and PUBREL are repeated after a reconnect, and at no other time', {
    server: { mqtt: 'ack_wait: "200ms"' },
  }, async (w) => {
    const first = await w.subscriber('t', 2, kept('s'));
    for (const qos of [2, 1] as const) await w.publish('t', 'x', qos);
    const ids = [(await first.next()).messageId, (await first.next()).messageId];
    await first.ack('pubrec', ids[0]!).next('pubrel');
    await first.getsNothing(700);
    await first.drop();
    const second = await w.connect(kept('s'));
    const again = [await second.next('pubrel'), await second.next('publish')];
    assert.deepEqual(
      [again.map(lineOf), again.map(({ messageId }) => messageId)],
      [['pubrel', 't=x q1 dup'], ids],
    );
  });

  it('each group of a shared subscription gets a message once, and no retained one', async (w) => {
    const texts = Array.from({ length: 40 }, (_, i) => `${10 + i}`);
    await eachEnds('', { 0: 0, 1: 1, 2: 2 } as const, async (qos) => {
      const publisher = await w.connect();
      // mosquitto 2.0.11 would send it.
      if (w.isOurs) await publisher.publish(`t${qos}`, 'retained', 0, { retain: true });
      const join = (name: string) =>
        w.subscriber(`$share/${name}/t${qos}/#`, qos, { properties: { receiveMaximum: 100 } });
      const groups = [[await join('g'), await join('g')], [await join('h.*')]];
      for (const [i, text] of texts.entries())
        await publisher.publish(i % 4 ? `t${qos}/a` : `t${qos}`, text, i % 5 ? qos : 0);
      for (const members of groups) {
        const shares = await sharesOf(members, texts.length);
        assert.deepEqual(shares.flat().sort(), texts);
        assert.ok(
          shares.every(({ length }) => length > 0),
          'a member got nothing',
        );
      }
      return '';
    });
  });

  it('so does a group whose members differ in QoS', async (w) => {
    const members = [await w.subscriber('$share/g/t', 0), await w.subscriber('$share/g/t', 1)];
    const texts = [...'abcdefghijklmnop'];
    for (const text of texts) await w.publish('t', text, 1);
    assert.deepEqual((await sharesOf(members, texts.length)).flat().sort(), texts);
  });

  it('a shared subscription stands beside a plain one, and lasts as long as a member', async (w) => {
    const [leaving, staying] = [
      await w.subscriber('$share/g/t', 1),
      await w.subscriber('$share/g/t', 1, kept('s')),
    ];
    await (await staying.subscribe('t', 1)).leave();
    assert.deepEqual((await leaving.unsubscribe('t', '$share/g/t')).granted, [0x11, 0]);
    await w.publish('t', 'x', 1);
    const back = await w.connect(kept('s'));
    await back.getsOnly('t=x q1', 't=x q1');
    await back.unsubscribe('$share/g/t', 't');
    if (w.isOurs) await w.consumers(0);
    await w.publish('t', 'unheard', 1);
    await (await leaving.subscribe('$share/g/t', 1)).getsNothing();
  });

  it.ours('what a member leaves unacknowledged goes to another', async (w) => {
    const first = await w.subscriber('$share/g/t', 1, { clientId: 'first' });
    await w.publish('t', 'x', 1);
    await first.next('publish');
    const second = await w.subscriber('$share/g/t', 1);
    const [{ subs, cons, clean }, [consumer]] = [await w.record('first'), await w.consumers(1)];
    assert.deepEqual(
      [subs, cons, clean, typeof consumer.deliver_group],
      [undefined, undefined, true, 'string'],
    );
    await first.drop();
    assert.equal(`${(await second.message()).payload}`, 'x');
    await second.leave();
    await w.consumers(0);
  });

  it.ours('a shared subscription needs a name and a filter, and cannot be No Local', async (w) => {
    const device = await w.connect();
    const bad = ['$share//t', '$share/+/t', '$share/a#/t', '$share/g', '$share/g/'];
    assert.deepEqual(
      await device.trySubscribe(bad),
      bad.map(() => 0x8f),
    );
    assert.ok((await device.trySubscribe(['$share/g/$MQTT/#']))[0]! >= 0x80, '$MQTT is open');
    await device.subscribe('$share/g/#');
    await w.publish('$x', 'hidden', 1);
    assert.equal(
      await device.send(raw(0x82, 0, 9, [], '$share/g/t', 4)).end(),
      'disconnect 0x82, closed',
    );
  });
});
