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
  // Without the option, the last two are taken for programs.
  assert.deepEqual(await ofStrangers(), [403, 403, 200, 200]);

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

test('by default only programs and pages on the same host can read the monitoring port', async (t) => {
  const port = await freePort();
  const text = `listen: "127.0.0.1:${await freePort()}", http: "127.0.0.1:${port}", jsonp: true
    dashboard_hosts: ["nats.example"]`;
  const server = await startTarget('tnatsd', { text, flags: [] });
  t.after(() => server.stop());
  const load = (path: string, headers: Record<string, string>): Promise<string> =>
    new Promise((resolve, reject) => {
      get({ host: '127.0.0.1', port, path, headers, agent: false }, (response) => {
        const allowed = response.headers['access-control-allow-origin'] ?? 'nobody';
        resolve(`${response.resume().statusCode} ${allowed}`);
      }).on('error', reject);
    });
  const jsonp = '/varz?callback=show';
  const browser = { 'accept-language': 'en' };
  const nodeFetch = { 'accept-language': '*', 'sec-fetch-mode': 'cors' };
  for (const [path, headers, expected] of [
    ['/varz', { ...browser, origin: 'https://other.example' }, '403 nobody'],
    ['/varz', { ...browser, origin: 'http://localhost:3000' }, '200 http://localhost:3000'],
    ['/varz', { ...browser, host: 'n1:8222', origin: 'https://n1' }, '200 https://n1'],
    ['/varz', { ...browser, host: 'n1:8222', origin: 'http://localhost' }, '403 nobody'],
    ['/varz', browser, '200 nobody'],
    [jsonp, { ...browser, referer: 'https://other.example/127.0.0.1' }, '403 nobody'],
    [jsonp, browser, '403 nobody'],
    [jsonp, { 'sec-fetch-site': 'cross-site', 'sec-fetch-mode': 'no-cors' }, '403 nobody'],
    [jsonp, { ...browser, referer: 'http://127.0.0.1:3000/page' }, '200 nobody'],
    [jsonp, {}, '200 nobody'],
    ['/varz', { ...browser, host: 'other.example:8222' }, '403 nobody'],
    ['/varz', { 'accept-language': '', 'user-agent': 'curl', host: 'other.example' }, '403 nobody'],
    ['/varz', { ...browser, host: 'nats.example:8222' }, '200 nobody'],
    ['/varz', { host: 'n1.example:8222' }, '200 *'],
    ['/varz', { ...nodeFetch, host: 'n1.example:8222' }, '200 *'],
  ] as const)
    assert.equal(await load(path, headers), expected, `${path} ${JSON.stringify(headers)}`);
});

test('a host name without a scheme is refused as an origin', () => {
  assert.throws(
    () => optionsOf('monitor_allowed_origins: [ops.example]'),
    /monitor_allowed_origins: "ops.example" is not an origin such as/,
  );
});
