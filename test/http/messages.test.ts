import assert from 'node:assert/strict';
import { test } from 'node:test';
import { headers } from '@nats-io/transport-node';
import { eventually, until } from '../patience.ts';
import { collect, echo, type JsonMessage, nats, startApi } from './api.ts';

test('a message goes from HTTP to NATS with its headers', async (t) => {
  const { node, api } = await startApi(t, 'mappings { old: "a.new" }');
  const got = await collect(await nats(t, node.port), 'a.>');
  const bytes = Buffer.from([0, 255, 13, 10]);
  const sent = { 'NatsH-miXed-Case': ['1', '2'], Cookie: 'private' };
  assert.equal(await api.status('PUT /nats/subjects/a.z%C3%B6/%2520?reply=r', bytes, sent), 204);
  const large = Buffer.alloc(1024 * 1024, 'x');
  const fetched = await fetch(`${api.url}/v1/nats/subjects/old`, { method: 'PUT', body: large });
  assert.equal(fetched.status, 204);
  await api.send('PUT /nats/subjects/a.chunked', 'abc', { 'Transfer-Encoding': 'chunked' });
  await eventually('the messages', () => got.length === 3);
  const [first, second, third] = got;
  assert.deepEqual([first!.subject, first!.reply], ['a.zö/%20', 'r']);
  assert.deepEqual(Buffer.from(first!.data), bytes);
  assert.deepEqual([...first!.headers!], [['miXed-Case', ['1', '2']]]);
  assert.deepEqual([second!.subject, large.equals(second!.data)], ['a.new', true]);
  assert.equal(third!.string(), 'abc');
});

test('a request returns the response, as bytes or as JSON', async (t) => {
  const { node, api, page } = await startApi(t);
  const nc = await nats(t, node.port);
  await echo(nc, 'echo');
  await collect(nc, 'silent');
  const umlaut = Buffer.from('voilà').toString('latin1');
  const plain = await api.send('POST /nats/subjects/echo', 'hi', { 'NatsH-aB': umlaut });
  assert.deepEqual([plain.status, plain.text], [200, 'hi']);
  assert.equal(plain.rawHeaders[plain.rawHeaders.indexOf('NatsH-aB') + 1], umlaut);
  const asJson = { Accept: 'application/json', 'NatsH-__proto__': umlaut };
  const message = await api.json<JsonMessage>('POST /nats/subjects/echo', 'hi', asJson);
  assert.equal(message.data, 'aGk=');
  assert.deepEqual(Object.entries(message.header!), [['__proto__', ['voilà']]]);
  assert.deepEqual(JSON.parse((await api.send('POST /nats/subjects/nobody')).text), {
    error: { code: 503, description: 'no responders' },
  });
  assert.equal(await api.status('POST /nats/subjects/silent?timeout=20'), 504);
  assert.doesNotMatch(await page('/connz?subs=1'), /_INBOX/);
});

test('a responder cannot add lines to the HTTP response', async (t) => {
  const { node, api } = await startApi(t);
  const nc = await nats(t, node.port);
  const requests = await collect(nc, 'ask');
  const pending = api.send('POST /nats/subjects/ask?timeout=60000');
  const { reply } = await eventually('the request', () => requests[0]);
  const header = 'NATS/1.0\r\nA: 1\nSet-Cookie: x\r\nB C: 2\r\nD: \0\r\nGood: yes\r\n\r\n';
  const peer = await node.connect();
  await peer.send(`HPUB ${reply} ${header.length} ${header.length}\r\n${header}\r\n`);
  const response = await pending;
  assert.equal(response.status, 200);
  assert.deepEqual(
    Object.keys(response.headers).filter((name) => /natsh|cookie/.test(name)),
    ['natsh-good'],
  );
});

