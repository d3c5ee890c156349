/**
 * Failures that have cost nats-server data, J1 to J6 after Jepsen's analysis of 2.12.1, and their relatives, as trials.
 * Beside all checkers each asserts what is special to it.
 */
import assert from 'node:assert/strict';
import type { SimJsNode } from '../../replication/harness/sim-js-node.ts';
import { playAbsence } from './absence.ts';
import { type damageable, flipBit } from './damage.ts';
import { nextPromise } from './faults.ts';
import { copiesOf } from './replicas.ts';
import { Trial, type TrialResult, type TrialSetup } from './trial.ts';

export type Script = (seed: number) => Promise<TrialResult>;

export const script =
  (setup: Partial<TrialSetup>, play: (trial: Trial) => Promise<void>): Script =>
  (seed) =>
    Trial.play({ workloads: ['log'], cluster: 'pool_size: 1', ...setup, seed }, play);

/** The leader of LOG, and then its followers. */
async function rolesOf({ cluster }: Trial): Promise<[SimJsNode, SimJsNode, SimJsNode]> {
  const leader = await cluster.leaderOf('LOG');
  const [one, other] = copiesOf(cluster, 'LOG').filter(({ node }) => node !== leader);
  return [leader, one!.node, other!.node];
}

async function workUntilPromise(trial: Trial): Promise<void> {
  await trial.work(3);
  trial.burst();
  await nextPromise(trial);
}

const allEnd =
  (how: 'kill' | 'powerCut') =>
  async (trial: Trial): Promise<void> => {
    for (let i = 0; i < 2; i++) {
      await trial.settle();
      await workUntilPromise(trial);
      await Promise.all(trial.cluster.nodes.map(async (node) => node[how]()));
    }
  };

/** The leader has had its quorum with one follower. That one suffers, and is left with the one that knows nothing. */
function witnessSuffers(harm: (witness: SimJsNode) => void | Promise<void>) {
  return async (trial: Trial): Promise<SimJsNode> => {
    const { cluster } = trial;
    await trial.work(6);
    const [leader, witness, ignorant] = await rolesOf(trial);
    await ignorant.stop();
    await cluster.sleep(1000);
    await workUntilPromise(trial);
    cluster.partition(leader);
    leader.pause();
    await harm(witness);
    await cluster.startAll();
    await cluster.sleep(20_000);
    await trial.work(3);
    await trial.settle();
    return witness;
  };
}

function damaged(kind: keyof typeof damageable, told: RegExp): Script {
  return script({}, async (trial) => {
    const { cluster, users } = trial;
    const witness = await witnessSuffers(async (node) => {
      // A stop leaves a snapshot and no log. A start moves the log from the journal to its files.
      if (kind.endsWith('log'))
        for (const step of ['kill', 'start', 'kill'] as const) await node[step]();
      else await node.stop();
      trial.tell(`flip ${flipBit(node, kind) ?? assert.fail(`there is no ${kind}`)}`);
    })(trial);
    if (trial.hasFailed) return;
    assert.match(witness.log.filter((line) => /repair|damage/.test(line)).join('\n'), told);
    if ((await cluster.leaderOf('LOG')) === witness) return;
    await users.client.api('STREAM.LEADER.STEPDOWN.LOG', {
      placement: { preferred: witness.name },
    });
    assert.equal((await cluster.leaderOf('LOG')).name, witness.name);
  });
}

async function membersChange(trial: Trial): Promise<void> {
  const { cluster } = trial;
  await trial.work(4);
  const [leader, one, other] = await rolesOf(trial);
  const admin = cluster.client(cluster.others(leader, one, other)[0]);
  cluster.partition(leader);
  await one.kill();
  await cluster.metaLeader();
  for (const { name } of [one, other, leader]) {
    trial.tell(JSON.stringify(await admin.tryApi('STREAM.PEER.REMOVE.LOG', { peer: name })));
    await trial.work(2);
  }
  await cluster.sleep(20_000);
  await trial.work(4);
}

