import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import type { TestServer } from '../../src/testing.ts';
import { good, JsClient, page, withJetStream } from './js-server.ts';

/* What monitoring tells of JetStream. Whole documents are compared with nats-server's in test/conformance/jetstream. */

interface Detail {
  name: string;
  stream_detail?: {
    name: string;
    config?: object;
    consumer_detail?: { name: string; config?: object }[];
    state: { messages: number };
  }[];
}

const config = `accounts {
  a { jetstream { max_mem: 10MB, max_file: 20MB }, users [{ user: a, password: p }] }
  b { jetstream: enabled, users [{ user: b, password: p }] }
  c { users [{ user: c, password: p }] }
  sys { users [{ user: sys, password: p }] }
}
system_account: sys`;

async function details(server: TestServer, query: string): Promise<Detail[]> {
  const { account_details: list } = (await page(server, `/jsz?${query}`)) as {
    account_details?: Detail[];
  };
  return list ?? [];
}

async function status(server: TestServer, path: string): Promise<[number, unknown]> {
  const answer = await fetch(`http://127.0.0.1:${server.server.ports.monitoring}${path}`);
  return [answer.status, await answer.json()];
}

test('/jsz tells as much as is asked for', async () => {
  await withJetStream(
    async (server, client) => {
      good(await client.stream('S'));
      good(await client.ask('.s.x', 'x'));
      good(await client.consumer('S', 'C'));
      const names = async (query: string) => (await details(server, query)).map(({ name }) => name);
      assert.deepEqual(await names(''), []);
      assert.deepEqual(await names('accounts=1'), ['a', 'b']);
      assert.deepEqual(await names('accounts=1&offset=1'), ['b']);
      assert.deepEqual(await names('accounts=1&limit=1'), ['a']);
      assert.deepEqual(await names('acc=b'), ['b']);
      const [plain] = (await details(server, 'acc=a&streams=1'))[0]!.stream_detail!;
      assert.equal(plain!.state.messages, 1);
      assert.deepEqual([plain!.config, plain!.consumer_detail], [undefined, undefined]);
      const [full] = (await details(server, 'acc=a&consumers=1&config=1'))[0]!.stream_detail!;
      const [consumer] = full!.consumer_detail!;
      assert.equal(consumer!.name, 'C');
      assert.ok(full!.config !== undefined && consumer!.config !== undefined);
    },
    { config },
    'a',
  );
});

test('/varz, INFO and the system account say that JetStream is on', async () => {
  await withJetStream(
    async (server) => {
      const { jetstream } = (await page(server, '/varz')) as {
        jetstream: Record<string, object>;
      };
      assert.deepEqual(Object.keys(jetstream), ['config', 'stats', 'limits', 'durability']);
      const system = await JsClient.open(server.port, 'sys');
      assert.ok(system.raw.hasJetStream);
      const answer = JSON.parse((await system.ask('$SYS.REQ.SERVER.PING.JSZ')).text) as {
        server: { jetstream: boolean; flags: number };
        data: { config: { store_dir: string } };
      };
      assert.deepEqual([answer.server.jetstream, answer.server.flags], [true, 7]);
      assert.match(answer.data.config.store_dir, /\/jetstream$/);
      const stats = JSON.parse((await system.ask('$SYS.REQ.SERVER.PING.STATSZ')).text) as {
        statsz: { jetstream: { config: { store_dir?: string } } };
      };
      assert.equal(stats.statsz.jetstream.config.store_dir, undefined);
      const ofAccount = JSON.parse((await system.ask('$SYS.REQ.ACCOUNT.a.JSZ')).text) as {
        data: { name: string; reserved_storage: number };
      };
      assert.deepEqual(
        [ofAccount.data.name, ofAccount.data.reserved_storage],
        ['a', 20 * 1024 * 1024],
      );
      await system.raw.end();
    },
    { config },
    'a',
  );
});

test('the system account is active, and every account in which a stream works', async () => {
  await withJetStream(
    async (server) => {
      const system = await JsClient.open(server.port, 'sys');
      const b = await JsClient.open(server.port, 'b');
      good(await b.stream('T'));
      await b.raw.end();
      for (;;) {
        const { text } = await system.ask('$SYS.REQ.SERVER.PING.STATSZ');
        const { statsz } = JSON.parse(text) as { statsz: Record<string, number> };
        if (statsz['connections'] !== 2) continue;
        assert.equal(statsz['active_accounts'], 3);
        break;
      }
      await system.raw.end();
    },
    { config },
    'a',
  );
});

