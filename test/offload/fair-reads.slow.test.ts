/** Reads from the bucket look ahead, do not starve each other, and outlast slow requests. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { s3Error } from './loopback.ts';
import { isListing, OffloadWorld, offloaded, payloadOf, upTo } from './offload-world.ts';

const { play } = OffloadWorld;
const isDownload = (request: { method: string; url: string }): boolean =>
  request.method === 'GET' && !isListing(request);
const everyTenth = upTo(100).map((n) => 10 * n - 9);

const sparseReaders: Record<string, [subjectOf: (n: number) => string, config: object]> = {
  'a filter': [() => 's.rare', { filter_subject: 's.rare' }],
  'several filters': [(n) => `r.${n % 4}`, { filter_subjects: ['r.1', 'r.3'] }],
  'the last of each subject': [
    (n) => `r.${n}`,
    { filter_subject: 'r.*', deliver_policy: 'last_per_subject' },
  ],
};

/** Each of the messages `everyTenth` is in a segment of its own, and a request takes 50 ms. Returns the counter of downloads. */
async function prepareSparse(world: OffloadWorld, subjectOf: (n: number) => string) {
  await world.configure('CREATE', offloaded, { subjects: ['s.*', 'r.*'] });
  await Promise.all(
    upTo(1020).map((n) =>
      world.publish(n % 10 === 1 && n < 1000 ? subjectOf(n) : 's.1', payloadOf(n)),
    ),
  );
  await world.until('stubs', () => world.status.offloadedBytes > 1000 * 433);
  const counter = { downloads: 0 };
  world.service = async (request, pass) => {
    if (isDownload(request)) counter.downloads++;
    await world.sleep(40);
    return pass();
  };
  return counter;
}

for (const [what, [subjectOf, config]] of Object.entries(sparseReaders))
  test(`a consumer with ${what} gets 100 scattered messages in less than a second, and downloads no others`, () =>
    play(
      async (world) => {
        const counter = await prepareSparse(world, subjectOf);
        const got = await world.consume('C', config);
        // One request after the other would take five seconds.
        await world.sleep(700);
        assert.deepEqual(got, everyTenth.map(payloadOf));
        assert.ok(counter.downloads <= 110, `${counter.downloads} downloads`);
      },
      1,
      { objectBytes: 200_000 },
    ));

for (const request of [{ next_by_subj: 'r.*', batch: 100 }, { multi_last: ['r.*'] }])
  test(`a batch of gets with ${Object.keys(request)[0]} looks ahead too, and a single get does not`, () =>
    play(
      async (world) => {
        const counter = await prepareSparse(world, (n) => `r.${n}`);
        await world.request('$JS.API.DIRECT.GET.S', Buffer.from('{"next_by_subj":"r.*"}'));
        await world.sleep(200);
        assert.equal(counter.downloads, 2);
        const got: string[] = [];
        world.client.subscribe(
          'to.me',
          (_subject, _reply, _header, payload) => void got.push(`${payload}`),
        );
        world.client.publish(
          '$JS.API.DIRECT.GET.S',
          Buffer.from(JSON.stringify({ ...request, max_bytes: 1e6 })),
          { reply: 'to.me' },
        );
        await world.sleep(700);
        assert.equal(got.length, 101);
        assert.deepEqual(got, [...everyTenth.map(payloadOf), '']);
      },
      1,
      { objectBytes: 200_000 },
    ));

test('a flood of gets whose requests hang does not delay the readers of another stream', () =>
  play(
    async (world) => {
      await world.prepare(1000);
      const [id] = /[\da-f]{32}/.exec(world.keys[0]!)!;
      await world.configure('CREATE', offloaded, { name: 'T', subjects: ['t.*'] });
      await Promise.all(upTo(30).map((n) => world.publish('t.1', payloadOf(n))));
      await world.until(
        'stubs',
        () => world.account.streams.get('T')!.offload!.status().offloadedBytes >= 20 * 433,
      );
      await world.restart();
      await world.sleep(3000);
      world.service = async (request, pass) =>
        isDownload(request) && request.url.includes(id) ? new Promise(() => {}) : pass();
      const flood = Promise.all(upTo(990).map((n) => world.get(n)));
      await world.sleep(100);
      const beganMs = world.clock.monotonicMs();
      assert.equal(await world.get(5, 'T'), payloadOf(5));
      assert.ok(world.clock.monotonicMs() - beganMs < 100);
      assert.deepEqual([...new Set(await flood)], ['503']);
    },
    1,
    { objectBytes: 1000 },
  ));

test('a request without a response is sent again after two seconds, in time for the get', () =>
  play(async (world) => {
    await world.prepare();
    let downloads = 0;
    world.service = (request, pass) =>
      isDownload(request) && ++downloads === 2 ? new Promise(() => {}) : pass();
    const beganMs = world.clock.monotonicMs();
    assert.equal(await world.get(1), payloadOf(1));
    const tookMs = world.clock.monotonicMs() - beganMs;
    assert.ok(tookMs > 2000 && tookMs < 2200, `${tookMs} ms`);
    assert.equal(downloads, 3);
  }));

/** Resolves with the status that ends a backup of S, and its time. */
async function backUp(world: OffloadWorld): Promise<[string, number]> {
  let status: string | undefined;
  world.client.subscribe('to.backup', (_subject, reply, header, payload) => {
    if (reply !== '') world.client.publish(reply, Buffer.alloc(0));
    if (payload.length === 0) status = `${header}`.slice(9, 12);
  });
  const beganMs = world.clock.monotonicMs();
  await world.ask('STREAM.SNAPSHOT.S', { deliver_subject: 'to.backup', chunk_size: 1024 });
  await world.until('the end of the backup', () => status !== undefined);
  return [status!, world.clock.monotonicMs() - beganMs];
}

const troubles: Record<string, [forMs: number, isSlow: boolean, status: string]> = {
  'is slow for twenty seconds': [20_000, true, '204'],
  'fails for twenty seconds': [20_000, false, '204'],
  'stays down': [Number.POSITIVE_INFINITY, false, '500'],
};

for (const [what, [forMs, isSlow, status]] of Object.entries(troubles))
  test(`a backup ends with status ${status} if the bucket ${what}`, () =>
    play(async (world) => {
      await world.prepare();
      const endMs = world.clock.monotonicMs() + forMs;
      world.service = async (_request, pass) => {
        const restMs = endMs - world.clock.monotonicMs();
        if (restMs > 0 && !isSlow) return s3Error(503, 'SlowDown');
        await world.sleep(Math.max(0, restMs));
        return pass();
      };
      const [ended, tookMs] = await backUp(world);
      assert.equal(ended, status);
      assert.ok(tookMs >= 20_000 && tookMs < 70_000, `${tookMs} ms`);
    }));
