import assert from 'node:assert/strict';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { createAccount, createUser, encodeUser } from '@nats-io/jwt';
import { startTestServer, type TestServer } from '../../src/testing.ts';
import { accountJwt, makeTrust, userSigner } from '../resolver/world.ts';
import { good, JsClient, page, refused, withJetStream } from './js-server.ts';

/* JetStream of accounts that come, change and go: at start, by a reload, by a JWT. */

async function withFile(
  text: string,
  run: (server: TestServer, reload: (text: string) => Promise<void>) => Promise<void>,
): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'tnatsd-accounts-'));
  const configFile = join(folder, 'server.conf');
  const write = (content: string) =>
    writeFileSync(configFile, content.replaceAll('@STORE@', `${folder}/store`));
  write(text);
  const server = await startTestServer({ configFile, confineFile: false, http: -1 });
  try {
    await run(server, async (content) => {
      write(content);
      await server.server.reload();
    });
  } finally {
    await server.close();
    rmSync(folder, { recursive: true, force: true });
  }
}

const block = (more = '') =>
  `jetstream { store_dir: "@STORE@", max_mem: 64MB, max_file: 1GB${more} }\n`;
const account = (name: string, more = '') =>
  `${name} { users [{ user: ${name}, password: p }]\n${more} }\n`;
const withJs = (name: string, limits = 'enabled') => account(name, `jetstream: ${limits}`);
const accounts = (...texts: string[]) => `accounts {\n${texts.join('\n')}}\n`;

test('a reload gives an account JetStream, takes it, and gives it back with its streams', async () => {
  const both = block() + accounts(withJs('a'), withJs('b'));
  await withFile(block() + accounts(withJs('a'), account('b')), async (server, reload) => {
    const [a, b] = [await JsClient.open(server.port, 'a'), await JsClient.open(server.port, 'b')];
    refused(await b.ask('INFO'), 10039);
    await reload(both);
    good(await b.stream('T'));
    for (let i = 0; i < 3; i++) good(await b.ask('.t.x', 'x'));
    await reload(block() + accounts(withJs('a'), account('b')));
    refused(await b.ask('INFO'), 10039);
    assert.match((await b.ask('.t.x', 'x')).text, /^NATS\/1\.0 503/);
    await reload(both);
    assert.equal((await b.ask('STREAM.INFO.T')).state?.messages, 3);
    // Limits that change, without anything else.
    await reload(block() + accounts(withJs('a', '{ max_streams: 1 }'), withJs('b')));
    assert.equal((await a.ask('INFO')).limits?.['max_streams'], 1);
    good(await a.stream('S'));
    refused(await a.stream('T'), 10027);
    for (const client of [a, b]) await client.raw.end();
  });
});

test('a reload that takes the account closes its streams, and does not remove them', async () => {
  const both = block() + accounts(withJs('a'), withJs('b'));
  await withFile(both, async (server, reload) => {
    const b = await JsClient.open(server.port, 'b');
    good(await b.stream('T'));
    await reload(block() + accounts(withJs('a')));
    await b.raw.end();
    assert.equal((await page(server, '/jsz'))['accounts'], 1);
    await reload(both);
    const again = await JsClient.open(server.port, 'b');
    assert.equal((await again.ask('INFO')).streams, 1);
    await again.raw.end();
  });
});

test('a reload turns JetStream off and on, and raises its limits', async () => {
  const rest = accounts(withJs('a'));
  await withFile(block() + rest, async (server, reload) => {
    const a = await JsClient.open(server.port, 'a');
    good(await a.stream('S'));
    good(await a.ask('.s.x', 'x'));
    await reload(rest);
    assert.match((await a.ask('INFO')).text, /^NATS\/1\.0 503/);
    assert.equal((await page(server, '/jsz'))['disabled'], true);
    const late = await JsClient.open(server.port, 'a');
    assert.equal(late.raw.hasJetStream, false);
    await reload(block() + rest);
    assert.equal((await a.ask('STREAM.INFO.S')).state?.messages, 1);
    await reload(block().replace('64MB', '128MB') + rest);
    const { config } = (await page(server, '/jsz')) as { config: Record<string, number> };
    assert.equal(config['max_memory'], 128 * 1024 * 1024);
    await assert.rejects(reload(block() + rest), /decreasing jetstream max memory/);
    await assert.rejects(
      reload(block(', domain: E').replace('64MB', '128MB') + rest),
      /JetStreamDomain/,
    );
    const lines = server.log.filter((line) => /Reloaded: JetStream|Restarting/.test(line));
    assert.deepEqual(lines, [
      '[INF] Reloaded: JetStream',
      '[INF] Reloaded: JetStream',
      '[INF] Restarting JetStream',
      '[INF] Reloaded: JetStream max_mem_store = 128.00 MB',
    ]);
    for (const client of [a, late]) await client.raw.end();
  });
});

test('limits of accounts that the server cannot give end the start', async () => {
  const jetstream = { maxMemory: 1000, maxFile: 1000 };
  for (const [limits, text] of [
    ['{ max_mem: 2000 }', 'insufficient memory resources available (10028)'],
    ['{ max_file: 2000 }', 'insufficient storage resources available (10047)'],
  ]) {
    await assert.rejects(startTestServer({ jetstream, config: accounts(withJs('a', limits)) }), {
      message: `Can't start JetStream: Error enabling jetstream on configured accounts: ${text}`,
    });
  }
});

