/** The previous release stored no rights in a session, and no id or mark for a QoS 2 message. What it has left must go on. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Cleanup } from '../conformance/spawned-server.ts';
import { buildRelease, hasHistory } from '../earlier-release.ts';
import { Broker } from './harness/broker.ts';
import { kept } from './harness/packets.ts';
import { userLine } from './harness/scenarios.ts';
import { as, World } from './harness/world.ts';

const limited = (name: string, subject: string): string =>
  userLine(name, `permissions { publish: "${subject}", subscribe: ["${subject}", "$MQTT.sub.>"] }`);
const logins = `authorization { timeout: 60, users: [
  ${userLine('admin')}, ${limited('till', 'pay')}, ${limited('shop', 'pay')}, ${limited('lamp', 'light')}
] }`;
const till = { ...kept('t'), ...as('till') };
const shop = { ...kept('s'), ...as('shop') };

async function startPrevious(t: Cleanup): Promise<World> {
  const broker = await Broker.start(t, 'tnatsd', { logins, under: buildRelease() });
  const w = new World(t, broker, 4, 'admin');
  await (await w.subscriber('pay', 2, till)).leave();
  return w;
}

function upgrade({ broker }: World, signal: NodeJS.Signals): Promise<void> {
  broker.setup = { logins };
  return broker.restart(signal);
}

for (const signal of ['SIGINT', 'SIGKILL'] as const) {
  test(`sessions and open exchanges go on after ${signal}`, { skip: !hasHistory }, async (t) => {
    const w = await startPrevious(t);
    const [sender, receiver] = [await w.connect(shop), await w.connect(till)];
    await sender.publish('pay', 'received', 2);
    const received = await receiver.next('publish');
    await receiver.ack('pubrec', received.messageId).next('pubrel');
    await sender.publish('pay', 'sent', 2);
    const sent = await receiver.next('publish');
    const unreleased = sender.post('pay', 'unreleased', 2);
    await sender.next('pubrec');
    assert.equal((await w.record('t')).v5.rights, undefined);

    await upgrade(w, signal);
    assert.equal(await w.verdict({ clientId: 't', ...as('lamp') }), 'connack 0x05, closed');
    const back = await w.connect(till);
    assert.equal((await back.next('pubrel')).messageId, received.messageId);
    const again = await back.ack('pubcomp', received.messageId).message();
    assert.deepEqual([`${again.payload}`, again.messageId], ['sent', sent.messageId]);
    const resumed = await w.connect(shop);
    assert.equal(resumed.connack.sessionPresent, true);
    await resumed.publish('pay', 'unreleased', 2, { messageId: unreleased, dup: true });
    await back.getsOnly('pay=unreleased q2');
    await w.holds('qos2in', 0);
    assert.ok((await w.record('t')).v5.rights);
    await resumed.leave();
    assert.equal(await w.verdict({ clientId: 't', ...as('lamp') }), 'connack 0x05, closed');
  });
}

test('a release that was interrupted is marked, and arrives once', {
  skip: !hasHistory,
}, async (t) => {
  const w = await startPrevious(t);
  const sender = await w.connect(shop);
  const id = sender.post('pay', 'once', 2);
  await sender.next('pubrec');
  // A crash between the two steps of the release leaves both the copy and the kept message.
  const { seq } = await w.stored('qos2in', `qos2.in.s.${id}`);
  const headers = { 'Nmqtt-Pub': 2, 'Nats-Msg-Id': `q2-${seq}` };
  await w.plant('msgs.pay', 'once', { headers }, 'msgs');

  await upgrade(w, 'SIGKILL');
  const back = await w.connect(till);
  await back.gets('pay=once q2');
  assert.equal((await w.stored('qos2in', `qos2.in.s.${id}-copied`)).body, `q2-${seq}`);
  await (await w.connect(shop)).release(id);
  await back.getsNothing();
  await w.holds('qos2in', 0);
});