test('/healthz judges an account, a stream or a consumer', async () => {
  await withJetStream(
    async (server, client) => {
      good(await client.stream('S'));
      good(await client.consumer('S', 'C'));
      for (const query of ['', '?js-enabled-only=1', '?account=a&stream=S&consumer=C']) {
        assert.deepEqual(await status(server, `/healthz${query}`), [200, { status: 'ok' }]);
      }
      const [code, body] = await status(server, '/healthz?account=a&stream=S&consumer=D');
      const error = 'JetStream consumer "D" not found for stream "S" on account "a"';
      assert.deepEqual([code, body], [404, { status: 'unavailable', error }]);
      // What has no files is there all the same.
      good(await client.stream('M', { storage: 'memory' }));
      for (const query of ['account=a&stream=M', 'account=b']) {
        assert.equal((await status(server, `/healthz?${query}`))[0], 200);
      }
    },
    { config },
    'a',
  );
});

test('/metrics: JetStream under the names of the exporter', async () => {
  await withJetStream(
    async (server, client) => {
      good(await client.stream('S'));
      good(await client.ask('.s.x', 'x'));
      good(await client.consumer('S', 'C', { description: 'a "name"' }));
      const answer = await fetch(`http://127.0.0.1:${server.server.ports.monitoring}/metrics`);
      const text = await answer.text();
      assert.match(text, /^jetstream_server_jetstream_disabled\{.*\} 0$/m);
      assert.match(text, /^jetstream_server_total_messages\{.*\} 1$/m);
      assert.match(text, /^jetstream_account_max_storage\{.*account="a".*\} 20971520$/m);
      assert.match(text, /^jetstream_stream_last_seq\{.*stream_name="S".*\} 1$/m);
      assert.match(
        text,
        /^jetstream_consumer_num_pending\{.*consumer_name="C".*consumer_desc="a \\"name\\""\} 1$/m,
      );
      assert.match(text, /^gnatsd_varz_jetstream_stats_accounts\{.*\} 2$/m);
    },
    { config },
    'a',
  );
});

test('/metrics: limits of streams, the lag of mirrors and sources, and the last activity of consumers', async () => {
  await withJetStream(
    async (server, client) => {
      const value = async (name: string, label: string): Promise<number[]> => {
        const text = await (
          await fetch(`http://127.0.0.1:${server.server.ports.monitoring}/metrics`)
        ).text();
        const lines = text
          .split('\n')
          .filter((line) => line.startsWith(`jetstream_${name}{`) && line.includes(label));
        return lines.map((line) => Number(line.split(' ').at(-1)));
      };
      good(await client.stream('S', { max_msgs: 7 }));
      good(await client.ask('.s.x', 'x'));
      good(await client.ask('STREAM.CREATE.M', { name: 'M', mirror: { name: 'NONE' } }));
      const sources = ['s.x', 's.y'].map((filter_subject) => ({ name: 'S', filter_subject }));
      good(await client.ask('STREAM.CREATE.T', { name: 'T', sources }));
      good(await client.consumer('S', 'C'));
      assert.deepEqual(await value('stream_limit_messages', 'stream_name="S"'), [7]);
      assert.deepEqual(await value('stream_limit_bytes', 'stream_name="S"'), [-1]);
      assert.deepEqual(await value('stream_mirror_lag', 'mirror_name="NONE"'), [0]);
      assert.deepEqual(await value('stream_mirror_active_duration_ns', 'mirror_name="NONE"'), [-1]);
      assert.equal((await value('stream_source_lag', 'source_name="S"')).length, 1);
      assert.equal((await value('stream_source_active_duration_ns', 'source_name="S"')).length, 1);
      assert.deepEqual(await value('consumer_last_delivery_seconds', 'consumer_name="C"'), []);
      const { reply } = await new Promise<{ reply: string }>((resolve) => {
        client.raw.subscribe('pulled', resolve);
        client.raw.publish('$JS.API.CONSUMER.MSG.NEXT.S.C', '', 'pulled');
      });
      assert.deepEqual(await value('consumer_last_ack_seconds', 'consumer_name="C"'), []);
      await client.ask(reply, '+ACK');
      for (const what of ['delivery', 'ack']) {
        const [seconds = -1] = await value(`consumer_last_${what}_seconds`, 'consumer_name="C"');
        assert.ok(seconds >= 0 && seconds < 60, `${what}: ${seconds}`);
      }
    },
    { config },
    'a',
  );
});