async function serverGoes(trial: Trial): Promise<void> {
  const { cluster } = trial;
  const [leader] = await rolesOf(trial);
  await workUntilPromise(trial);
  await leader.wipe();
  trial.retired.add(leader);
  await cluster
    .client(await cluster.metaLeader(), 'SYS')
    .api('SERVER.REMOVE', { peer: leader.name });
  await trial.work(4);
  await trial.settle();
  assert.equal(copiesOf(cluster, 'LOG').length, 3);
}

/** Without the meta group's state it does not know that its stream has peers. */
async function restartsBeforeRepair(trial: Trial): Promise<void> {
  const { cluster } = trial;
  await trial.work(8);
  const [, node] = await rolesOf(trial);
  await node.stop();
  cluster.partition(node);
  for (const kind of ['block', 'meta snapshot'] as const) trial.tell(`flip ${flipBit(node, kind)}`);
  await node.start();
  await cluster.sleep(2000);
  await node.stop();
}

async function worksWhileDamaged(trial: Trial): Promise<void> {
  await trial.work(8);
  const [, node] = await rolesOf(trial);
  await node.stop();
  await trial.cluster.sleep(1000);
  trial.tell(`flip ${flipBit(node, 'block')}`);
  await node.start();
  await trial.work(15);
}

async function changesWhileLagging(trial: Trial): Promise<void> {
  const { cluster } = trial;
  const [node] = cluster.others(await cluster.leaderOf('CHANGED'), await cluster.metaLeader());
  const client = cluster.client(cluster.others(node!)[0]);
  const { config } = await client.api('STREAM.INFO.CHANGED');
  node!.pause();
  await trial.work(10);
  await client.api('STREAM.UPDATE.CHANGED', { ...config, max_msgs: 1000 });
  for (let i = 0; i < 30; i++) await client.store('CHANGED.x');
  await client.api('STREAM.UPDATE.CHANGED', {
    ...config,
    max_msgs: 1000,
    subject_transform: { dest: 'later.>' },
  });
  await trial.settle();
  await trial.awaitChecks();
}

const groupRepaired = /Raft group [SC]-.* damaged .* repaired from its peers/;
const metaRepaired = /Raft group _meta_ .* damaged .* repaired from its peers/;

export const scripts = {
  'J1: no stream is forgotten when all servers are killed': script(
    { workloads: ['assets'], snapshotEntries: 3 },
    allEnd('kill'),
  ),
  'J2: a flipped bit in a block is repaired from peers': damaged(
    'block',
    /LOG' was repaired from its peers/,
  ),
  'J3: a flipped bit in the snapshot of the meta group deletes nothing': damaged(
    'meta snapshot',
    metaRepaired,
  ),
  'J4: nothing acknowledged is lost when the power of all servers is cut': script(
    {},
    allEnd('powerCut'),
  ),
  'J5: a power cut and a pause do not split the brain': script({}, async (trial) => {
    await witnessSuffers((node) => node.powerCut())(trial);
  }),
  'J6: members are removed during a kill and a partition, and nothing is lost': script(
    { servers: 5 },
    membersChange,
  ),
  'a lost disk elects nobody, and is filled again': script(
    { snapshotEntries: 5 },
    async (trial) => {
      await witnessSuffers((node) => node.wipe())(trial);
    },
  ),
  'a flipped bit in a log is repaired from peers': damaged('log', groupRepaired),
  'a flipped bit in the log of the meta group is repaired from peers': damaged(
    'meta log',
    metaRepaired,
  ),
  'a flipped bit in a snapshot is repaired from peers': damaged('snapshot', groupRepaired),
  'damage is not forgotten by a restart before its repair': script({}, restartsBeforeRepair),
  'a member goes on when a snapshot is due while it is damaged': script(
    { snapshotEntries: 3 },
    worksWhileDamaged,
  ),
  'a server that was away for a minute catches up, though each read takes its time': script(
    { costs: { readMs: 5, syncMs: 2, turnMs: 0.2 } },
    async (trial) => {
      const node = (await rolesOf(trial))[1];
      await playAbsence(trial, { node, how: 'stop', awayMs: 40_000, messages: 800 });
    },
  ),
  'a stream is changed while a replica lags, and all replicas are equal': script(
    { workloads: ['reconfigured'] },
    changesWhileLagging,
  ),
  'another server takes the place of one that is lost and removed': script(
    { servers: 4 },
    serverGoes,
  ),
} as const;
