/** What ends a connection ends it without delay: in the simulated millisecond of its cause. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { raw } from '../../mqtt/harness/packets.ts';
import {
  connect,
  device,
  deviceHello,
  frame,
  greetings,
  guarded,
  info,
  upgraded,
} from './greetings.ts';
import { type Door, LoneServer, opened } from './lone-server.ts';
import type { TimedPeer } from './timed-peer.ts';

/** What is sent, and the reason in the log. */
type Causes = Record<string, [bytes: string | Buffer, reason: string]>;

const violation = 'Protocol Violation';
const refused = 'Authentication Failure';
const wrongPassword = (door: Door): string =>
  greetings[door].toString('latin1').replace('exactly', 'roughly');

const ofLinks = (door: Door): Causes => ({
  'a wrong password': [wrongPassword(door), refused],
  'an operation before CONNECT': ['PING\r\n', refused],
  'a client': [connect({ lang: 'go' }), 'Incorrect Port'],
  'an unknown operation': [`${greetings[door]}NONSENSE\r\n`, violation],
});

const causes: Partial<Record<Door, Causes>> = {
  client: {
    'a wrong password': [wrongPassword('client'), refused],
    'an operation before CONNECT': ['SUB a 1\r\n', refused],
    'an unknown operation': [`${connect()}NONSENSE\r\n`, violation],
    'a size that is no number': [`${connect()}PUB a x\r\n`, violation],
    'a payload longer than its size': [`${connect()}PUB a 1\r\nxy`, violation],
    'too large a size': [`${connect()}PUB a 1048577\r\n`, 'Maximum Message Payload Exceeded'],
    'a line without end': [`${connect()}SUB ${'a'.repeat(5000)}`, 'Maximum Control Line Exceeded'],
    'an unknown protocol': [connect({ protocol: 9 }), 'Bad Client Protocol Version'],
    'no_responders without headers': [
      connect({ no_responders: true }),
      'No Responders Requires Headers',
    ],
  },
  mqtt: {
    'a wrong password': [wrongPassword('mqtt'), refused],
    'the head of another packet than CONNECT': [raw(0x30, 'topic').subarray(0, 2), violation],
    'an unknown level': [raw(0x10, 'MQTT', 9, 2, 0, 0, 'id'), violation],
    'a length without end': [Buffer.of(0x10, 0xff, 0xff, 0xff, 0xff, 0xff), violation],
  },
  websocket: {
    'no HTTP': ['NONSENSE\r\n\r\n', ''],
    'a frame before the answer': [Buffer.concat([greetings.websocket, frame('PING\r\n')]), ''],
  },
  route: {
    ...ofLinks('route'),
    'another cluster': [connect({ name: 'OTHER', cluster: 'D' }), 'Cluster Name Conflict'],
    'its own name': [`${greetings.route}${info({ server_name: 'lone' })}`, 'Duplicate Server Name'],
  },
  gateway: ofLinks('gateway'),
  leafnode: ofLinks('leafnode'),
};

for (const [door, rows] of Object.entries(causes) as [Door, Causes][]) {
  for (const [cause, [bytes, reason]] of Object.entries(rows)) {
    test(`${door}: ${cause}`, async () => {
      const server = await LoneServer.start(opened(door, guarded()));
      const peer = server.dial(door).sendIn(500, bytes);
      await server.run(5000);
      assert.equal(peer.end, `500 ${reason}`.trim());
    });
  }
}

const ofFrames: Causes = {
  'a close frame': [frame('\x03\xe8', 8), 'Client Closed'],
  'a frame without mask': [Buffer.of(0x82, 1, 0x50), 'Read Error'],
  'an unknown opcode': [frame('', 3), 'Read Error'],
  'an unknown operation': [frame('NONSENSE\r\n'), violation],
};

for (const [cause, [bytes, reason]] of Object.entries(ofFrames)) {
  test(`websocket, upgraded: ${cause}`, async () => {
    const server = await LoneServer.start(opened('websocket'));
    const peer = (await upgraded(server)).send(frame(connect())).sendIn(500, bytes);
    await server.run(5000);
    assert.equal(peer.end, `500 ${reason}`);
  });
}

