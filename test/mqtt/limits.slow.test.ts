/** The limits that docs/MQTT.md names, and what the server holds for others. */

import assert from 'node:assert/strict';
import { eventually } from '../patience.ts';
import { raw } from './harness/packets.ts';
import { eachEnds, scenarios } from './harness/scenarios.ts';

scenarios('limits', { versions: [5] }, (it) => {
  it.ours(
    'unfinished CONNECTs together hold no more than their bound',
    { server: {} },
    async (w) => {
      const bystander = await w.connect();
      const unfinished = raw(0x10, Buffer.alloc(1_000_000)).subarray(0, -1);
      const strangers = Array.from({ length: 100 }, () => w.dial().send(unfinished));
      await eventually(
        'a third to be closed',
        () => strangers.filter(({ isClosed }) => isClosed).length >= 33,
      );
      await bystander.ping();
      await w.connect();
    },
  );

  it.ours('many megabytes that wait for PUBREL are published in order', async (w) => {
    const [watcher, device] = [await w.subscriber('+', 1), await w.connect()];
    const names = [...'abcdefghijklmnop'];
    const ids = names.map((name) => device.post(name, Buffer.alloc(600_000, name), 2));
    for (const _ of ids) await device.next('pubrec');
    device.send(...ids.map((id) => raw(0x62, 0, id)));
    for (const name of names)
      assert.ok((await watcher.message()).payload.equals(Buffer.alloc(600_000, name)), name);
    await w.holds('qos2in', 0);
  });

  it.ours('the filters of a session have 4 MiB', async (w) => {
    const device = await w.connect();
    const filters = Array.from({ length: 64 }, (_, i) => `${i}`.padEnd(65_536 - 32, 'f'));
    for (const filter of filters) await device.subscribe(filter);
    assert.deepEqual(await device.trySubscribe(['z']), [0x97]);
    await device.unsubscribe(filters[0]!);
    await device.subscribe('z');
  });

  it.ours('topic, filter and client id may have 65,535 bytes', async (w) => {
    for (const letter of ['t', '/', '.', ' ']) {
      const topic = letter.repeat(65_535);
      const device = await w.subscriber(topic, 0, {
        clientId: `${letter.charCodeAt(0)}`.padEnd(65_535, 'c'),
      });
      await device.publish(topic, 'x');
      assert.ok((await device.message()).topic === topic, letter);
    }
  });

  it.ours('a long topic is stored and delivered, or refused; never lost', async (w) => {
    await eachEnds(
      /^(delivered|refused)$/,
      { letters: 't'.repeat(65_535), levels: 'a/'.repeat(20_000), dots: '.'.repeat(40_000) },
      async (topic) => {
        const device = await w.connect();
        if (
          (await device.trySubscribe([topic], 1))[0] !== 1 ||
          (await device.publish(topic, 'x', 1, { retain: true })) >= 0x80
        )
          return 'refused';
        return (await device.message()).topic === topic ? 'delivered' : 'changed';
      },
    );
  });

  it.ours('a stored topic has 65,500 bytes at most', async (w) => {
    const codes = [
      await w.retain('t'.repeat(65_500), 'x', 1),
      await w.retain('t'.repeat(65_501), 'x', 1),
    ];
    assert.deepEqual(codes, [0, 0x90]);
    await w.holds('rmsgs', 1);
  });

  it.ours('there are 64 topic aliases in each direction', async (w) => {
    const device = await w.subscriber('#', 0, { properties: { topicAliasMaximum: 1000 } });
    for (let i = 0; i < 140; i++)
      device.post(`sensors/${i % 70}`, '', 0, { properties: { topicAlias: 64 } });
    const aliases = (await device.messages(140)).map(
      ({ properties }) => properties.topicAlias ?? 0,
    );
    assert.deepEqual([device.connack.properties.topicAliasMaximum, Math.max(...aliases)], [64, 64]);
  });
});
