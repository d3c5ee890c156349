/** Declarations with a revision update what exists. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { startTestServer } from '../../src/testing.ts';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { declaredCounts } from './declared-counts.ts';

async function started(t: TestContext, lists: string) {
  const configFile = join(temporaryFolder(t), 'server.conf');
  writeFileSync(configFile, `jetstream { ${lists} }`);
  const server = await startTestServer({ configFile, http: -1 });
  t.after(() => server.close());
  const nc = await connect({ servers: server.url });
  t.after(() => nc.close());
  /** Resolves with what the log says of declarations. */
  const reload = async (next: string): Promise<string> => {
    const before = server.log.length;
    writeFileSync(configFile, `jetstream { ${next} }`);
    await server.server.reload();
    return server.log
      .slice(before)
      .filter((line) => /declar/.test(line))
      .join('\n');
  };
  return { server, reload, jsm: await jetstreamManager(nc) };
}

test('a higher revision updates streams, consumers and buckets, and keeps what it leaves out', async (t) => {
  const { server, reload, jsm } = await started(
    t,
    `streams: [{ name: S, subjects: ["s.*"], max_msgs: 5, max_bytes: 1MB, metadata { a: x }
       consumers: [{ name: C, filter_subject: s.a, max_deliver: 3 }] }]
     buckets: [{ bucket: B, ttl: 1h }]`,
  );
  await jsm.jetstream().publish('s.a');
  const log = await reload(
    `streams: [{ name: S, revision: 1, max_msgs: 0, max_age: 1m, metadata { b: y }
       consumers: [{ name: C, filter_subjects: [s.a, s.b] }] }]
     buckets: [{ bucket: B, revision: 1, history: 5, ttl: 0 }]`,
  );
  assert.match(
    log,
    /updated the declared stream '\$G > S' to revision 1: max_msgs, max_age, metadata.b/,
  );
  const { config, state } = await jsm.streams.info('S');
  assert.deepEqual(
    [config.max_msgs, config.max_age, config.max_bytes, config.subjects, state.messages],
    [-1, 60e9, 1 << 20, ['s.*'], 1],
  );
  assert.deepEqual([config.metadata?.a, config.metadata?.b], ['x', 'y']);
  const consumer = (await jsm.consumers.info('S', 'C')).config;
  assert.deepEqual([consumer.filter_subjects, consumer.max_deliver], [['s.a', 's.b'], 3]);
  const bucket = (await jsm.streams.info('KV_B')).config;
  assert.deepEqual([bucket.max_msgs_per_subject, bucket.max_age], [5, 0]);
  assert.deepEqual(await declaredCounts(server), { present: 3, differs: 0, missing: 0 });
});

test('an update keeps a history and an ack policy that are left out, and applies a pause', async (t) => {
  const { server, reload, jsm } = await started(
    t,
    `streams: [{ name: S, consumers: [{ name: C, ack_policy: all }] }]
     buckets: [{ bucket: B, history: 10 }]`,
  );
  await reload(
    `streams: [{ name: S, revision: 1, consumers: [{ name: C, pause_until: "2100-01-01T00:00:00Z" }] }]
     buckets: [{ bucket: B, revision: 1, ttl: 1h }]`,
  );
  const bucket = (await jsm.streams.info('KV_B')).config;
  assert.deepEqual([bucket.max_msgs_per_subject, bucket.max_age], [10, 3600e9]);
  const { config, paused } = await jsm.consumers.info('S', 'C');
  assert.deepEqual([config.ack_policy, paused], ['all', true]);
  assert.deepEqual(await declaredCounts(server), { present: 3, differs: 0, missing: 0 });
});

