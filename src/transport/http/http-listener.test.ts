import assert from 'node:assert/strict';
import { connect } from 'node:net';
import test from 'node:test';
import { listenHttp } from './http-listener.ts';

test('the pieces of a long body are made one in each turn of the loop, whether small or large', async () => {
  const times = 50;
  let made = 0;
  let turns = 0;
  let most = 0;
  function* pieces(size: number): Generator<string> {
    for (let i = 0; i < times; i++) {
      made++;
      yield 'x'.repeat(size);
    }
  }
  const listener = await listenHttp({
    host: '127.0.0.1',
    port: 0,
    handler: ({ target }) => ({ status: 200, headers: [], body: pieces(Number(target.slice(1))) }),
    onError: assert.ifError,
  });
  try {
    for (const size of [10, 100_000]) {
      const peer = connect(listener.port, '127.0.0.1');
      peer.write(`GET /${size} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n`);
      let bytes = 0;
      let open = true;
      const count = (): void => {
        most = Math.max(most, made);
        made = 0;
        turns++;
        if (open) setImmediate(count);
      };
      count();
      peer.on('data', (chunk) => {
        bytes += chunk.length;
      });
      await new Promise((resolve) => peer.on('close', resolve));
      open = false;
      assert.ok(bytes > times * size);
      assert.ok(turns >= times && most <= 2, `${most} pieces in one turn`);
    }
  } finally {
    await listener.close();
  }
});
