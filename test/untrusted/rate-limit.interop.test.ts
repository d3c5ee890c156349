/** Rate limits with real clients and real time. A busy machine can only make a client slower, so these check the lower bound of the time. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { startNode } from '../cluster/leaf-servers.ts';
import { RawWebSocket } from '../fault/raw-websocket.ts';
import { eventually } from '../patience.ts';
import { mqttAs, natsAs } from './clients.ts';

const limit = 'rate_limit { msgs: 1000, burst: 100ms }';
const config = (limited: string) => `
  jetstream { store_dir: "@DIR@" }
  authorization { users: [{ user: u, password: p, ${limit} }, { user: v, password: p }] }
  websocket { listen: "127.0.0.1:-1", no_tls: true\n${limited}\n}
  mqtt { listen: "127.0.0.1:-1"\n${limited}\n}`;

test('NATS, WebSocket and MQTT clients are held to 1,000 messages a second, and lose nothing', async (t) => {
  const server = await startNode(t, 'tnatsd', config(''));
  const watcher = await natsAs(t, server.port, 'v');
  const times: Record<string, number[]> = { cli: [], web: [], device: [] };
  watcher.subscribe('*', {
    callback: (_, { subject }) => void times[subject]!.push(performance.now()),
  });
  await watcher.flush();
  const device = await mqttAs(t, server.log(), 'v');
  const web = await RawWebSocket.open(
    Number(/websocket clients on \S+:(\d+)/.exec(server.log())![1]),
  );
  t.after(() => web.end());
  web.send('CONNECT {"verbose":false,"user":"v","pass":"p"}\r\nPING\r\n');
  await web.until('PONG');
  await server.reload(config(limit));

  const beganMs = performance.now();
  const count = 3100;
  web.send('PUB web 1\r\nx\r\n'.repeat(count));
  const published = Array.from({ length: count }, () =>
    device.publishAsync('device', 'x', { qos: 1 }),
  );
  const words = `-s nats://u:p@127.0.0.1:${server.port} bench pub cli --msgs ${count} --no-progress`;
  await promisify(execFile)(join(projectRoot, '.cache/go-bin/nats'), words.split(' '));
  await Promise.all(published);
  await eventually('all messages', () =>
    Object.values(times).every(({ length }) => length === count),
  );
  for (const [name, all] of Object.entries(times)) {
    assert.ok(all.at(-1)! - beganMs >= 2990, `${name} took ${all.at(-1)! - beganMs} ms`);
  }
});

test('wills and each filter of a SUBSCRIBE count', async (t) => {
  const server = await startNode(
    t,
    'tnatsd',
    config('').replace(limit, 'rate_limit { msgs: 10, burst: 100ms }'),
  );
  const beganMs = performance.now();
  const will = { topic: 'gone', payload: Buffer.from('x') };
  for (let i = 0; i < 10; i++) (await mqttAs(t, server.log(), 'u', { will })).stream.destroy();
  const device = await mqttAs(t, server.log(), 'u');
  await device.subscribeAsync(Array.from({ length: 10 }, (_, i) => `filter/${i}`));
  await device.publishAsync('a', 'x', { qos: 1 });
  assert.ok(performance.now() - beganMs >= 1990, `${performance.now() - beganMs} ms`);
});
