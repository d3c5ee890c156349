import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { openTab } from '../dashboard/browser.ts';
import { blocksOf, httpPage } from '../documents/blocks.ts';
import { freePort } from '../free-port.ts';
import { Issuer, startServer } from '../oidc/issuer.ts';
import { until } from '../patience.ts';
import { Api } from './api.ts';

const pageFor = (api: string): string => `<!doctype html><link rel="icon" href="data:,"><script>
  window.seen = [];
  const events = new EventSource('${api}/v1/js/streams/S/events?authorization=secret');
  events.addEventListener('msg', ({ data }) => seen.push(Number(atob(JSON.parse(data).data))));
  window.store = (body) => fetch('${api}/v1/js/publish/s', {
    method: 'POST', body, headers: { Authorization: 'Bearer secret', 'Idempotency-Key': body },
  }).then((response) => response.json());
</script>`;

/** Serves one page, and returns its origin. */
async function startSite(t: TestContext, html: string): Promise<string> {
  const site = createServer((_, response) => response.end(html));
  await once(site.listen(0, '127.0.0.1'), 'listening');
  t.after(() => site.close().closeAllConnections());
  return `http://127.0.0.1:${(site.address() as AddressInfo).port}`;
}

test('EventSource follows a stream across a killed server, with no gap or repeat', async (t) => {
  const address = `127.0.0.1:${await freePort()}`;
  const origin = await startSite(t, pageFor(`http://${address}`));
  const folder = mkdtempSync(join(tmpdir(), 'tnatsd-http-'));
  const config = `http_api { listen: "${address}", no_tls: true, allowed_origins: "${origin}" }
    authorization { token: secret }
    jetstream { store_dir: "${folder}", streams: [{ name: S, subjects: [s] }] }`;
  const first = await startServer(t, config);
  const api = new Api(`http://${address}`, 'Bearer secret');
  const store = (n: number) =>
    until(
      () => api.status('POST /js/publish/s', `${n}`, { 'Idempotency-Key': `${n}` }).catch(() => 0),
      (status) => status === 200,
    );
  await store(1);
  const { page } = await openTab(t, origin, {}, `http://${address}`);
  const seen = () => page.evaluate<number[]>('seen');
  assert.deepEqual(await page.evaluate('store("2")'), { stream: 'S', seq: 2 });
  await until(seen, (numbers) => numbers.length === 2);
  for (let n = 3; n <= 50; n++) await store(n);
  first.signal('SIGKILL');
  await first.exited;
  await startServer(t, config);
  t.after(() => rmSync(folder, { recursive: true }));
  for (let n = 51; n <= 100; n++) await store(n);
  assert.deepEqual(
    await until(seen, (numbers) => numbers.includes(100)),
    Array.from({ length: 100 }, (_, i) => i + 1),
  );
});

test("the manual's example renews its token, decodes UTF-8, and survives a stream that is created again", async (t) => {
  const address = `127.0.0.1:${await freePort()}`;
  const example = blocksOf(httpPage, 'js')[0]!.text;
  const origin = await startSite(
    t,
    `<!doctype html><link rel="icon" href="data:,"><script>${example}</script>`,
  );
  const issuer = await Issuer.start(t);
  await startServer(
    t,
    `http_api { listen: "${address}", no_tls: true, allowed_origins: "${origin}" }
    jetstream { store_dir: "@DIR@/store", streams: [{ name: S, subjects: [s] }] }
    ${issuer.config('{}', 'clock_skew: "1s"')}`,
  );
  const api = new Api(`http://${address}`, `Bearer ${issuer.token()}`);
  await until(
    () => api.status('POST /js/publish/s', 'grüß', { 'Idempotency-Key': 'k' }).catch(() => 0),
    (status) => status === 200,
  );
  const { page } = await openTab(t, origin, {}, `http://${address}`);
  let tokens = 0;
  await page.exposeFunction('getToken', () =>
    issuer.token(++tokens === 1 ? { exp: Math.ceil(Date.now() / 1000) + 5 } : {}),
  );
  const url = `http://${address}/v1/js/streams/S/events`;
  await page.evaluate(`window.seen = []; follow('${url}', getToken, (text) => seen.push(text))`);
  const seen = (count: number) =>
    until(
      () => page.evaluate<string[]>('seen'),
      (texts) => texts.length >= count,
    );
  await seen(1);
  await until(() => tokens === 2);
  await api.text('POST /js/publish/s', '茶');
  await seen(2);
  await api.text('POST /nats/subjects/$JS.API.STREAM.DELETE.S');
  await api.text('POST /nats/subjects/$JS.API.STREAM.CREATE.S', '{"name":"S","subjects":["s"]}');
  for (const text of 'abc') await api.text('POST /js/publish/s', text);
  assert.deepEqual(await seen(5), ['grüß', '茶', 'a', 'b', 'c']);
});
