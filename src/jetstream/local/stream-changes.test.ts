import assert from 'node:assert/strict';
import { test } from 'node:test';
import { unlimitedAccountJetStream } from '../../options/rows/account-jetstream-block.ts';
import type { AccountJetStreamOptions } from '../../options/types.ts';
import { streamConfigOf } from '../config/decode-config.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import { ApiError } from '../errors/api-error.ts';
import { ApiWorld } from '../test-support/api-world.ts';
import { checkNewStreamLimits } from './account-limits.ts';
import { checkStreamCreate, checkStreamUpdate } from './stream-changes.ts';
import { createStream } from './stream-life.ts';

type Given = Partial<StreamConfig>;

const refusalOf = (check: () => unknown): string => {
  try {
    check();
  } catch (error) {
    if (error instanceof ApiError) return `${error.errCode} ${error.message}`;
    throw error;
  }
  return 'taken';
};

/** Creates the streams; then `work` with what says why a further one, or a change of the first, is refused. */
function withStreams(
  limits: Partial<AccountJetStreamOptions>,
  streams: Given[],
  work: (refused: {
    create(config: Given): string;
    update(config: Given): string;
    same(config: Given): boolean;
  }) => void,
): Promise<void> {
  return new ApiWorld(7).run(async ({ account }) => {
    const jetstream = { ...unlimitedAccountJetStream(), ...limits };
    account.account.spec = { jetstream } as unknown as NonNullable<typeof account.account.spec>;
    const asked = (config: Given) => streamConfigOf({ storage: 'memory', ...config });
    for (const config of streams) {
      await createStream(account, checkStreamCreate(account, asked(config), false) as StreamConfig);
    }
    const first = [...account.streams.values()][0]!;
    work({
      create: (config) =>
        refusalOf(() => {
          checkNewStreamLimits(account, asked(config));
          checkStreamCreate(account, asked(config), false);
        }),
      update: (config) => refusalOf(() => checkStreamUpdate(first, asked(config), false)),
      same: (config) => checkStreamCreate(account, asked(config), false) === first,
    });
  });
}

test('a stream of the same name must be the same', () =>
  withStreams({}, [{ name: 'S', subjects: ['a'] }], ({ create, same }) => {
    assert.ok(same({ name: 'S', subjects: ['a'], metadata: new Map([['_nats.ver', 'x']]) }));
    assert.equal(
      create({ name: 'S' }),
      '10058 stream name already in use with a different configuration',
    );
    assert.equal(
      create({ name: 'T', subjects: ['*'] }),
      '10065 subjects overlap with an existing stream',
    );
    assert.equal(
      create({ name: 'T', num_replicas: 3 }),
      '10074 replicas > 1 not supported in non-clustered mode',
    );
    assert.equal(
      create({ name: 'T', subjects: [], sources: [{ name: 'S', filter_subject: 'a..b' }] }),
      '10145 source transform source: invalid subject a..b',
    );
  }));

test('an account has so many streams, and so many bytes for all of them', () =>
  withStreams(
    { maxStreams: 2, maxMemory: 1000n, maxConsumers: 5 },
    [{ name: 'S', max_bytes: 600n }],
    ({ create, update }) => {
      assert.equal(create({ name: 'T', max_bytes: 400n }), 'taken');
      assert.equal(
        create({ name: 'T', max_bytes: 401n }),
        '10028 insufficient memory resources available',
      );
      assert.equal(
        create({ name: 'T', max_consumers: 6 }),
        '10026 maximum consumers limit reached',
      );
      assert.equal(update({ name: 'S', max_bytes: 1000n }), 'taken');
      assert.equal(
        update({ name: 'S', max_bytes: 1001n }),
        '10028 insufficient memory resources available',
      );
    },
  ));

test('the number of streams counts others only', () =>
  withStreams({ maxStreams: 1 }, [{ name: 'S' }], ({ create, same }) => {
    assert.equal(create({ name: 'T' }), '10027 maximum number of streams reached');
    assert.ok(same({ name: 'S' }));
  }));

test('some things of a stream never change', () =>
  withStreams(
    {},
    [{ name: 'S', deny_delete: true, allow_msg_ttl: true, retention: 'workqueue' }],
    ({ update }) => {
      const kept: Given = {
        name: 'S',
        deny_delete: true,
        allow_msg_ttl: true,
        retention: 'workqueue',
      };
      const no = '10052 stream configuration update can not';
      assert.equal(update(kept), 'taken');
      assert.equal(update({ ...kept, storage: 'file' }), `${no} change storage type`);
      assert.equal(
        update({ ...kept, retention: 'limits' }),
        `${no} change retention policy to/from workqueue`,
      );
      assert.equal(update({ ...kept, deny_delete: false }), `${no} cancel deny message deletes`);
      assert.equal(
        update({ ...kept, allow_msg_ttl: false }),
        '10052 message TTL status can not be disabled',
      );
      assert.equal(
        update({ ...kept, name: 'T' }),
        '10052 stream configuration name must match original',
      );
    },
  ));

test('a stream that is sealed takes and gives up nothing', () =>
  new ApiWorld(3).run(async ({ account }) => {
    const given = streamConfigOf({ name: 'S', storage: 'memory', max_age: 10_000_000_000n });
    const config = checkStreamCreate(account, given, false) as StreamConfig;
    const stream = await createStream(account, config);
    const sealed = checkStreamUpdate(stream, { ...config, sealed: true }, false);
    const { max_age, discard, deny_delete, deny_purge, allow_rollup_hdrs } = sealed;
    assert.deepEqual(
      { max_age, discard, deny_delete, deny_purge, allow_rollup_hdrs },
      {
        max_age: 0n,
        discard: 'new',
        deny_delete: true,
        deny_purge: true,
        allow_rollup_hdrs: false,
      },
    );
  }));

test('what nobody is interested in goes when a stream is kept by interest from now on', () =>
  new ApiWorld(4).run(async (world) => {
    const stored = async (name: string) =>
      (await world.ask(`STREAM.INFO.${name}`)).state?.messages ?? -1;
    for (const name of ['S', 'T']) {
      const config = { name, subjects: [`${name}.>`] };
      await world.ask(`STREAM.CREATE.${name}`, config);
      if (name === 'T') {
        await world.ask('CONSUMER.CREATE.T.C', {
          stream_name: 'T',
          config: { name: 'C', ack_policy: 'explicit' },
        });
      }
      for (const subject of ['a', 'b']) await world.publish(`${name}.${subject}`);
      assert.equal(await stored(name), 2);
      const updated = await world.ask(`STREAM.UPDATE.${name}`, {
        ...config,
        retention: 'interest',
      });
      assert.equal(updated.error, undefined);
    }
    assert.deepEqual([await stored('S'), await stored('T')], [0, 2]);
  }));
