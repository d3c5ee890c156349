import assert from 'node:assert/strict';
import * as net from 'node:net';
import { type TestContext, test } from 'node:test';
import { pause, until } from '../../test/patience.ts';
import { NodeNetwork } from './node-network.ts';

/** The most bytes that one turn reads, if handling each read takes `readMs`. */
async function mostInOneTurn(t: TestContext, sentBytes: number, readMs: number): Promise<number> {
  let read = 0;
  const listener = await new NodeNetwork().listen(
    { host: '127.0.0.1', port: 0, expectsProxy: false },
    undefined,
    ({ stream }) => {
      const onBytes = (count: number): void => {
        read += count;
        if (readMs > 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, readMs);
      };
      stream.handler = { onBytes, onDrain() {}, onClose() {} };
      // By then the kernel holds as much as it takes.
      setTimeout(() => stream.resume(), 50);
    },
  );
  t.after(() => listener.close());
  const client = net.connect(listener.port, '127.0.0.1');
  t.after(() => client.destroy());
  client.write(Buffer.alloc(sentBytes));
  let before = 0;
  let most = 0;
  const turn = (): void => {
    most = Math.max(most, read - before);
    before = read;
    if (read < sentBytes) setImmediate(turn);
  };
  turn();
  await until(() => read === sentBytes);
  await pause(5);
  return most;
}

test('a socket that has megabytes to read leaves the loop to others after a part of them', async (t) => {
  const most = await mostInOneTurn(t, 6 << 20, 0);
  assert.ok(most <= 600 << 10, `${most} bytes in one turn`);
  assert.ok(most > 100 << 10);
});

test('data that is slow to handle gets one small read in each turn', async (t) => {
  const most = await mostInOneTurn(t, 200 << 10, 12);
  assert.ok(most <= 8 << 10, `${most} bytes in one turn`);
});
