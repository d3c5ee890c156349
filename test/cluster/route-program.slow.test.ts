import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startTarget } from '../conformance/target.ts';
import { freePort } from '../free-port.ts';
import { until } from './leaf-servers.ts';

/* The program as the manual of gnatsd 0.8 starts a cluster, by flags and by file. */

test('the flags of the old manual form a cluster, and the log tells how', async (t) => {
  const [seed, other] = [await freePort(), await freePort()];
  const flags = ['-a', '127.0.0.1', '-p', '-1', '-D'];
  const start = async (port: number) => {
    const cluster = ['-cluster', `nats://127.0.0.1:${port}`, '-routes', `nats://127.0.0.1:${seed}`];
    const server = await startTarget('tnatsd', { text: '', flags: [...flags, ...cluster] });
    t.after(() => server.stop());
    return server;
  };
  // The same command line serves for the seed, which finds itself.
  const first = await start(seed);
  const second = await start(other);
  const told = (log: string) => /Registering remote route "N\w+"/.test(log);
  const log = await until(() => second.log(), told);
  for (const line of [
    `[INF] Listening for route connections on 127.0.0.1:${other}`,
    `[DBG] Trying to connect to route on 127.0.0.1:${seed}`,
    'Route connection created',
    'Route connect msg sent',
    'Route sent local subscriptions',
  ]) {
    assert.ok(log.includes(line), line);
  }
  await until(() => first.log(), told);
  assert.match(first.log(), /Detected route to self/);
  assert.deepEqual(second.ports.cluster, [`nats://127.0.0.1:${other}`]);
});

test('the file of the old manual configures a cluster', async (t) => {
  const [seed, other] = [await freePort(), await freePort()];
  const text = (port: number, routes: string): string => `
    cluster {
      listen: localhost:${port} # host/port for inbound route connections
      authorization {
        user: route_user
        # ./util/mkpassword -p T0pS3cr3tT00!
        password: $2a$11$xH8dkGrty1cBNtZjhPeWJewu/YPbSU.rXJWmS6SFilOBXzmZoMk9m
        timeout: 5
      }
      routes = [
        ${routes}
      ]
    }`;
  const start = async (config: string) => {
    const flags = ['-a', '127.0.0.1', '-p', '-1', '-D'];
    const server = await startTarget('tnatsd', { text: config, flags });
    t.after(() => server.stop());
    return server;
  };
  const first = await start(text(seed, ''));
  await start(text(other, `nats-route://route_user:T0pS3cr3tT00!@127.0.0.1:${seed}`));
  await until(
    () => first.log(),
    (log) => /Registering remote route "N\w+"/.test(log),
  );
});
