import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { test } from 'node:test';
import { jobsInTurnMax } from '../platform/paced-jobs.ts';
import { acceptStream, listenTcp, SocketStream } from './tcp.ts';

test('of a thousand peers that leave at once, one turn closes only some', async () => {
  let closed = 0;
  for (let i = 0; i < 1000; i++) {
    const socket = new EventEmitter();
    const stream = new SocketStream(socket as Socket);
    stream.handler = { onBytes() {}, onDrain() {}, onClose: () => closed++ };
    stream.allowHalfOpen();
    socket.emit('end');
  }
  assert.ok(closed >= 1 && closed <= jobsInTurnMax, `${closed}`);
  for (let turns = 0; closed < 1000 && turns < 5000; turns++) await new Promise(setImmediate);
  assert.equal(closed, 1000);
});

for (const size of [10, 100_000]) {
  test(`what a peer has sent to a paused stream is read although a write of ${size} bytes fails`, {
    skip: process.platform !== 'linux',
  }, async (t) => {
    let accept = (_: SocketStream): void => {};
    const accepted = new Promise<SocketStream>((resolve) => (accept = resolve));
    const listener = await listenTcp({ host: '127.0.0.1', port: 0 }, (socket) =>
      accept(acceptStream(socket)),
    );
    t.after(() => listener.close());
    const peer = connect(listener.port, '127.0.0.1');
    const stream = await accepted;
    let read = 0;
    const closed = new Promise((onClose) => {
      stream.handler = { onBytes: (count) => (read += count), onDrain() {}, onClose };
    });
    stream.pause();
    await new Promise((resolve) => peer.write(Buffer.alloc(20_000), resolve));
    await once(peer.destroy(), 'close');
    const writing = setInterval(() => stream.write(Buffer.alloc(size), 0, size), 5);
    t.after(() => clearInterval(writing));
    assert.ok((await closed) instanceof Error);
    assert.equal(read, 20_000);
  });
}
