/**
 * Creates readers. The leader of the stream checks the request, so that names and limits have one judge. If the client's own server
 * has a replica, the leader has the reader run there, and says how far that replica must have come. Otherwise it runs it itself.
 */
import { errorText } from '../../../base/error-text.ts';
import { countOf, type Json, objectOf, parseObject, textOf } from '../../../base/foreign-json.ts';
import { nameHash } from '../../../base/name-hash.ts';
import { checkedClientInfo } from '../../../connection/client-info.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { ApiCall, ApiResponse } from '../../api/api-call.ts';
import type { ConsumerCreateRequest } from '../../api/catalog.ts';
import { setConsumerLevel } from '../../config/asset-metadata.ts';
import type { Neighbour } from '../../config/check-consumer-capacity.ts';
import type { ConsumerConfig } from '../../config/consumer-config.ts';
import { allowsStaleReads } from '../../config/feature-keys.ts';
import { reportedInfo } from '../../consumer/reported-info.ts';
import { restartPace } from '../../consumer/restart-pace.ts';
import { consumerRules } from '../../context/account-tiers.ts';
import type { Requester } from '../../context/requester.ts';
import { apiError } from '../../errors/error-table.ts';
import { LeftToSuccessor } from '../../errors/leadership-lost.ts';
import { checkConsumerRequest } from '../../local/add-consumer.ts';
import type { Stream } from '../../local/stream.ts';
import { confirmLead } from '../../stream/confirm-lead.ts';
import type { ClusterContext } from '../cluster-context.ts';
import { accountOf, type StreamAssignment } from '../group/assignment.ts';
import { targetPeers } from '../place/peer-sets.ts';
import { HostedReader, type HostParts } from './hosted-reader.ts';
import { ReaderDefinition, scopeOf } from './reader-entry.ts';
import type { ReaderQuestions } from './reader-questions.ts';

type ClusterView = Pick<
  ClusterContext,
  'js' | 'self' | 'meta' | 'assets' | 'peers' | 'responses' | 'isStopped'
>;

interface Opening extends Neighbour {
  readonly done: Promise<unknown>;
}

/** How long the client's server may take to catch up, before the leader runs the reader itself. */
const catchUpMs = 100;
const openMs = 10_000;

export class ReaderCreation {
  private readonly cluster: ClusterView;
  private readonly parts: HostParts;
  private readonly questions: ReaderQuestions;
  /** The readers that this server has accepted, and that are not in the directory yet. */
  private readonly opening = new WeakMap<Stream, Map<string, Opening>>();

  constructor(cluster: ClusterView, parts: HostParts, questions: ReaderQuestions) {
    this.cluster = cluster;
    this.parts = parts;
    this.questions = questions;
    questions.answers.set('open', (order) => this.processOrder(order));
  }

  /** Resolves with undefined if the client's server responds. Throws ApiError, and LeftToSuccessor if the request must be sent again. */
  async create(
    call: ApiCall,
    assignment: StreamAssignment,
    request: ConsumerCreateRequest,
  ): Promise<ApiResponse | undefined> {
    const { name } = request;
    const stream = call.stream(assignment.stream);
    const opening = this.opening.get(stream) ?? new Map<string, Opening>();
    this.opening.set(stream, opening);
    if (opening.has(name) || this.parts.directory.of(assignment).has(name)) {
      await opening.get(name)?.done.catch(() => {});
      throw new LeftToSuccessor();
    }
    const config = this.check(assignment, stream, request);
    const createdNs = stream.host.clock.nowNs();
    const definition = new ReaderDefinition(scopeOf(assignment), name, createdNs, config);
    const done = this.place(assignment, stream, definition, call.requester);
    opening.set(name, { name, config, done });
    return done.finally(() => {
      opening.delete(name);
      restartPace(stream.host).onCreated();
    });
  }

  private check(
    assignment: StreamAssignment,
    stream: Stream,
    request: ConsumerCreateRequest,
  ): ConsumerConfig {
    const { account } = stream;
    setConsumerLevel(request.config);
    const rules = consumerRules({ account, config: assignment.config }, request.config);
    return checkConsumerRequest(request, {
      rules,
      known: () => undefined,
      neighbours: () => this.neighbours(assignment, stream),
      count:
        this.cluster.meta.proposed.consumerCount(account.name, stream.name) +
        this.parts.directory.of(assignment).size +
        (this.opening.get(stream)?.size ?? 0),
      hasInterest: (subject) => account.client.hasInterest(subject),
      streams: () => account.configs(),
    });
  }

  private neighbours(assignment: StreamAssignment, stream: Stream): Neighbour[] {
    const { directory, hosted } = this.parts;
    const { proposed } = this.cluster.meta;
    const account = accountOf(assignment);
    const readers = directory.of(assignment);
    const opening = this.opening.get(stream) ?? new Map<string, Opening>();
    return [
      ...proposed.consumers(account, stream.name),
      ...[...opening.values()].filter(({ name }) => !readers.has(name)),
      ...[...readers.values()]
        .filter((entry) => hosted.get(entry)?.mayBeReplaced !== true)
        .map(({ definition }) => definition),
    ];
  }

