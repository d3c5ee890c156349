/** Overload is not answered like a wrong password, because official clients stop reconnecting after that. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { encodeAccount, encodeOperator, encodeUser } from '@nats-io/jwt';
import { createAccount, createOperator, createUser } from '@nats-io/nkeys';
import { windowMin } from '../../src/server/logins/callout-window.ts';
import { eventually, RawClient, withCore } from '../fault/raw-client.ts';
import { outcome } from './callout-service.ts';

const tryAgain = 'Too many logins at once. Please try again later.';

async function outcomesOf(port: number, logins: object[]): Promise<string[]> {
  return [...new Set(await Promise.all(logins.map((login) => outcome(port, login))))];
}

test('a silent authorization service refuses one client, and tells a crowd to try again', async () => {
  const callout = `issuer: ${createAccount().getPublicKey()}, auth_users: [auth]`;
  const config = `authorization { timeout: 3, users: [{ user: auth, password: a }], auth_callout { ${callout} } }`;
  await withCore(config, async ({ port }) => {
    assert.equal(await outcome(port, { user: 'one' }), 'Authorization Violation');
    const crowd = Array.from({ length: 60 }, (_, i) => ({ user: `u${i}` }));
    assert.deepEqual(await outcomesOf(port, crowd), [tryAgain]);
  });
});

test('a client that gives up after CONNECT and PING is closed at once', async () => {
  const callout = `issuer: ${createAccount().getPublicKey()}, auth_users: [auth]`;
  const config = `authorization { timeout: 600, users: [{ user: auth, password: a }], auth_callout { ${callout} } }`;
  await withCore(config, async ({ port, server }) => {
    const login = 'CONNECT {"user":"auth","pass":"a"}';
    const service = await RawClient.open(port, `${login}\r\nSUB $SYS.REQ.USER.AUTH 1\r\nPING\r\n`);
    await service.until('PONG');
    const client = await RawClient.open(port, 'CONNECT {"user":"one"}\r\nPING\r\n');
    const replyOf = () => /MSG \S+ 1 (\S+) /.exec(service.text)?.[1];
    await eventually('the service is asked', () => replyOf() !== undefined);
    await sleep(300);
    client.end();
    try {
      await eventually('it is closed', () => server.clients.size === 1);
    } finally {
      // The response ends the request and its timer.
      service.send(`PUB ${replyOf()} 0\r\n\r\nPING\r\n`);
      await eventually('it is read', () => service.text.split('PONG').length > 2);
      service.end();
    }
  });
});

test('a callout gives up its place when its client has left', async () => {
  const callout = `issuer: ${createAccount().getPublicKey()}, auth_users: [auth]`;
  const config = `authorization { timeout: 600, users: [{ user: auth, password: a }], auth_callout { ${callout} } }`;
  await withCore(config, async ({ port }) => {
    const login = 'CONNECT {"user":"auth","pass":"a"}';
    const service = await RawClient.open(port, `${login}\r\nSUB $SYS.REQ.USER.AUTH 1\r\nPING\r\n`);
    await service.until('PONG');
    const asked = (): number => service.text.split('MSG $SYS').length - 1;
    const open = () => RawClient.open(port, 'CONNECT {"user":"one"}\r\n');
    const crowd = await Promise.all(Array.from({ length: windowMin }, open));
    await eventually('all places are taken', () => asked() === windowMin);
    const next = await open();
    for (const client of crowd) client.end();
    await eventually('the next one is asked for', () => asked() === windowMin + 1);
    next.end();
    service.end();
  });
});

test('a silent resolver refuses one client, and tells a crowd to try again', async (t) => {
  // It answers only the probe at the start.
  const resolver = createServer(({ url }, response) => url === '/' && response.end());
  await once(resolver.listen(0, '127.0.0.1'), 'listening');
  t.after(() => resolver.close().closeAllConnections());
  const url = `http://127.0.0.1:${(resolver.address() as AddressInfo).port}/`;
  const operator = await encodeOperator('O', createOperator());
  const login = async () => ({ jwt: await encodeUser('u', createUser(), createAccount()) });
  const crowd = await Promise.all(Array.from({ length: 40 }, login));
  await withCore(`operator: ${operator}\nresolver: URL("${url}")`, async ({ port }) => {
    assert.equal(await outcome(port, await login()), 'Authorization Violation');
    assert.deepEqual(await outcomesOf(port, crowd), [tryAgain]);
  });
});

test('a resolver is not asked for more accounts than it has connections, and a crowd gets in', async (t) => {
  const signer = createOperator();
  const accounts = Array.from({ length: 40 }, () => createAccount());
  const jwts = new Map<string, string>();
  for (const account of accounts) {
    const claims = { limits: { conn: -1, subs: -1, payload: -1, data: -1 } };
    jwts.set(`/${account.getPublicKey()}`, await encodeAccount('A', account, claims, { signer }));
  }
  const resolver = createServer(({ url = '' }, response) => response.end(jwts.get(url)));
  await once(resolver.listen(0, '127.0.0.1'), 'listening');
  t.after(() => resolver.close().closeAllConnections());
  const url = `http://127.0.0.1:${(resolver.address() as AddressInfo).port}/`;
  const crowd = await Promise.all(
    accounts.map(async (account) => ({
      jwt: await encodeUser('u', createUser(), account, { bearer_token: true }),
    })),
  );
  const config = `operator: ${await encodeOperator('O', signer)}\nresolver: URL("${url}")`;
  await withCore(config, async ({ port, server }) => {
    const fetch = server.accounts.fetch!;
    let hasArrived = false;
    let open = 0;
    let most = 0;
    server.accounts.fetch = async (name) => {
      most = Math.max(most, ++open);
      await eventually('all have sent CONNECT', () => (hasArrived ||= connected() >= crowd.length));
      return fetch(name).finally(() => open--);
    };
    const connected = () =>
      [...server.clients.values()].filter((one) => one.connectReceived).length;
    assert.deepEqual(await outcomesOf(port, crowd), ['ok']);
    assert.equal(most, 16);
  });
});
