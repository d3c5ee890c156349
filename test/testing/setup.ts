import type { TestContext } from 'node:test';
import { jetstream, jetstreamManager } from '@nats-io/jetstream';
import { type ConnectionOptions, connect } from '@nats-io/transport-node';
import { type CreateServerOptions, startTestCluster, startTestServer } from '../../src/testing.ts';
import { patienceMs } from '../patience.ts';

/** For the waits that are expected to succeed, on a busy machine. */
export const patient = { timeout: patienceMs };

export async function serverFor(
  t: TestContext,
  options: CreateServerOptions = { jetstream: true },
) {
  const nats = await startTestServer(options);
  t.after(() => nats.close());
  return nats;
}

export async function clusterFor(t: TestContext) {
  const cluster = await startTestCluster({ jetstream: true });
  t.after(() => cluster.close());
  return cluster;
}

export async function clientFor(t: TestContext, url: string, options: ConnectionOptions = {}) {
  const nc = await connect({ servers: url, reconnect: false, ...options });
  t.after(() => nc.close());
  const jsm = await jetstreamManager(nc, { ...patient, checkAPI: false });
  return { nc, js: jetstream(nc, { ...patient }), jsm };
}
