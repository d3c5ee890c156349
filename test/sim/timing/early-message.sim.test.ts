/** Programs subscribe on one MQTT connection and publish on another without waiting for SUBACK. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { raw } from '../../mqtt/harness/packets.ts';
import { connect, device } from './greetings.ts';
import { LoneServer, opened } from './lone-server.ts';

const publish = (text: string, id: number): Buffer => raw(0x32, 't', 0, id, Buffer.from(text));

/** Resolves when SUBSCRIBE has just been read. The disk does nothing for the next `diskMs`. */
async function subscribing(diskMs: number) {
  const server = await LoneServer.start(opened('mqtt'));
  const [subscriber, publisher] = [await device(server), await device(server)];
  await server.run(1000);
  const { disk, time } = server.cluster.platform;
  const { schedule } = disk;
  const held: (() => void)[] = [];
  disk.schedule = (operation) => void held.push(operation);
  time.after(diskMs, () => {
    disk.schedule = schedule;
    for (const operation of held) schedule(operation);
  });
  subscriber.send(raw(0x82, 0, 1, 't', 2));
  await server.run(0);
  return { server, subscriber, publisher };
}

test('a message right behind the SUBSCRIBE of another device reaches it', async () => {
  for (const diskMs of [1, 150]) {
    const { server, subscriber, publisher } = await subscribing(diskMs);
    publisher.send(publish('early', 1)).sendIn(1000, publish('late', 2));
    await server.run(2000);
    assert.deepEqual(subscriber.text.match(/early|late/g), ['early', 'late']);
  }
});

test('its publisher waits at most 200 ms for that', async () => {
  const { server, publisher } = await subscribing(1000);
  const watcher = server.dial().send(connect(), 'SUB next 1\r\n');
  await server.run(0);
  publisher.send(publish('early', 1), raw(0x30, 'next'));
  await server.run(500);
  assert.equal(watcher.story[1], '200 MSG next 1 0');
});
