/**
 * The names of readers that are being created. The leader of a stream is the one judge of names and limits, so a follower claims the
 * name there before it runs a reader. The response says how far its replica must have come. A claim ends when the reader is announced.
 */
import { countOf, type Json, parseObject, textOf } from '../../../base/foreign-json.ts';
import { goJson } from '../../../base/go-json.ts';
import { nameHash } from '../../../base/name-hash.ts';
import { perOwner } from '../../../base/per-owner.ts';
import type { PeerId } from '../../../raft/words.ts';
import {
  checkConsumerCapacity,
  hasRoom,
  type Neighbour,
} from '../../config/check-consumer-capacity.ts';
import { consumerConfigOf, streamConfigOf } from '../../config/decode-config.ts';
import type { StreamConfig } from '../../config/stream-config.ts';
import { consumerRules } from '../../context/account-tiers.ts';
import { ApiError } from '../../errors/api-error.ts';
import type { Stream } from '../../local/stream.ts';
import { confirmLead } from '../../stream/confirm-lead.ts';
import type { ClusterContext } from '../cluster-context.ts';
import { accountOf, type StreamAssignment } from '../group/assignment.ts';
import { targetPeers } from '../place/peer-sets.ts';
import type { HostParts } from './hosted-reader.ts';
import { tickMs } from './reader-channel.ts';
import { type ReaderDefinition, scopeOf } from './reader-entry.ts';
import type { ReaderQuestions } from './reader-questions.ts';

type ClusterView = Pick<ClusterContext, 'self' | 'meta' | 'assets' | 'peers' | 'changes'>;

interface Claim extends Neighbour {
  readonly host: PeerId;
  ticks: number;
}

/** How long a follower waits for the leader's response, and for its own replica. Then it leaves the reader to the leader. */
const waitMs = { response: 2000, catchUp: 100 } as const;
/** How long the leader keeps a name for a follower that says nothing more. */
const claimMs = 10_000;
/** All readers count alike towards the limits. */
const anyReader = consumerConfigOf({ ack_policy: 'none', num_replicas: 1 });
const noClaims: ReadonlyMap<string, Claim> = new Map();

/** The follower has checked the request, so it must have used the configuration that the leader has. */
const digestOf = perOwner((config: StreamConfig) => nameHash(goJson(streamConfigOf(config))));

export class ReaderClaims {
  private readonly cluster: ClusterView;
  private readonly parts: HostParts;
  private readonly questions: ReaderQuestions;
  /** By scope and name. */
  private readonly scopes = new Map<string, Map<string, Claim>>();

  constructor(cluster: ClusterView, parts: HostParts, questions: ReaderQuestions) {
    this.cluster = cluster;
    this.parts = parts;
    this.questions = questions;
    questions.answers.set('claim', (claim) => this.processClaim(claim));
    questions.answers.set('release', ({ scope, name, host }) => {
      this.end(textOf(scope), textOf(name), textOf(host));
      return {};
    });
  }

  private of(assignment: StreamAssignment): ReadonlyMap<string, Claim> {
    return this.scopes.get(scopeOf(assignment)) ?? noClaims;
  }

  add(scope: string, { name, config }: Neighbour, host: PeerId): void {
    this.scopes.getOrInsert(scope, new Map()).set(name, { name, config, host, ticks: 0 });
  }

  /** Does nothing unless that host has the claim. */
  end(scope: string, name: string, host: PeerId): void {
    const claims = this.scopes.get(scope);
    if (claims?.get(name)?.host !== host) return;
    claims.delete(name);
    if (claims.size === 0) this.scopes.delete(scope);
    this.cluster.changes.notify();
  }

  tick(): void {
    const { channel } = this.parts.directory;
    for (const [scope, claims] of this.scopes) {
      for (const claim of claims.values()) {
        const { name, host } = claim;
        if (host === this.cluster.self) continue;
        if (++claim.ticks * tickMs > claimMs || !channel.isReachable(host))
          this.end(scope, name, host);
      }
    }
  }

  get isEmpty(): boolean {
    return this.scopes.size === 0;
  }

  isTaken(assignment: StreamAssignment, name: string): boolean {
    return this.of(assignment).has(name) || this.parts.directory.of(assignment).has(name);
  }

