/** Whether a cluster has healed: every assignment runs where it should and nowhere else, with a leader and current members. */
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { type Assignment, labelOf } from '../../../src/jetstream/meta/group/assignment.ts';
import type { RaftGroup } from '../../../src/jetstream/replication/driver/raft-group.ts';
import type { SimJsCluster } from '../../replication/harness/sim-js-cluster.ts';
import type { SimJsNode } from '../../replication/harness/sim-js-node.ts';

function membersOf({ nodes }: SimJsCluster) {
  return nodes.flatMap(({ name, jetstream }) =>
    clusterOf(jetstream) ? [{ name, js: clusterOf(jetstream)! }] : [],
  );
}

type Members = ReturnType<typeof membersOf>;

function assignmentsOf(members: Members): Assignment[] {
  return [...(members.find(({ js }) => js.meta.leads)?.js.meta.applied.all() ?? [])];
}

export function leaderlessOf(cluster: SimJsCluster): string | undefined {
  const members = membersOf(cluster);
  if (!members.some(({ js }) => js.meta.leads)) return 'the meta group has no leader';
  const without = assignmentsOf(members).find(
    (one) => !members.some(({ js }) => js.assets.of(one)?.leads),
  );
  return without && `${labelOf(without)} has no leader`;
}

function* healthErrorsOfAsset(members: Members, assignment: Assignment): Generator<string> {
  const { peers, desired } = assignment.group;
  const label = labelOf(assignment);
  if (desired !== undefined) yield `${label} still moves: ${JSON.stringify(assignment.group)}`;
  for (const { name, js } of members) {
    const asset = js.assets.of(assignment);
    const isMember = peers.includes(js.self);
    const problem = isMember && (js.assets.errorOf(assignment) ?? asset?.replica?.error);
    if (problem) yield `${label} on ${name}: ${problem}`;
    if (isMember !== (asset !== undefined))
      yield `${label} ${isMember ? 'is missing' : 'stays'} on ${name}`;
    const voters = asset?.replica?.group.core.members.peers ?? peers;
    if (voters.toSorted().join() !== peers.toSorted().join())
      yield `${label} has other members on ${name} than are assigned`;
  }
}

function* healthErrors(members: Members): Generator<string, undefined> {
  const assignments = assignmentsOf(members);
  for (const assignment of assignments) yield* healthErrorsOfAsset(members, assignment);
  for (const { name, js } of members) {
    for (const group of js.groups.all.values()) {
      const isAssigned =
        group === js.meta.group || assignments.some((one) => one.group.name === group.name);
      const lead = members
        .map((other) => other.js.groups.all.get(group.name))
        .find((one) => one?.leads);
      const isLevel =
        group.isCurrent && !group.core.isInDoubt && group.applied === lead?.core.lastIndex;
      if (!isAssigned) yield `${name} keeps ${describeGroup(group)}`;
      if (!isLevel) yield `${name} is behind in ${describeGroup(group)}`;
    }
  }
}

export function healthErrorOf(cluster: SimJsCluster): string | undefined {
  return leaderlessOf(cluster) ?? healthErrors(membersOf(cluster)).next().value;
}

/** Under load: what keeps this server from being healthy. */
export function lagOf(cluster: SimJsCluster, { name, jetstream }: SimJsNode): string | undefined {
  const { status } = clusterOf(jetstream)!.peers;
  const problems = assignmentsOf(membersOf(cluster))
    .filter(({ group }) => group.peers.includes(clusterOf(jetstream)!.self))
    .flatMap((one) => (status.errorOf(one) ? [`${labelOf(one)}: ${status.errorOf(one)}`] : []));
  const problem = leaderlessOf(cluster) ?? status.metaError?.text ?? problems[0];
  return problem && `${name} has not caught up: ${problem}`;
}

function describeGroup({ name, core, applied, faults: { error = '' }, queue }: RaftGroup): string {
  const marks = (['isInDoubt', 'isJoining', 'isObserver', 'isCatchingUp'] as const).filter(
    (mark) => core[mark],
  );
  const log = `log ${core.baseIndex}..${core.lastIndex}, commit ${core.commitIndex}, applied ${applied}`;
  return `${name}: ${core.role} in term ${core.term} of ${core.members.peers.join()}, ${log} ${marks.join()} ${queue.isWaiting ? 'waits' : ''} ${error}`;
}

/** For who looks into a failure: the last complaints, assignments and groups. */
export function describeGroups(cluster: SimJsCluster): string[] {
  const members = membersOf(cluster);
  const isComplaint = (line: string): boolean =>
    /^\[(WRN|ERR|FTL)/.test(line) && !/route|rid:|password/i.test(line);
  return [
    ...cluster.nodes.flatMap(({ name, log }) =>
      [...new Set(log.filter(isComplaint))].slice(-6).map((line) => `${name} ${line}`),
    ),
    ...assignmentsOf(members).map((one) => `${labelOf(one)}: ${JSON.stringify(one.group)}`),
    ...members.flatMap(({ name, js }) =>
      [...js.groups.all.values()].map((group) => `${name} ${js.self} ${describeGroup(group)}`),
    ),
  ];
}
