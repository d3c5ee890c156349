/** When a session that differs is played again. A listener of this process stands in for the server. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { type TestContext, test } from 'node:test';
import { replaySession } from './run.ts';
import type { Session } from './session.ts';
import type { Target } from './target.ts';

const session: Session = {
  name: 'greeted',
  config: '',
  whole: true,
  fresh: true,
  steps: [{ do: ['!open', 'a'], out: { a: '+OK\r\n' } }],
};

/** Each run gets the next greeting. Time stands still but for its delay. */
async function replay(t: TestContext, ...greetings: [text: string, delayMs: number][]) {
  let nowMs = 0;
  t.mock.method(Date, 'now', () => nowMs);
  const listener = createServer((socket) => {
    const [text, delayMs] = greetings.shift()!;
    nowMs += delayMs;
    socket.on('error', () => {}).write(text);
  }).listen(0, '127.0.0.1');
  t.after(() => listener.close());
  await once(listener, 'listening');
  const target = { clientPort: (listener.address() as AddressInfo).port } as Target;
  const renew = t.mock.fn(async () => target);
  const onRepeat = t.mock.fn();
  const difference = await replaySession(target, session, { renew, onRepeat });
  const [servers, told] = [1 + renew.mock.callCount(), onRepeat.mock.callCount()];
  return { differs: difference !== undefined, servers, told };
}

test('a run that was held up is told and repeated on a new server, and the second counts', async (t) => {
  assert.deepEqual(await replay(t, ['PONG\r\n', 101], ['PONG\r\n', 100], ['+OK\r\n', 0]), {
    differs: true,
    servers: 2,
    told: 1,
  });
});

test('there is no third play, and none after a difference that came in time', async (t) => {
  assert.deepEqual(await replay(t, ['PONG\r\n', 101], ['PONG\r\n', 101], ['+OK\r\n', 0]), {
    differs: true,
    servers: 2,
    told: 1,
  });
  assert.deepEqual(await replay(t, ['PONG\r\n', 100], ['+OK\r\n', 0]), {
    differs: true,
    servers: 1,
    told: 0,
  });
});