test('the system account gets no JetStream', async () => {
  const config = `${accounts(withJs('sys'))}system_account: sys`;
  await assert.rejects(startTestServer({ jetstream: true, config }), {
    message: 'Not allowed to enable JetStream on the system account',
  });
});

test('without a system account JetStream makes one, as nats-server does', async () => {
  await withJetStream(
    async (server, client) => {
      assert.equal((await client.ask('INFO')).streams, 0);
      assert.equal((await page(server, '/accountz'))['system_account'], '$SYS');
    },
    { config: 'no_system_account: true' },
  );
});

test('an account whose name can not be a folder has no JetStream', async () => {
  for (const name of ['a/b', '..', '.x', 'a\\\\b']) {
    const config = `accounts { "${name}" { jetstream: enabled, users [{ user: u, password: p }] } }`;
    await withJetStream(
      async (server, client) => {
        refused(await client.ask('INFO'), 10039);
        const said = server.log.filter((line) =>
          /cannot be used as a directory name in the store/.test(line),
        );
        assert.equal(said.length, 1, name);
      },
      { config },
      'u',
    );
  }
});

test('a store folder that is none ends the start', async () => {
  await assert.rejects(startTestServer({ jetstream: { storeDir: '/dev/null' } }), {
    message: "Can't start JetStream: storage directory is not a directory",
  });
});

test('the system account purges accounts, and is refused streams of its own', async () => {
  const config = `${accounts(withJs('a'), account('sys'))}system_account: sys`;
  const storeDir = mkdtempSync(join(tmpdir(), 'tnatsd-purge-'));
  await withJetStream(
    async (server, client) => {
      const system = await JsClient.open(server.port, 'sys');
      good(await client.stream('S'));
      good(await client.ask('.s.x', 'x'));
      refused(await system.ask('INFO'), 10039);
      const answer = await system.ask('STREAM.LIST');
      assert.equal(answer.type, 'io.nats.jetstream.api.v1.system_response');
      refused(answer, 10039);
      mkdirSync(`${storeDir}/jetstream/gone/streams/X/msgs`, { recursive: true });
      for (const name of ['a', 'gone']) {
        assert.equal((await system.ask(`ACCOUNT.PURGE.${name}`)).initiated, true);
        assert.equal(existsSync(`${storeDir}/jetstream/${name}`), false);
      }
      refused(await system.ask('ACCOUNT.PURGE.a/b'), 10051);
      assert.equal((await client.ask('INFO')).streams, 0);
      good(await client.stream('S'));
      await system.raw.end();
    },
    { config, jetstream: { storeDir } },
    'a',
  );
  rmSync(storeDir, { recursive: true, force: true });
});

// ---- operator mode ----

const storage = { mem_storage: 10_000, disk_storage: 20_000, streams: -1, consumer: -1 };
const unlimited = { subs: -1, data: -1, payload: -1, imports: -1, exports: -1, conn: -1, leaf: -1 };

async function bearer(owner: ReturnType<typeof createAccount>): Promise<string> {
  const claims = { issuer_account: owner.getPublicKey(), bearer_token: true };
  return encodeUser('u', createUser(), userSigner, claims);
}

test('operator mode: the JWT of an account brings JetStream, limits it, and takes it', async () => {
  const { operatorJwt, systemJwt, system, signing } = await makeTrust();
  const owner = createAccount();
  const key = owner.getPublicKey();
  const jwt = (more: object) =>
    accountJwt(owner, signing, -1, { limits: { ...unlimited, wildcards: true, ...more } });
  const preload = async (more: object) =>
    `${block()}operator: ${operatorJwt}
     system_account: ${system.getPublicKey()}
     resolver: MEMORY
     resolver_preload { ${system.getPublicKey()}: ${systemJwt}
       ${key}: ${await jwt(more)} }`;
  await withFile(await preload(storage), async (server, reload) => {
    const user = await bearer(owner);
    const open = async () => {
      const client = new (JsClient as unknown as { new (port: number): JsClient })(server.port);
      await client.raw.connect({ jwt: user });
      return client;
    };
    const client = await open();
    // JetStream is there with the first login.
    assert.equal((await client.ask('INFO')).limits?.['max_storage'], 20_000);
    good(await client.stream('S'));
    good(await client.ask('.s.x', 'x'));
    await reload(await preload({ ...storage, disk_storage: 30_000 }));
    assert.equal((await client.ask('INFO')).limits?.['max_storage'], 30_000);
    await reload(await preload({}));
    refused(await client.ask('INFO'), 10039);
    await reload(await preload(storage));
    assert.equal((await client.ask('STREAM.INFO.S')).state?.messages, 1);
    await client.raw.end();
    // After a start streams are there before anybody logs in.
    await server.restart();
    const { account_details: details } = (await page(server, '/jsz?streams=1')) as {
      account_details: { id: string; stream_detail: unknown[] }[];
    };
    assert.deepEqual([details[0]?.id, details[0]?.stream_detail.length], [key, 1]);
  });
});
