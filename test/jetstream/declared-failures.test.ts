/** A declaration that is refused stops neither the server nor the other declarations. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { AckPolicy, type JetStreamManager, jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { startTestServer, type TestServer } from '../../src/testing.ts';
import { temporaryFolder } from '../conformance/spawned-server.ts';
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
