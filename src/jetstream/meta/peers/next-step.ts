/**
 * The group leader's side of a change of peers. Pure: how things stand in, the one next step out.
 *
 * A group first grows by all its new peers and then shrinks by the old ones, one member at a time. An old one goes
 * only when a majority of those that stay has everything, and the leader goes last, by handing over.
 */

import type { PeerId } from '../../../raft/words.ts';
import type { AssignedGroup, DesiredGroup } from '../group/assignment.ts';
import { majorityOf } from '../majority.ts';
import {
  among,
  holdersOf,
  isSameSet,
  isWithin,
  type Peers,
  union,
  without,
} from '../place/peer-sets.ts';
import type { Progress } from './progress-report.ts';

export interface Standing {
  readonly self: PeerId;
  readonly term: number;
  readonly group: AssignedGroup;
  readonly replicas: number;
  /** Of the Raft group. */
  readonly members: Peers;
  readonly canChangeMembers: boolean;
  /** The log alone would not give a new member everything. */
  readonly needsSnapshot: boolean;
  /** Members of the meta group. */
  readonly servers: Peers;
  /** Where it can be: a consumer where its stream is. */
  readonly hosts: Peers;
  /** Of a stream: for each server with consumers the name of one. */
  readonly consumers: ReadonlyMap<PeerId, string>;
  /** Heard a moment ago. */
  readonly live: Peers;
  /** Live, and it has the log. */
  readonly caughtUp: Peers;
  /** Members that are caught up, and have the stream's messages. */
  readonly complete: Peers;
  /** A desired peer is fetching messages, and getting on with it. */
  readonly isFetching: boolean;
  /** Live followers from which a backup is being read. */
  readonly withBackup: Peers;
  /** The server to which one replica moves. It must have everything before a member goes, and succeeds a leader that goes. */
  readonly heir: PeerId | undefined;
  /** The old server of a stream with one replica, while it has to stay a member (old-copies.ts). */
  readonly keeper: PeerId | undefined;
  /** Of a stream with a keeper: its new server has its consumers. */
  readonly hasConsumersThere: boolean;
  nameOf(peer: PeerId): string;
}

/** As `cluster.desired.status` of an info has it. */
export interface ChangeStatus {
  readonly description: string;
  readonly type: 'meta' | 'membership' | 'snapshot' | 'catchup' | 'quorum' | 'blocked';
}

export type Step = ChangeStatus &
  (
    | { readonly act: 'wait' | 'snapshot' | 'heartbeat' }
    | { readonly act: 'report'; readonly progress: Progress }
    | { readonly act: 'add' | 'remove' | 'handOver'; readonly peer: PeerId }
  );

const report = (description: string, progress: Progress = {}): Step => ({
  act: 'report',
  type: 'meta',
  description,
  progress,
});
const wait = (
  type: Step['type'],
  what: string,
  act: 'wait' | 'snapshot' | 'heartbeat' = 'wait',
): Step => ({ act, type, description: `waiting ${what}` });

function change(
  now: Standing,
  act: 'add' | 'remove' | 'handOver',
  peer: PeerId,
  what: string,
): Step {
  return {
    act,
    peer,
    type: 'membership',
    description: `${what} ${now.nameOf(peer) || `with id ${peer}`}`,
  };
}

export function nextStep(now: Standing): Step {
  const { desired, peers } = now.group;
  if (desired === undefined)
    return report('requesting desired state from meta leader', { members: now.members });
  if (desired.term !== now.term) return report('recording leadership term with meta leader');
  if (now.needsSnapshot) return wait('snapshot', 'to install snapshot', 'snapshot');
  if (!now.canChangeMembers) return wait('membership', 'for membership change to commit');
  return (
    removeEvicted(now) ??
    removeSilentHeir(now) ??
    awaitReplacement(now, desired) ??
    addLearner(now, desired) ??
    notifyMetaLeader(now, desired) ??
    keepOldMember(now, desired) ??
    shrink(now, desired) ??
    report('waiting for peer set to settle', {
      meta_peers: now.members.toSorted(),
      members: now.complete,
      match: isSameSet(peers, now.members),
    })
  );
}

function bestFirst({ self, complete, caughtUp, live, members }: Standing, peers: Peers): Peers {
  return among(union([self, ...complete, ...caughtUp, ...live, ...members], peers), peers);
}

/** Members that do not run it any more, whatever they had. */
function removeEvicted(now: Standing): Step | undefined {
  const evicted = without(now.members, among(now.group.peers, now.servers));
  const peer = bestFirst(now, evicted).at(-1);
  if (peer === undefined) return undefined;
  if (peer !== now.self) return change(now, 'remove', peer, 'removing evicted peer');
  const [successor] = without(now.complete, evicted);
  return successor === undefined
    ? undefined
    : change(now, 'handOver', successor, 'stepping down to');
}

