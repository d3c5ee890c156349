import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  down,
  isListing,
  OffloadWorld,
  offloaded,
  payloadOf,
  upTo,
  working,
} from './offload-world.ts';

const { play } = OffloadWorld;

const spoilers: Record<string, (object: Buffer, other: Buffer) => Buffer | undefined> = {
  missing: () => undefined,
  empty: () => Buffer.alloc(0),
  truncated: (object) => object.subarray(0, -100),
  altered: (object) => Buffer.from(object).fill(7, 100, 104),
  'a copy of another one': (_object, other) => other,
};

for (const [what, spoil] of Object.entries(spoilers)) {
  test(`readers wait at an object that is ${what}, and miss nothing`, () =>
    play(async (world) => {
      await world.prepare();
      const { objects } = world.s3;
      const [other = '', key = ''] = world.keys;
      const object = objects.get(key)!;
      const spoiled = spoil(object, objects.get(other)!);
      if (spoiled === undefined) objects.delete(key);
      else objects.set(key, spoiled);
      const got = await world.consume();
      await world.sleep(10_000);
      assert.equal(got.length, 20);
      assert.equal(await world.get(21), '503');
      assert.equal((await world.ask('STREAM.MSG.GET.S', { seq: 21 })).error?.err_code, 10008);
      assert.match(`${world.status.missing}`, /^message 21 cannot be read: the object \w+\/0+21-/);
      objects.set(key, object);
      await world.sleep(15_000);
      assert.deepEqual(got, upTo(50).map(payloadOf));
      assert.equal(world.status.missing, undefined);
    }));
}

test('a sweep reports a missing object without a reader, and its return too', () =>
  play(async (world) => {
    await world.prepare();
    const [key, object] = [...world.s3.objects][0]!;
    world.s3.objects.delete(key);
    await world.restart();
    await world.until('the finding', () => /no object below/.test(`${world.status.missing}`));
    world.s3.objects.set(key, object);
    await world.until('its end', () => world.status.missing === undefined);
  }));

test('every kind of get fails within four seconds while the bucket hangs, and a shutdown does not wait', () =>
  play(async (world) => {
    await world.prepare();
    world.service = () => new Promise(() => {});
    const { clock } = world.platform;
    const beganMs = clock.monotonicMs();
    const gets = [
      { seq: 1 },
      { next_by_subj: 's.2' },
      { seq: 1, batch: 5 },
      { multi_last: ['s.*'], up_to_seq: 20 },
    ];
    for (const { header } of await Promise.all(
      gets.map((one) => world.request('$JS.API.DIRECT.GET.S', Buffer.from(JSON.stringify(one)))),
    ))
      assert.match(header, /^NATS\/1.0 503 /);
    await world.js.close();
    assert.ok(clock.monotonicMs() - beganMs < 4000);
  }));

test('a consumer that waits for the bucket ends its pulls, and sends no heartbeat that says it is idle', () =>
  play(async (world) => {
    await world.prepare();
    world.service = () => new Promise(() => {});
    const beats = await world.consume('PUSH', { idle_heartbeat: 1e9 });
    await world.ask('CONSUMER.CREATE.S.P', {
      stream_name: 'S',
      config: { durable_name: 'P', ack_policy: 'explicit' },
    });
    const { clock } = world.platform;
    for (const pull of [
      { batch: 5, expires: 1e9 },
      { batch: 5, no_wait: true },
    ]) {
      const beganMs = clock.monotonicMs();
      assert.match(
        (await world.request('$JS.API.CONSUMER.MSG.NEXT.S.P', Buffer.from(JSON.stringify(pull))))
          .header,
        /^NATS\/1.0 408 /,
      );
      assert.equal((await world.ask('CONSUMER.INFO.S.P')).num_pending, 50);
      assert.ok(
        clock.monotonicMs() - beganMs < ('expires' in pull ? 1200 : 4000),
        JSON.stringify(pull),
      );
    }
    beats.length = 0;
    await world.sleep(10_000);
    assert.deepEqual(beats, []);
  }));

