/** Nothing may take a store from the server that has it. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { createServer } from '../../src/index.ts';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import { type Cleanup, SpawnedServer, temporaryFolder } from '../conformance/spawned-server.ts';
import { freePort } from '../free-port.ts';
import { until } from '../patience.ts';
import { StoreClient } from './store-client.ts';

/** Acknowledged publishes to the stream S, one after the other, until the server goes. */
class Publisher {
  acknowledged = 0;
  private stopped = false;
  private readonly client: StoreClient;
  private readonly done: Promise<void>;

  private constructor(client: StoreClient) {
    this.client = client;
    this.done = this.publish();
  }

  static async start(port: number): Promise<Publisher> {
    const client = await StoreClient.connect(port);
    await client.api('STREAM.CREATE.S', { name: 'S', subjects: ['s'] });
    return new Publisher(client);
  }

  private async publish(): Promise<void> {
    while (!this.stopped) {
      const { payload } = await this.client.ask('s', 'x');
      const { seq } = JSON.parse(payload) as { seq: number };
      this.acknowledged = seq;
    }
  }

  async more(count = 20): Promise<void> {
    const { acknowledged } = this;
    await until(() => this.acknowledged >= acknowledged + count);
  }

  async stop(): Promise<void> {
    this.stopped = true;
    await this.done;
    await this.client.end();
  }
}

async function lastSequence(port: number): Promise<number> {
  const client = await StoreClient.connect(port);
  const { state } = await client.api('STREAM.INFO.S');
  await client.end();
  return (state as { last_seq: number }).last_seq;
}

function start(t: Cleanup, port: number, store: string, ...more: string[]): SpawnedServer {
  const where = ['-a', '127.0.0.1', '-p', String(port)];
  return SpawnedServer.start(t, [...where, '-js', '-sd', store, ...more]);
}