const ofPackets: Causes = {
  DISCONNECT: [raw(0xe0), 'Client Closed'],
  'a second CONNECT': [deviceHello(), violation],
  'a wildcard in a topic': [raw(0x30, 'a/#'), violation],
  'too large a length': [
    Buffer.of(0x82, 0xff, 0xff, 0xff, 0x7f),
    'Maximum Message Payload Exceeded',
  ],
};

for (const [cause, [bytes, reason]] of Object.entries(ofPackets)) {
  test(`mqtt, connected: ${cause}`, async () => {
    const server = await LoneServer.start(opened('mqtt'));
    const peer = await device(server);
    const sentMs = peer.send(bytes).ageMs;
    await server.run(5000);
    assert.equal(peer.end, `${sentMs} ${reason}`);
  });
}

test('the reason is told before the end', async () => {
  const server = await LoneServer.start();
  const peer = server.dial().sendIn(500, connect(), 'PING\r\nNONSENSE\r\nPING\r\n');
  await server.run(5000);
  assert.deepEqual(peer.story, [
    ...['0 INFO', '500 PONG'],
    ...["500 -ERR 'Unknown Protocol Operation'", '500 closed'],
  ]);
});

test('one too many is closed, and the place of one that leaves is free', async () => {
  const server = await LoneServer.start('max_connections: 1');
  const first = server.dial().send(connect(), 'PUB a 5\r\nhe');
  await server.run(500);
  const surplus = server.dial();
  await server.run(0);
  first.stream.end();
  await server.run(0);
  const next = server.dial();
  await server.run(500);
  assert.deepEqual(
    [first.end, surplus.end, next.end],
    ['500 Client Closed', '0 Maximum Connections Exceeded', 'open'],
  );
});

test('a device with the same client id takes the place of the first', async () => {
  const server = await LoneServer.start(opened('mqtt'));
  const first = await device(server, { clientId: 'same' });
  const sinceMs = first.ageMs;
  const second = await device(server, { clientId: 'same' });
  assert.deepEqual([first.end, second.end], [`${sinceMs} Duplicate Client ID`, 'open']);
});

test('a client with more than max_pending is closed with the next timer', async () => {
  const server = await LoneServer.start('max_pending: 200000, max_payload: 200000');
  const stalled = server.dial().send(connect(), 'SUB a 1\r\nSUB a 2\r\nSUB a 3\r\nSUB a 4\r\n');
  await server.run(500);
  stalled.stream.pause();
  server.dial().send(connect(), `PUB a 190000\r\n${'x'.repeat(190_000)}\r\n`);
  await server.run(5000);
  assert.equal(stalled.end, '501 Slow Consumer (Pending Bytes)');
});

test('a reload closes who may not stay', async () => {
  const server = await LoneServer.start(guarded());
  const peer = server.dial().send(connect());
  await server.run(500);
  server.node.config = guarded().replace('exactly', 'otherwise');
  const reloaded = server.node.program!.reload();
  await server.run(5000);
  await reloaded;
  assert.equal(peer.end, `500 ${refused}`);
});

test('a stop closes all connections, also in the middle of a handshake', async () => {
  const doors = ['client', 'websocket', 'route', 'gateway', 'leafnode'] as const;
  const accounts = 'accounts { SYS {}, A { users: [{ user: timed, password: exactly }] } }';
  const server = await LoneServer.start(
    accounts,
    'system_account: SYS',
    ...doors.map((door) => opened(door)),
  );
  const peers = doors.flatMap((door): TimedPeer[] => [
    server.dial(door).send(greetings[door]),
    server.dial(door).send(greetings[door].subarray(0, 20)),
  ]);
  await server.run(500);
  const stopped = server.node.program!.shutdown();
  await server.run(60_000);
  await stopped;
  assert.deepEqual(
    peers.map(({ closedMs }) => closedMs),
    peers.map(() => 500),
  );
});
