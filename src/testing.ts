/**
 * For other people's tests: a fresh server per test on a free port, closed by itself.
 *
 *     import { natsTest } from 'tnatsd/testing';
 *     import { test } from 'node:test';
 *
 *     test('orders', natsTest(async ({ url }) => { … connect({ servers: url }) … }));
 *
 * Works with node:test, vitest and jest alike, since it needs nothing from them. For one server per
 * file, call `startTestServer` in a before hook and its `close` in an after hook.
 */
import { join } from 'node:path';
import {
  type CreateServerOptions,
  createServer,
  type NatsServer,
  type ServerLogger,
} from './index.ts';
import { makeTempDirectory, removeTempDirectory } from './platform/files/temp-directory.ts';
import { nodeTimers } from './platform/node/node-timers.ts';
import { freePorts } from './platform/sockets/free-ports.ts';
import { sleep } from './platform/waits.ts';
import { missingInCluster } from './server/jetstream/cluster-readiness.ts';

export type { CreateServerOptions, NatsServer } from './index.ts';

/** What a test gets. */
export interface TestServer extends AsyncDisposable {
  readonly server: NatsServer;
  /** `nats://127.0.0.1:<port>` */
  readonly url: string;
  readonly port: number;
  /** With the option `mqtt`: `mqtt://127.0.0.1:<port>`, the same after a restart. */
  readonly mqttUrl?: string;
  /** With the option `httpApi`: `http://127.0.0.1:<port>`, the same after a restart. */
  readonly httpApiUrl?: string;
  /** Log lines so far, `[INF] text`. */
  readonly log: readonly string[];
  readonly close: () => Promise<void>;
  /** Stops the server and keeps its store, until `restart`. */
  readonly stop: () => Promise<void>;
  /** Stops the server and starts it again on the same port: for reconnect tests. */
  readonly restart: () => Promise<void>;
}

/**
 * Starts a server on a free loopback port. `options` are those of createServer. With `jetstream` its store lies in
 * a temporary folder, which is removed when the server is closed, unless `storeDir` names another one.
 */
export async function startTestServer(options: CreateServerOptions = {}): Promise<TestServer> {
  const log: string[] = [];
  const level =
    (name: string) =>
    (text: string): void => {
      log.push(`[${name}] ${text}`);
    };
  const logger: Required<ServerLogger> = {
    notice: level('INF'),
    warn: level('WRN'),
    error: level('ERR'),
    fatal: level('FTL'),
    debug: level('DBG'),
    trace: level('TRC'),
    ...options.logger,
  };
  const store = temporaryStore(options);
  const { host = '127.0.0.1' } = options;
  const mqtt = options.mqtt && { ...options.mqtt };
  const httpApi = options.httpApi && { ...options.httpApi };
  const listeners = { ...(mqtt && { mqtt }), ...(httpApi && { httpApi }) };
  const start = (port: number): Promise<NatsServer> =>
    createServer({ ...options, host, ...store.options, ...listeners, port, logger });
  let server: NatsServer;
  try {
    server = await start(options.port ?? -1);
  } catch (error) {
    store.remove();
    throw error;
  }
  const close = async (): Promise<void> => {
    await server.close();
    store.remove();
  };
  const port = server.ports.nats!;
  if (mqtt !== undefined) mqtt.port = server.ports.mqtt ?? mqtt.port;
  if (httpApi !== undefined) httpApi.port = server.ports.httpApi ?? httpApi.port;
  return {
    get server() {
      return server;
    },
    url: server.url,
    ...(server.mqttUrl !== '' && { mqttUrl: server.mqttUrl }),
    ...(server.httpApiUrl !== '' && { httpApiUrl: server.httpApiUrl }),
    port,
    log,
    close,
    stop: () => server.close(),
    async restart() {
      await server.close();
      server = await start(port);
    },
    [Symbol.asyncDispose]: close,
  };
}

