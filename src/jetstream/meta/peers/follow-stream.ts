/** Consumers live on servers of their stream: when that gets others, they go along. */
import type { ConsumerAssignment, MetaOp, StreamAssignment } from '../group/assignment.ts';
import {
  among,
  consumerReplicas,
  holdsConsumersBack,
  isSameSet,
  isWithin,
  keepersFirst,
  type Peers,
  targetPeers,
  union,
  without,
} from '../place/peer-sets.ts';
import { type Planner, presentFirst } from '../place/place-group.ts';
import { aimAt, dropPeers, namedFor, withGroup } from './desired-group.ts';

export interface Following {
  /** To be proposed behind the stream's own change. */
  readonly ops: MetaOp[];
  /** All consumers are where they belong. */
  readonly isDone: boolean;
}

export function followStream(planner: Planner, stream: StreamAssignment): Following {
  const ops: MetaOp[] = [];
  let isDone = true;
  const mustWait = holdsConsumersBack(stream.group) || stream.group.desired?.scale_down === true;
  for (const consumer of planner.consumersOf(stream)) {
    if (consumer.unsupported !== undefined) continue;
    const { group } = consumer;
    const peers = peersFor(planner, stream, consumer);
    const hasLostPeers = !isWithin(group.peers, stream.group.peers);
    const isAimed = !hasLostPeers && isSameSet(peers, targetPeers(group));
    isDone &&= isAimed && group.desired === undefined;
    if (!isAimed && (hasLostPeers || !mustWait))
      ops.push(reassign(planner, stream, consumer, peers));
  }
  return { ops, isDone };
}

/** Where the stream is going. If all those servers were removed from the cluster, it is where the stream still runs. */
export function hostsOf({ members }: Planner, { group }: StreamAssignment): Peers {
  const targets = targetPeers(group);
  const remaining = among(group.peers, members);
  return among(targets, members).length > 0 || remaining.length === 0 ? targets : remaining;
}

/** As many of its own as possible. One that scales down keeps all until its leader has chosen. */
function peersFor(
  planner: Planner,
  stream: StreamAssignment,
  { config, group }: ConsumerAssignment,
): Peers {
  const hosts = hostsOf(planner, stream);
  const kept = among(targetPeers(group), hosts);
  const count = Math.max(
    consumerReplicas(config, stream.config),
    group.desired?.scale_down ? kept.length : 0,
  );
  if (kept.length === count) return kept;
  const best = keepersFirst(presentFirst(planner, hosts), stream.group);
  return union(among(best, kept), best).slice(0, count);
}

function reassign(
  planner: Planner,
  stream: StreamAssignment,
  consumer: ConsumerAssignment,
  peers: Peers,
): MetaOp {
  const { config, group } = consumer;
  const gone = without(group.peers, stream.group.peers);
  if (gone.length === group.peers.length && !config.durable_name) {
    return { op: 'remove', assignment: withGroup(consumer, group) };
  }
  const { cluster } = stream.group.desired ?? stream.group;
  const aim = { peers, cluster, scale_down: group.desired?.scale_down };
  const next = withGroup(
    consumer,
    dropPeers(
      planner,
      consumer.kind,
      aimAt(planner, namedFor(planner, consumer, peers), aim),
      gone,
    ),
  );
  const replicas = consumerReplicas(config, stream.config);
  const isRight = config.num_replicas === 0 || config.num_replicas === replicas;
  return {
    op: 'assign',
    assignment: isRight ? next : { ...next, config: { ...config, num_replicas: replicas } },
  };
}
