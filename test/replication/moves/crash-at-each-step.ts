/**
 * A change of members is played again and again under load, and each time servers crash one step later. A step is any
 * change of an assignment, of the members or the leader of a group, or of the groups that are open, on any server.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sampleCombinations, sampleCount } from '../../../src/base/test-support/sample.ts';
import { eachSeed } from '../../../src/base/test-support/seeds.ts';
import { foldStore } from '../../../src/cli/fold-store.ts';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import type { LocalAsset } from '../../../src/jetstream/meta/cluster-part.ts';
import { isReplicated } from '../../../src/jetstream/meta/group/assignment.ts';
import { silentLogger } from '../../../src/platform/logger.ts';
import type { JsClient } from '../harness/js-client.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { compact, folderOf } from '../meta/reconcile-world.ts';
import { addConsumer, addStream } from '../steps/meta-steps.ts';
import { settled, tagged } from '../steps/peers-world.ts';
import { ackWaitMs, PromisedLoad } from '../steps/promised-load.ts';

export interface MemberChange {
  readonly servers: number;
  readonly stream: object;
  /** How many replicas stream and consumer have in the end. */
  readonly replicas: readonly [number, number];
  /** With WHOLE=1, other changes play every third step. Without it, all play every fifth, and five seeds in a row (TIMES=5) play all. */
  readonly playsEachStep?: true;
  /** `leader`: of the stream. */
  begin(client: JsClient, stream: string, leader: string): Promise<unknown>;
}

/** An update of the stream, on three servers. */
export function updated(from: object, to: { num_replicas: number }): MemberChange {
  return {
    servers: 3,
    stream: from,
    replicas: [to.num_replicas, to.num_replicas],
    begin: (client, name) => client.api(`STREAM.UPDATE.${name}`, { name, ...from, ...to }),
  };
}

type Crash = (cluster: SimJsCluster, leaders: SimJsNode[]) => Promise<void>;

/** Each gets the servers that lead the stream or the consumer. */
const crashes: Record<string, Crash> = {
  /** They do not hear that the change goes on, and serve their own clients meanwhile. */
  async 'its leaders are cut off and then killed'(cluster, leaders) {
    for (const node of leaders)
      for (const other of cluster.others(node)) cluster.block(other, node);
    await cluster.sleep(40);
    await Promise.all(leaders.map((node) => node.kill()));
    cluster.heal();
    await cluster.sleep(cluster.platform.random.below(2) * 3000);
  },
  async 'the power fails everywhere, or the other servers are killed'(cluster, leaders) {
    if (cluster.platform.random.chance(0.7)) for (const node of cluster.nodes) node.powerCut();
    else await Promise.all(cluster.others(...leaders).map((node) => node.kill()));
  },
};

const assetsOf = (node: SimJsNode) => [...clusterOf(node.jetstream)!.assets.all()];

const hasFollowed = ({ assignment, replica, leads }: LocalAsset): boolean =>
  isReplicated(assignment.group) ? replica !== undefined : replica === undefined && leads;

function standingOf(cluster: SimJsCluster): string {
  const ofNode = (node: SimJsNode) =>
    assetsOf(node).map(({ assignment, replica, leads }) => {
      const { peers, desired } = assignment.group;
      return [peers, desired?.peers, replica?.group.core.members.peers, leads];
    });
  return JSON.stringify(cluster.nodes.map(ofNode));
}

/** False: the change has ended before that step. */
async function awaitStep(cluster: SimJsCluster, step: number): Promise<boolean> {
  let standing = standingOf(cluster);
  for (let seen = 0, quietMs = 0; seen < step; quietMs++) {
    const isChanging = cluster.nodes.flatMap(assetsOf).some((one) => one.assignment.group.desired);
    if (quietMs > (isChanging ? 30_000 : 50)) return false;
    await cluster.sleep(1);
    const now = standingOf(cluster);
    if (now === standing) continue;
    [standing, quietMs] = [now, 0];
    seen++;
  }
  return true;
}

async function playStep(
  cluster: SimJsCluster,
  { change, crash, step }: { change: MemberChange; crash: Crash; step: number },
): Promise<boolean> {
  const name = `S${step}`;
  const client = cluster.client();
  const { cluster: group } = await addStream(client, name, change.stream);
  await addConsumer(client, name, 'C', { ack_wait: ackWaitMs * 1e6 });
  const load = new PromisedLoad(cluster, name);
  await load.publish(client);
  await change.begin(client, name, group.leader);
  load.start(cluster.nodes, 25);
  const isReached = await awaitStep(cluster, step);
  const leaders = cluster.nodes.filter((node) => assetsOf(node).some(({ leads }) => leads));
  await crash(cluster, leaders);
  await load.stop();
  await cluster.form();
  await settled(cluster, name, change.replicas[0]);
  await settled(cluster, `${name}.C`, change.replicas[1]);
  await cluster.metaLeader();
  // Infos show the end of the change a moment before the last member has left its group.
  await cluster.until('no former group', () => cluster.nodes.flatMap(assetsOf).every(hasFollowed));
  await load.check(cluster.client());
  await cluster.client().api(`STREAM.DELETE.${name}`);
  await cluster.ready();
  if (step % 4 === 0) await compact(cluster);
  return isReached;
}

/** A consumer that has gone on alone does not name its log any more, so a crash may leave that one behind. */
async function assertTidy(cluster: SimJsCluster): Promise<void> {
  for (const node of cluster.nodes) {
    const entries = await cluster.time.drive(folderOf(cluster, node).list());
    assert.deepEqual(
      entries.filter(({ id }) => !id.includes('/_js_/C-')),
      [],
    );
  }
}

async function crashAtEachStep(change: MemberChange, crash: Crash): Promise<void> {
  await eachSeed(1, async (seed) => {
    const cluster = new SimJsCluster({ seed, servers: change.servers, ...tagged });
    // A small disk has a small journal, which is read at each of the many starts.
    const machine = { ...cluster.platform.machine, availableBytes: () => 4 << 20 };
    Object.assign(cluster.platform, { machine });
    await cluster.form();
    await cluster.ready();
    const stride = sampleCount(5, change.playsEachStep ? 1 : 3);
    let step = 1 + (seed % stride);
    try {
      while (await playStep(cluster, { change, crash, step })) step += stride;
    } catch (cause) {
      throw new Error(`step ${step}: ${(cause as Error).message}`, { cause });
    }
    assert.ok(step > 4, `only ${step} steps`);
    await assertTidy(cluster);
  });
}

export function testCrashes(changes: Record<string, MemberChange>): void {
  const axes = { what: Object.keys(changes), how: Object.keys(crashes) };
  for (const { what, how } of sampleCombinations(axes, 12))
    test(`${what}, and at each step ${how}`, () => crashAtEachStep(changes[what]!, crashes[how]!));
}

/** As under the systemd units, which fold the store before they start a server again. */
export function testFoldedCrashes(what: string, change: MemberChange): void {
  const crash: Crash = async (cluster, leaders) => {
    await crashes['its leaders are cut off and then killed']!(cluster, leaders);
    const encryption = { key: '', oldKey: '', cipher: 'chacha' } as const;
    for (const { disk } of cluster.nodes.filter(({ isUp }) => !isUp)) {
      const platform = { ...cluster.platform, disk };
      await cluster.time.drive(
        foldStore({ platform, logger: silentLogger, storeDir: '/data', encryption }),
      );
    }
  };
  test(`${what}, and at each step its leaders are killed and their stores folded`, () =>
    crashAtEachStep(change, crash));
}