async function withStoreOf(
  prepare: (client: JsClient) => Promise<void>,
  harm: (streams: string) => void,
  look: (server: TestServer, client: JsClient) => Promise<void>,
): Promise<void> {
  const storeDir = mkdtempSync(join(tmpdir(), 'tnatsd-health-'));
  try {
    await withJetStream((_server, client) => prepare(client), { jetstream: { storeDir } });
    harm(`${storeDir}/jetstream/$G/streams`);
    await withJetStream(look, { jetstream: { storeDir } });
  } finally {
    rmSync(storeDir, { recursive: true, force: true });
  }
}

test('/healthz tells of a stream that lost data by damage, and the rest of it is served', async () => {
  await withStoreOf(
    async (client) => {
      good(await client.stream('S'));
      for (let i = 0; i < 20; i++) good(await client.ask('.s.x', `message ${i} `.repeat(10)));
    },
    (streams) => {
      const block = `${streams}/S/msgs/1.blk`;
      const bytes = readFileSync(block);
      bytes[Math.floor(bytes.length / 2)]! ^= 0xff;
      writeFileSync(block, bytes);
      rmSync(`${streams}/S/msgs/index.db`);
    },
    async (server, client) => {
      const [code, body] = await status(server, '/healthz');
      assert.equal(code, 503);
      assert.match(JSON.stringify(body), /stream '\$G > S' is damaged: /);
      const { state } = good(await client.ask('STREAM.INFO.S'));
      assert.ok(state!.messages >= 18, `${state?.messages} left`);
      assert.equal(state!.last_seq, 20);
      assert.ok(server.log.some((line) => /^\[ERR\].*'\$G > S'.*1\.blk/.test(line)));
      good(await client.ask('.s.x', 'next'));
      assert.equal((await status(server, '/healthz?js-server-only=1'))[0], 200);
    },
  );
});

test('/healthz tells of a stream that cannot be opened, which stays as it is', async () => {
  let kept = '';
  await withStoreOf(
    async (client) => {
      good(await client.stream('S'));
      good(await client.stream('T'));
    },
    (streams) => {
      kept = `${streams}/S/meta.inf`;
      writeFileSync(kept, '{');
    },
    async (server, client) => {
      const [code, body] = await status(server, '/healthz?details=1');
      assert.equal(code, 503);
      assert.match(JSON.stringify(body), /"type":"STREAM","account":"\$G","stream":"S"/);
      assert.ok((await client.stream('S')).error !== undefined);
      assert.equal((await client.ask('STREAM.INFO.T')).error, undefined);
      assert.equal(readFileSync(kept, 'utf8'), '{');
    },
  );
});

test('/healthz tells of streams on disk that no account serves', async () => {
  const storeDir = mkdtempSync(join(tmpdir(), 'tnatsd-health-'));
  const jetstream = { storeDir };
  try {
    await withJetStream(async (_server, client) => void good(await client.stream('S')), {
      jetstream,
    });
    const others = `accounts { a { jetstream: enabled, users [{ user: a, password: p }] } }`;
    await withJetStream(
      async (server) => {
        const error = "JetStream stream '$G > S' could not be recovered";
        const unavailable = { status: 'unavailable', error };
        assert.deepEqual(await status(server, '/healthz'), [503, unavailable]);
        assert.deepEqual(await status(server, '/healthz?js-enabled-only=1'), [
          200,
          { status: 'ok' },
        ]);
      },
      { jetstream, config: others },
      'a',
    );
    renameSync(`${storeDir}/jetstream/$G`, `${storeDir}/jetstream/gone`);
    await withJetStream(
      async (server) => {
        const error = "JetStream account 'gone' could not be resolved";
        const unavailable = { status: 'unavailable', error };
        assert.deepEqual(await status(server, '/healthz'), [503, unavailable]);
        assert.equal((await status(server, '/healthz?account=elsewhere'))[0], 404);
      },
      { jetstream, config: others },
      'a',
    );
  } finally {
    rmSync(storeDir, { recursive: true, force: true });
  }
});
