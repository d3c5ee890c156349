/**
 * /stopz: would a group lose its majority if this server stopped now? Another member counts if the leader says that it confirms
 * entries, and its server says that it is healthy and can write. Each check asks anew, and uses no earlier response.
 *
 * The check of a machine asks the same for all servers that have this server's value of `unique_tag`.
 */
import { nameHash } from '../../base/name-hash.ts';
import { clusterOf } from '../../jetstream/meta/cluster-of.ts';
import { type Assignment, accountOf } from '../../jetstream/meta/group/assignment.ts';
import type { JetStreamCluster } from '../../jetstream/meta/jetstream-cluster.ts';
import {
  among,
  holdersOf,
  type Peers,
  union,
  without,
} from '../../jetstream/meta/place/peer-sets.ts';
import type { Options } from '../../options/types.ts';
import { sleep } from '../../platform/waits.ts';
import type { MonitorContext } from '../context.ts';
import { inTurns } from '../survey/in-turns.ts';
import { peerName } from '../survey/roll-call.ts';
import { Confirmations } from './confirmations.ts';
import { PeerInquiry } from './peer-inquiry.ts';
import { permitError, permitsOf } from './stop-permits.ts';
import { type GroupName, type OwnGroup, type StopVerdict, stopVerdict } from './stop-verdict.ts';

/** A group with a member that would stop. */
interface Membership {
  readonly name: GroupName;
  readonly quorum: number;
  readonly peers: readonly string[];
  /** The peers that have the data. A server is healthy while it still waits for the data of a new replica. */
  readonly holders: readonly string[];
  /** Undefined if the configuration is not supported, so that the group does not run. */
  readonly confirmations: Confirmations | undefined;
}

/** What a check has found out, from which verdicts can be made. */
interface Survey {
  readonly cluster: JetStreamCluster;
  readonly inquiry: PeerInquiry;
  readonly stopping: Peers;
  /** Only in the check of a machine: the servers that may be on it too, because their tags are not known. */
  readonly unheard: Peers;
  readonly memberships: readonly Membership[];
  /** The names of the servers that were about to become members of the meta group, which changes its majority. */
  readonly joining: readonly string[];
}

/** However many requests arrive, the other servers get this pause between two checks. */
const restMs = 250;
/** How often a claim asks the other servers, while it waits for one of them to withdraw its own. */
const claimRoundsMax = 4;
/** A server that has had a route for this long, and is not a member of the meta group, is not expected to become one. */
const joiningMsMax = 15_000;

export class StopCheck {
  private readonly context: MonitorContext;
  private readonly isOfMachine: boolean;
  private surveying: Promise<Survey> | undefined;
  private checking: Promise<StopVerdict> | undefined;
  private claiming: Promise<StopVerdict> | undefined;
  private dueMs = 0;

  constructor(context: MonitorContext, isOfMachine = false) {
    this.context = context;
    this.isOfMachine = isOfMachine;
  }

  /** Requests that arrive during a check share it. */
  verdict(): Promise<StopVerdict> {
    return (this.checking ??= this.check(false).finally(() => (this.checking = undefined)));
  }

  /** The same, but after a safe verdict the checks of other servers count this one as stopped. */
  permit(): Promise<StopVerdict> {
    return (this.claiming ??= this.check(true).finally(() => (this.claiming = undefined)));
  }

  private async check(takesPermit: boolean): Promise<StopVerdict> {
    const restart_errors = (await this.context.restartErrors?.()) ?? [];
    if (restart_errors.length === 0) return this.checkGroups(takesPermit);
    return { ...(await this.checkGroups(false)), safe: false, restart_errors };
  }

  private async checkGroups(takesPermit: boolean): Promise<StopVerdict> {
    const { context } = this;
    const cluster = clusterOf(context.jetstream?.());
    const server = context.info().server_name;
    if (cluster === undefined) return this.verdictOf([], [server]);
    if (this.isOfMachine && !cluster.meta.hasCaughtUp) {
      const error = 'it has not caught up, so it does not know the groups of its machine';
      return this.refusal([server], error);
    }
    const survey = await (this.surveying ??= this.survey(cluster).finally(() => {
      this.surveying = undefined;
      this.dueMs = context.clock.monotonicMs() + restMs;
    }));
    if (survey.joining.length > 0) return this.refusal(survey.joining, 'it is joining the cluster');
    const verdict = await this.decide(survey, () => false);
    return takesPermit && verdict.safe ? this.claim(survey) : verdict;
  }