test('a subscription gets events, and ends when its reader leaves', async (t) => {
  const { node, api, page } = await startApi(t);
  const nc = await nats(t, node.port);
  const all = await api.events(t, '/nats/subjects/a.%3E');
  const workers = [
    await api.events(t, '/nats/subjects/a.*?queue=q'),
    await api.events(t, '/nats/subjects/a.*?queue=q'),
  ];
  const header = headers();
  header.set('K', 'v');
  nc.publish('a.b', 'one\n\nevent: closed', { reply: 'back', headers: header });
  for (let i = 0; i < 9; i++) nc.publish('a.c');
  await all.texts(10);
  assert.deepEqual(all.messages[0], {
    subject: 'a.b',
    reply: 'back',
    header: { K: ['v'] },
    data: Buffer.from('one\n\nevent: closed').toString('base64'),
  });
  await eventually('the queue', () => workers.flatMap(({ messages }) => messages).length === 10);
  const metrics = await page('/metrics');
  assert.match(metrics, /^tnatsd_http_api_event_streams\S* 3$/m);
  assert.match(metrics, /^tnatsd_http_api_logins\S* 1$/m);
  assert.match(metrics, /^tnatsd_http_api_responses_total\{.*status="200"\} 3$/m);
  assert.match(await page('/connz'), /"type": "http"/);
  for (const events of [all, ...workers]) events.close();
  await until(
    () => page('/connz?subs=1'),
    (text) => !text.includes('"a.'),
  );
  assert.match(await page('/metrics'), /^tnatsd_http_api_event_streams\S* 0$/m);
});

test('bad input gets its status, and publishes nothing', async (t) => {
  const { node, api } = await startApi(t, 'max_payload: 100');
  const nc = await nats(t, node.port);
  const got = await collect(nc, '>');
  const subjects = ['', 'a%20b', 'a%0D%0APUB%20b%200', 'a%09b', 'a%00', 'a..b', 'a%', '%3E.a'];
  const cases: [string, number][] = [
    ...[...subjects, 'a'.repeat(5000)].flatMap((subject): [string, number][] =>
      ['PUT', 'POST', 'GET'].map((method) => [`${method} /nats/subjects/${subject}`, 400]),
    ),
    ['PUT /nats/subjects/a?reply=b%20c', 400],
    ['PUT /nats/subjects/a?reply=b&reply=c', 400],
    ['PUT /nats/subjects/a?replay=b', 400],
    ['PUT /nats/subjects/a?authorization=b', 400],
    ['GET /nats/subjects/a?queue=q%201', 400],
    ['POST /nats/subjects/a?timeout=60001', 400],
    ['POST /nats/subjects/a?inbox=%3E', 400],
    ['GET /js/streams/a.b/events', 400],
    ['POST /js/streams/a/consumers/b/next?batch=257', 400],
    ['PUT /kv/b/a.*', 400],
    ['PUT /kv/b.c/a', 400],
    ['PUT /nats/subjects/$NRG.x', 403],
    ['PUT /nats/subjects/_GR_.x', 403],
    ['PUT /nats/subjects/a?reply=$JS.ACK.x', 403],
    ['POST /nats/subjects/a?inbox=_R_.x', 403],
    ['GET /nats/subjects/a?queue=_sys_', 403],
    ['GET /nothing', 404],
    ['DELETE /nats/subjects/a', 405],
  ];
  for (const [line, status] of cases) {
    const { text } = await api.send(line);
    assert.equal(JSON.parse(text).error.code, status, line.slice(0, 80));
  }
  const put = 'PUT /nats/subjects/a';
  assert.equal(await api.status(put, 'x'.repeat(101)), 413);
  assert.equal(await api.status(put, 'x'.repeat(101), { 'Transfer-Encoding': 'chunked' }), 413);
  assert.equal(await api.status(put, 'x'.repeat(90), { 'NatsH-A': 'b' }), 413);
  assert.equal(await api.status(put, '', { 'NatsH-': 'b' }), 400);
  assert.equal(await api.status(put, 'x'.repeat(100)), 204);
  await nc.flush();
  assert.deepEqual(
    got.map(({ data }) => data.length),
    [100],
  );
});

