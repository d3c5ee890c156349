import assert from 'node:assert/strict';
import { get } from 'node:http';
import { test } from 'node:test';
import { startTarget } from '../conformance/target.ts';
import { freePort } from '../free-port.ts';
import { optionsOf } from './sample-configs.ts';

test('monitor_allowed_origins keeps other web pages from the monitoring port', async (t) => {
  const port = await freePort();
  const text = `listen: "127.0.0.1:${await freePort()}", http: "127.0.0.1:${port}", jsonp: true\n`;
  const server = await startTarget('tnatsd', { text, flags: [] });
  t.after(() => server.stop());
  const statusOf = (path: string, headers = {}): Promise<number | undefined> =>
    new Promise((resolve, reject) => {
      get({ host: '127.0.0.1', port, path, headers, agent: false }, (response) =>
        resolve(response.resume().statusCode),
      ).on('error', reject);
    });
  const ofStrangers = () =>
    Promise.all([
      statusOf('/varz', { origin: 'https://other.example' }),
      statusOf('/connz', { origin: 'null' }),
      statusOf('/varz?callback=steal'),
      statusOf('/metrics', { host: 'other.example:8222' }),
    ]);
  const ofListed = () =>
    Promise.all([
      statusOf('/varz', { origin: 'https://ops.example' }),
      statusOf('/metrics', { host: 'n1.example:8222' }),
    ]);
  assert.deepEqual(await ofStrangers(), [200, 200, 200, 200]);

  await server.reload(
    `${text}monitor_allowed_origins: ["https://OPS.example/", "http://n1.example:8222"]`,
  );
  assert.deepEqual(await ofStrangers(), [403, 403, 403, 403]);
  assert.deepEqual(await ofListed(), [200, 200]);

  await server.reload(`${text}monitor_allowed_origins: []`);
  assert.deepEqual(await ofListed(), [403, 403]);
  assert.equal(await statusOf('/healthz'), 200);
  assert.equal(await statusOf('/ui', { host: 'localhost:1', origin: 'http://localhost:1' }), 200);

  await server.reload(`${text}monitor_allowed_origins: "*"`);
  assert.deepEqual(await ofStrangers(), [200, 200, 200, 200]);
});

test('a host name without a scheme is refused as an origin', () => {
  assert.throws(
    () => optionsOf('monitor_allowed_origins: [ops.example]'),
    /monitor_allowed_origins: "ops.example" is not an origin such as/,
  );
});