test('without the offload block, the stream takes messages and serves no stub', () =>
  play(async (world) => {
    await world.prepare();
    world.options.jetstream.offload = undefined;
    await world.restart();
    await world.fill(60, 51);
    assert.deepEqual([await world.get(1), await world.get(50)], ['503', payloadOf(50)]);
    assert.match(`${world.status.error}`, /no offload block/);
  }));

test('a get takes two requests, and recovery, expectations, limits and purges take none', () =>
  play(async (world) => {
    await world.configure('CREATE', offloaded);
    await world.publish('s.old', payloadOf(1), 'Nats-Msg-Id: one');
    await world.fill(100, 2);
    await world.sleep(10_000);
    let reads = 0;
    world.service = (request, pass) => {
      if (request.method === 'GET' && !isListing(request)) reads++;
      return pass();
    };
    await world.crash();
    assert.equal((await world.publish('s.old', 'x', 'Nats-Msg-Id: one')).duplicate, true);
    assert.equal(
      (await world.publish('s.old', 'x', 'Nats-Expected-Last-Subject-Sequence: 1')).seq,
      101,
    );
    assert.equal((await world.ask('STREAM.MSG.DELETE.S', { seq: 40 })).error?.err_code, 10057);
    assert.equal(
      (await world.ask('STREAM.MSG.DELETE.S', { seq: 40, no_erase: true })).success,
      true,
    );
    assert.equal((await world.ask('STREAM.PURGE.S', { filter: 's.3' })).success, true);
    assert.equal(
      await world.configure('UPDATE', offloaded, { max_msgs_per_subject: 10 }),
      undefined,
    );
    assert.deepEqual([await world.get(40), reads], ['404', 0]);
    assert.deepEqual([await world.get(50), reads], [payloadOf(50), 2]);
  }));

test('a mirror and a source copy an offloaded stream through an outage, and are offloaded too', () =>
  play(async (world) => {
    await world.prepare();
    world.service = down;
    await world.configure('CREATE', offloaded, { name: 'M', subjects: [], mirror: { name: 'S' } });
    await world.configure('CREATE', offloaded, {
      name: 'T',
      subjects: [],
      sources: [{ name: 'S' }],
    });
    await world.sleep(20_000);
    world.service = working;
    await world.sleep(40_000);
    await world.crash();
    await world.sleep(5000);
    for (const name of ['M', 'T']) {
      assert.ok(world.account.streams.get(name)!.offload!.status().offloadedBytes >= 40 * 433);
      await world.assertMessages(50, 1, name);
    }
  }));

test('1,000 consumers all advance within the limit of the cache', () =>
  play(
    async (world) => {
      await world.prepare(300);
      let most = 0;
      world.service = (_request, pass) => {
        most = Math.max(most, world.js.offload!.cacheBytes);
        return pass();
      };
      const startOf = (n: number): number => 1 + (n % 290);
      const all = await Promise.all(
        upTo(1000).map((n) =>
          world.consume(`C${n}`, {
            deliver_policy: 'by_start_sequence',
            opt_start_seq: startOf(n),
          }),
        ),
      );
      await world.until('all messages', () =>
        all.every((got, i) => got.length === 301 - startOf(i + 1)),
      );
      assert.ok(most > 50_000 && most <= 100_000, `${most} bytes`);
    },
    1,
    { objectCacheBytes: 100_000 },
  ));

test('a replay does not wait for each segment', () =>
  play(
    async (world) => {
      await world.prepare(1000);
      world.service = (_request, pass) => world.sleep(50).then(pass);
      const got = await world.consume();
      // One request after the other would take 15 seconds.
      await world.sleep(3000);
      assert.deepEqual(got, upTo(1000).map(payloadOf));
    },
    1,
    { objectBytes: 200_000 },
  ));

test('a consumer of headers needs no bucket, and is told the sizes of the payloads', () =>
  play(async (world) => {
    await world.prepare();
    world.service = down;
    const headers: string[] = [];
    world.client.subscribe('to.C', (_subject, _reply, header) => void headers.push(`${header}`));
    const payloads = await world.consume('C', { headers_only: true });
    await world.sleep(1000);
    assert.deepEqual(headers, Array(50).fill('NATS/1.0\r\nNats-Msg-Size: 400\r\n\r\n'));
    assert.equal(payloads.join(''), '');
  }));