  private async survey(cluster: JetStreamCluster): Promise<Survey> {
    const { context } = this;
    await sleep(context.timers, Math.max(0, this.dueMs - context.clock.monotonicMs()));
    const inquiry = new PeerInquiry(context, cluster);
    const suspects = this.isOfMachine
      ? union(machinePeers(cluster), unheardPeers(cluster))
      : [cluster.self];
    const { peers: members } = cluster.meta.group.core.members;
    const memberships = metaMembership(cluster, suspects);
    await inTurns(context.scheduler, cluster.meta.applied.all(), (assignment) => {
      memberships.push(...assetMembership(cluster, assignment, suspects));
    });
    await inquiry.askLeaders(memberships.flatMap(({ confirmations }) => confirmations ?? []));
    // This comes last, so that it notices a server that has begun to stop meanwhile.
    await inquiry.askServers();
    // A server that was first heard during the check has told its machine by now.
    const stopping = this.isOfMachine ? among(suspects, machinePeers(cluster)) : suspects;
    const unheard = this.isOfMachine ? among(suspects, unheardPeers(cluster)) : [];
    const affected = memberships.filter(({ peers }) => isAffected(peers, stopping, unheard));
    const joining = joiningServers(context, cluster, members);
    return { cluster, inquiry, stopping, unheard, memberships: affected, joining };
  }

  /** Of two claims that exclude each other, that of the server with the lower id stays, and waits until the other one is withdrawn. */
  private async claim(survey: Survey): Promise<StopVerdict> {
    const { cluster, inquiry, stopping, unheard } = survey;
    const claim = permitsOf(this.context).claim(union(stopping, unheard));
    try {
      for (let round = 1; ; round++) {
        await inquiry.askServers();
        const verdict = await this.decide(survey, () => true);
        if (verdict.safe) claim.grant();
        if (verdict.safe || round === claimRoundsMax) return verdict;
        if (!(await this.decide(survey, (holder) => holder < cluster.self)).safe) return verdict;
        await sleep(this.context.timers, restMs);
      }
    } finally {
      claim.end();
    }
  }

  /** Servers with a permit count as stopped. `countsClaimOf` says the same of those that only claim one. */
  private async decide(
    { cluster, inquiry, stopping, unheard, memberships }: Survey,
    countsClaimOf: (holder: string) => boolean,
  ): Promise<StopVerdict> {
    const leaving = new Map(unheard.map((peer) => [peer, 'it may be on this machine']));
    for (const [holder, permit] of inquiry.permits()) {
      if (permit.left_ms === 0 && !countsClaimOf(holder)) continue;
      for (const peer of permit.peers) leaving.set(peer, permitError(permit));
    }
    const groups: OwnGroup[] = [];
    await inTurns(this.context.scheduler, memberships, (one) => {
      if (!isDeleted(cluster, one.name))
        groups.push(ownGroup(cluster, one, inquiry, stopping, leaving));
    });
    return this.verdictOf(
      groups,
      stopping.map((peer) => serverName(cluster, peer)),
    );
  }

  /** The verdict when these servers keep the check from knowing the meta group. */
  private refusal(servers: readonly string[], error: string): StopVerdict {
    const others = servers.map((server) => ({ server, error }));
    const meta: OwnGroup = { name: { kind: 'meta' }, quorum: 1, others };
    return this.verdictOf([meta], [this.context.info().server_name]);
  }

  private verdictOf(groups: readonly OwnGroup[], servers: readonly string[]): StopVerdict {
    const verdict = stopVerdict(this.context.info().server_name, groups);
    return this.isOfMachine ? { ...verdict, servers: servers.toSorted() } : verdict;
  }
}

/** The tag that `unique_tag` selects. Undefined: there is none. */
export function machineTagOf({ tags, jetstream: { uniqueTag } }: Options): string | undefined {
  return uniqueTag === '' ? undefined : tags.find((tag) => tag.startsWith(uniqueTag));
}

/** The meta group admits one server after the other, so a new cluster has fewer members than servers for a moment. */
function joiningServers(
  context: MonitorContext,
  { host }: JetStreamCluster,
  members: Peers,
): string[] {
  const youngRoutes = [...(context.routes?.() ?? [])].filter(
    ({ connection }) => context.clock.nowMs() - connection.startMs < joiningMsMax,
  );
  const arrived = new Set(youngRoutes.map(({ connection }) => connection.link?.remoteName));
  const names = host
    .routedServers()
    .filter(({ name, hasJetStream }) => hasJetStream && arrived.has(name))
    .map(({ name }) => name);
  if (names.length > 0) names.push(context.info().server_name);
  return names.filter((name) => !members.includes(nameHash(name)));
}

