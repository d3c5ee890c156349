/** What limits have removed stays removed when a store goes from one version or server to another, also after crashes. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { hasHistory, releasedProgram } from '../earlier-release.ts';
import { StoreClient } from './store-client.ts';
import { StoreServer } from './store-server.ts';

const thisVersion = [process.execPath, join(builtRoot, 'bin/nats-server.cjs')];
const natsServer = [join(builtRoot, '.cache/go-bin/nats-server')];
/** Its tombstones imply what limits have removed. */
const releaseWithFloors = '2c89d6b2';

type Work = (client: StoreClient) => Promise<void>;

function serversOn(store: string) {
  return async (command: readonly string[], end: NodeJS.Signals, work: Work): Promise<void> => {
    const server = await StoreServer.start({ command, store });
    try {
      const client = await StoreClient.connect(server.port);
      await work(client);
      await client.end();
      assert.doesNotMatch(server.log, /\[ERR\]|damage|quarantine|outdated|rebuild/i);
    } finally {
      await server.stop(end);
    }
  };
}

async function publish(client: StoreClient, subjects: readonly string[]): Promise<void> {
  await Promise.all(subjects.map((subject) => client.ask(subject, 'x')));
}

async function api(client: StoreClient, subject: string, body: object): Promise<void> {
  assert.equal((await client.api(subject, body))['error'], undefined);
}

const has =
  (...expected: number[]): Work =>
  async (client) => {
    const { state } = await client.api('STREAM.INFO.S', { deleted_details: true });
    const {
      first_seq: first,
      last_seq: last,
      deleted = [],
    } = state as { first_seq: number; last_seq: number; deleted?: number[] };
    const all = Array.from({ length: last - first + 1 }, (_, i) => first + i);
    assert.deepEqual(
      all.filter((one) => !deleted.includes(one)),
      expected,
    );
  };

const stream = { name: 'S', subjects: ['s.*'] };

test('the removals that a release has implied are kept, and it opens the store again', {
  skip: !hasHistory,
}, async (t) => {
  const released = releasedProgram(releaseWithFloors);
  const run = serversOn(temporaryFolder(t));
  await run(released, 'SIGKILL', async (client) => {
    await api(client, 'STREAM.CREATE.S', { ...stream, max_msgs_per_subject: 2 });
    await publish(client, ['s.a', 's.a', 's.b', 's.a', 's.a']);
    await api(client, 'STREAM.MSG.DELETE.S', { seq: 5 });
    await has(3, 4)(client);
  });
  await run(thisVersion, 'SIGKILL', async (client) => {
    await has(3, 4)(client);
    await publish(client, ['s.b', 's.b']);
    await api(client, 'STREAM.UPDATE.S', stream);
  });
  await run(thisVersion, 'SIGTERM', has(4, 6, 7));
  await run(released, 'SIGKILL', (client) => publish(client, ['s.c']));
  await run(released, 'SIGTERM', has(4, 6, 7, 8));
});

test('nats-server and tnatsd keep the removals of each other', async (t) => {
  const run = serversOn(temporaryFolder(t));
  await run(natsServer, 'SIGTERM', async (client) => {
    await api(client, 'STREAM.CREATE.S', { ...stream, max_msgs: 2 });
    await publish(client, ['s.a', 's.b', 's.c']);
    await api(client, 'STREAM.UPDATE.S', stream);
  });
  await run(thisVersion, 'SIGKILL', async (client) => {
    await publish(client, ['s.a']);
  });
  await run(thisVersion, 'SIGKILL', async (client) => {
    await has(2, 3, 4)(client);
    await api(client, 'STREAM.UPDATE.S', { ...stream, max_msgs: 3, max_msgs_per_subject: 1 });
    await publish(client, ['s.d', 's.a']);
    await api(client, 'STREAM.PURGE.S', { filter: 's.d' });
  });
  await run(thisVersion, 'SIGTERM', has(3, 6));
  await run(natsServer, 'SIGTERM', has(3, 6));
});
