import assert from 'node:assert/strict';
import * as net from 'node:net';
import { type TestContext, test } from 'node:test';
import { resolveNamesTo } from '../../../test/host-names.ts';
import { connectByName } from './connect-by-name.ts';

const timeoutMs = 20_000;

async function listening(t: TestContext): Promise<number> {
  const server = net.createServer((socket) => socket.on('error', () => {}));
  server.listen(0, '127.0.0.1');
  t.after(() => server.close());
  await new Promise((resolve) => server.once('listening', resolve));
  return (server.address() as net.AddressInfo).port;
}

/** Nobody ever answers there: a socket that was never told to connect. */
const silent = (): net.Socket => new net.Socket();

test('an address that does not answer holds up no other, and is not given up for it', async (t) => {
  const port = await listening(t);
  resolveNamesTo(t, '192.0.2.1', '192.0.2.2', '127.0.0.1');
  const asked: string[] = [];
  const sockets: net.Socket[] = [];
  const open = (address: string): net.Socket => {
    asked.push(address);
    const socket = address === '127.0.0.1' ? net.connect(port, address) : silent();
    sockets.push(socket);
    return socket;
  };
  const socket = await connectByName({ host: 'a.test', port, timeoutMs, open });
  assert.equal(socket, sockets[2]);
  assert.deepEqual(asked, ['192.0.2.1', '192.0.2.2', '127.0.0.1']);
  assert.deepEqual(
    sockets.map(({ destroyed }) => destroyed),
    [true, true, false],
  );
  socket.destroy();
});

test('the first address wins late, too', async (t) => {
  const port = await listening(t);
  resolveNamesTo(t, '127.0.0.1', '192.0.2.1');
  const late = silent();
  const open = (address: string): net.Socket => {
    if (address === '127.0.0.1') return late;
    late.connect(port, '127.0.0.1');
    return silent();
  };
  const socket = await connectByName({ host: 'a.test', port, timeoutMs, open });
  assert.equal(socket, late);
  socket.destroy();
});

test('families take turns, and the first error is told when all have failed', async (t) => {
  resolveNamesTo(t, '::1', '::2', '::3', '127.0.0.1');
  const asked: string[] = [];
  const open = (address: string): net.Socket => {
    asked.push(address);
    const socket = silent();
    process.nextTick(() => socket.destroy(new Error(`no ${address}`)));
    return socket;
  };
  const failed = connectByName({ host: 'a.test', port: 1, timeoutMs, open });
  await assert.rejects(failed, { message: 'no ::1' });
  assert.deepEqual(asked, ['::1', '127.0.0.1', '::2', '::3']);
});

test('the time is for all addresses together', async (t) => {
  resolveNamesTo(t, '192.0.2.1', '192.0.2.2');
  const sockets: net.Socket[] = [];
  const open = (): net.Socket => {
    sockets.push(silent());
    return sockets.at(-1)!;
  };
  const late = connectByName({ host: 'a.test', port: 1, timeoutMs: 400, open });
  await assert.rejects(late, { code: 'ETIMEDOUT' });
  assert.ok(sockets.every(({ destroyed }) => destroyed));
});
