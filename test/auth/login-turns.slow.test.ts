/** Many logins or handshakes that arrive in one turn are not all computed in that turn. The server runs on this event loop. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { connect as connectTls } from 'node:tls';
import { createUser } from '@nats-io/nkeys';
import {
  acceptsPerHandshake,
  handshakeTurns,
  LoginTurns,
  loginsPerTurn,
  loginTurns,
} from '../../src/auth/login-turns.ts';
import { KeyPair } from '../../src/auth/nkeys.ts';
import type { Scheduler } from '../../src/platform/clock.ts';
import { nodeScheduler } from '../../src/platform/node/node-timers.ts';
import { startTestServer } from '../../src/testing.ts';
import { awaitHandshakeTurn } from '../../src/transport/tls/handshake-turn.ts';
import { eventually, RawClient, withCore } from '../fault/raw-client.ts';
import { freePort } from '../free-port.ts';

const crowdSize = 100;
const fixtures = 'test/fixtures/tls';

/** The most by which `count` grows in one turn, until it has reached the size of the crowd. */
async function mostInOneTurn(count: () => number): Promise<number> {
  let most = 0;
  for (let before = 0; before < crowdSize;) {
    await new Promise((resolve) => setImmediate(resolve));
    most = Math.max(most, count() - before);
    before = count();
  }
  return most;
}

/** Each piece of long work takes a millisecond from now on, so four of them fill a turn. */
function countPieces(t: TestContext): void {
  let nowMs = 0;
  t.mock.method(nodeScheduler as Required<Scheduler>, 'fineMs', () => nowMs++);
}

async function openCrowd(port: number): Promise<RawClient[]> {
  const crowd = await Promise.all(Array.from({ length: crowdSize }, () => RawClient.open(port)));
  await eventually('all are greeted', () => crowd.every(({ text }) => text.includes('INFO')));
  return crowd;
}

test('of many signed logins only a few are checked in one turn', async (t) => {
  countPieces(t);
  const user = createUser();
  const nkey = user.getPublicKey();
  await withCore(`authorization { timeout: 60, users: [{ nkey: ${nkey} }] }`, async (core) => {
    const crowd = await openCrowd(core.port);
    for (const client of crowd) {
      const nonce = /"nonce":"([^"]*)"/.exec(client.text)![1]!;
      const sig = Buffer.from(user.sign(Buffer.from(nonce))).toString('base64url');
      client.send(`CONNECT ${JSON.stringify({ verbose: true, nkey, sig })}\r\n`);
    }
    const most = await mostInOneTurn(() => crowd.filter((c) => /\+OK|-ERR/.test(c.text)).length);
    assert.ok(crowd.every(({ text }) => text.includes('+OK')));
    assert.ok(most <= 2 * loginsPerTurn, `${most} in one turn`);
    for (const client of crowd) client.end();
  });
});

test('post-quantum logins of clients and leaf nodes never go beyond the budget of a turn', async (t) => {
  // Each piece fills a turn.
  let nowMs = 0;
  t.mock.method(nodeScheduler as Required<Scheduler>, 'fineMs', () => (nowMs += 10));
  const pair = KeyPair.fromSeedBytes('user', Buffer.alloc(32), 'ML-DSA-44');
  const login = {
    nkey: pair.publicKey,
    sig: pair.sign(Buffer.from('another nonce')).toString('base64url'),
  };
  const leafPort = await freePort();
  const server = await startTestServer({
    ioWorkers: 0,
    config: `authorization { timeout: 60, users: [{ nkey: ${login.nkey} }] }
    leafnodes { port: ${leafPort}, compression: off, authorization { timeout: 60, nkey: ${login.nkey} } }`,
  });
  t.after(() => server.close());
  for (const port of [server.port, leafPort]) {
    const crowd = await openCrowd(port);
    const waits = t.mock.method(LoginTurns.prototype, 'wait');
    for (const client of crowd) client.send(`CONNECT ${JSON.stringify(login)}\r\n`);
    const most = await mostInOneTurn(
      () => crowd.filter(({ text }) => text.includes('Authorization Violation')).length,
    );
    assert.ok(most <= 2, `${most} in one turn`);
    assert.equal(waits.mock.callCount(), crowdSize);
    waits.mock.restore();
  }
});

test('of many TLS handshakes only a few are answered in one turn', async (t) => {
  countPieces(t);
  const files = `cert_file: "${fixtures}/server.pem", key_file: "${fixtures}/server-key.pem"`;
  await withCore(`tls { ${files}, timeout: 60 }`, async ({ port, log }) => {
    const crowd = await openCrowd(port);
    // Each of these ends with a line in the log as soon as TLS has read it.
    for (const client of crowd) client.send('this is not a TLS record\r\n');
    const failures = () => log.filter((line) => line.includes('TLS handshake error')).length;
    const most = await mostInOneTurn(failures);
    assert.ok(most <= 2 * loginsPerTurn, `${most} in one turn`);
  });
});

