/** Registers the scenarios of one client as tests, against our server and the real one. */

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { sample } from '../../src/base/test-support/sample.ts';
import { isJetStreamActive } from '../conformance/jetstream/run.ts';
import { findReference, type TargetKind } from '../conformance/target.ts';
import { hubWith } from '../replication/harness/process-hub.ts';
import { ProcessJsCluster, type ProcessJsNode } from '../replication/harness/process-js-cluster.ts';
import { untilJoined } from '../replication/links/hub-stories.ts';
import { play, type RunClient, scenarios } from './scenarios.ts';

const inCi = process.env.CI === 'true';

/** What is missing is a failure in CI and a loud skip elsewhere. */
function missing(label: string, why: string): void {
  if (inCi) {
    test(label, () => {
      throw new Error(why);
    });
    return;
  }
  console.error(`\n*** SKIPPED: ${label}: ${why} ***\n`);
  test(label, { skip: why }, () => {});
}

/** INTEROP_TARGET=nats-server or tnatsd narrows to one server. */
function kinds(): TargetKind[] {
  const all: TargetKind[] = ['nats-server', 'tnatsd'];
  return all.filter((kind) => (process.env.INTEROP_TARGET ?? kind) === kind);
}

const active = new Map<TargetKind, Promise<boolean>>();

function jetStreamOf(kind: TargetKind): Promise<boolean> {
  const known = active.get(kind) ?? isJetStreamActive(kind);
  active.set(kind, known);
  return known;
}

/** A single tnatsd plays all scenarios. Every other `place` plays its own sample, with and without JetStream. */
const sampleOfScenarios = (place: string, oneIn: number) =>
  sample(scenarios, {
    oneIn,
    nameOf: ({ name }) => `${place} ${name}`,
    areasOf: ({ jetStream }) => [jetStream ? 'JetStream' : 'core'],
  });

/** JetStream scenarios, one after the other on one cluster, each through the next of these servers. */
async function playReplicated(
  t: TestContext,
  cluster: ProcessJsCluster,
  nodes: readonly ProcessJsNode[],
  run: RunClient,
): Promise<void> {
  const admin = await cluster.connect(cluster.nodes[0]);
  const played = sampleOfScenarios(t.name, 3).filter(({ jetStream }) => jetStream);
  for (const [i, { name }] of played.entries()) {
    const { host, ports } = nodes[i % nodes.length]!;
    await t.test(name, () => run(name, `${host}:${ports.client}`, async () => {}, 3));
    const { streams } = await admin.api('STREAM.LIST');
    for (const { config } of streams) {
      assert.equal(config.num_replicas, 3, config.name);
      await admin.api(`STREAM.DELETE.${config.name}`);
    }
  }
  admin.close();
}

async function hubWithBothKinds(t: TestContext) {
  const { cluster, leafs } = await hubWith(t, 'tnatsd', ['tnatsd', 'tnatsd', 'tnatsd'], {
    domain: 'HUB',
    borrowers: 1,
  });
  await Promise.all(leafs.map((node) => node.start()));
  await untilJoined(cluster, leafs.slice(0, 3), 6);
  for (const node of leafs) {
    const client = cluster.client(node);
    await cluster.until(
      `JetStream at ${node.name}`,
      async () => (await client.tryApi('INFO'))?.domain === 'HUB',
    );
  }
  return { cluster, leafs };
}

/** A way to run the client, or the reason why this machine has none. */
export type Client = { run: RunClient } | { missing: string };

export function interopSuite(language: string, client: Client): void {
  if ('missing' in client) {
    missing(`${language} client`, client.missing);
    return;
  }
  for (const kind of kinds()) {
    const isBaseline = kind === 'nats-server';
    if (isBaseline && !findReference()) {
      missing(`${language} client with nats-server`, 'nats-server is not installed');
      continue;
    }
    // A replica of nats-server may answer a direct get with what it had before the last write.
    if (!isBaseline || process.env.INTEROP_TARGET === kind)
      test(`${language} client with three of ${kind}`, { timeout: 180_000 }, async (t) => {
        const cluster = await ProcessJsCluster.start(t, [kind, kind, kind]);
        await playReplicated(t, cluster, cluster.nodes, client.run);
      });
    if (!isBaseline)
      test(`${language} client at leaf nodes: three are a part of the hub's JetStream, one knows its domain`, {
        timeout: 180_000,
      }, async (t) => {
        const { cluster, leafs } = await hubWithBothKinds(t);
        await playReplicated(t, cluster, leafs, client.run);
      });
    for (const scenario of isBaseline ? sampleOfScenarios(language, 12) : scenarios)
      test(`${language} client with ${kind}: ${scenario.name}`, { timeout: 60_000 }, async (t) => {
        if (scenario.jetStream && !(await jetStreamOf(kind))) {
          console.error(
            `\n*** SKIPPED: ${language} ${scenario.name}: JetStream is not active ***\n`,
          );
          return t.skip('JetStream is not active');
        }
        const played = play(kind, scenario, client.run);
        if (!isBaseline) return played;
        // The baseline shows that the scenario can be passed. Now and then a message that is published
        // behind the PONG for another connection's SUB does not arrive there: not ours to mend.
        await played.catch((error: Error) => {
          t.diagnostic(`nats-server failed once: ${error.message.split('\n').at(-2) ?? ''}`);
          return play(kind, scenario, client.run);
        });
      });
  }
}
