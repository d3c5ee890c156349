/**
 * A group never jumps to other servers. The meta leader writes down where it shall end (`desired`), the group's leader
 * takes it there step by step (next-step.ts), and the meta leader records each step (record-progress.ts).
 */
import type { AssignedGroup, Assignment, DesiredGroup } from '../group/assignment.ts';
import { isReplicated } from '../group/assignment.ts';
import { holdersOf, type Peers, union, without } from '../place/peer-sets.ts';
import { newGroupName, type Planner, presentFirst } from '../place/place-group.ts';

export type ChangingGroup = AssignedGroup & { readonly desired: DesiredGroup };

/** A new aim. What is known of an earlier one stays: who has the data, who was removed, and where it all began. */
export function aimAt(
  planner: Planner,
  group: AssignedGroup,
  aim: Partial<DesiredGroup> & { peers: Peers },
): ChangingGroup {
  const { desired: before } = group;
  const preferred =
    group.peers.length === 1 ? group.peers[0] : aim.peers.find((id) => id === group.preferred);
  const desired: DesiredGroup = {
    created: before?.created ?? planner.now(),
    id: planner.newId(),
    term: before?.term,
    cluster: before?.cluster ?? group.cluster,
    preferred,
    move: before?.move,
    // Also who is wanted back: until it runs the group again, the others may have to elect without it.
    removed: before?.removed,
    members: holdersOf(group),
    origin: before?.origin,
    ...aim,
  };
  return { ...group, desired };
}

/** What runs alone has no log yet, and gets a name that tells its new size. */
export function namedFor(
  planner: Planner,
  { kind, group }: Assignment,
  peers: Peers,
): AssignedGroup {
  return isReplicated(group)
    ? group
    : { ...group, name: newGroupName(planner, kind, { ...group, peers }) };
}

/**
 * Takes peers out at once, with whatever they have. If nobody is left, the group starts empty on its desired peers. If only
 * learners are left, they cannot elect a leader, so one of them starts a new group with what it has received.
 */
export function dropPeers(
  planner: Planner,
  kind: Assignment['kind'],
  group: ChangingGroup,
  gone: Peers,
): ChangingGroup {
  const { desired } = group;
  const left = without(group.peers, gone);
  const members = without(holdersOf(group), gone);
  const continues = members.length > 0;
  const hasOnlyLearners = !continues && left.length > 0;
  const kept = hasOnlyLearners ? presentFirst(planner, left).slice(0, 1) : left;
  const peers = kept.length > 0 ? kept : desired.peers;
  const unlessGone = (id: string | undefined) => (id && gone.includes(id) ? undefined : id);
  return {
    ...group,
    name: hasOnlyLearners
      ? newGroupName(planner, kind, { ...group, peers: desired.peers })
      : group.name,
    peers,
    preferred: unlessGone(group.preferred),
    scale_up: continues && group.scale_up,
    desired: {
      ...desired,
      // A group that begins anew counts its terms anew.
      term: continues ? desired.term : undefined,
      preferred: unlessGone(desired.preferred),
      removed: union(desired.removed ?? [], gone),
      members: continues ? members : peers,
    },
  };
}

/** A change that no client waits for. */
export function withGroup<T extends Assignment>(assignment: T, group: AssignedGroup): T {
  return {
    ...assignment,
    group,
    subject: undefined,
    reply: undefined,
    restore_state: undefined,
    state: undefined,
  };
}
