import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { startTestServer } from '../../src/testing.ts';
import { patienceMs, until } from '../patience.ts';

test('after damage, consumers with filters do not count the lost messages', async (t) => {
  const storeDir = mkdtempSync(join(tmpdir(), 'tnatsd-damage-'));
  const start = async () => {
    const server = await startTestServer({ jetstream: { storeDir } });
    const nc = await connect({ servers: server.url, reconnect: false });
    const close = () => nc.close().then(() => server.close());
    t.after(close);
    return { close, jsm: await jetstreamManager(nc, { timeout: patienceMs }) };
  };
  const first = await start();
  await first.jsm.streams.add({ name: 'S', subjects: ['s.*.x'] });
  const filters = { literal: 's.0.x', wildcard: 's.0.*' };
  for (const [durable_name, filter_subject] of Object.entries(filters))
    await first.jsm.consumers.add('S', { durable_name, filter_subject, ack_policy: 'none' });
  const js = first.jsm.jetstream();
  for (let i = 0; i < 100; i++) await js.publish(`s.${i % 2}.x`, Buffer.alloc(100_000, 'x'));
  await first.close();
  const block = join(storeDir, 'jetstream/$G/streams/S/msgs/1.blk');
  // These bytes belong to the messages 31 to 40.
  writeFileSync(block, readFileSync(block).fill(0, 3_050_000, 3_950_000));

  const { jsm } = await start();
  t.after(() => rmSync(storeDir, { recursive: true }));
  await jsm.streams.getMessage('S', { seq: 35 }).catch(() => {});
  for (const name of Object.keys(filters)) {
    const pending = async () => (await jsm.consumers.info('S', name)).num_pending;
    await until(pending, (count) => count === 45);
  }
  const { state } = await jsm.streams.info('S', { subjects_filter: '>' });
  assert.deepEqual(state.subjects, { 's.0.x': 45, 's.1.x': 45 });
});
