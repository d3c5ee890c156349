/** Sessions with many filters, and many such sessions, with default settings. */

import assert from 'node:assert/strict';
import { kept, raw } from './harness/packets.ts';
import { scenarios } from './harness/scenarios.ts';

const names = (count: number, prefix: string) =>
  Array.from({ length: count }, (_, i) => `${prefix}/${i}`);

scenarios('many filters', {}, (it) => {
  it.ours(
    '500 filters with QoS 1 and 10,000 with QoS 0 last over a restart',
    { server: {} },
    async (w) => {
      const device = await w.connect(kept('hub'));
      const plain = names(10_000, 'homeassistant/binary_sensor/a room with a long name');
      const queued = names(500, 'entity').map((name) => `${name}/#`);
      assert.deepEqual(
        await device.trySubscribe(queued, 1),
        queued.map(() => 1),
      );
      assert.deepEqual(
        await device.trySubscribe(plain),
        plain.map(() => 0),
      );
      await w.broker.restart();
      for (const topic of ['entity/499/a', 'entity/0']) await w.publish(topic, 'x', 1);
      const back = await w.connect(kept('hub'));
      await back.gets('entity/499/a=x q1', 'entity/0=x q1');
      await back.publish(plain.at(-1)!, 'x');
      await back.getsOnly(`${plain.at(-1)}=x q0`);
    },
  );

  it.ours(
    'SUBSCRIBEs that come together are stored together, and answered one by one',
    async (w) => {
      await w.retain('t/7', 'x');
      const device = await w.connect(kept('s'));
      const topics = [...names(200, 't'), 't/7'];
      const packets = topics.map((topic, i) => raw(0x82, 0, i + 1, topic, i % 2));
      const cut = raw(0x82, 1, 0, 'last', 0);
      device.send(...packets, cut.subarray(0, 3));
      for (const i of topics.keys()) {
        const { messageId, granted } = await device.next('suback');
        assert.deepEqual([messageId, granted], [i + 1, [i % 2]]);
      }
      await device.send(cut.subarray(3)).next('suback');
      await device.getsOnly('t/7=x q0 retain', 't/7=x q0 retain');
      assert.ok((await w.stored('sess', 'sess.*')).seq < 20, 'a record for each');
    },
  );

  it.ours('an account takes more than 1,000 devices with QoS 1', async (w) => {
    for (let first = 0; first < 1100; first += 100) {
      const leave = async (topic: string) => (await w.subscriber(topic, 1, kept(topic))).leave();
      await Promise.all(names(100, `d${first}`).map(leave));
    }
    await w.publish('d1000/99', 'x', 1);
    await (await w.connect(kept('d1000/99'))).gets('d1000/99=x q1');
  });

  it('but no more than a default_max_consumers that is set', {
    server: { jetstream: 'limits { default_max_consumers: 1 }' },
  }, async (w) => {
    await w.subscriber('a', 1);
    assert.deepEqual(await (await w.connect()).trySubscribe(['b'], 1), [0x80]);
  });
});
