/** tnatsd is killed, nats-server works on the store without the journal, and tnatsd returns. */
import assert from 'node:assert/strict';
import { cpSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { findReference } from '../conformance/target.ts';
import { hasHistory, releasedProgram, releaseWithoutTrailers } from '../earlier-release.ts';
import type { StoreClient } from './store-client.ts';
import { payloadsOf, tnatsd, visit } from './visit.ts';

const reference = findReference();
const skip = reference === undefined && process.env.CI !== 'true';

type Change = (client: StoreClient, name: string) => Promise<unknown>;

/** Such a stream has blocks of 32 kB. */
const configOf = (name: string) => ({
  name,
  max_bytes: 120_000,
  max_msgs: name === 'LIMITED' ? 2 : -1,
});
const create: Change = (client, name) => client.api(`STREAM.CREATE.${name}`, configOf(name));
const remove: Change = (client, name) => client.api(`STREAM.DELETE.${name}`);
const append: Change = (client, name) => client.ask(name, 'other');
const all =
  (...steps: Change[]): Change =>
  async (client, name) => {
    for (const step of steps) await step(client, name);
  };

/** What nats-server does to the messages of each stream. */
const changes: Record<string, Change> = {
  APPENDED: append,
  NEW_BLOCK: append,
  EMPTY_APPENDED: append,
  EMPTY_AGAIN: all(remove, create),
  AGAIN: all(remove, create, append),
  LIMITED: all(remove, create, append, append),
  DELETED: remove,
  PURGED: (client, name) => client.api(`STREAM.PURGE.${name}`),
  ERASED: (client, name) => client.api(`STREAM.MSG.DELETE.${name}`, { seq: 1 }),
};
const unchanged = ['SAME', 'EMPTY_SAME', 'NEW_BLOCK_SAME', 'UPDATED', 'CONSUMED'];
const names = [...Object.keys(changes), ...unchanged];

const describe = (client: StoreClient, description: string) =>
  client.api('STREAM.UPDATE.UPDATED', { ...configOf('UPDATED'), description });

function addConsumer(client: StoreClient): Promise<unknown> {
  const config = { durable_name: 'C', ack_policy: 'explicit' };
  return client.api('CONSUMER.CREATE.CONSUMED.C', { stream_name: 'CONSUMED', config });
}

async function consume(client: StoreClient): Promise<void> {
  const { payload, reply } = await client.ask('$JS.API.CONSUMER.MSG.NEXT.CONSUMED.C', '1');
  assert.equal(payload, 'first');
  await client.ask(reply, '+ACK');
}

interface Story {
  readonly key?: string;
  /** The files lack everything that the journal has. Otherwise they are as the kill has left them. */
  readonly isBehind: boolean;
  /** How nats-server ends. */
  readonly signal?: NodeJS.Signals;
  readonly crashing?: string[];
}

async function play(
  t: TestContext,
  { key = '', isBehind, signal, crashing = tnatsd }: Story,
): Promise<void> {
  const [store, copy] = [temporaryFolder(t), temporaryFolder(t)];
  const account = join(store, 'jetstream/$G');
  // The interval keeps a checkpoint from emptying the journal on a slow machine.
  const ours = { command: tnatsd, store, jetstream: `sync_interval: "1h", ${key}` };
  const expected = new Map<string, string[]>();
  await visit(ours, async (client) => {
    for (const name of names) {
      await create(client, name);
      if (!name.startsWith('EMPTY')) await client.ask(name, 'first');
    }
    await addConsumer(client);
  });
  cpSync(account, copy, { recursive: true, preserveTimestamps: true });
  await visit(
    { ...ours, command: crashing },
    async (client) => {
      await describe(client, 'ours');
      await consume(client);
      for (const name of names) {
        await client.ask(name, 'acked'.padEnd(name.startsWith('NEW_BLOCK') ? 33_000 : 0));
        await client.ask(name, 'acked');
        expected.set(name, await payloadsOf(client, name));
      }
    },
    'SIGKILL',
  );
  if (isBehind) {
    rmSync(account, { recursive: true });
    cpSync(copy, account, { recursive: true, preserveTimestamps: true });
  }
  await visit(
    { ...ours, command: [reference!] },
    async (client) => {
      for (const [name, change] of Object.entries(changes)) {
        await change(client, name);
        expected.set(name, await payloadsOf(client, name));
      }
      await describe(client, 'theirs');
      await client.api('CONSUMER.DELETE.CONSUMED.C');
      await addConsumer(client);
    },
    signal,
  );
  const check = async (client: StoreClient): Promise<void> => {
    for (const name of names)
      assert.deepEqual(await payloadsOf(client, name), expected.get(name), name);
    assert.match(JSON.stringify(await client.api('STREAM.INFO.UPDATED')), /theirs/);
  };
  const log = await visit(ours, check, 'SIGKILL');
  assert.doesNotMatch(log, /ERR.*SAME/);
  for (const name of isBehind ? Object.keys(changes) : []) {
    const kept = join(store, `jetstream.quarantine/$G/streams/${name}/unapplied.journal`);
    assert.ok(log.includes(kept), name);
    assert.equal(readFileSync(kept).includes('acked'), key === '');
  }
  assert.doesNotMatch(
    await visit(ours, (client) => check(client).then(() => consume(client))),
    /\[(ERR|WRN)\]/,
  );
  for (const name of ['.tnatsd', '.snap-staging'])
    assert.ok(!existsSync(join(store, 'jetstream', name)));
}

for (const key of ['', 'key: secret']) {
  for (const isBehind of [true, false]) {
    for (const signal of ['SIGINT', 'SIGKILL'] as const) {
      const story = { key, isBehind, signal };
      test(
        `a journal is replayed only where nats-server has changed nothing: ${JSON.stringify(story)}`,
        { skip },
        (t) => play(t, story),
      );
    }
  }
}

test(
  'a journal of 0.8.0 is not replayed over messages of nats-server',
  { skip: skip || !hasHistory },
  (t) => play(t, { isBehind: true, crashing: releasedProgram(releaseWithoutTrailers) }),
);

test('this version and 0.8.0 replay the journals of each other', {
  skip: !hasHistory,
}, async (t) => {
  const store = temporaryFolder(t);
  const older = releasedProgram(releaseWithoutTrailers);
  for (const [count, command] of [older, tnatsd, older, tnatsd].entries()) {
    const log = await visit(
      { command, store },
      async (client) => {
        await all(create, append)(client, 'S');
        assert.equal((await payloadsOf(client, 'S')).length, count + 1);
      },
      'SIGKILL',
    );
    assert.doesNotMatch(log, /\[(ERR|WRN)\]/);
  }
});

test('a stream that was created just before the kill survives a start of nats-server', {
  skip,
}, async (t) => {
  for (const jetstream of ['', 'key: secret']) {
    const ours = { command: tnatsd, store: temporaryFolder(t), jetstream };
    await visit(ours, (client) => all(create, append)(client, 'S'), 'SIGKILL');
    await visit({ ...ours, command: [reference!] }, (client) => create(client, 'T'));
    await visit(ours, async (client) => assert.deepEqual(await payloadsOf(client, 'S'), ['other']));
  }
});
