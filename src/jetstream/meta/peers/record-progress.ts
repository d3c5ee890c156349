/** The meta leader's side of a change of peers: a report of the group's leader in, what is to be proposed out. */
import type {
  AssignedGroup,
  Assignment,
  ConsumerAssignment,
  DesiredGroup,
  MetaOp,
  StreamAssignment,
} from '../group/assignment.ts';
import {
  among,
  consumerReplicas,
  holdersOf,
  isSameSet,
  isWithin,
  type Peers,
  union,
  without,
} from '../place/peer-sets.ts';
import { newGroupName, type Planner } from '../place/place-group.ts';
import { aimAt, withGroup } from './desired-group.ts';
import { followStream } from './follow-stream.ts';
import { activePeers, dropSpares, haveArrived, sparesOf } from './old-copies.ts';
import type { ProgressReport } from './progress-report.ts';

export function recordStreamProgress(
  planner: Planner,
  stream: StreamAssignment,
  report: ProgressReport,
): MetaOp[] {
  const { ops, isDone } = followStream(planner, stream);
  // A server keeps the stream for as long as it has one of its consumers.
  const hosts = planner
    .consumersOf(stream)
    .flatMap(({ group, unsupported }) => (unsupported ? [] : activePeers(group)));
  // These are being aimed anew, so their spares may be needed.
  for (const { assignment } of ops) hosts.push(...assignment.group.peers);
  const kept = report.meta_peers && {
    meta_peers: union(report.meta_peers, among(stream.group.peers, hosts)),
  };
  const group =
    advanced(
      planner,
      stream,
      { ...report, ...kept, match: report.match && isDone },
      stream.config.num_replicas,
    ) ?? arrived(planner, stream, report);
  if (group === undefined) return ops;
  const update: MetaOp = { op: 'update', assignment: withGroup(stream, group) };
  return [...dropSpares(planner, stream, group.peers), update, ...ops];
}

/** The group without its mark `tnatsd_from`. Undefined: it has none, or keeps it. */
function arrived(
  planner: Planner,
  stream: StreamAssignment,
  { id, term, members = [] }: ProgressReport,
): AssignedGroup | undefined {
  const { desired } = stream.group;
  if (desired === undefined || id !== desired.id || term !== desired.term) return undefined;
  const { tnatsd_from: from, peers } = desired;
  if (from === undefined || peers.includes(from) || !isWithin(peers, members)) return undefined;
  if (!haveArrived(stream, planner.consumersOf(stream))) return undefined;
  return { ...stream.group, desired: { ...desired, id: planner.newId(), tnatsd_from: undefined } };
}

export function recordConsumerProgress(
  planner: Planner,
  stream: StreamAssignment,
  consumer: ConsumerAssignment,
  report: ProgressReport,
): MetaOp[] {
  if (!isWithin(report.meta_peers ?? [], union(consumer.group.peers, stream.group.peers)))
    return [];
  const group = advanced(
    planner,
    consumer,
    report,
    consumerReplicas(consumer.config, stream.config),
    sparesOf(planner, stream.group, consumer.group, report.meta_peers ?? []),
  );
  return group === undefined ? [] : [{ op: 'assign', assignment: withGroup(consumer, group) }];
}

/** Undefined: the report is out of date, or says nothing new. */
function advanced(
  planner: Planner,
  { kind, group }: Assignment,
  report: ProgressReport,
  replicas: number,
  spares: Peers = [],
): AssignedGroup | undefined {
  const { desired } = group;
  const { id, term, scale_down_peers: staying, meta_peers: peers } = report;
  if (desired === undefined) return id ? undefined : firstAim(planner, group, report, replicas);
  if (id !== desired.id || term < (desired.term ?? 0) || (staying && peers)) return undefined;
  const changed = (change: Partial<DesiredGroup>) => ({
    ...group,
    desired: { ...desired, ...change, id: planner.newId() },
  });
  if (term !== desired.term) return changed({ term });
  if (desired.scale_down) {
    return staying && isWithin(staying, desired.peers)
      ? changed({ scale_down: false, peers: staying })
      : undefined;
  }
  if (peers === undefined) return undefined;
  if (spares.length > 0)
    return desired.tnatsd_spares ? undefined : changed({ members: peers, tnatsd_spares: true });
  if (report.match && isSameSet(peers, desired.peers)) {
    const { store } = group;
    const name = peers.length === 1 ? newGroupName(planner, kind, { peers, store }) : group.name;
    const excluded = peers.length < replicas ? group.excluded : undefined;
    return { name, peers: desired.peers, store, cluster: desired.cluster, excluded };
  }
  const members = among(union(holdersOf(group), report.members ?? []), peers);
  if (isSameSet(peers, group.peers) && isSameSet(members, holdersOf(group))) return undefined;
  return {
    ...changed({
      members,
      tnatsd_spares: undefined,
      removed: without(desired.removed ?? [], peers),
    }),
    peers,
    scale_up: group.scale_up || !isWithin(peers, group.peers),
  };
}

/** For a group whose members are not its peers. Older servers began a move by listing the new peers behind the old. */
function firstAim(
  planner: Planner,
  group: AssignedGroup,
  { term, members }: ProgressReport,
  replicas: number,
): AssignedGroup {
  const { peers } = group;
  const move = peers.length > replicas;
  return aimAt(planner, group, {
    term,
    move,
    peers: peers.slice(-replicas),
    members: among(peers.slice(0, replicas), members ?? peers),
  });
}
