/**
 * The meta leader's side of a change of peers that its group cannot finish. Pure: a member's request in, what is to be proposed out.
 *
 * The change begins again from one server, in a Raft group with a new name. That server applies all of its former log, and the
 * others delete their copies. So nobody else may have anything that was confirmed.
 */
import { parseObject, textOf } from '../../../base/foreign-json.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { Assignment, MetaOp, StreamAssignment } from '../group/assignment.ts';
import { holdersOf, isSameSet, isSingle, without } from '../place/peer-sets.ts';
import { newGroupName, type Planner } from '../place/place-group.ts';
import { withGroup } from './desired-group.ts';
import { isPresent } from './replace-peers.ts';

/** Takes a `RestartRequest` as JSON. The empty response says that the outcome is committed. */
export const restartSubject = '$JSC.TNATSD.RESTART';

export interface RestartRequest {
  readonly account: string;
  readonly stream: string;
  readonly consumer: string | undefined;
  /** The name of the Raft group, so that a request counts only once. */
  readonly group: string;
  readonly peer: PeerId;
  /**
   * `stalled`: the peer has a sound copy, and its group commits nothing. `forgotten`: its copy was in memory, and it has restarted.
   * `removed`: it has the only copy, but was removed from the group by a server that has since lost its own.
   */
  readonly reason: 'stalled' | 'forgotten' | 'removed';
}

export function decodeRestartRequest(payload: Buffer): RestartRequest | undefined {
  const { account, stream, consumer, group, peer, reason } = parseObject(payload.toString()) ?? {};
  if (reason !== 'stalled' && reason !== 'forgotten' && reason !== 'removed') return undefined;
  return {
    account: textOf(account),
    stream: textOf(stream),
    consumer: consumer === undefined ? undefined : textOf(consumer),
    group: textOf(group),
    peer: textOf(peer),
    reason,
  };
}

/** `asset` is the stream or one of its consumers. */
export function restartChange(
  planner: Planner,
  stream: StreamAssignment,
  asset: Assignment,
  { peer, reason, group: name }: RestartRequest,
): MetaOp[] {
  const { group } = asset;
  const { desired } = group;
  if (desired === undefined || group.name !== name || !holdersOf(group).includes(peer)) return [];
  if (reason === 'stalled')
    return mayGoOnAlone(planner, stream, asset, peer) ? restartFrom(planner, asset, peer) : [];
  if (group.store !== 'memory') return [];
  const members = without(holdersOf(group), [peer]);
  if (members.length === 0) return restartFrom(planner, asset, peer);
  if (reason === 'removed') return [];
  // Its terms were in memory too.
  const rest = {
    ...desired,
    id: planner.newId(),
    term: undefined,
    members,
    tnatsd_from: undefined,
  };
  return [{ op: 'assign', assignment: withGroup(asset, { ...group, desired: rest }) }];
}

function mayGoOnAlone(
  planner: Planner,
  stream: StreamAssignment,
  { group }: Assignment,
  peer: PeerId,
): boolean {
  // No member of a pair is removed before the other is known as a holder.
  const hasAll = stream.group.desired?.tnatsd_from === peer || isSameSet(holdersOf(group), [peer]);
  const others = without(group.peers, [peer]);
  return hasAll && isSingle(group) && others.length === 1 && !isPresent(planner, others[0]!);
}

/** Consumers come first, because they must not be where their stream is not. */
function restartFrom(planner: Planner, asset: Assignment, peer: PeerId): MetaOp[] {
  const consumers = asset.kind === 'stream' ? planner.consumersOf(asset) : [];
  const shared = consumers.filter(
    ({ group: { peers }, unsupported }) =>
      unsupported === undefined && peers.length > 1 && peers.includes(peer),
  );
  return [...shared, asset].map((one) => ({ op: 'assign', assignment: alone(planner, one, peer) }));
}

function alone(planner: Planner, asset: Assignment, peer: PeerId): Assignment {
  const { store, cluster, excluded, desired } = asset.group;
  const peers = [peer];
  return withGroup(asset, {
    name: newGroupName(planner, asset.kind, { peers: desired?.peers ?? peers, store }),
    peers,
    store,
    cluster,
    excluded,
    desired: desired && {
      ...desired,
      id: planner.newId(),
      term: undefined,
      preferred: peer,
      removed: undefined,
      tnatsd_spares: undefined,
      members: peers,
    },
  });
}
