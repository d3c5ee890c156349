/**
 * /stopz: would a group lose its majority if this server stopped now? Only a leader knows how far its followers are, and it
 * learns of a lost one late. So each check asks the other servers for their own health, and uses no earlier response.
 */
import { mapConcurrently } from '../../base/concurrently.ts';
import { clusterOf } from '../../jetstream/meta/cluster-of.ts';
import { type Assignment, accountOf } from '../../jetstream/meta/group/assignment.ts';
import type { JetStreamCluster } from '../../jetstream/meta/jetstream-cluster.ts';
import type { ReportedPeer } from '../../jetstream/meta/place/peer.ts';
import { holdersOf, without } from '../../jetstream/meta/place/peer-sets.ts';
import { sleep } from '../../platform/waits.ts';
import type { MonitorContext } from '../context.ts';
import { askDocument, requestSubject } from '../survey/ask-server.ts';
import { inTurns } from '../survey/in-turns.ts';
import { peerName } from '../survey/roll-call.ts';
import { PeerHealth } from './peer-health.ts';
import { type GroupName, type OwnGroup, type StopVerdict, stopVerdict } from './stop-verdict.ts';

type Healths = ReadonlyMap<string, PeerHealth>;

const askedAtOnce = 16;
/** However many requests arrive, the other servers get this pause between two checks. */
const restMs = 250;
const silent = new PeerHealth(undefined);

export class StopCheck {
  private readonly context: MonitorContext;
  private running: Promise<StopVerdict> | undefined;
  private dueMs = 0;

  constructor(context: MonitorContext) {
    this.context = context;
  }

  /** Requests that arrive during a check share it. */
  verdict(): Promise<StopVerdict> {
    return (this.running ??= this.check().finally(() => {
      this.running = undefined;
      this.dueMs = this.context.clock.monotonicMs() + restMs;
    }));
  }

  private async check(): Promise<StopVerdict> {
    const { context } = this;
    const server = context.info().server_name;
    const cluster = clusterOf(context.jetstream?.());
    if (cluster === undefined) return stopVerdict(server, []);
    await sleep(context.timers, Math.max(0, this.dueMs - context.clock.monotonicMs()));
    const healths = await this.askPeers(cluster);
    const groups = metaGroup(cluster, healths);
    await inTurns(context.scheduler, cluster.meta.applied.all(), (assignment) => {
      groups.push(...assetGroup(cluster, assignment, healths));
    });
    return stopVerdict(server, groups);
  }

  private async askPeers({ meta, peers, self }: JetStreamCluster): Promise<Healths> {
    const healths = new Map<string, PeerHealth>();
    const others = without(meta.group.core.members.peers, [self]);
    await mapConcurrently(others, askedAtOnce, async (peer) => {
      const id = (peers.table.get(peer) as ReportedPeer | undefined)?.serverId;
      if (id === undefined) return;
      const subject = requestSubject(id, 'HEALTHZ');
      const healthz = await askDocument(this.context, subject, { details: true });
      healths.set(peer, new PeerHealth(healthz));
    });
    return healths;
  }
}

/** Empty if this server is not a member. */
function metaGroup(cluster: JetStreamCluster, healths: Healths): OwnGroup[] {
  const { members, quorum } = cluster.meta.group.core;
  if (!members.peers.includes(cluster.self)) return [];
  const name: GroupName = { kind: 'meta' };
  const others = without(members.peers, [cluster.self]).map((peer) => ({
    server: serverName(cluster, peer),
    error: (healths.get(peer) ?? silent).errorOf(name),
  }));
  return [{ name, quorum, others }];
}

/** Empty if this server is not a member. While a group is scaled or moved, its log knows the members best. */
function assetGroup(cluster: JetStreamCluster, one: Assignment, healths: Healths): OwnGroup[] {
  const holders = holdersOf(one.group);
  const members = cluster.assets.of(one)?.replica?.group.core.members;
  const isGathered = members !== undefined && members.peers.length >= members.size;
  const peers = isGathered ? members.peers : holders;
  if (!peers.includes(cluster.self)) return [];
  const name = groupName(one);
  const others = without(peers, [cluster.self]).map((peer) => ({
    server: serverName(cluster, peer),
    // A server is healthy while it still waits for the data of a new replica.
    error:
      (healths.get(peer) ?? silent).errorOf(name) ??
      (holders.includes(peer) ? undefined : 'its replica is still being created'),
  }));
  return [{ name, quorum: Math.floor(peers.length / 2) + 1, others }];
}

function groupName(one: Assignment): GroupName {
  const account = accountOf(one);
  return one.kind === 'stream'
    ? { kind: 'stream', account, stream: one.stream }
    : { kind: 'consumer', account, stream: one.stream, consumer: one.name };
}

const serverName = (cluster: JetStreamCluster, peer: string): string =>
  peerName(cluster.peers.table.nameOf(peer), peer);
