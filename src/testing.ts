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

import { __loadTesting } from './index.ts';
import type * as servers from './server/controls/start-test-servers.ts';
import type {
  TestCluster,
  TestClusterOptions,
  TestServer,
  TestServerOptions,
} from './server/controls/test-api.ts';
import { wrapTest } from './server/controls/wrap-test.ts';

export type { CreateServerOptions, NatsServer } from './index.ts';
export type * from './server/controls/test-api.ts';

const load = () => __loadTesting() as Promise<typeof servers>;

/**
 * Starts a server on a free loopback port. `options` are those of createServer. With `jetstream` its store lies in
 * a temporary folder, which is removed when the server is closed, unless `storeDir` names another one.
 */
export async function startTestServer(options: TestServerOptions = {}): Promise<TestServer> {
  return (await load()).startTestServer(options);
}

/** Starts a cluster in this process, on free loopback ports. With `jetstream` it takes replicated streams at once. */
export async function startTestCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  return (await load()).startTestCluster(options);
}

/**
 * Wraps a test function. It gets a running server, and then the arguments of the test runner. The server is closed when the test
 * passes, fails or times out. With the option `servers`, the function gets a cluster.
 */
export function natsTest<Args extends unknown[] = []>(
  body: (cluster: TestCluster, ...args: Args) => Promise<void> | void,
  options: TestClusterOptions & { servers: number },
): (...args: Args) => Promise<void>;
export function natsTest<Args extends unknown[] = []>(
  body: (server: TestServer, ...args: Args) => Promise<void> | void,
  options?: TestServerOptions,
): (...args: Args) => Promise<void>;
export function natsTest(
  body: (servers: never, ...args: unknown[]) => Promise<void> | void,
  options: TestServerOptions & TestClusterOptions = {},
): (...args: unknown[]) => Promise<void> {
  const start = options.servers === undefined ? startTestServer : startTestCluster;
  // The overloads say which of the two the function gets.
  return wrapTest(() => start(options) as Promise<never>, body);
}
