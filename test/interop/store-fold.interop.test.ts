/** After a kill of tnatsd and `tnatsd store fold` nats-server has the streams and consumers as they were. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import { findReference } from '../conformance/target.ts';
import { foldStore } from '../stores/fold.ts';
import { StoreClient } from '../stores/store-client.ts';
import { StoreServer } from '../stores/store-server.ts';

const reference = findReference();
const tnatsd = [process.execPath, join(builtRoot, 'bin/nats-server.cjs')];

/** Limits that nats-server counts wrongly when it finds no index: it would drop messages that may stay. */
const bucket = { name: 'A', subjects: ['a.*'], max_msgs_per_subject: 1, max_bytes: 400 };

async function fill(client: StoreClient): Promise<void> {
  await client.api('STREAM.CREATE.A', bucket);
  const config = { durable_name: 'C', ack_policy: 'explicit' };
  await client.api('CONSUMER.DURABLE.CREATE.A.C', { stream_name: 'A', config });
  for (let i = 0; i < 60; i++) await client.ask(`a.${i % 6}`, 'x'.repeat(10));
  const { reply } = await client.ask('$JS.API.CONSUMER.MSG.NEXT.A.C', '{"batch":1}');
  await client.ask(reply, '+ACK');
}

async function look(client: StoreClient): Promise<unknown> {
  const { state } = await client.api('STREAM.INFO.A');
  const consumer = await client.api('CONSUMER.INFO.A.C');
  const floor = consumer.ack_floor as Record<string, unknown>;
  return {
    state,
    floor: [floor.consumer_seq, floor.stream_seq],
    numbers: [consumer.num_pending, consumer.num_ack_pending],
  };
}

async function carry(t: TestContext, jetstream: string): Promise<void> {
  const store = mkdtempSync(join(tmpdir(), 'tnatsd-fold-'));
  t.after(() => rmSync(store, { recursive: true, force: true }));
  const visit = async (command: readonly string[], work: (c: StoreClient) => Promise<unknown>) => {
    const server = await StoreServer.start({ command, store, jetstream });
    t.after(() => server.stop('SIGKILL'));
    const client = await StoreClient.connect(server.port);
    const found = await work(client);
    await client.end();
    await server.stop('SIGKILL');
    return found;
  };
  const left = await visit(tnatsd, async (client) => {
    await fill(client);
    return look(client);
  });
  if (jetstream !== '') {
    assert.throws(() => foldStore(store, ''), /the store is encrypted: specify its configuration/);
  }
  foldStore(store, `jetstream { ${jetstream} }`);
  assert.deepEqual(await visit([reference as string], look), left);
}

const options = { skip: reference === undefined && process.env.CI !== 'true', timeout: 120_000 };

test('a bucket goes to nats-server after a kill', options, (t) => carry(t, ''));

test('an encrypted bucket goes to nats-server after a kill', options, (t) =>
  carry(t, 'cipher: aes, key: "secret"'),
);
