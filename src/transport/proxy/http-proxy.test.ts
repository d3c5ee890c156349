import assert from 'node:assert/strict';
import { once } from 'node:events';
import * as http from 'node:http';
import * as https from 'node:https';
import * as net from 'node:net';
import { type TestContext, test } from 'node:test';
import { makeCertificate } from '../../../test/ocsp/authority.ts';
import { patienceMs } from '../../../test/patience.ts';
import { ResponderClient } from '../ocsp/responder-client.ts';

/*
 * The responders of these tests listen on loopback, which is never asked through a proxy; 0.0.0.0 is the same
 * machine by another address.
 */

async function listen(t: TestContext, server: net.Server): Promise<number> {
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => server.close());
  return (server.address() as net.AddressInfo).port;
}

function setVariable(t: TestContext, name: string, value: string): void {
  const before = process.env[name];
  process.env[name] = value;
  t.after(() => {
    if (before === undefined) delete process.env[name];
    else process.env[name] = before;
  });
}

const responder = (t: TestContext) =>
  listen(
    t,
    http.createServer((request, reply) => void reply.end(`here is ${request.url}`)),
  );

test('an HTTP proxy gets the whole URL of a plain request, and the login', async (t) => {
  const asked: unknown[] = [];
  const proxy = http.createServer((request, reply) => {
    const { 'proxy-authorization': login, host } = request.headers;
    asked.push([request.method, request.url, host, login]);
    reply.end('from the proxy');
  });
  const target = `0.0.0.0:${await responder(t)}`;
  setVariable(t, 'HTTP_PROXY', `http://me:s%20t@127.0.0.1:${await listen(t, proxy)}`);
  const client = new ResponderClient();
  const got = await client.get(`http://${target}/abc`, patienceMs);
  assert.equal(got.body.toString(), 'from the proxy');
  await client.post(`http://${target}/`, Buffer.from('q'), patienceMs);
  const login = `Basic ${Buffer.from('me:s t').toString('base64')}`;
  assert.deepEqual(asked, [
    ['GET', `http://${target}/abc`, target, login],
    ['POST', `http://${target}/`, target, login],
  ]);
  setVariable(t, 'NO_PROXY', '0.0.0.0');
  const direct = await client.get(`http://${target}/abc`, patienceMs);
  assert.equal(direct.body.toString(), 'here is /abc');
});

test('a secure request goes through a tunnel', async (t) => {
  const root = makeCertificate({ name: 'unknown', ca: true });
  const { certPem: cert, keyPem: key } = makeCertificate({ name: 'server', issuer: root });
  const secure = https.createServer({ cert, key }, (_request, reply) => void reply.end());
  const target = `0.0.0.0:${await listen(t, secure)}`;
  const tunnels: unknown[] = [];
  const proxy = http.createServer();
  proxy.on('connect', (request: http.IncomingMessage, socket: net.Socket) => {
    tunnels.push(request.url);
    const onward = net.connect(Number(request.url?.split(':')[1]), '127.0.0.1');
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    socket.pipe(onward).pipe(socket);
    for (const end of [socket, onward]) end.on('error', () => {});
  });
  setVariable(t, 'HTTPS_PROXY', `127.0.0.1:${await listen(t, proxy)}`);
  const asked = new ResponderClient().get(`https://${target}/`, patienceMs);
  await assert.rejects(asked, /signed by unknown authority$/, 'whoever answers is judged');
  assert.deepEqual(tunnels, [target]);
});

test('a SOCKS5 proxy, with a login and without', async (t) => {
  const port = await responder(t);
  const heard: string[] = [];
  const proxy = net.createServer((socket) => {
    socket.on('error', () => {});
    const steps = [
      (data: Buffer) => Buffer.from([5, data[1] === 2 ? 2 : 0]),
      (data: Buffer) => (data[0] === 1 ? Buffer.from([1, 0]) : undefined),
    ];
    const onData = (data: Buffer): void => {
      heard.push(data.toString('latin1'));
      const answer = steps.shift()?.(data);
      if (answer !== undefined) {
        socket.write(answer);
        return;
      }
      socket.off('data', onData);
      const onward = net.connect(port, '127.0.0.1').on('error', () => {});
      socket.write(Buffer.from([5, 0, 0, 1, 127, 0, 0, 1, 0, 1]));
      socket.pipe(onward).pipe(socket);
    };
    socket.on('data', onData);
  });
  const place = `127.0.0.1:${await listen(t, proxy)}`;
  const ask = () => new ResponderClient().get(`http://0.0.0.0:${port}/x`, patienceMs);
  const request = String.fromCharCode(5, 1, 0, 1, 0, 0, 0, 0, port >> 8, port & 0xff);
  setVariable(t, 'HTTP_PROXY', `socks5://${place}`);
  assert.equal((await ask()).body.toString(), 'here is /x');
  assert.deepEqual(heard.splice(0), ['\x05\x01\x00', request]);
  setVariable(t, 'HTTP_PROXY', `socks5://me:pw@${place}`);
  assert.equal((await ask()).body.toString(), 'here is /x');
  assert.deepEqual(heard, ['\x05\x02\x00\x02', '\x01\x02me\x02pw', request]);
});

test('a SOCKS5 proxy that refuses, hangs up or cannot take the login is named as the reason', async (t) => {
  let replies: number[][] = [];
  const proxy = net.createServer((socket) => {
    socket
      .on('error', () => {})
      .on('data', () => {
        const reply = replies.shift();
        if (reply === undefined) socket.end();
        else socket.write(Buffer.from(reply));
      });
  });
  const place = `127.0.0.1:${await listen(t, proxy)}`;
  const target = `http://0.0.0.0:${await responder(t)}/`;
  // biome-ignore format: a table
  const cases: [password: string, replies: number[][], reason: RegExp][] = [
    ['pw', [[5, 2], [1, 1]], /socks connect: .*Authentication failed/],
    ['pw', [[5, 0], [5, 2, 0, 1, 0, 0, 0, 0, 0, 0]], /socks connect: .*NotAllowed/],
    ['pw', [], /socks connect: Socket closed/],
    ['p'.repeat(256), [[5, 2]], /socks connect: .*more than 255 bytes/],
  ];
  for (const [password, given, reason] of cases) {
    replies = given;
    setVariable(t, 'HTTP_PROXY', `socks5://me:${password}@${place}`);
    await assert.rejects(new ResponderClient().get(target, patienceMs), reason);
  }
});

test('a proxy that is not there, or of another kind, is named as the reason', async (t) => {
  const gone = net.createServer();
  const port = await listen(t, gone);
  gone.close();
  const target = `http://0.0.0.0:${await responder(t)}/`;
  const ask = () => new ResponderClient().get(target, patienceMs);
  setVariable(t, 'HTTP_PROXY', `127.0.0.1:${port}`);
  await assert.rejects(ask(), /: proxyconnect tcp: .*ECONNREFUSED/);
  setVariable(t, 'HTTP_PROXY', `ftp://127.0.0.1:${port}`);
  await assert.rejects(ask(), /: proxyconnect tcp: unknown scheme ftp$/);
});