/**
 * A stream with one replica has two members while it moves, and needs both to commit. If the new one falls silent, it becomes a
 * learner again, before the leader steps down for lack of a majority.
 */
function removeSilentHeir(now: Standing): Step | undefined {
  const { heir, members, live, replicas } = now;
  if (heir === undefined || !members.includes(heir) || live.includes(heir)) return undefined;
  // On the way back the heir is the old server, which the meta leader may let go on alone (restart-change.ts).
  if (heir === now.keeper || !holdersOf(now.group).includes(now.self)) return undefined;
  const present = among(members, live).length;
  const isInTheWay =
    present < majorityOf(members.length) && present >= majorityOf(members.length - 1);
  return isInTheWay && members.length > replicas
    ? change(now, 'remove', heir, 'removing unresponsive peer')
    : undefined;
}

/** The meta leader keeps removed servers as desired peers if it finds no others. */
function awaitReplacement({ servers }: Standing, desired: DesiredGroup): Step | undefined {
  if (among(desired.peers, servers).length > 0) return undefined;
  return wait('blocked', 'for a server to replace the removed peers');
}

function addLearner(now: Standing, desired: DesiredGroup): Step | undefined {
  const wanted = among(union(desired.peers, [...now.consumers.keys()]), now.servers);
  const learners = without(among(now.group.peers, wanted), now.members);
  const [peer] = bestFirst(now, learners);
  if (peer === undefined) return undefined;
  if (!now.caughtUp.includes(peer)) {
    const isAwaited = peer === now.heir && (peer === desired.tnatsd_to || desired.peers.length > 1);
    if (isAwaited || now.live.includes(peer))
      return wait('catchup', 'for peer to catch up before adding it', 'heartbeat');
    const canDoWithout = among(now.members, now.live).length >= majorityOf(now.members.length + 1);
    // One that is asked to shrink need not wait for who is not there.
    if (!canDoWithout)
      return desired.scale_down ? undefined : wait('quorum', 'for quorum to add peer', 'heartbeat');
  }
  return change(now, 'add', peer, 'adding peer');
}

function notifyMetaLeader(now: Standing, desired: DesiredGroup): Step | undefined {
  const { group, complete: members } = now;
  if (desired.scale_down) {
    const staying = bestFirst(now, desired.peers).slice(0, now.replicas);
    return report('selecting peers to scale down to', { scale_down_peers: staying });
  }
  if (!isWithin(desired.peers, group.peers)) {
    const peers = union(group.peers, among(desired.peers, now.hosts));
    if (peers.length === group.peers.length) return wait('blocked', 'for stream to migrate first');
    return report('expanding assignment with desired peers', { meta_peers: peers, members });
  }
  if (isWithin(members, holdersOf(group))) return undefined;
  return report('reporting membership to meta leader', {
    meta_peers: group.peers.toSorted(),
    members,
  });
}

/** Only the new server says that all has arrived, as the stream's leader. So a move does not end on a server that has just died. */
function keepOldMember(now: Standing, desired: DesiredGroup): Step | undefined {
  const { keeper, heir, members, complete } = now;
  if (keeper === undefined || heir === undefined || desired.peers.includes(keeper))
    return undefined;
  if (!complete.includes(heir)) return wait('catchup', 'for desired peers to catch up');
  if (!now.hasConsumersThere)
    return { ...report('waiting for all consumers to migrate'), type: 'blocked' };
  if (now.self !== heir) return change(now, 'handOver', heir, 'stepping down to');
  return report('reporting arrival to meta leader', {
    meta_peers: members.toSorted(),
    members: complete,
  });
}

function shrink(now: Standing, desired: DesiredGroup): Step | undefined {
  const { members, self } = now;
  const ready = among(now.complete, desired.peers);
  const isEarly = ready.length < majorityOf(desired.peers.length) || now.isFetching;
  const catchingUp = wait('catchup', 'for desired peers to catch up');
  const peer = bestFirst(now, without(members, desired.peers)).at(-1);
  // Once `desired` is gone every peer counts as a copy.
  if (peer === undefined) return isEarly ? catchingUp : undefined;
  if (!isSameSet(members, now.group.peers)) return undefined;
  for (const [host, name] of now.consumers) {
    // Each report has the meta leader look at the consumers.
    if (!desired.peers.includes(host))
      return { ...report(`waiting for consumer '${name}' to migrate`), type: 'blocked' };
  }
  const heir = desired.peers.find((id) => id === now.heir);
  if (isEarly || (heir !== undefined && !ready.includes(heir))) return catchingUp;
  if (now.withBackup.includes(peer)) return wait('blocked', 'for a backup to finish');
  const rest = without(members, [peer]);
  if (among(rest, now.caughtUp).length < majorityOf(rest.length))
    return wait('quorum', 'for quorum to remove peer');
  return desired.peers.includes(self)
    ? change(now, 'remove', peer, 'removing peer')
    : change(now, 'handOver', heir ?? ready[0]!, 'stepping down to');
}