test('of many logins with a password over TLS only a few are checked in one turn', async (t) => {
  countPieces(t);
  const files = `cert_file: "${fixtures}/server.pem", key_file: "${fixtures}/server-key.pem"`;
  const config = `tls { ${files}, timeout: 60, handshake_first: true }\nauthorization { timeout: 60, user: u, password: p }`;
  await withCore(config, async ({ port }) => {
    const ca = readFileSync(`${fixtures}/ca.pem`);
    const crowd = Array.from({ length: crowdSize }, () =>
      connectTls({ host: '127.0.0.1', servername: 'localhost', port, ca }),
    );
    await Promise.all(crowd.map((socket) => once(socket, 'data')));
    let admitted = 0;
    for (const socket of crowd) {
      socket.once('data', (text: Buffer) => (admitted += Number(text.includes('+OK'))));
      socket.write('CONNECT {"verbose":true,"user":"u","pass":"p"}\r\n');
    }
    const most = await mostInOneTurn(() => admitted);
    for (const socket of crowd) socket.destroy();
    assert.ok(most <= 2 * loginsPerTurn, `${most} in one turn`);
  });
});

test('waiting logins that take no time are not held to a few in each turn', async () => {
  const turns = new LoginTurns({ ...nodeScheduler, fineMs: () => 0 });
  let admitted = 0;
  for (let n = 0; n < crowdSize; n++) void turns.wait('a', () => false).then(() => admitted++);
  assert.equal(await mostInOneTurn(() => admitted), 64);
});

test('while connections wait to be accepted, only one turn in many starts a handshake', async () => {
  let streak = acceptsPerHandshake + 1;
  const turns = new LoginTurns(
    { ...nodeScheduler, acceptStreak: () => streak },
    acceptsPerHandshake,
  );
  assert.equal(turns.startsNow(), false);
  let admitted = 0;
  const all = Array.from({ length: crowdSize }, () =>
    turns.wait('a', () => false).then(() => admitted++),
  );
  for (; streak <= 4 * acceptsPerHandshake; streak++) await new Promise(setImmediate);
  assert.equal(admitted, 3);
  streak = 0;
  await Promise.all(all);
});

test('the turns in a row that accept a connection are counted', async () => {
  await withCore('', async ({ port }) => {
    const crowd = openCrowd(port);
    let [longest, isOpen] = [0, false];
    void crowd.finally(() => (isOpen = true));
    for (; !isOpen || nodeScheduler.acceptStreak!() > 0; await new Promise(setImmediate))
      longest = Math.max(longest, nodeScheduler.acceptStreak!());
    for (const client of await crowd) client.end();
    assert.ok(longest > 0);
  });
});

test('a login does not wait behind handshakes', async () => {
  let handshakes = 0;
  const all = Array.from({ length: crowdSize }, () =>
    handshakeTurns(nodeScheduler)
      .wait('a', () => false)
      .then(() => handshakes++),
  );
  await loginTurns(nodeScheduler).wait('a', () => false);
  assert.ok(handshakes <= 1, `${handshakes} came first`);
  await Promise.all(all);
});

/** An accepted socket whose peer has sent a byte. */
async function heardSocket(t: TestContext, leaves: boolean): Promise<Socket> {
  const server = createServer({ pauseOnConnect: true });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const peer = connect((server.address() as AddressInfo).port, '127.0.0.1').on('error', () => {});
  t.after(() => peer.destroy());
  const [socket] = (await once(server, 'connection')) as [Socket];
  server.close();
  peer.write('\x16');
  await once(socket, 'readable');
  if (!leaves) return socket;
  peer.end();
  const { _readableState: state } = socket as unknown as { _readableState: { ended: boolean } };
  await eventually('the end has arrived', () => state.ended);
  return socket;
}

function useUpTurn(): void {
  while (handshakeTurns(nodeScheduler).startsNow());
}

test('a waiting handshake is dropped when its peer has left', async (t) => {
  const socket = await heardSocket(t, true);
  useUpTurn();
  await assert.rejects(awaitHandshakeTurn(socket, 60_000), { code: 'EBUSY' });
});

test('a handshake is dropped when it has waited for half of its time', async (t) => {
  const socket = await heardSocket(t, false);
  useUpTurn();
  await assert.rejects(awaitHandshakeTurn(socket, 0), { code: 'EBUSY' });
  assert.ok(socket.destroyed);
});
