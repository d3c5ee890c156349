import assert from 'node:assert/strict';
import * as net from 'node:net';
import { test } from 'node:test';
import { freePort } from '../../../test/free-port.ts';
import { listenTcp } from '../tcp.ts';
import { bindPort } from './bound-port.ts';

/** What a client sees: `connect`, or the code of the error. */
function knock(port: number): Promise<string> {
  return new Promise((resolve) => {
    const socket = net.connect(port, '127.0.0.1');
    socket.on('connect', () => resolve('connect'));
    socket.on('error', ({ code }: NodeJS.ErrnoException) => resolve(code ?? ''));
    socket.on('close', () => socket.destroy());
    socket.resume();
  });
}

test('an address that is bound refuses connections until its listener opens', async (t) => {
  for (const host of ['127.0.0.1', '', 'localhost']) {
    const port = await freePort();
    const bound = await bindPort(host, port);
    assert.ok(bound !== undefined);
    assert.equal(await knock(port), 'ECONNREFUSED');
    const listener = await listenTcp({ host, port, bound }, (socket) => socket.destroy());
    t.after(() => listener.close());
    assert.deepEqual([listener.host, listener.port], [host, port]);
    assert.equal(await knock(port), 'connect');
  }
});

test('an address where somebody listens cannot be bound, nor one that does not exist', async (t) => {
  const port = await freePort();
  const server = net.createServer().listen(port, '127.0.0.1');
  t.after(() => server.close());
  await new Promise((resolve) => server.once('listening', resolve));
  await assert.rejects(bindPort('127.0.0.1', port), { code: 'EADDRINUSE' });
  await assert.rejects(bindPort('', port), { code: 'EADDRINUSE' });
  await assert.rejects(bindPort('127.0.0.1', 65_536), { code: 'ERR_SOCKET_BAD_PORT' });
  await assert.rejects(bindPort('192.0.2.1', port), { code: 'EADDRNOTAVAIL' });
});

test('a bound address that is given up is free again', async () => {
  const port = await freePort();
  (await bindPort('127.0.0.1', port))?.close();
  const again = await bindPort('127.0.0.1', port);
  again?.close();
  again?.close();
});