test('the same command typed twice leaves the store and the pid file of the first server alone', async (t) => {
  const store = temporaryFolder(t);
  const port = await freePort();
  const pidFile = join(store, 'pid');
  const first = start(t, port, store, '-P', pidFile);
  await first.ready();
  const publisher = await Publisher.start(port);
  await publisher.more();
  const second = start(t, port, store, '-P', pidFile);
  assert.equal(await second.exit, 1);
  assert.match(second.stderr, /\[FTL\] Error listening on port: .* address already in use"\n$/);
  assert.equal(readFileSync(pidFile, 'utf8'), String(first.pid));
  await publisher.more();
  await publisher.stop();
  first.signal('SIGKILL');
  await first.exit;
  await start(t, port, store).ready();
  assert.ok((await lastSequence(port)) >= publisher.acknowledged);
});

/** What a start, or whatever else, says when `pid` has the store. */
function refusal(store: string, pid: number): RegExp {
  const host = hostname().slice(0, 32).replace(/\W/g, '.');
  return new RegExp(
    `"${store}/jetstream" is in use by process ${pid} on ${host} since [-\\d]+ [:\\d]+ UTC: stop that server first`,
  );
}

test('a second server with another port is refused, and so is store fold', async (t) => {
  const store = temporaryFolder(t);
  const port = await freePort();
  const first = start(t, port, store);
  await first.ready();
  const publisher = await Publisher.start(port);
  await publisher.more();
  const second = start(t, await freePort(), store);
  assert.equal(await second.exit, 1);
  assert.match(second.stderr, /\[FTL\] Can't start JetStream: /);
  assert.match(second.stderr, refusal(store, first.pid));
  const program = join(builtRoot, 'bin/tnatsd.cjs');
  const fold = spawnSync(process.execPath, [program, 'store', 'fold', '-sd', store]);
  assert.equal(fold.status, 1);
  assert.match(fold.stderr.toString(), refusal(store, first.pid));
  await publisher.more();
  await publisher.stop();
  first.signal('SIGTERM');
  await first.exit;
  assert.deepEqual(readdirSync(join(store, 'jetstream')), ['$G']);
});

test('after kill -9 the next server has the store at once', async (t) => {
  const store = temporaryFolder(t);
  const first = start(t, await freePort(), store);
  await first.ready();
  first.signal('SIGKILL');
  await first.exit;
  const second = start(t, await freePort(), store);
  await second.ready();
  // Nobody was waited for.
  assert.doesNotMatch(second.stderr, /checking whether/);
});

test('where Unix sockets are forbidden a second server is refused, too, and nobody waits for one that was killed', {
  skip: process.platform !== 'linux',
}, async (t) => {
  const [store, dir] = [temporaryFolder(t), temporaryFolder(t)];
  // As `RestrictAddressFamilies=AF_INET AF_INET6` of systemd.
  const without = join(dir, 'without-sockets.cjs');
  writeFileSync(
    without,
    `const net = require('node:net');
    const { _createServerHandle: create, connect } = net;
    net._createServerHandle = (address, port, ...more) => port === -1 ? -97 : create(address, port, ...more);
    net.connect = (to, ...more) => {
      if (to.path === undefined) return connect(to, ...more);
      const socket = new net.Socket();
      socket.destroy(Object.assign(new Error('refused'), { code: 'EAFNOSUPPORT' }));
      return socket;
    };`,
  );
  const env = { NODE_OPTIONS: `--require ${JSON.stringify(without)}` };
  const begin = (): SpawnedServer =>
    SpawnedServer.start(t, ['-a', '127.0.0.1', '-p', '-1', '-js', '-sd', store], env);
  const first = begin();
  await first.ready();
  const second = begin();
  assert.equal(await second.exit, 1);
  assert.match(second.stderr, refusal(store, first.pid));
  first.signal('SIGKILL');
  await first.exit;
  const third = begin();
  await third.ready();
  assert.doesNotMatch(third.stderr, /checking whether/);
  // Nor for one that had sockets.
  third.signal('SIGTERM');
  await third.exit;
  const free = start(t, await freePort(), store);
  await free.ready();
  free.signal('SIGKILL');
  await free.exit;
  await begin().ready();
});

test('of two servers in one process, or beside another one, only one has a store', async (t) => {
  const storeDir = temporaryFolder(t);
  const first = await createServer({ jetstream: { storeDir } });
  await assert.rejects(createServer({ jetstream: { storeDir } }), {
    message: refusal(storeDir, process.pid),
  });
  const program = start(t, await freePort(), storeDir);
  assert.equal(await program.exit, 1);
  assert.match(program.stderr, refusal(storeDir, process.pid));
  await first.close();
  const next = await createServer({ jetstream: { storeDir } });
  await next.close();
  assert.equal(existsSync(join(storeDir, 'jetstream/.tnatsd.lock')), false);
});

test('embedded servers without a store directory have one each, which goes when they stop', async () => {
  const folders: string[] = [];
  const logger = {
    notice(line: string) {
      const found = /Store Directory: "(.*)"/.exec(line);
      if (found !== null) folders.push(found[1] as string);
    },
  };
  const config = 'jetstream: enabled';
  const servers = [
    await createServer({ jetstream: true, logger }),
    await createServer({ jetstream: true, logger }),
    await createServer({ config, host: '127.0.0.1', port: -1, logger }),
  ];
  const publishers = [];
  for (const { ports } of servers) publishers.push(await Publisher.start(ports.nats as number));
  for (const publisher of publishers) {
    await publisher.more();
    await publisher.stop();
  }
  assert.equal(new Set(folders).size, 3);
  assert.ok(folders.every((folder) => existsSync(folder)));
  await servers[0]?.reload();
  for (const server of servers) await server.close();
  assert.ok(folders.every((folder) => !existsSync(dirname(folder))));
});

/** As two containers are: neither sees the processes of the other, nor its network. */
const unshare = ['unshare', '--pid', '--net', '--fork', '--kill-child', '--mount-proc'];
const canUnshare = spawnSync('unshare', [...unshare.slice(1), 'true']).status === 0;

function startInContainer(t: Cleanup, store: string): SpawnedServer {
  return SpawnedServer.start(t, ['-p', '-1', '-js', '-sd', store], {}, unshare);
}

test('two containers that share a volume cannot both have its store, though both are process 1', {
  skip: !canUnshare,
}, async (t) => {
  const store = temporaryFolder(t);
  const first = startInContainer(t, store);
  await first.ready();
  const second = startInContainer(t, store);
  assert.equal(await second.exit, 1);
  assert.match(second.stderr, refusal(store, 1));
  first.signal('SIGKILL');
  await first.exit;
  const third = startInContainer(t, store);
  await third.ready();
  assert.doesNotMatch(third.stderr, /checking whether/);
});
