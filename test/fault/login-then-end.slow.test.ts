import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { test } from 'node:test';
import { connect as connectTls } from 'node:tls';
import { createAccount } from '@nats-io/nkeys';
import { createServer } from '../../src/index.ts';
import { CalloutService } from '../auth/callout-service.ts';
import { type CoreServer, eventually, RawClient, withCore } from './raw-client.ts';
import { RawWebSocket } from './raw-websocket.ts';
import { tlsBlock } from './tls-peer.ts';

/*
 * A script or a small device sends everything at once and ends its side. However long it takes to know who it is, its message is
 * delivered and its PING answered before the end.
 */

// Of the password "pw": a fifth of a second, and many seconds.
const slowHash = '$2b$10$bkBsUf4WUdUFoar9y.HiZOx0cYq76YYJE0eexFbnzdHn/1DReaF8O';
const endlessHash = '$2b$15$H1Be7IR4Cu8OiYlrh2AUQOd2szvn775ztDfXo5jTeqaTFF8LmNtky';
const users = (hash: string) =>
  `authorization { users: [ { user: u, password: "${hash}" }, { user: reader, password: reader } ] }\n`;
const login = 'CONNECT {"verbose":false,"user":"u","pass":"pw"}\r\n';
const all = `${login}PUB level 2\r\n42\r\nPING\r\n`;

/** Sends everything in one piece, ends its side and reads what comes until the end. */
function sendAndEnd(port: number, text: string): Promise<string> {
  return answerOf(connect({ port, host: '127.0.0.1', allowHalfOpen: true }), text);
}

function answerOf(socket: ReturnType<typeof connect>, text: string): Promise<string> {
  return new Promise((resolve) => {
    let got = '';
    socket.setEncoding('latin1').on('data', (chunk: string) => {
      got += chunk;
    });
    socket.on('error', () => {}).on('close', () => resolve(got));
    socket.end(text, 'latin1');
  });
}

/** What `send` publishes arrives at a reader, and PONG where it came from. */
async function arrives(
  { port, server }: CoreServer,
  send: () => Promise<string>,
  reader = { user: 'reader', pass: 'reader' },
): Promise<void> {
  const before = server.clients.size;
  const subscriber = await RawClient.open(port);
  subscriber.send(`CONNECT ${JSON.stringify({ verbose: false, ...reader })}\r\nSUB level 1\r\n`);
  await subscriber.flush();
  assert.match(await send(), /PONG\r\n/);
  await subscriber.until('MSG level 1 2\r\n42\r\n');
  subscriber.end();
  await eventually('nothing is left', () => server.clients.size === before);
}

test('a password that takes its time costs nobody the message sent with it', async () => {
  await withCore(users(slowHash), async (core) => {
    await arrives(core, () => sendAndEnd(core.port, all));
    // The answer is known now.
    await arrives(core, () => sendAndEnd(core.port, all));
  });
});

test('nor does a second CONNECT behind the first', async () => {
  await withCore(users(slowHash), async (core) => {
    const other = login.replace('pw', 'no');
    await arrives(core, () => sendAndEnd(core.port, `${login}PING\r\n${all}`));
    assert.match(await sendAndEnd(core.port, other + all), /^INFO .*\r\n-ERR 'Auth[^\n]*\n$/);
  });
});

test('the same with PROXY headers, and where TLS is not a must', async () => {
  await withCore(`proxy_protocol: true\n${users(slowHash)}`, async (core) => {
    const header = 'PROXY TCP4 192.0.2.1 198.51.100.1 4711 4222\r\n';
    await arrives(core, () => sendAndEnd(core.port, header + all));
  });
  const mixed = `${tlsBlock()}allow_non_tls: true\n`;
  for (const hash of [slowHash, 'pw']) {
    await withCore(mixed + users(hash), async (core) => {
      await arrives(core, () => sendAndEnd(core.port, all));
    });
  }
});

test('the same over TLS, whose end comes with the last bytes', async () => {
  for (const hash of ['pw', slowHash]) {
    for (const version of ['TLSv1.2', 'TLSv1.3'] as const) {
      await withCore(
        tlsBlock(', handshake_first: true') + users(hash),
        async ({ port, server }) => {
          const before = server.counters.inMsgs;
          const place = { port, host: '127.0.0.1', allowHalfOpen: true };
          const socket = connectTls({
            ...place,
            rejectUnauthorized: false,
            minVersion: version,
            maxVersion: version,
          });
          assert.match(await answerOf(socket, all), /PONG\r\n/, `${version} ${hash}`);
          assert.equal(server.counters.inMsgs, before + 1);
          await eventually('nothing is left', () => server.clients.size === 0);
        },
      );
    }
  }
});

test('the same over WebSocket, whose close frame is answered last', async () => {
  const websocket = 'websocket { listen: "127.0.0.1:-1", no_tls: true }\n';
  for (const hash of ['pw', slowHash]) {
    await withCore(websocket + users(hash), async (core) => {
      await arrives(core, async () => {
        const client = await RawWebSocket.open(core.server.websocketListener!.port!);
        client.send(all);
        client.send(Buffer.from([0x03, 0xe8]), { opcode: 8 });
        assert.match(await client.untilClosed(), /^1000/);
        return client.text();
      });
    });
  }
});

test('an authorization service may take its time, too', async () => {
  const issuer = createAccount();
  const config = `accounts { AUTH { users: [ { user: auth, password: auth } ] }, APP {} }
    authorization { auth_callout { issuer: ${issuer.getPublicKey()}, account: AUTH, auth_users: [ auth ] } }`;
  await withCore(config, async (core) => {
    const { port } = core;
    const service = await CalloutService.start({ port, user: 'auth', pass: 'auth' }, { issuer });
    const text = all.replace('"u"', '"ok"').replace('level', 'ok.level');
    const answer = await sendAndEnd(port, text);
    assert.match(answer, /PONG\r\n/);
    assert.equal(core.server.accounts.get('APP')?.traffic.inMsgs, 1);
    await service.close();
  });
});

test('a connection inside the process has delivered what it sent before it ended', async () => {
  const server = await createServer({ config: users(slowHash), autoListen: false });
  const reader = server.connect();
  let got = '';
  reader.on('data', (chunk: Buffer) => {
    got += chunk.toString('latin1');
  });
  reader.write(
    'CONNECT {"verbose":false,"user":"reader","pass":"reader"}\r\nSUB level 1\r\nPING\r\n',
  );
  await eventually('PONG', () => got.includes('PONG'));
  server.connect().end(all);
  await eventually('the message', () => got.includes('MSG level 1 2\r\n42\r\n'));
  await server.close();
});

test('who said nothing behind CONNECT has left, and so has who resets its connection', async () => {
  await withCore(users(endlessHash), async ({ port, server, log }) => {
    await sendAndEnd(port, login.replace('pw', 'wrong'));
    const client = await RawClient.open(port, all.replace('pw', 'wrong'));
    await eventually('it waits', () => [...server.clientOf.values()].some((c) => c.suspended));
    client.socket.resetAndDestroy();
    await eventually('both are gone', () => server.clients.size === 0);
    assert.ok(!log.some((line) => line.includes('authentication error')), 'nobody was judged');
  });
});
