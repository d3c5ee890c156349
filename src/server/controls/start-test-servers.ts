/** Starts test servers and test clusters. Only `tnatsd/testing` and `tnatsd demo --control` load this directory. */
import { join } from 'node:path';
import { freePorts } from '../../platform/sockets/free-ports.ts';
import { Rig } from './rig.ts';
import type { TestCluster, TestClusterOptions, TestServer, TestServerOptions } from './test-api.ts';
import { testClusterOf, testServerOf } from './test-handles.ts';

const clusterTriesMax = 3;

export async function startTestServer(options: TestServerOptions): Promise<TestServer> {
  const rig = await startRig(1, options);
  return testServerOf(rig, rig.members[0]!);
}

export async function startTestCluster({
  servers = 3,
  ...options
}: TestClusterOptions): Promise<TestCluster> {
  if (!Number.isInteger(servers) || servers < 2)
    throw new RangeError(`\`servers\` must be a whole number, at least 2; it is ${servers}`);
  return testClusterOf(await startRig(servers, options));
}

export async function startRig(count: number, options: TestServerOptions): Promise<Rig> {
  for (let tries = 1; ; tries++) {
    const routePorts = count === 1 ? [] : await freePorts(count);
    const own = routePorts.map((_, index) => memberOptions(options, routePorts, index));
    const rig = new Rig(count === 1 ? [options] : own, routePorts);
    try {
      await rig.start();
      return rig;
    } catch (error) {
      // Somebody took a route port that was free.
      const isTaken = count > 1 && (error as NodeJS.ErrnoException).code === 'EADDRINUSE';
      if (!isTaken || tries === clusterTriesMax) throw error;
    }
  }
}

function memberOptions(
  options: TestServerOptions,
  routePorts: readonly number[],
  index: number,
): TestServerOptions {
  const { jetstream, config = '' } = options;
  const serverName = `n${index + 1}`;
  const routes = JSON.stringify(routePorts.map((port) => `nats://route:test@127.0.0.1:${port}`));
  const cluster = `cluster { name: test, listen: "127.0.0.1:${routePorts[index]}", routes: ${routes}, authorization { user: route, password: test } }`;
  const own = { ...options, serverName, config: `${config}\n${cluster}` };
  if (typeof jetstream !== 'object' || jetstream.storeDir === undefined) return own;
  return { ...own, jetstream: { ...jetstream, storeDir: join(jetstream.storeDir, serverName) } };
}
