/** The work for a message grows no faster than the number of queue groups that get it, and not with their size. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Members } from '../../../src/subject/match-result.ts';
import { InboundMsg } from '../../../src/wire/inbound-msg.ts';
import { simWire } from '../admin/wires.ts';
import { countCalls } from '../count-calls.ts';
import { SimCluster } from './sim-cluster.ts';

const count = 300;
const routes = 'cluster { name: C, port: 6222, routes: ["nats://10.0.0.1:6222"] }';

/** A client on each of two servers. `delivered` counts the messages that both have received. */
async function twoServers() {
  const cluster = new SimCluster(1);
  const { time, network } = cluster.platform;
  network.link.chunked = false;
  let text = '';
  const handler = { onBytes: (bytes: Buffer) => void (text += bytes), onClose() {} };
  const clients = [];
  for (const name of ['a', 'b']) {
    const node = cluster.add(name, routes);
    await cluster.start(node);
    const wire = simWire(network, '10.0.1.1', { address: node.address, port: 4222 }, handler);
    wire.write(Buffer.from('CONNECT {"verbose":false}\r\n'));
    clients.push(async (lines: string) => {
      wire.write(Buffer.from(lines));
      await time.run(1500);
    });
  }
  const delivered = (): number => text.split('MSG jobs ').length - 1;
  return { time, near: clients[0]!, far: clients[1]!, delivered };
}

const lines = (line: (n: number) => string): string =>
  Array.from({ length: count }, (_, n) => line(n)).join('');

test('the names of the groups in a routed message are read once', async (t) => {
  const { time, near, far, delivered } = await twoServers();
  await far(lines((n) => `SUB jobs group${n} ${n}\r\n`));
  const reads = countCalls(t, time, InboundMsg, 'queues');
  await near('PUB jobs 0\r\n\r\n');
  assert.equal(delivered(), count);
  assert.ok(reads.all < 10, `${reads.all} times`);
});

test('a new member does not make the next message encode its whole group', async (t) => {
  const { time, near, delivered } = await twoServers();
  const rebuilds = countCalls(t, time, Members, 'rebuild');
  await near(lines((n) => `SUB jobs workers ${n}\r\nPUB jobs 0\r\n\r\n`));
  assert.equal(delivered(), count);
  assert.ok(rebuilds.all < 10, `${rebuilds.all} times`);
});
