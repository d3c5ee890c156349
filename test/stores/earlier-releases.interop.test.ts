/** A single server of each earlier release is killed under load, and this version opens its store. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { jetstream, jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { allReleases, hasHistory, releasedProgram } from '../earlier-release.ts';
import { eventually } from '../patience.ts';
import { StoreServer } from './store-server.ts';

const thisVersion = [process.execPath, join(builtRoot, 'bin/nats-server.cjs')];
const kinds = { plain: '', encrypted: 'key: "a key for this test"' };

for (const commit of allReleases) {
  test(`a store of ${commit} opens without loss after a crash`, {
    skip: !hasHistory,
  }, async (t) => {
    const released = releasedProgram(commit);
    for (const [kind, settings] of Object.entries(kinds)) {
      await t.test(kind, async (t) => {
        const servers: StoreServer[] = [];
        t.after(() => Promise.all(servers.map((server) => server.stop('SIGKILL'))));
        const store = temporaryFolder(t);
        const start = async (command: readonly string[]) => {
          const server = await StoreServer.start({ command, store, jetstream: settings });
          servers.push(server);
          const nc = await connect({ port: server.port, reconnect: false });
          t.after(() => nc.close());
          return { server, js: jetstream(nc), jsm: await jetstreamManager(nc) };
        };

        const old = await start(released);
        await old.jsm.streams.add({ name: 'S', subjects: ['s.*'] });
        await old.jsm.consumers.add('S', { durable_name: 'C', ack_policy: 'explicit' });
        const acknowledged = new Map<number, string>();
        const publishers = Array.from({ length: 20 }, async (_, publisher) => {
          for (let i = 0; ; i++) {
            const id = `${publisher}-${i}`;
            const { seq } = await old.js.publish(`s.${publisher}`, id, { msgID: id });
            acknowledged.set(seq, id);
          }
        });
        const stopped = Promise.allSettled(publishers);
        await eventually('2,000 acknowledgements', () => acknowledged.size >= 2000);
        const consumer = await old.js.consumers.get('S', 'C');
        for (let i = 0; i < 10; i++) assert.ok(await (await consumer.next())?.ackAck());
        await old.jsm.streams.deleteMessage('S', 100, false);
        acknowledged.delete(100);
        await old.server.stop('SIGKILL');
        await stopped;

        const { server, js, jsm } = await start(thisVersion);
        const stored = new Map<number, string>();
        for await (const message of await (await js.consumers.get('S')).consume()) {
          stored.set(message.seq, message.string());
          if (message.info.pending === 0) break;
        }
        assert.deepEqual(
          [...acknowledged].filter(([seq, id]) => stored.get(seq) !== id),
          [],
        );
        assert.equal(stored.has(100), false);
        assert.equal((await jsm.consumers.info('S', 'C')).ack_floor.stream_seq, 10);
        assert.equal((await js.publish('s.0', '', { msgID: '0-0' })).duplicate, true);
        assert.equal((await js.publish('s.0', 'new')).seq, stored.size + 2);
        assert.doesNotMatch(server.log, /\[ERR\]|damage|quarantine/i);
      });
    }
  });
}
