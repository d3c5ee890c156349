/** Who does not get through a handshake is closed in the millisecond of its limit, whatever it has sent until then. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { firstSeed, times } from '../../../src/base/test-support/seeds.ts';
import { setBaselineOptions } from '../../../src/options/baseline-options.ts';
import { defaultOptions } from '../../../src/options/default-options.ts';
import { type Below, seededBelow } from '../../conformance/chunking.ts';
import { spoil } from '../../fuzz/mutate.ts';
import { connect, frame, greetings, guarded, info, upgraded } from './greetings.ts';
import { type Door, elsewhere, LoneServer, opened, ports } from './lone-server.ts';

interface Limit {
  readonly door: Door;
  /** Lines of the door's block that set it to 3.5 s. */
  readonly lines: string;
  readonly unset: string;
  readonly defaultMs: number;
  /** In the log. */
  readonly reason: string;
}

const login = {
  lines: guarded(3.5),
  unset: guarded(),
  defaultMs: 2000,
  reason: ' Authentication Timeout',
};
const limits: Limit[] = [
  ...(['client', 'mqtt', 'route', 'gateway', 'leafnode'] as const).map((door) => ({
    door,
    ...login,
    ...(door === 'mqtt' && { defaultMs: 15_000 }),
  })),
  {
    door: 'websocket',
    lines: 'handshake_timeout: "3500ms"',
    unset: '',
    defaultMs: 10_000,
    reason: '',
  },
];

for (const { door, lines, unset, defaultMs, reason } of limits) {
  const greeting = greetings[door];
  const start = () => LoneServer.start(opened(door, lines));

  describe(`the handshake of a ${door} connection`, () => {
    test(`has ${defaultMs} ms by default`, async () => {
      const server = await LoneServer.start(opened(door, unset));
      const silent = server.dial(door);
      await server.run(20_000);
      assert.equal(silent.end, `${defaultMs}${reason}`);
    });

    test('ends at its time, wherever the peer has stopped', async () => {
      const server = await start();
      const cut = Array.from(greeting, (_, at) => server.dial(door).send(greeting.subarray(0, at)));
      await server.run(20_000);
      assert.deepEqual([...new Set(cut.map(({ end }) => end))], [`3500${reason}`]);
    });

    test('gets no more time by bytes that trickle', async () => {
      const server = await start();
      const slow = server.dial(door).trickle(400, greeting);
      await server.run(20_000);
      assert.equal(slow.end, `3500${reason}`);
    });

    test('may be completed in the last millisecond', async () => {
      const server = await start();
      const late = server.dial(door).send(greeting.subarray(0, -1));
      late.sendIn(3499, greeting.subarray(-1));
      await server.run(20_000);
      assert.equal(late.end, 'open');
    });

    test('ends at once or at its time after broken input', async () => {
      const server = await start();
      const below = seededBelow(firstSeed);
      const peers = Array.from({ length: 300 * times }, () =>
        server.dial(door).send(broken(door, below)),
      );
      await server.run(20_000);
      const ends = new Set(peers.map(({ closedMs }) => closedMs));
      assert.deepEqual(ends, new Set([0, 3500]));
    });
  });
}

/** The greeting without what would let it through, and spoilt. */
function broken(door: Door, below: Below): Buffer {
  const text = greetings[door].toString('latin1').replace(/exactly|websocket/, 'refused');
  return spoil(Buffer.from(text, 'latin1'), below);
}

test('a client is told that its time is over', async () => {
  const server = await LoneServer.start(guarded());
  const silent = server.dial();
  await server.run(5000);
  assert.deepEqual(silent.story, ['0 INFO', "2000 -ERR 'Authentication Timeout'", '2000 closed']);
});

test('a device has its time for CONNECT also where nobody needs to log in', async () => {
  const server = await LoneServer.start(opened('mqtt'));
  const silent = server.dial('mqtt');
  await server.run(20_000);
  assert.equal(silent.end, '15000 Authentication Timeout');
});

