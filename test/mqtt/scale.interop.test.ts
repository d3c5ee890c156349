/** Many devices, and one that is slow. DEVICES=10000 measures memory at full size. Too slow for `npm test`. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { until } from '../patience.ts';
import { Broker } from './harness/broker.ts';
import type { Device } from './harness/device.ts';
import { scenarios } from './harness/scenarios.ts';
import { World } from './harness/world.ts';

const count = Number(process.env.DEVICES ?? 2000);
/** While the first ones connect, the compiler of Node 26 takes about 30 MiB, which it does only once. */
const warmUpCount = 1000;
/** With few devices, the growth of the young heap is most of it. */
const kibMax = count >= 10_000 ? 20 : 50;

test('an idle device costs little memory', { skip: process.platform !== 'linux' }, async (t) => {
  const w = new World(t, await Broker.start(t, 'tnatsd'));
  const residentKib = () =>
    Number(/VmRSS:\s*(\d+)/.exec(readFileSync(`/proc/${w.broker.target.pid}/status`, 'utf8'))![1]);
  const devices: Device[] = [];
  const hundredMore = async () =>
    devices.push(
      ...(await Promise.all(
        Array.from({ length: 100 }, (_, i) =>
          w.subscriber(`d/${devices.length + i}`, 0, { keepalive: 600 }),
        ),
      )),
    );
  while (devices.length < warmUpCount) await hundredMore();
  const before = residentKib();
  while (devices.length < count + warmUpCount) await hundredMore();
  const each = await until(
    () => (residentKib() - before) / count,
    (kib) => kib < kibMax,
  );
  t.diagnostic(`${each.toFixed(1)} KiB`);
  await Promise.all(devices.map((device) => device.ping()));
});

scenarios('scale', { top: 'max_pending: 2MB, write_deadline: "1s"' }, (it) => {
  it('a device that does not read is closed, and its publisher goes on', async (w) => {
    (await w.subscriber('t', 0, { clientId: 'deaf' })).socket.pause();
    for (let i = 0; i < 60; i++) await w.publish('t', Buffer.alloc(500_000));
    assert.match(await w.closedBecause('deaf'), /^Slow Consumer/);
  });
});