test('a name and sources that are added to a pasted info count, and its own reports do not', async (t) => {
  const reported = 'sources: [{ name: A, lag: 0, active: -1 }]';
  const { jsm } = await started(
    t,
    `streams: [{ config { name: A }, ${reported} }, { config { name: A }, name: B, sources: [{ name: A }] }]`,
  );
  const [a, b] = [await jsm.streams.info('A'), await jsm.streams.info('B')];
  assert.deepEqual([a.config.sources, b.config.sources?.[0]?.name], [undefined, 'A']);
});

test('an equal or lower revision changes nothing, and the warning says why', async (t) => {
  const declare = (revision: number, most: number): string =>
    `streams: [{ name: S, revision: ${revision}, max_msgs: ${most} }]`;
  const { reload, jsm } = await started(t, declare(2, 20));
  assert.match(await reload(declare(2, 21)), /in max_msgs, .*: declare revision: 3 to update it/);
  assert.match(await reload(declare(1, 10)), /it has revision 2, which is newer/);
  assert.equal((await jsm.streams.info('S')).config.max_msgs, 20);
  assert.match(await reload(declare(0, 1)), /ERR.*revision of stream S takes 1 to/);
  assert.equal((await jsm.streams.info('S')).config.max_msgs, 20);
});

test('an update that the API refuses is reported, and stops no other', async (t) => {
  const { server, reload, jsm } = await started(
    t,
    'streams: [{ name: S }, { name: T, subjects: [a, b] }]',
  );
  const log = await reload(
    'streams: [{ name: S, revision: 1, storage: memory }, { name: U, subjects: [b] }, { name: T, revision: 1, subjects: [a] }]',
  );
  assert.match(
    log,
    /ERR.*cannot update the declared stream '\$G > S': .*can not change storage type/,
  );
  assert.deepEqual((await jsm.streams.info('U')).config.subjects, ['b']);
  assert.deepEqual(await declaredCounts(server), { present: 2, differs: 1, missing: 0 });
});

test('the info of a sealed stream is a declaration, and the stream stays sealed', async (t) => {
  const { server, reload, jsm } = await started(t, 'streams: [{ name: S }]');
  await jsm.streams.update('S', { sealed: true } as object);
  const info = await jsm.streams.info('S');
  await reload(`streams: [${JSON.stringify(info)}, { name: T }]`);
  assert.deepEqual(await declaredCounts(server), { present: 2, differs: 0, missing: 0 });
  assert.match(server.log.join('\n'), /WRN.*"sealed" \(.*server.conf:1:\d+\) is ignored/);
  await reload(`streams: [${JSON.stringify({ ...info, revision: 1, description: 'old' })}]`);
  const { config } = await jsm.streams.info('S');
  assert.deepEqual([config.sealed, config.description], [true, 'old']);
  const log = await reload('streams: [{ name: S, revision: 2, max_age: 1h }]');
  assert.match(log, /WRN.*the stream is sealed, so max_age cannot change/);
});

test('an ack_wait that a backoff overrides is not logged as updated, and the warning says why', async (t) => {
  const declare = (revision: number, fields: string): string =>
    `streams: [{ name: S, revision: ${revision}, consumers: [{ name: C, ${fields} }] }]`;
  const { server, reload, jsm } = await started(t, declare(1, 'backoff: [1s, 2s]'));
  const why = /WRN.*in ack_wait, .*: ack_wait is always the first value of backoff/;
  const log = await reload(declare(2, 'ack_wait: 10s'));
  assert.doesNotMatch(log, /updated/);
  assert.match(log, /stored revision 2 in the declared consumer .* changed none of its fields/);
  assert.match(log, why);
  assert.match(await reload(declare(2, 'ack_wait: 10s')), why);
  assert.deepEqual(await declaredCounts(server), { present: 1, differs: 1, missing: 0 });
  assert.match(
    await reload(declare(3, 'ack_wait: 10s, backoff: []')),
    /updated the declared consumer .* to revision 3: ack_wait, backoff/,
  );
  assert.equal((await jsm.consumers.info('S', 'C')).config.ack_wait, 10e9);
});