test('and as long for a TLS handshake', () => {
  const options = defaultOptions();
  Object.assign(options.mqtt, { port: 1883, tls: { timeoutSeconds: 0 } });
  setBaselineOptions(options);
  assert.equal(options.mqtt.tls?.timeoutSeconds, 15);
});

test('a timeout at the top level holds for devices too', async () => {
  const server = await LoneServer.start(guarded(2), opened('mqtt'));
  const silent = server.dial('mqtt');
  await server.run(20_000);
  assert.equal(silent.end, '2000 Authentication Timeout');
});

test('behind the upgrade a WebSocket has the time for a login, also within a frame', async () => {
  const server = await LoneServer.start(guarded(9), opened('websocket', guarded(1.5)));
  const silent = await upgraded(server);
  const cut = (await upgraded(server)).send(frame(connect()).subarray(0, -1));
  const pinging = (await upgraded(server)).sendIn(1000, frame('', 9));
  const punctual = (await upgraded(server)).sendIn(1499, frame(connect()));
  await server.run(20_000);
  for (const { end } of [silent, cut, pinging]) assert.equal(end, '1500 Authentication Timeout');
  assert.equal(punctual.end, 'open');
});

test('each request to the WebSocket port has the time of a handshake', async () => {
  const server = await LoneServer.start(opened('websocket', 'handshake_timeout: "3s"'));
  const asking = server.dial('websocket').sendIn(2000, 'GET / HTTP/1.1\r\nHost: h\r\n\r\n');
  await server.run(20_000);
  assert.deepEqual([asking.story[0], asking.end], ['2000 HTTP/1.1 400 Bad Request', '5000']);
});

describe('a server that was dialled', () => {
  const url = (door: Door): string => `"nats://${elsewhere}:${ports[door]}"`;
  const remote = (more = ''): string =>
    `leafnodes { remotes: [{ url: ${url('leafnode')}\n${more} }] }`;

  /** The end of the story of the first connection, on which `says` comes after 100 ms. */
  async function endAfter(says: string, ...config: string[]): Promise<string[]> {
    const server = await LoneServer.start(...config);
    await server.runUntil(() => server.dialled.length > 0);
    const peer = server.dialled[0]!;
    peer.sendIn(100 - peer.ageMs, says);
    await server.run(100_000);
    return peer.story.filter((line) => /-ERR|closed/.test(line));
  }

  const stale = (ms: number) => [`${ms} -ERR 'Stale Connection'`, `${ms} closed`];

  for (const [what, says] of [
    ['nothing', ''],
    ['half an INFO', info().slice(0, 30)],
  ] as const) {
    test(`as a route and says ${what} has the time of its pings`, async () => {
      const config = opened('route', `routes: [${url('route')}]`);
      assert.deepEqual(await endAfter(says, config), stale(90_000));
      assert.deepEqual(await endAfter(says, config, 'ping_interval: "4s"'), stale(12_000));
    });

    test(`as a gateway and says ${what} has the time of its pings`, async () => {
      const config = opened('gateway', `gateways: [{ name: G, url: ${url('gateway')} }]`);
      assert.deepEqual(await endAfter(says, config), stale(45_000));
      assert.deepEqual(await endAfter(says, config, 'ping_interval: "4s"'), stale(12_000));
    });

    test(`as a hub and says ${what} has first_info_timeout`, async () => {
      assert.deepEqual(await endAfter(says, remote()), ['1000 closed']);
      assert.deepEqual(await endAfter(says, remote('first_info_timeout: "7s"')), ['7000 closed']);
    });
  }

  test('as a hub has two seconds to answer CONNECT', async () => {
    const says = info({ client_id: 1, nonce: 'n', leafnode_urls: [], info_on_connect: true });
    assert.deepEqual(await endAfter(says, remote()), [
      "2100 -ERR 'Stale Leaf Node Connection - Closing'",
      '2100 closed',
    ]);
  });
});
