/** A declaration that is refused stops neither the server nor the other declarations. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { AckPolicy, type JetStreamManager, jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import { startTestServer, type TestServer } from '../../src/testing.ts';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { patienceMs } from '../patience.ts';
import { declaredCounts } from './declared-counts.ts';

async function managerOf(t: TestContext, { url }: TestServer): Promise<JetStreamManager> {
  const nc = await connect({ servers: url, reconnect: false });
  t.after(() => nc.close());
  return jetstreamManager(nc);
}

const failuresOf = ({ log }: TestServer): string[] =>
  log.flatMap((line) => /ERR.* cannot create the declared (\w+ '.*?')/.exec(line)?.[1] ?? []);

test('what a client did through the API does not stop the next start', async (t) => {
  const server = await startTestServer({
    http: -1,
    jetstream: {
      streams: [
        { name: 'JOBS', retention: 'workqueue', consumers: [{ durableName: 'work' }] },
        { name: 'TAKEN', consumers: [{ durableName: 'reader' }] },
        { name: 'DELETED' },
      ],
    },
  });
  t.after(() => server.close());
  const before = await managerOf(t, server);
  await before.consumers.delete('JOBS', 'work');
  await before.consumers.add('JOBS', { durable_name: 'other', ack_policy: AckPolicy.Explicit });
  for (const name of ['TAKEN', 'DELETED']) await before.streams.delete(name);
  await before.streams.add({ name: 'OTHER', subjects: ['TAKEN'] });
  await server.restart();
  const after = await managerOf(t, server);
  assert.deepEqual(await after.streams.names().next(), ['DELETED', 'JOBS', 'OTHER']);
  assert.deepEqual(failuresOf(server).sort(), [
    "consumer '$G > JOBS > work'",
    "stream '$G > TAKEN'",
  ]);
  assert.deepEqual(await declaredCounts(server), { present: 2, differs: 0, missing: 3 });
});

test('a wrong declaration at a reload is counted as missing, and the others are created', async (t) => {
  const configFile = join(temporaryFolder(t), 'server.conf');
  writeFileSync(configFile, 'jetstream { streams: [{ name: A }] }');
  const server = await startTestServer({ configFile, http: -1 });
  t.after(() => server.close());
  const bad = '{ name: BAD, max_age: 1ms, consumers: [{ name: C }] }';
  writeFileSync(configFile, `jetstream { streams: [{ name: A }, ${bad}, { name: B }] }`);
  await server.server.reload();
  assert.deepEqual(await (await managerOf(t, server)).streams.names().next(), ['A', 'B']);
  assert.deepEqual(failuresOf(server), ["stream '$G > BAD'", "consumer '$G > BAD > C'"]);
  assert.deepEqual(await declaredCounts(server), { present: 2, differs: 0, missing: 2 });
});

test('wrong declarations of every kind stop no other, and tnatsd -t fails for them', async (t) => {
  const cwd = temporaryFolder(t);
  const configFile = join(cwd, 'server.conf');
  writeFileSync(configFile, 'jetstream: enabled');
  const server = await startTestServer({ configFile, http: -1 });
  t.after(() => server.close());
  writeFileSync(
    configFile,
    `jetstream {
       buckets: [{ bucket: LONG, history: 100 }, { bucket: "a.b" }, { history: 2 }, { bucket: B }]
       object_stores: [{ bucket: "a=b" }, { bucket: O }]
       streams: [
         { subjects: [x] }, { name: R, revision: 0 }
         { name: S, consumers: [{ max_deliver: 1 }, { name: C }, { name: C }] }
         { name: S, consumers: [{ name: D }] }
       ]
     }`,
  );
  await server.server.reload();
  const jsm = await managerOf(t, server);
  assert.deepEqual(await jsm.streams.names().next(), ['KV_B', 'OBJ_O', 'S']);
  assert.equal((await jsm.streams.info('S')).state.consumer_count, 1);
  assert.equal(failuresOf(server).length, 10);
  assert.deepEqual(await declaredCounts(server), { present: 4, differs: 0, missing: 10 });
  const args = [join(builtRoot, 'bin/tnatsd.cjs'), '-t', '-c', 'server.conf'];
  const timeout = 3 * patienceMs;
  const { status, stderr } = spawnSync(process.execPath, args, { cwd, encoding: 'utf8', timeout });
  assert.match(stderr, /history of bucket LONG takes 1 to 64, not 100 \(server.conf:2:\d+\)/);
  assert.equal(status, 1);
});