  private async place(
    assignment: StreamAssignment,
    stream: Stream,
    definition: ReaderDefinition,
    requester: Requester,
  ): Promise<ApiResponse | undefined> {
    const host = this.serverOfClient(assignment, stream, requester);
    // A follower checks that it is in the same term. Where the two are a majority, that shows that no other server leads.
    const isShownByHost = host !== undefined && stream.replica!.group.core.quorum <= 2;
    if (!isShownByHost) await this.checkCurrent(stream);
    if (host !== undefined && stream.replica !== undefined) {
      const { name: group, core, applied: index } = stream.replica.group;
      const { lastSequence } = stream.store.state();
      const reader = definition.encode();
      const order = {
        kind: 'open',
        reader,
        requester,
        group,
        term: core.term,
        index,
        lastSequence,
      };
      const response = await this.questions.ask(host, order, openMs);
      if (parseObject(response)?.isRefused !== true) return undefined;
      await this.checkCurrent(stream);
    }
    return this.open(assignment, stream, definition, requester);
  }

  private async checkCurrent(stream: Stream): Promise<void> {
    if (await confirmLead(stream)) return;
    const { leader = '' } = stream.replica?.group.core ?? {};
    const isAlone = stream.leads || leader === '';
    if (isAlone && allowsStaleReads(stream.config)) return;
    throw stream.leads ? apiError('JSClusterNotAvail') : new LeftToSuccessor();
  }

  /** Undefined unless it is a follower that keeps up and stays. */
  private serverOfClient(
    { group }: StreamAssignment,
    { replica, leads }: Stream,
    { client }: Requester,
  ): PeerId | undefined {
    const { self, peers, js } = this.cluster;
    if (replica === undefined || !leads || client.server === js.host.serverName) return undefined;
    const peer = targetPeers(group).find((id) => peers.table.nameOf(id) === client.server);
    if (peer === undefined || peer === self) return undefined;
    if (peers.table.isLeaving(peer) || peers.table.isBehind(peer)) return undefined;
    const isMember = replica.group.core.members.peers.includes(peer);
    return isMember && replica.lagOf(peer) === 0 ? peer : undefined;
  }

  /** Resolves when the client's next request will find the reader. */
  private async open(
    assignment: StreamAssignment,
    stream: Stream,
    definition: ReaderDefinition,
    requester: Requester,
  ): Promise<ApiResponse> {
    const { js, responses } = this.cluster;
    const reader = await HostedReader.open(this.parts, stream, definition).catch((error) => {
      if (stream.closed) throw new LeftToSuccessor();
      throw apiError('JSConsumerCreate', errorText(error));
    });
    if (reader === undefined) throw new LeftToSuccessor();
    const { consumer } = reader;
    const info = { ...reportedInfo(consumer) };
    const awaitsPulls = !consumer.settings.push && requester.client.server !== js.host.serverName;
    await Promise.all([
      this.questions.whenKnown(assignment, reader, requester),
      awaitsPulls ? responses.whenAnnounced(requester) : undefined,
    ]);
    if (consumer.isPaused) consumer.events.paused(true, consumer.config.pause_until);
    return info;
  }

  // ---- on the client's server ----

  private async processOrder(order: Json): Promise<{ isRefused: boolean }> {
    const { assets, responses } = this.cluster;
    const definition = ReaderDefinition.decode(order.reader);
    const assignment = definition && this.parts.directory.streamOf(definition.scope);
    const stream = assignment && assets.of(assignment)?.stream;
    if (!definition || !assignment || !stream || !(await this.isLevel(stream, order)))
      return { isRefused: true };
    const { client, subject, reply } = objectOf(order.requester);
    const requester = {
      client: checkedClientInfo(objectOf(client)),
      subject: textOf(subject),
      reply: textOf(reply),
    };
    const info = await this.open(assignment, stream, definition, requester).catch(() => undefined);
    if (info !== undefined) responses.send(requester, 'consumer_create_response', info);
    return { isRefused: info === undefined };
  }

  /** Resolves with whether this replica has all that the leader had when it got the request. */
  private async isLevel(stream: Stream, order: Json): Promise<boolean> {
    const { replica } = stream;
    if (replica === undefined || this.cluster.isStopped || replica.state !== 'sound') return false;
    const { group } = replica;
    if (group.name !== order.group || group.core.term !== order.term) return false;
    const point = { index: countOf(order.index), lastSequence: countOf(order.lastSequence) };
    return replica.reach(point, catchUpMs);
  }
}

/** The same on every server, so that a request which is sent again creates no second reader. */
export function nameFor({ reply, payload }: ApiCall['request'], createdBy: string): string {
  return nameHash(`${createdBy} ${reply} ${payload.latin1Slice()}`);
}
