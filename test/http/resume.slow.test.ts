/** Events go on: after a reconnect, on every kind of stream, and with few permissions. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { jetstreamManager } from '@nats-io/jetstream';
import { eventually, patienceMs } from '../patience.ts';
import { jetStream, nats, startApi } from './api.ts';

const path = '/js/streams/S/events';
const asPage = { Accept: 'text/event-stream' };
const usersWith = (publish: string): string => `${jetStream}authorization { users: [
  { user: admin, password: p }
  { user: page, password: p, permissions: { publish: ${publish} } }
] }`;
const narrow = '"$JS.API.CONSUMER.CREATE.S.*"';

async function startStream(t: TestContext, config = {}) {
  const server = await startApi(t, usersWith(narrow));
  const nc = await nats(t, server.node.port, 'admin');
  const jsm = await jetstreamManager(nc, { timeout: patienceMs });
  const create = () => jsm.streams.add({ name: 'S', subjects: ['s'], ...config });
  await create();
  return {
    ...server,
    jsm,
    page: server.api.as('page'),
    async add(texts: string): Promise<void> {
      for (const text of texts) await jsm.jetstream().publish('s', text);
    },
    async createAgain(): Promise<void> {
      await jsm.streams.delete('S');
      await create();
    },
  };
}

for (const early of ['', 'u', 'uvwx']) {
  test(`a reader gets all of a stream that was created again, with ${early.length} messages at its return`, async (t) => {
    const { page, add, createAgain } = await startStream(t);
    await add('abc');
    const first = await page.events(t, path);
    await eventually('the position', () => first.resumeId.startsWith('3-'));
    assert.deepEqual([first.lastId, first.messages[2]!.position], ['3', first.resumeId]);
    await createAgain();
    await add(early);
    const byHeader = await page.events(t, path, { 'Last-Event-ID': first.resumeId });
    const byQuery = await page.events(t, `${path}?after=${first.resumeId}`);
    await add('yz');
    for (const events of [byHeader, byQuery])
      assert.equal((await events.texts(early.length + 2)).join(''), `${early}yz`);
  });
}

test('a reader resumes without a gap or a repeat, whatever has become of its last message', async (t) => {
  const { page, add, jsm } = await startStream(t);
  await add('ab');
  const fromNow = await page.events(t, `${path}?start=new`);
  const fromFive = await page.events(t, `${path}?start=5`);
  const fromAll = await page.events(t, path);
  await fromAll.texts(2);
  await eventually('the ids', () => fromNow.resumeId !== '' && fromFive.resumeId !== '');
  const [beforeFirst = ''] = /(?<=id: ).*/.exec(fromAll.text) ?? [];
  const cases = [
    ['', beforeFirst, 'bcdef'],
    ['', fromAll.messages[0]!.position!, 'bcdef'],
    ['', fromAll.messages[1]!.position!, 'cdef'],
    ['?start=new', fromNow.resumeId, 'cdef'],
    ['?start=5', fromFive.resumeId, 'ef'],
    ['', '3', 'def'],
  ] as const;
  await add('c');
  await jsm.streams.deleteMessage('S', 1);
  const readers = [];
  for (const [query, id] of cases)
    readers.push(await page.events(t, path + query, { 'Last-Event-ID': id }));
  await add('def');
  for (const [at, events] of readers.entries()) {
    await eventually('the last event', () => events.lastId === '6');
    assert.equal((await events.texts(1)).join(''), cases[at]![2]);
  }
});

test('a plain sequence beyond the end of the stream is refused', async (t) => {
  const { api, page, add } = await startStream(t);
  await add('ab');
  for (const user of [page, api.as('admin')]) {
    const { status, text } = await user.send(`GET ${path}`, '', { 'Last-Event-ID': '3' });
    assert.deepEqual([status, /ends at sequence 2/.test(text)], [409, true]);
    await user.events(t, path, { 'Last-Event-ID': '2' });
  }
});

test('the permission to follow a stream does not allow pulls from its other consumers', async (t) => {
  const { page, add, jsm, reload } = await startStream(t);
  await jsm.consumers.add('S', { durable_name: 'C', ack_policy: 'explicit' });
  await add('a');
  const events = await page.events(t, path);
  await events.texts(1);
  const own = (await jsm.consumers.list('S').next()).find(({ name }) => name !== 'C')!.name;
  for (const name of ['C', own]) {
    assert.equal(await page.status(`POST /js/streams/S/consumers/${name}/next`), 403);
    assert.equal(await page.status(`POST /nats/subjects/$JS.API.CONSUMER.MSG.NEXT.S.${name}`), 403);
  }
  await reload(usersWith('other'));
  assert.equal(await events.ended(), 403);
  await eventually(
    'no temporary consumer',
    async () => (await jsm.streams.info('S')).state.consumer_count === 1,
    20_000,
  );
  await reload(usersWith(`{ allow: ${narrow}, deny: "$JS.API.CONSUMER.MSG.NEXT.>" }`));
  assert.equal(await page.status(`GET ${path}`), 403);
});

test('a stream with limits for its consumers can be followed', async (t) => {
  const consumer_limits = { inactive_threshold: 10e9, max_ack_pending: 5 };
  const { page, add } = await startStream(t, { consumer_limits });
  await add('abcdefg');
  assert.equal((await (await page.events(t, path)).texts(7)).length, 7);
});

test('too many consumers and a missing stream do not end a page for good', async (t) => {
  const { page, jsm } = await startStream(t, { max_consumers: 1 });
  await page.events(t, path);
  assert.equal(await (await page.events(t, path, asPage)).ended(), 400);
  await jsm.streams.delete('S');
  assert.equal(
    await (await page.events(t, path, { ...asPage, 'Last-Event-ID': '0' })).ended(),
    404,
  );
  assert.equal(await page.status(`GET ${path}`, '', asPage), 404);
});

test('a rate limit and max_connections do not end a page for good, on either route', async (t) => {
  const origin = 'capacitor://localhost';
  const limits = `max_connections: 2, rate_limit { bytes: 1 }, allowed_origins: "${origin}"`;
  const { api } = await startApi(t, '', limits);
  const codes = async (): Promise<unknown[]> => {
    const found = [];
    for (const one of [path, '/nats/subjects/a']) {
      const events = await api.events(t, one, { ...asPage, Origin: origin });
      assert.equal(events.response.headers['access-control-allow-origin'], origin);
      assert.equal(events.response.headers['content-type'], 'text/event-stream; charset=utf-8');
      found.push(await events.ended());
    }
    return found;
  };
  await api.as('other').events(t, '/nats/subjects/a');
  assert.equal(await api.status('PUT /nats/subjects/b', 'x'.repeat(500)), 204);
  assert.deepEqual(await codes(), [429, 429]);
  await api.as('other').events(t, '/nats/subjects/a');
  assert.deepEqual(await codes(), [503, 503]);
  assert.equal(await api.status('GET /nats/subjects/a'), 503);
});

test('only a client that is built on fetch gets its positions as events', async (t) => {
  const { page, add } = await startStream(t);
  await add('a');
  const withFetch = await page.events(t, path, { ...asPage, 'Sec-Fetch-Mode': 'cors' });
  const other = await page.events(t, path, asPage);
  await eventually('the positions', () =>
    [withFetch, other].every(({ resumeId }) => resumeId.startsWith('1-')),
  );
  assert.equal(withFetch.text.match(/^id: [01]-\d+\nevent: position\ndata:\n\n/gm)?.length, 2);
  assert.equal(other.text.match(/^data:/gm)?.length, 1);
});