test('pipelined requests are served in order, and a body may wait for 100 Continue', async (t) => {
  const { node, api } = await startApi(t);
  const got = await collect(await nats(t, node.port), 'a');
  const head = 'PUT /v1/nats/subjects/a HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\n';
  const raw = await api.raw(t, `${head}\r\n1${head}\r\n2${head}Expect: 100-continue\r\n\r\n`);
  await eventually('100', () => raw.received.includes('100 Continue'));
  raw.socket.write('3');
  await eventually('the messages', () => got.length === 3);
  assert.equal(got.map((msg) => msg.string()).join(''), '123');
});

test('only listed origins may use it', async (t) => {
  const origin = 'https://app.example.com';
  const { api, reload } = await startApi(t, '', 'allowed_origins: "https://APP.example.com:443"');
  const put = (headers: Record<string, string>) => api.send('PUT /nats/subjects/a', '', headers);
  assert.equal((await put({ origin })).headers['access-control-allow-origin'], origin);
  for (const other of ['null', `${origin}.example.org`, 'http://app.example.com']) {
    const { status, headers } = await put({ origin: other });
    assert.deepEqual([status, headers['access-control-allow-origin']], [403, undefined]);
  }
  const asked = { origin, 'Access-Control-Request-Headers': 'authorization,natsh-a' };
  const preflight = await api.send('OPTIONS /kv/b/k', undefined, asked);
  assert.equal(preflight.status, 204);
  assert.equal(preflight.headers['access-control-allow-methods'], 'GET, HEAD, PUT, POST, DELETE');
  assert.equal(preflight.headers['access-control-allow-headers'], 'authorization,natsh-a');
  assert.equal((await put({ host: 'rebound.example.org:8080' })).status, 403);
  assert.equal((await put({ host: 'app.example.com' })).status, 204);
  const events = await api.events(t, '/nats/subjects/a', { origin });
  await reload('', '');
  await events.ended();
  assert.equal((await put({ origin })).status, 403);
});

test('a page cannot join a queue group by loading it as an image', async (t) => {
  const origin = 'https://app.example.com';
  const { api } = await startApi(t, '', `allowed_origins: "${origin}"`);
  const path = '/nats/subjects/jobs?queue=workers';
  for (const site of ['cross-site', 'same-site']) {
    const response = await api.open(`GET ${path}`, undefined, { 'Sec-Fetch-Site': site });
    response.destroy();
    assert.equal(response.statusCode, 403);
    await api.events(t, path, { 'Sec-Fetch-Site': site, origin });
  }
  await api.events(t, path, { 'Sec-Fetch-Site': 'same-origin' });
});

test('without TLS, a browser gets events only for a page that it names', async (t) => {
  const { api } = await startApi(t, '', 'allowed_origins: "http://app.example"');
  const path = '/nats/subjects/jobs?queue=workers';
  const browser = { Host: '10.0.0.1:8080', 'User-Agent': 'Mozilla/5.0 Gecko/20100101' };
  for (const page of [{}, { Referer: 'http://evil.example/' }, { Referer: 'http://10.0.0.1/' }]) {
    const response = await api.open(`GET ${path}`, undefined, { ...browser, ...page });
    response.destroy();
    assert.equal(response.statusCode, 403);
  }
  for (const Referer of ['http://10.0.0.1:8080/jobs', 'http://app.example/'])
    await api.events(t, path, { ...browser, Referer });
  await api.events(t, path, {
    ...browser,
    'User-Agent': 'App/1 CFNetwork',
    'Accept-Language': 'en',
  });
});

test('a request learns of no responders while its login listens to all inboxes', async (t) => {
  const { api } = await startApi(t);
  await api.events(t, '/nats/subjects/_INBOX.>');
  assert.equal(await api.status('POST /nats/subjects/nobody'), 503);
});