function temporaryStore({ jetstream }: CreateServerOptions) {
  const given = typeof jetstream === 'object' ? jetstream : {};
  if (!jetstream || given.storeDir !== undefined) return { options: {}, remove: () => {} };
  const storeDir = makeTempDirectory('tnatsd-test-');
  return {
    options: { jetstream: { ...given, storeDir } },
    remove: () => removeTempDirectory(storeDir),
  };
}

/** Those of `createServer`, for each server. With `jetstream.storeDir` each gets a folder below it. */
export interface TestClusterOptions
  extends Omit<CreateServerOptions, 'port' | 'serverName' | 'autoListen'> {
  /** How many: at least 2, by default 3. */
  servers?: number;
}

export interface TestCluster extends AsyncDisposable {
  /** Their names are n1, n2, … */
  readonly servers: readonly TestServer[];
  /** Of all servers. */
  readonly urls: string[];
  /** Resolves when the running servers reach each other, and JetStream has its leaders and what is declared. Rejects after a minute. */
  readonly ready: () => Promise<void>;
  readonly close: () => Promise<void>;
}

const readiness = { lookMs: 20, waitMsMax: 60_000 } as const;
const clusterTriesMax = 3;

/** Starts a cluster in this process, on free loopback ports. With `jetstream` it takes replicated streams at once. */
export async function startTestCluster({
  servers = 3,
  ...options
}: TestClusterOptions = {}): Promise<TestCluster> {
  if (!Number.isInteger(servers) || servers < 2) {
    throw new RangeError(`\`servers\` must be a whole number, at least 2; it is ${servers}`);
  }
  for (let tries = 1; ; tries++) {
    try {
      return await startClusterOn(await freePorts(servers), options);
    } catch (error) {
      // Somebody took a port that was free.
      if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE' || tries === clusterTriesMax)
        throw error;
    }
  }
}

async function startClusterOn(
  routePorts: readonly number[],
  options: CreateServerOptions,
): Promise<TestCluster> {
  const servers: TestServer[] = [];
  const ready = (): Promise<void> => awaitCluster(servers);
  const close = async (): Promise<void> => {
    await Promise.all(servers.map((server) => server.close()));
  };
  try {
    for (const index of routePorts.keys())
      servers.push(await startTestServer(memberOptions(options, routePorts, index)));
    await ready();
  } catch (error) {
    await close();
    throw error;
  }
  return {
    servers,
    urls: servers.map(({ url }) => url),
    ready,
    close,
    [Symbol.asyncDispose]: close,
  };
}

function memberOptions(
  options: CreateServerOptions,
  routePorts: readonly number[],
  index: number,
): CreateServerOptions {
  const { jetstream, config = '' } = options;
  const serverName = `n${index + 1}`;
  const routes = JSON.stringify(routePorts.map((port) => `nats://127.0.0.1:${port}`));
  const cluster = `cluster { name: test, listen: "127.0.0.1:${routePorts[index]}", routes: ${routes} }`;
  const own = { ...options, serverName, config: `${config}\n${cluster}` };
  if (typeof jetstream !== 'object' || jetstream.storeDir === undefined) return own;
  return { ...own, jetstream: { ...jetstream, storeDir: join(jetstream.storeDir, serverName) } };
}

async function awaitCluster(servers: readonly TestServer[]): Promise<void> {
  const endMs = performance.now() + readiness.waitMsMax;
  for (;;) {
    const running = servers.filter(({ server }) => server.url !== '');
    // From inside: a client would need the logins of the test's own configuration.
    const missing = missingInCluster(running.map(({ server }) => server['program'].server));
    await sleep(nodeTimers, readiness.lookMs);
    if (missing === undefined) return;
    if (performance.now() > endMs) throw new Error(`the test cluster is not ready: ${missing}`);
  }
}

/**
 * Wraps a test function: it gets a running server, which is closed when the function ends, whether
 * it passes or fails.
 */
export function natsTest(
  body: (server: TestServer) => Promise<void> | void,
  options: CreateServerOptions = {},
): () => Promise<void> {
  return async () => {
    const server = await startTestServer(options);
    try {
      await body(server);
    } finally {
      await server.close();
    }
  };
}
