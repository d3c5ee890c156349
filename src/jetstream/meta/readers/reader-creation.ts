/**
 * Creates readers on this server: as the leader of their stream, or as the follower to which their client is connected. A follower
 * leaves every refusal to the leader, by sending the request to all servers.
 */
import { errorText } from '../../../base/error-text.ts';
import { nameHash } from '../../../base/name-hash.ts';
import type { ApiCall, ApiResponse } from '../../api/api-call.ts';
import type { ConsumerCreateRequest } from '../../api/catalog.ts';
import { setConsumerLevel } from '../../config/asset-metadata.ts';
import type { ConsumerConfig } from '../../config/consumer-config.ts';
import { allowsStaleReads } from '../../config/feature-keys.ts';
import type { Consumer } from '../../consumer/consumer.ts';
import { reportedInfo } from '../../consumer/reported-info.ts';
import { consumerRules } from '../../context/account-tiers.ts';
import { ApiError } from '../../errors/api-error.ts';
import { apiError } from '../../errors/error-table.ts';
import { LeftToSuccessor } from '../../errors/leadership-lost.ts';
import { checkConsumerRequest } from '../../local/add-consumer.ts';
import type { Stream } from '../../local/stream.ts';
import { confirmLead } from '../../stream/confirm-lead.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { StreamAssignment } from '../group/assignment.ts';
import { HostedReader, type HostParts } from './hosted-reader.ts';
import type { ReaderClaims } from './reader-claims.ts';
import { ReaderDefinition, scopeOf } from './reader-entry.ts';
import type { ReaderQuestions } from './reader-questions.ts';

type ClusterView = Pick<ClusterContext, 'js' | 'self' | 'responses'>;
type Parts = HostParts & { readonly questions: ReaderQuestions; readonly claims: ReaderClaims };
/** Resolves when this server may run the reader. */
type Permit = (stream: Stream, definition: ReaderDefinition) => Promise<void>;

/** So many messages leave in one write with the response. */
const firstMessages = 8;

export class ReaderCreation {
  private readonly cluster: ClusterView;
  private readonly parts: Parts;

  constructor(cluster: ClusterView, parts: Parts) {
    this.cluster = cluster;
    this.parts = parts;
  }

  /** Throws ApiError, and LeftToSuccessor if the request must be sent again. */
  asLeader(
    call: ApiCall,
    assignment: StreamAssignment,
    request: ConsumerCreateRequest,
  ): Promise<ApiResponse> {
    return this.create(call, assignment, request, checkCurrent);
  }

  /** Throws LeftToSuccessor if the leader has to respond. */
  async asFollower(
    call: ApiCall,
    assignment: StreamAssignment,
    request: ConsumerCreateRequest,
  ): Promise<ApiResponse> {
    const { claims } = this.parts;
    let release: (() => void) | undefined;
    try {
      return await this.create(call, assignment, request, async (stream, definition) => {
        const leader = stream.replica?.group.core.leader ?? '';
        release = () => claims.release(definition, leader);
        if (!(await claims.claim(assignment, stream, definition, leader)))
          throw new LeftToSuccessor();
      });
    } catch (error) {
      release?.();
      throw error instanceof ApiError ? new LeftToSuccessor() : error;
    }
  }

  private async create(
    call: ApiCall,
    assignment: StreamAssignment,
    request: ConsumerCreateRequest,
    permit: Permit,
  ): Promise<ApiResponse> {
    const { claims, lists, directory } = this.parts;
    const { name } = request;
    const stream = call.stream(assignment.stream);
    if (claims.isTaken(assignment, name)) {
      await claims.whenEnded(assignment, name);
      throw new LeftToSuccessor();
    }
    const config = this.check(assignment, stream, request);
    const scope = scopeOf(assignment);
    const definition = new ReaderDefinition(scope, name, stream.host.clock.nowNs(), config);
    claims.add(scope, definition, this.cluster.self);
    try {
      // The other replicas must hear of a list before they can get ahead of it.
      const list = lists.prepare(stream, definition);
      if (list && stream.replica) directory.channel.send(['keep', scope, list.filters, list.inbox]);
      if (list) directory.channel.flush();
      this.parts.wake();
      await permit(stream, definition);
      return await this.open(call, assignment, stream, definition);
    } catch (error) {
      claims.end(scope, name, this.cluster.self);
      throw error;
    }
  }

  private check(
    assignment: StreamAssignment,
    { account }: Stream,
    request: ConsumerCreateRequest,
  ): ConsumerConfig {
    const { claims } = this.parts;
    setConsumerLevel(request.config);
    return checkConsumerRequest(request, {
      rules: consumerRules({ account, config: assignment.config }, request.config),
      known: () => undefined,
      neighbours: () => claims.neighbours(assignment),
      count: claims.count(assignment),
      hasInterest: (subject) => account.client.hasInterest(subject),
      streams: () => account.configs(),
    });
  }

  /** Resolves when the client's next request will find the reader. */
  private async open(
    call: ApiCall,
    assignment: StreamAssignment,
    stream: Stream,
    definition: ReaderDefinition,
  ): Promise<ApiResponse> {
    const { js, responses } = this.cluster;
    const { requester } = call;
    const isClientHere = requester.client.server === js.host.serverName;
    const { lists } = this.parts;
    // The new inbox of a client on another server takes another route than its request.
    if (!isClientHere && lists.mayContinue(stream, definition))
      await responses.whenAnnounced(requester);
    if (!stream.leads && isClientHere && lists.find(stream, definition)?.isComplete === false)
      throw new LeftToSuccessor();
    const opening = HostedReader.open(this.parts, stream, definition, { isClientHere });
    const reader = await opening.catch((error) => {
      if (stream.closed) throw new LeftToSuccessor();
      throw apiError('JSConsumerCreate', errorText(error));
    });
    if (reader === undefined) throw new LeftToSuccessor();
    const { consumer } = reader;
    const info = { ...reportedInfo(consumer) };
    await Promise.all([
      this.parts.questions.whenKnown(assignment, reader),
      consumer.settings.push || isClientHere ? undefined : responses.whenAnnounced(requester),
    ]);
    if (consumer.isPaused) consumer.events.paused(true, consumer.config.pause_until);
    call.afterwards = () => deliverFirst(consumer);
    return info;
  }
}

async function checkCurrent(stream: Stream): Promise<void> {
  if (await confirmLead(stream)) return;
  const { leader = '' } = stream.replica?.group.core ?? {};
  const isAlone = stream.leads || leader === '';
  if (isAlone && allowsStaleReads(stream.config)) return;
  throw stream.leads ? apiError('JSClusterNotAvail') : new LeftToSuccessor();
}

/** Its ordinary turn comes after the response has been written. */
function deliverFirst({ leader }: Consumer): void {
  if (leader?.queued) leader.takeTurn(firstMessages);
}

/** The same on every server, so that a request which is sent again creates no second reader. */
export function nameFor({ reply, payload }: ApiCall['request'], createdBy: string): string {
  return nameHash(`${createdBy} ${reply} ${payload.latin1Slice()}`);
}