function unheardPeers({ meta, peers }: JetStreamCluster): Peers {
  return meta.group.core.members.peers.filter((peer) => peers.table.get(peer) === undefined);
}

function machinePeers({ js, meta, peers, self }: JetStreamCluster): Peers {
  const tag = machineTagOf(js.host.options) ?? '';
  const members = meta.group.core.members.peers;
  return union(
    [self],
    members.filter((peer) => peers.table.get(peer)?.tags.includes(tag)),
  );
}

/** A group of one or two needs all its members, so it is unavailable already while one of them is not heard. */
function isAffected(peers: Peers, stopping: Peers, unheard: Peers): boolean {
  return among(peers, peers.length > 2 ? union(stopping, unheard) : stopping).length > 0;
}

/** Empty if no member might stop. */
function metaMembership({ meta, system }: JetStreamCluster, suspects: Peers): Membership[] {
  const { members, quorum, leader } = meta.group.core;
  const { peers } = members;
  if (among(peers, suspects).length === 0) return [];
  const confirmations = new Confirmations(system.account.name, meta.group.name, peers, leader);
  return [{ name: { kind: 'meta' }, quorum, peers, holders: peers, confirmations }];
}

/** Empty if no member might stop. While a group is scaled or moved, its log knows the members best. */
function assetMembership(
  cluster: JetStreamCluster,
  one: Assignment,
  suspects: Peers,
): Membership[] {
  const holders = holdersOf(one.group);
  const group = cluster.assets.of(one)?.replica?.group;
  const { members, leader = '' } = group?.core ?? {};
  const isGathered = members !== undefined && members.peers.length >= members.size;
  const peers = isGathered ? members.peers : holders;
  if (among(peers, suspects).length === 0) return [];
  const confirmations =
    one.unsupported === undefined
      ? new Confirmations(accountOf(one), group?.name ?? one.group.name, peers, leader)
      : undefined;
  const quorum = Math.floor(peers.length / 2) + 1;
  return [{ name: groupName(one), quorum, peers, holders, confirmations }];
}

function isDeleted(
  { meta }: JetStreamCluster,
  { account = '', stream, consumer }: GroupName,
): boolean {
  return stream !== undefined && meta.applied.find(account, stream, consumer) === undefined;
}

function ownGroup(
  cluster: JetStreamCluster,
  one: Membership,
  inquiry: PeerInquiry,
  stopping: Peers,
  leaving: ReadonlyMap<string, string>,
): OwnGroup {
  const { name, quorum, holders, confirmations } = one;
  const errorOf = (peer: string): string | undefined =>
    inquiry.healthOf(peer).errorOf(name) ??
    leaving.get(peer) ??
    (holders.includes(peer) ? confirmations?.errorOf(peer) : 'its replica is still being created');
  const peers = without(one.peers, stopping);
  const ready = peers.filter((peer) => errorOf(peer) === undefined);
  // Members that follow this server may not reach each other. The best connected one would have to lead.
  const gapsOf = (to: string): number =>
    ready.filter((peer) => inquiry.lacksRoute(peer, to)).length;
  const [hub = ''] = [...ready].sort((a, b) => gapsOf(a) - gapsOf(b));
  const routeError = (peer: string): string | undefined =>
    inquiry.lacksRoute(peer, hub) ? `it has no route to ${serverName(cluster, hub)}` : undefined;
  const others = peers.map((peer) => ({
    server: serverName(cluster, peer),
    error: errorOf(peer) ?? routeError(peer),
  }));
  const names = among(one.peers, stopping).map((peer) => serverName(cluster, peer));
  return { name, quorum, others, stopping: names.length > 1 ? names.sort() : [] };
}

function groupName(one: Assignment): GroupName {
  const account = accountOf(one);
  return one.kind === 'stream'
    ? { kind: 'stream', account, stream: one.stream }
    : { kind: 'consumer', account, stream: one.stream, consumer: one.name };
}

const serverName = (cluster: JetStreamCluster, peer: string): string =>
  peerName(cluster.peers.table.nameOf(peer), peer);
