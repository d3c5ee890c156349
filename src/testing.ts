/**
 * For other people's tests: a fresh server per test on a free port, closed by itself.
 *
 *     import { natsTest } from 'tnatsd/testing';
 *     import { test } from 'node:test';
 *
 *     test('orders', natsTest(async ({ url }) => { … connect({ servers: url }) … }));
 *
 * docs/TESTING.md describes the clock, waits and faults. It needs nothing from the test runner. For one server per
 * file, call `startTestServer` in a before hook and its `close` in an after hook.
 */
import { __loadTesting, type CreateServerOptions } from './index.ts';
import type * as servers from './server/controls/start-test-servers.ts';
import type { TestCluster, TestClusterOptions, TestServer } from './server/controls/test-api.ts';

export type { CreateServerOptions, NatsServer } from './index.ts';
export type * from './server/controls/test-api.ts';

const load = () => __loadTesting() as Promise<typeof servers>;

/**
 * Starts a server on a free loopback port. `options` are those of createServer. With `jetstream` its store lies in
 * a temporary folder, which is removed when the server is closed, unless `storeDir` names another one.
 */
export async function startTestServer(options: CreateServerOptions = {}): Promise<TestServer> {
  return (await load()).startTestServer(options);
}

/** Starts a cluster in this process, on free loopback ports. With `jetstream` it takes replicated streams at once. */
export async function startTestCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  return (await load()).startTestCluster(options);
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
