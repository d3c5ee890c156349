/** A hub and a leaf node with JetStream domains of their own, and devices on both. */

import { test } from 'node:test';
import { freePort } from '../free-port.ts';
import { until } from '../patience.ts';
import { Broker } from './harness/broker.ts';
import { kept } from './harness/packets.ts';
import { World } from './harness/world.ts';

test('two domains lose no message of QoS 2, and keep none of the other', async (t) => {
  const address = `127.0.0.1:${await freePort()}`;
  const start = async (name: string, top: string) =>
    new World(t, await Broker.start(t, 'tnatsd', { name, jetstream: `domain: ${name}`, top }));
  const hub = await start('hub', `leafnodes { listen: "${address}" }`);
  const leaf = await start('leaf', `leafnodes { remotes: [{ url: "nats://${address}" }] }`);
  const readers = [await hub.subscriber('meter', 2), await leaf.subscriber('meter', 2)];
  // Behind these the interest of all streams has crossed the link.
  await until(() => leaf.nats.ask('$JS.hub.API.INFO'));
  await until(() => hub.nats.ask('$JS.leaf.API.INFO'));
  for (let i = 0; i < 10; i++) {
    const meter = await (i % 2 ? hub : leaf).connect(kept('meter'));
    await meter.publish('meter', `${i}`, 2);
    await meter.leave();
    for (const reader of readers) await reader.gets(`meter=${i} q2`);
  }
  for (const side of [hub, leaf]) await side.holds('qos2in', 0);
});
