/** MQTT on the WebSocket port. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { WebSocket } from 'ws';
import { RawClient } from '../conformance/spawned-server.ts';
import { upgradeRequest } from '../fault/raw-websocket.ts';
import { eventually } from '../patience.ts';
import { everyQos, firstPacket, raw } from './harness/packets.ts';
import { eachEnds, named, scenarios } from './harness/scenarios.ts';
import { overWebSocket } from './harness/websocket.ts';
import type { World } from './harness/world.ts';

function upgrade(w: World, path: string, headers = ''): RawClient {
  const client = new RawClient(w.t, w.broker.ports.websocket);
  client.send(upgradeRequest(headers).replace('GET / ', `GET ${path} `));
  return client;
}

scenarios(
  'WebSocket',
  { websocket: 'no_tls: true, compression: true, allowed_origins: ["http://localhost"]' },
  (it) => {
    it('a path that ends in /mqtt speaks MQTT, whatever protocol was asked for', async (w) => {
      await eachEnds('connack, open', named(['/mqtt', '/a/mqtt', '/mqtt?x=1']), (path) =>
        w.verdict({}, overWebSocket(w, {}, path)),
      );
      await upgrade(w, '/mqtt/').sees(/INFO \{/);
      for (const asked of ['', 'Sec-WebSocket-Protocol: mqttv3.1\r\n'])
        await upgrade(w, '/mqtt', asked).sees(/\r\nSec-Websocket-Protocol: mqtt\r\n/);
      await upgrade(w, '/mqtt', 'Origin: http://other.test\r\n').sees(/^HTTP\/1.1 403/);
    });

    it('packets may be split over frames, share one, and be compressed', async (w) => {
      for (const perMessageDeflate of [false, true]) {
        const device = w.dial(overWebSocket(w, { perMessageDeflate }));
        for (const byte of w.hello()) device.send(Buffer.of(byte));
        await device.send(raw(0x82, 0, 1, 't', 2), raw(0x30, 't', 0x78)).gets('t=x q0');
        for (const qos of everyQos) {
          await device.publish('t', 'y'.repeat(100_000), qos);
          await device.gets(`t=${'y'.repeat(100_000)} q${qos}`);
        }
      }
    });

    it('text frames are accepted, answers are binary, and a violation is logged as mid_ws', async (w) => {
      const socket = new WebSocket(`ws://127.0.0.1:${w.broker.ports.websocket}/mqtt`, 'mqtt');
      w.t.after(() => socket.terminate());
      await once(socket, 'open');
      socket.send(raw(0x10, 'MQTT', 4, 2, 0, 0, 'text'), { binary: false });
      assert.deepEqual(await Promise.race([once(socket, 'message'), once(socket, 'close')]), [
        raw(0x20, 0, 0),
        true,
      ]);
      socket.send(raw(0));
      await w.broker.logs(/ - mid_ws:\d+ - .*"text"/);
    });

    it.ours('each packet from the server has a frame of its own', async (w) => {
      const payloads = ['a', 'b'.repeat(9000), 'c'];
      for (const [i, payload] of payloads.entries()) await w.retain(`r/${i}`, payload, 1);
      for (const perMessageDeflate of [false, true]) {
        const socket = new WebSocket(`ws://127.0.0.1:${w.broker.ports.websocket}/mqtt`, 'mqtt', {
          perMessageDeflate,
          headers: { 'User-Agent': 'Mozilla/5.0' },
        });
        w.t.after(() => socket.terminate());
        const frames: Buffer[] = [];
        await once(
          socket.on('message', (frame: Buffer) => frames.push(frame)),
          'open',
        );
        socket.send(Buffer.concat([w.hello(), raw(0x82, 0, 1, 'r/+', 0), raw(0xc0), raw(0xc0)]));
        await eventually('all packets', () => Buffer.concat(frames).length >= 9037);
        assert.deepEqual(frames.map(firstPacket), frames);
      }
    });

    it('a close frame without DISCONNECT sends the will', async (w) => {
      const watcher = await w.subscriber('will');
      await (await w.connect({ will: { topic: 'will', payload: 'x' } }, overWebSocket(w))).drop();
      await watcher.gets('will=x q0');
    });
  },
);
