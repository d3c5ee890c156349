/** The metadata under `tnatsd.`: what is refused, and where such streams are placed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nameHash } from '../../../src/base/name-hash.ts';
import { PeerTable } from '../../../src/jetstream/meta/place/peer-table.ts';
import { Patches } from '../../sim/replication/patches.ts';
import type { Json } from '../harness/js-client.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { Jobs, onOneAndThree } from '../steps/jobs.ts';

const strong = { 'tnatsd.read_consistency': 'strong' };

function assertRefused({ error }: Json, errCode: number, text: RegExp): void {
  assert.equal(error?.err_code, errCode, `${text}: ${JSON.stringify(error)}`);
  assert.match(error.description, text);
}

test('a key or value that a consumer cannot have is refused with its name and what it takes', (t) =>
  onOneAndThree(t, async (jobs) => {
    const cases: [metadata: object, text: RegExp, more?: object][] = [
      [
        { 'tnatsd.ordre': 'subject' },
        /"tnatsd.ordre" is not supported here; the supported keys are tnatsd.order, /,
      ],
      [strong, /"tnatsd.read_consistency" is not supported here/],
      ...[
        '',
        'Subject',
        'tokens:',
        'tokens:0',
        'tokens:1,',
        'header:',
        'header:a b',
        'header:a:b',
      ].map((value): [object, RegExp] => [
        { 'tnatsd.order': value },
        /tnatsd.order takes "subject", "tokens:"/,
      ]),
      ...['-1', '1000001', '1e3', ''].map((value): [object, RegExp] => [
        { 'tnatsd.order': 'subject', 'tnatsd.order.look_ahead': value },
        /look_ahead takes a whole number from 0 to 1000000, not "/,
      ]),
      [{ 'tnatsd.order.look_ahead': '1' }, /look_ahead needs tnatsd.order$/],
      [
        { 'tnatsd.order': 'subject' },
        /needs ack_policy "explicit", not "all"/,
        { ack_policy: 'all' },
      ],
      [
        { 'tnatsd.order': 'subject' },
        /needs replay_policy "instant"/,
        { replay_policy: 'original' },
      ],
      [{ 'tnatsd.dead_letter': 'DLQ' }, /takes "max_deliver", "term", "all" or "none", not "DLQ"/],
      [{ 'tnatsd.dead_letter': 'all' }, /needs ack_policy "explicit"/, { ack_policy: 'none' }],
      [
        { 'tnatsd.dead_letter': 'all' },
        /needs another stream that stores and acknowledges _DLQ.JOBS.work.>/,
      ],
    ];
    await jobs.stream('NARROW', { subjects: ['_DLQ.JOBS.work.jobs.*'] });
    for (const [metadata, text, more] of cases)
      assertRefused(await jobs.tryConsumer({ metadata, ...more }), 10012, text);
  }));

test('an update does not switch a promise off by leaving it out', (t) =>
  onOneAndThree(
    t,
    async (jobs) => {
      await jobs.stream('DLQ', { subjects: ['_DLQ.>'] });
      const both = { 'tnatsd.order': 'subject', 'tnatsd.dead_letter': 'all' };
      const { config } = await jobs.consumer({ metadata: both });
      assert.equal(config.metadata['_nats.tnatsd.active'], 'order,dead_letter');
      const update = (metadata: object): Promise<Json> => jobs.tryConsumer({ metadata });
      assertRefused(
        await update({ 'tnatsd.dead_letter': 'all' }),
        10012,
        /is missing metadata tnatsd.order: keep it at "subject", or set it to "none"/,
      );
      assertRefused(
        await update({ 'tnatsd.order': 'subject' }),
        10012,
        /is missing metadata tnatsd.dead_letter/,
      );
      assertRefused(
        await update({ ...both, 'tnatsd.order': 'tokens:2' }),
        10012,
        /set it to "none" first/,
      );
      // As a client sends it back.
      await jobs.consumer({
        metadata: { ...config.metadata, 'tnatsd.order': 'none', 'tnatsd.dead_letter': 'none' },
      });
      assert.equal(
        (await jobs.leader()).consumer.config.metadata?.has('_nats.tnatsd.active'),
        false,
      );
      await jobs.consumer({ metadata: {} });
      const stream = { name: 'JOBS', subjects: ['jobs.>'], num_replicas: jobs.replicas };
      assertRefused(
        await jobs.client.tryApi('STREAM.UPDATE.JOBS', stream),
        10052,
        /is missing metadata tnatsd.read_consistency: keep it at "strong", or set it to "default"/,
      );
      await jobs.stream(
        'JOBS',
        { ...stream, metadata: { 'tnatsd.read_consistency': 'default' } },
        'UPDATE',
      );
      await jobs.stream('JOBS', stream, 'UPDATE');
    },
    { metadata: strong },
  ));

test('no mirror answers for a stream with strong reads, and a bad key of a stream is refused', (t) =>
  onOneAndThree(t, async (jobs) => {
    const ask = (verb: string, name: string, config: object): Promise<Json> =>
      jobs.client.tryApi(`STREAM.${verb}.${name}`, { name, ...config });
    assertRefused(
      await ask('CREATE', 'S', { metadata: { 'tnatsd.order': 'subject' } }),
      10052,
      /not supported here; the supported keys are tnatsd.read_consistency/,
    );
    assertRefused(
      await ask('CREATE', 'S', { metadata: { 'tnatsd.read_consistency': 'weak' } }),
      10052,
      /takes "strong", "stale" or "default", not "weak"/,
    );
    const mirror = { mirror: { name: 'S' }, mirror_direct: true };
    assertRefused(await ask('CREATE', 'M', { ...mirror, metadata: strong }), 10052, /on a mirror/);
    await ask('CREATE', 'M', mirror);
    const origin = { allow_direct: true, metadata: strong };
    assertRefused(
      await ask('CREATE', 'S', origin),
      10052,
      /while mirror M responds to direct get requests/,
    );
    await ask('CREATE', 'S', { allow_direct: false });
    assertRefused(
      await ask('UPDATE', 'S', origin),
      10052,
      /while mirror M responds to direct get requests/,
    );
    await ask('UPDATE', 'M', mirror);
    assert.equal(
      (await ask('UPDATE', 'S', origin)).config.metadata['_nats.tnatsd.active'],
      'read_consistency',
    );
    assert.equal((await ask('CREATE', 'LATER', mirror)).config.mirror_direct, false);
    const external = { ...mirror, mirror: { name: 'S', external: { api: '$JS.hub.API' } } };
    assert.equal((await ask('CREATE', 'EXTERNAL', external)).config.mirror_direct, false);
  }));

test('a stream, with its consumers, is placed and moved only onto servers that have their features', async (t) => {
  const patches = new Patches();
  t.after(() => patches.undo());
  const cluster = await SimJsCluster.start({ servers: 4, cluster: 'pool_size: 1' });
  const [old] = cluster.others(await cluster.metaLeader());
  patches.around(PeerTable, 'get', (_, get, id) =>
    id === nameHash(old!.name) ? { ...get(), features: [] } : get(),
  );
  const client = cluster.client();
  const ask = (verb: string, name: string, num_replicas: number, metadata = {}): Promise<Json> =>
    client.tryApi(`STREAM.${verb}.${name}`, { name, num_replicas, metadata });
  const order = (stream_name: string): Promise<Json> => {
    const config = {
      durable_name: 'C',
      ack_policy: 'explicit',
      metadata: { 'tnatsd.order': 'subject' },
    };
    return client.tryApi(`CONSUMER.CREATE.${stream_name}.C`, { stream_name, config });
  };
  const lacks = (feature: string): RegExp =>
    new RegExp(`server ${old!.name} does not support tnatsd.${feature}`);
  assertRefused(await ask('CREATE', 'S', 4, strong), 10005, lacks('read_consistency'));
  await ask('CREATE', 'S', 3, strong);
  assert.equal(old!.jetstream?.account('A')?.streams.has('S'), false);
  assert.ok((await order('S')).config);
  await ask('UPDATE', 'S', 3, { 'tnatsd.read_consistency': 'default' });
  assertRefused(await ask('UPDATE', 'S', 4), 10005, lacks('order'));
  await ask('CREATE', 'ALL', 4);
  assertRefused(await order('ALL'), 10005, lacks('order'));
  assertRefused(await ask('UPDATE', 'ALL', 4, strong), 10005, lacks('read_consistency'));
});

test('without a key nothing of the features is made, stored or told', async () => {
  const jobs = await Jobs.start(3);
  const { config } = await jobs.consumer({});
  assert.deepEqual(Object.keys(config.metadata).sort(), [
    '_nats.level',
    '_nats.req.level',
    '_nats.ver',
  ]);
  const { consumer } = await jobs.leader();
  const { order, deadLetters } = consumer.leader!.features;
  assert.deepEqual(
    [order, deadLetters, consumer.state.listener],
    [undefined, undefined, undefined],
  );
});