  async whenEnded(assignment: StreamAssignment, name: string): Promise<void> {
    await this.cluster.changes.until(() => !this.of(assignment).has(name), claimMs);
  }

  /** At least the number of `neighbours`. */
  count(assignment: StreamAssignment): number {
    return (
      this.cluster.meta.proposed.consumerCount(accountOf(assignment), assignment.stream) +
      this.parts.directory.of(assignment).size +
      this.of(assignment).size
    );
  }

  /** The consumers that count towards the limits of the stream. */
  neighbours(assignment: StreamAssignment): Neighbour[] {
    const { directory, hosted } = this.parts;
    const readers = directory.of(assignment);
    return [
      ...this.cluster.meta.proposed.consumers(accountOf(assignment), assignment.stream),
      ...[...this.of(assignment).values()].filter(({ name }) => !readers.has(name)),
      ...[...readers.values()]
        .filter((entry) => hosted.get(entry)?.mayBeReplaced !== true)
        .map(({ definition }) => definition),
    ];
  }

  // ---- on a follower ----

  /** Resolves with whether this server may run the reader, and has all that the stream had acknowledged before. */
  async claim(
    { config }: StreamAssignment,
    { replica }: Stream,
    { scope, name }: ReaderDefinition,
    leader: PeerId,
  ): Promise<boolean> {
    if (replica === undefined) return false;
    const { name: group, core } = replica.group;
    const { self: host } = this.cluster;
    const digest = digestOf(config);
    const claim = { kind: 'claim', scope, name, host, group, term: core.term, digest };
    const { index, lastSequence } =
      parseObject(await this.questions.ask(leader, claim, waitMs.response)) ?? {};
    if (index === undefined || replica.state !== 'sound') return false;
    const point = { index: countOf(index), lastSequence: countOf(lastSequence) };
    return replica.reach(point, waitMs.catchUp);
  }

  release({ scope, name }: ReaderDefinition, leader: PeerId): void {
    const release = { kind: 'release', scope, name, host: this.cluster.self };
    void this.questions.ask(leader, release, waitMs.response);
  }

  // ---- on the leader ----

  /** An empty response refuses it. The follower then sends the request to all servers, and the leader gives the reason. */
  private async processClaim(claim: Json): Promise<object> {
    const [scope, name, host] = [textOf(claim.scope), textOf(claim.name), textOf(claim.host)];
    const assignment = this.parts.directory.streamOf(scope);
    const stream = assignment && this.cluster.assets.of(assignment)?.stream;
    const group = stream?.replica?.group;
    if (!assignment || !stream?.leads || !group || group.isHandingOver) return {};
    const isInStep =
      claim.group === group.name &&
      claim.term === group.core.term &&
      claim.digest === digestOf(assignment.config);
    if (!isInStep || !this.keepsUp(assignment, stream, host)) return {};
    if (!this.hasRoomFor(assignment, stream, name)) return {};
    this.add(scope, { name, config: anyReader }, host);
    this.parts.wake();
    // The follower was in this term after it had got the request. Where the two are a majority, no other server was leading then.
    if (group.core.quorum > 2 && !(await confirmLead(stream))) return {};
    return { index: group.applied, lastSequence: stream.store.state().lastSequence };
  }

  private keepsUp({ group }: StreamAssignment, { replica }: Stream, peer: PeerId): boolean {
    const { self, peers } = this.cluster;
    return (
      peer !== self &&
      targetPeers(group).includes(peer) &&
      !peers.table.isLeaving(peer) &&
      !peers.table.isBehind(peer) &&
      replica?.group.core.members.peers.includes(peer) === true &&
      replica.lagOf(peer) === 0
    );
  }

  private hasRoomFor(assignment: StreamAssignment, { account }: Stream, name: string): boolean {
    const assigned = this.cluster.meta.proposed.consumer(account.name, assignment.stream, name);
    if (assigned !== undefined || this.isTaken(assignment, name)) return false;
    try {
      const rules = consumerRules({ account, config: assignment.config }, anyReader);
      if (!hasRoom(anyReader, rules, this.count(assignment)))
        checkConsumerCapacity(anyReader, rules, () => this.neighbours(assignment));
      return true;
    } catch (error) {
      if (error instanceof ApiError) return false;
      throw error;
    }
  }
}
