import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { startTestServer } from '../../src/testing.ts';
import { good, JsClient, page, refused, withJetStream } from './js-server.ts';

/* What each option about JetStream does, seen from a client. The table of options names these tests. */

async function inFolder(run: (folder: string) => Promise<void>): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'tnatsd-options-'));
  try {
    await run(folder);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Everything below a folder, as one text. */
function everything(folder: string): string {
  let text = '';
  for (const name of readdirSync(folder)) {
    const path = join(folder, name);
    text += statSync(path).isDirectory() ? everything(path) : readFileSync(path, 'latin1');
  }
  return text;
}

test('jetstream in all its forms, with its folder in the block or above it', async () => {
  await inFolder(async (folder) => {
    const forms = [
      `jetstream { store_dir: "${folder}/a" }`,
      `jetstream: true\nstore_dir: "${folder}/b"`,
      `jetstream: enabled\nstore_dir: "${folder}/c"`,
    ];
    for (const config of forms) {
      const server = await startTestServer({ config });
      const client = await JsClient.open(server.port);
      assert.ok(client.raw.hasJetStream, config);
      good(await client.stream('S'));
      await client.raw.end();
      await server.close();
    }
    for (const name of ['a', 'b', 'c']) {
      assert.ok(statSync(`${folder}/${name}/jetstream/$G/streams/S/meta.inf`).size > 0);
    }
    for (const config of ['jetstream: disabled', `jetstream { enabled: false }`]) {
      const server = await startTestServer({ config });
      const client = await JsClient.open(server.port);
      assert.equal(client.raw.hasJetStream, false);
      assert.match((await client.ask('INFO')).text, /^NATS\/1\.0 503/);
      await client.raw.end();
      await server.close();
    }
  });
});

test('max_memory_store and max_file_store: what all streams may hold and reserve', async () => {
  await withJetStream(
    async (server, client) => {
      refused(await client.stream('F', { max_bytes: 200_000 }), 10047);
      refused(await client.stream('M', { storage: 'memory', max_bytes: 100_000 }), 10028);
      good(await client.stream('F'));
      good(await client.stream('M', { storage: 'memory' }));
      // The message that goes over the limit is the last one that is taken.
      for (let i = 0; i < 3; i++) good(await client.ask('.m.x', 'x'.repeat(20_000)));
      refused(await client.ask('.m.x', 'x'.repeat(20_000)), 10023);
      for (let i = 0; i < 2; i++) good(await client.ask('.f.x', 'x'.repeat(60_000)));
      refused(await client.ask('.f.x', 'x'.repeat(60_000)), 10023);
      const { config } = (await page(server, '/jsz')) as { config: Record<string, unknown> };
      assert.deepEqual([config['max_memory'], config['max_storage']], [50_000, 100_000]);
      const said = server.log.filter((line) => /resource limits exceeded/.test(line));
      assert.deepEqual(said, [
        '[ERR] JetStream memory resource limits exceeded for server',
        '[ERR] JetStream file resource limits exceeded for server',
      ]);
    },
    { jetstream: { maxMemory: 50_000, maxFile: 100_000 } },
  );
});

test('sync_interval: whether an acknowledgement waits for the disk, in the log and in /varz', async () => {
  const cases = [
    [undefined, 'after sync', 'acknowledged after sync (group commit)'],
    ['always', 'after sync', 'acknowledged after sync (group commit)'],
    ['10s', 'before sync', 'acknowledged before sync, synced every 10 s'],
  ] as const;
  for (const [syncInterval, acknowledged, line] of cases) {
    await withJetStream(
      async (server, client) => {
        good(await client.stream('S'));
        good(await client.ask('.s.x', 'x'));
        const { jetstream } = (await page(server, '/varz')) as {
          jetstream: { durability: object };
        };
        const interval = acknowledged === 'before sync' ? { sync_interval: 10_000_000_000 } : {};
        assert.deepEqual(jetstream.durability, { acknowledged, ...interval });
        assert.ok(server.log.includes(`[INF]   Durability:      ${line}`), line);
      },
      { jetstream: syncInterval === undefined ? true : { syncInterval } },
    );
  }
});

test('domain: in INFO, and the API under its name', async () => {
  await withJetStream(
    async (_server, client) => {
      const info = JSON.parse(client.raw.lines[0]!.slice(5)) as { domain: string };
      assert.equal(info.domain, 'hub');
      good(await client.stream('S'));
      assert.equal((await client.ask('$JS.hub.API.INFO')).streams, 1);
      assert.match((await client.ask('$JS.other.API.INFO')).text, /^NATS\/1\.0 503/);
      assert.deepEqual(Object.keys(await client.ask('.s.1', 'x')), [
        ...['stream', 'domain', 'seq', 'text'],
      ]);
      // What clients of a key-value store in a domain publish to.
      const kv = { subjects: ['$KV.b.>'], max_msgs_per_subject: 1 };
      good(await client.stream('KV_b', kv));
      assert.equal((await client.ask('$JS.hub.API.$KV.b.k', 'v')).stream, 'KV_b');
    },
    { jetstream: { domain: 'hub' } },
  );
});

test('strict: unknown fields of requests are refused, or not', async () => {
  for (const strict of [true, false]) {
    await withJetStream(
      async (_server, client) => {
        const answer = await client.stream('S', { unknown: 1 });
        if (strict) refused(answer, 10025);
        else good(answer);
      },
      { jetstream: { strict } },
    );
  }
});

test('key, prev_key and cipher: nothing is readable on disk, and keys change', async () => {
  await inFolder(async (storeDir) => {
    const secret = 'a text that stands nowhere on the disk';
    const run = async (more: object, first = false) => {
      await withJetStream(
        async (_server, client) => {
          if (first) good(await client.stream('S'));
          good(await client.ask('.s.x', secret));
        },
        { jetstream: { storeDir, ...more } },
      );
      assert.ok(!everything(storeDir).includes(secret), 'readable');
    };
    await run({ key: 'one', cipher: 'aes' }, true);
    await run({ key: 'two', prevKey: 'one', cipher: 'chacha' });
    await withJetStream(
      async (_server, client) => {
        assert.equal((await client.ask('STREAM.INFO.S')).state?.messages, 2);
      },
      { jetstream: { storeDir, key: 'two', cipher: 'chacha' } },
    );
  });
});

test('limits: of acknowledgements, pull requests, duplicates and consumers', async () => {
  const limits = {
    maxAckPending: 7,
    maxRequestBatch: 5,
    duplicateWindow: '1m',
    defaultMaxConsumers: 2,
  };
  await withJetStream(
    async (_server, client) => {
      refused(await client.stream('S', { duplicate_window: 120_000_000_000 }), 10052);
      assert.equal(good(await client.stream('S')).config?.['duplicate_window'], 60_000_000_000);
      const { config } = good(await client.consumer('S', 'C'));
      assert.deepEqual([config?.['max_ack_pending'], config?.['max_batch']], [7, 5]);
      refused(await client.consumer('S', 'D', { max_ack_pending: 8 }), 10121);
      refused(await client.consumer('S', 'D', { max_batch: 6 }), 10125);
      good(await client.consumer('S', 'D'));
      refused(await client.consumer('S', 'E'), 10026);
    },
    { jetstream: { limits } },
  );
});

test('limits { batch }: open batches and their size', async () => {
  const batch = { maxInflightPerStream: 1, maxInflightTotal: 1, maxMsgs: 2, timeout: '10s' };
  await withJetStream(
    async (server, client) => {
      good(await client.stream('S', { allow_atomic: true }));
      const part = (id: string, n: number, more = '') =>
        client.ask('.s.x', 'x', `Nats-Batch-Id: ${id}\r\nNats-Batch-Sequence: ${n}${more}`);
      assert.equal((await part('a', 1)).text, '');
      refused(await part('b', 1), 10210);
      assert.equal((await part('a', 2)).text, '');
      refused(await part('a', 3), 10199);
      const { limits } = (await page(server, '/jsz')) as { limits: Record<string, number> };
      assert.equal(limits['max_batch_size'], 2);
      assert.equal(limits['max_batch_timeout'], 10_000_000_000);
    },
    { jetstream: { limits: { batch } } },
  );
});

test('max_buffered_msgs and max_buffered_size: what waits for the disk is bounded', async () => {
  for (const more of [{ maxBufferedMsgs: 4 }, { maxBufferedSize: 4000 }]) {
    await withJetStream(
      async (_server, client) => {
        good(await client.stream('S'));
        const answers = await Promise.all(
          Array.from({ length: 200 }, () => client.ask('.s.x', 'x'.repeat(900))),
        );
        const stored = answers.filter(({ error }) => error === undefined);
        const late = answers.filter(({ error }) => error !== undefined);
        for (const answer of late) refused(answer, 10167);
        assert.ok(stored.length > 0 && late.length > 0, `${stored.length} and ${late.length}`);
        const { state } = await client.ask('STREAM.INFO.S');
        assert.equal(state?.messages, stored.length);
      },
      { jetstream: more },
    );
  }
});

test('request_queue_limit and info_queue_limit: requests that wait, and those that read', async () => {
  const limits = { requestQueueLimit: 5, infoQueueLimit: 2 };
  await withJetStream(
    async (server, client) => {
      let heard = 0;
      client.raw.subscribe('_INBOX.many', () => heard++);
      const stream = (more: object) => JSON.stringify({ name: 'S', subjects: ['s'], ...more });
      await client.ask('STREAM.CREATE.S', stream({}));
      for (let i = 0; i < 50; i++) {
        client.raw.publish('$JS.API.STREAM.UPDATE.S', stream({ max_msgs: i + 1 }), '_INBOX.many');
      }
      await client.raw.flush();
      for (let i = 0; i < 400 && !server.log.some((line) => /queue limit/.test(line)); i++) {
        await new Promise((resolve) => setTimeout(resolve, 5));
      }
      assert.ok(server.log.some((line) => /limit reached, dropping \d+ requests/.test(line)));
      assert.ok(heard < 50, `${heard} answers`);
    },
    { jetstream: limits },
  );
});

test('unique_tag is shown', async () => {
  await withJetStream(
    async (server) => {
      const { config } = (await page(server, '/jsz')) as { config: Record<string, unknown> };
      assert.equal(config['unique_tag'], 'az:');
    },
    { jetstream: { uniqueTag: ' AZ: ' } },
  );
});

const users = (name: string) => `users [{ user: ${name}, password: p }]`;

test('jetstream of an account: on, off, and its limits', async () => {
  const config = `accounts {
    a { jetstream: enabled, ${users('a')} }
    b { jetstream {
      max_memory: 2000, max_store: 3000, max_streams: 2, max_consumers: 1, max_ack_pending: 9,
      mem_max_stream_bytes: 500, disk_max_stream_bytes: 600, max_bytes_required: true
    }, ${users('b')} }
    c { jetstream: disabled, ${users('c')} }
    d { ${users('d')} }
  }`;
  const withBoth = async (server: { port: number }, a: JsClient) => {
    const [b, c, d] = await Promise.all(
      ['b', 'c', 'd'].map((user) => JsClient.open(server.port, user)),
    );
    good(await a.stream('S', { max_bytes: 10_000 }));
    for (const client of [c!, d!]) refused(await client.ask('INFO'), 10039);
    const { limits } = await b!.ask('INFO');
    assert.deepEqual(limits, {
      max_memory: 2000,
      max_storage: 3000,
      max_streams: 2,
      max_consumers: 1,
      max_ack_pending: 9,
      memory_max_stream_bytes: 500,
      storage_max_stream_bytes: 600,
      max_bytes_required: true,
    });
    refused(await b!.stream('S'), 10113);
    refused(await b!.stream('S', { max_bytes: 700 }), 10122);
    refused(await b!.stream('S', { max_bytes: 550, storage: 'memory' }), 10122);
    good(await b!.stream('S', { max_bytes: 500, storage: 'memory' }));
    good(await b!.stream('T', { max_bytes: 600 }));
    refused(await b!.stream('U', { max_bytes: 100 }), 10027);
    refused(await b!.consumer('S', 'C', { max_ack_pending: 10 }), 10121);
    good(await b!.consumer('S', 'C'));
    refused(await b!.consumer('S', 'D'), 10026);
    for (const client of [b!, c!, d!]) await client.raw.end();
  };
  await withJetStream(withBoth, { config }, 'a');
});

test('default_js_domain: an account without JetStream asks in a domain', async () => {
  const config = `accounts { A { jetstream: enabled, ${users('a')} }\n B { ${users('b')} } }
    default_js_domain { B: "HUB" }`;
  await withJetStream(
    async (server, client) => {
      const heard: string[] = [];
      client.raw.subscribe('$JS.HUB.API.>', ({ subject }) => heard.push(subject));
      await client.raw.flush();
      for (const subject of ['$JS.API.INFO', '$KV.b.k', '$OBJ.b.x', 'other']) {
        client.raw.publish(subject, '');
      }
      await client.raw.flush();
      assert.deepEqual(heard, ['$JS.HUB.API.INFO', '$JS.HUB.API.$KV.b.k', '$JS.HUB.API.$OBJ.b.x']);
      assert.ok(server.log.some((line) => /`default_js_domain` is a temporary/.test(line)));
    },
    { config },
    'b',
  );
});
