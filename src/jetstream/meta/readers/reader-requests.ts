/**
 * API requests for readers. A request stays on its client's server if that runs the reader, or has a replica on which to create it.
 * Every server hears the others: the leader of the stream creates a reader, and its host responds to all else.
 * While a reader has no host or its stream has no leader, the servers that may be next keep the request.
 */
import { utf8FromLatin1 } from '../../../base/go-json.ts';
import { raftTimes } from '../../../raft/rules.ts';
import { ApiCall, type ApiResponse, type Handled } from '../../api/api-call.ts';
import type { ApiHandler } from '../../api/api-handler.ts';
import type { ConsumerCreateRequest } from '../../api/catalog.ts';
import {
  consumerCreate,
  decodeCreateRequest,
  keepUnchangeable,
} from '../../api/consumer-create.ts';
import { consumerDelete } from '../../api/consumer-delete.ts';
import { consumerPause } from '../../api/consumer-pause.ts';
import type { ApiDispatch } from '../../api/dispatch.ts';
import { localCatalog } from '../../api/local-catalog.ts';
import { setConsumerLevel } from '../../config/asset-metadata.ts';
import { allowsStaleReads } from '../../config/feature-keys.ts';
import { reportedInfo } from '../../consumer/reported-info.ts';
import { ApiError } from '../../errors/api-error.ts';
import { apiError } from '../../errors/error-table.ts';
import { LeftToSuccessor } from '../../errors/leadership-lost.ts';
import { addConsumer } from '../../local/add-consumer.ts';
import type { ApiRequest } from '../../local/api-listener.ts';
import type { ClusterContext } from '../cluster-context.ts';
import { dispositionFor, isOffline, suspicionMs } from '../disposition.ts';
import { accountOf, isBeingRestored, type StreamAssignment } from '../group/assignment.ts';
import { targetPeers } from '../place/peer-sets.ts';
import { WaitingRequests } from '../waiting-requests.ts';
import type { HostedReader } from './hosted-reader.ts';
import { nameFor } from './reader-creation.ts';
import { anyEpoch } from './reader-directory.ts';
import type { ReaderEntry } from './reader-entry.ts';
import { isReaderConfig } from './reader-rules.ts';
import type { Readers } from './readers.ts';

type ClusterView = Pick<
  ClusterContext,
  'js' | 'host' | 'self' | 'meta' | 'assets' | 'peers' | 'changes' | 'delays' | 'isStopped'
> & { readonly readers: Readers };

/** For a request that has been decoded already. */
const decodedCreate: ApiHandler = { ...consumerCreate, before() {} };

interface Asked {
  readonly handler: ApiHandler;
  readonly request: ApiRequest;
  readonly stream: StreamAssignment;
  readonly name: string;
  readonly creation?: ConsumerCreateRequest;
}

/** How long a request waits for a takeover. Clients wait five seconds. */
const takeoverMs = 4000;
/** How much later than a request the crash of its reader's host may be noticed. */
const standByMs = 1000;
const hasAcks = /"ack_policy":\s*"(?:explicit|all)"/;

export class ReaderRequests {
  private readonly cluster: ClusterView;
  private readonly dispatch: ApiDispatch;
  private readonly waiting: WaitingRequests;
  /** They are counted separately, because they also wait while all is well, and must not crowd out the others. */
  private readonly standingBy = new WaitingRequests();

  constructor(cluster: ClusterView, dispatch: ApiDispatch, waiting: WaitingRequests) {
    this.cluster = cluster;
    this.dispatch = dispatch;
    this.waiting = waiting;
  }

  /** For a request that every server hears. False: it is not for a reader. */
  takes(handler: ApiHandler, request: ApiRequest, account: string): boolean {
    if (handler === consumerCreate && this.isForOthers(request, account)) return false;
    const asked = this.decode(handler, request, account);
    if (asked === undefined) return false;
    const { stream, creation } = asked;
    if (this.entryOf(asked) !== undefined) void this.passToHost(asked);
    else if (creation !== undefined && this.becomesReader(stream, creation))
      void this.passToLeader(asked, creation);
    else return false;
    return true;
  }

  private decode(handler: ApiHandler, request: ApiRequest, account: string): Asked | undefined {
    const asked =
      handler === consumerCreate
        ? this.decodeCreation(request, account)
        : this.decodeOther(handler, request, account);
    const { proposed } = this.cluster.meta;
    return asked && proposed.consumer(account, asked.stream.stream, asked.name) ? undefined : asked;
  }

  private decodeCreation(request: ApiRequest, account: string): Asked | undefined {
    const { js, meta, readers } = this.cluster;
    if (readers.isEmpty && hasAcks.test(request.payload.latin1Slice())) return undefined;
    try {
      const decoded = decodeCreateRequest(new ApiCall(js, undefined, request));
      const stream = meta.applied.stream(account, decoded.stream);
      if (stream === undefined || decoded.config.direct) return undefined;
      const name = decoded.name || nameFor(request, request.client?.server ?? '');
      return { handler: decodedCreate, request, stream, name, creation: { ...decoded, name } };
    } catch (error) {
      if (error instanceof ApiError) return undefined;
      throw error;
    }
  }

  private decodeOther(
    handler: ApiHandler,
    request: ApiRequest,
    account: string,
  ): Asked | undefined {
    const { meta, readers } = this.cluster;
    const isOfConsumer =
      handler.responder === 'consumer' || handler === consumerDelete || handler === consumerPause;
    if (!isOfConsumer || readers.isEmpty) return undefined;
    const [streamName = '', name = ''] = utf8FromLatin1(request.subject).split('.').slice(-2);
    const stream = meta.applied.stream(account, streamName);
    return stream && { handler, request, stream, name };
  }

  private becomesReader(stream: StreamAssignment, { config }: ConsumerCreateRequest): boolean {
    if (stream.unsupported !== undefined || isBeingRestored(stream)) return false;
    const { readers } = this.cluster;
    return isReaderConfig(config, stream.config) && !this.isAway(stream) && readers.suit(stream);
  }

  private isAway(stream: StreamAssignment): boolean {
    const { channel } = this.cluster.readers.directory;
    return (
      isOffline(this.cluster, stream) && !stream.group.peers.some((id) => channel.isReachable(id))
    );
  }

  /** Whether the subject of a creation shows that this server has nothing to do, whatever the body says. */
  private isForOthers({ subject }: ApiRequest, account: string): boolean {
    const { meta, self, readers } = this.cluster;
    const { leader } = meta.group.core;
    const [, , , verb, streamName = '', name] = utf8FromLatin1(subject).split('.');
    if (leader === '' || leader === self || verb !== 'CREATE' || name === undefined) return false;
    const stream = meta.applied.stream(account, streamName);
    if (stream === undefined || readers.directory.of(stream).has(name)) return false;
    return this.roleIn(stream) === 'none';
  }

  private entryOf({ stream, name }: Asked): ReaderEntry | undefined {
    return this.cluster.readers.directory.of(stream).get(name);
  }

  private start({ handler, request, stream }: Asked, handle: (call: ApiCall) => Handled): void {
    const { js, isStopped } = this.cluster;
    const account = js.host.account(accountOf(stream)) ?? request.account;
    // Nothing is written, so there is no change to wait for.
    if (!isStopped)
      this.dispatch.start({ ...handler, reads: true, handle }, { ...request, account });
  }

  private fail(asked: Asked, error: Error): void {
    this.start(asked, () => Promise.reject(error));
  }

  /** Resolves with whether the request has waited, which it does not if too many wait. */
  private async wait({ request }: Asked, isOver: () => boolean, ms: number): Promise<boolean> {
    const endWait = this.waiting.add(request);
    if (endWait === undefined) return false;
    await this.cluster.changes.until(isOver, ms);
    endWait();
    return true;
  }

  // ---- a request of this server's own client ----

  /** A quick test that rules out most requests for other consumers. */
  mayStayHere(handler: ApiHandler, payload: Buffer): boolean {
    if (handler === consumerCreate) return !hasAcks.test(payload.latin1Slice());
    return this.cluster.readers.hosted.size > 0;
  }

  /** Returns what begins the request, unless other servers must hear it. It runs in the middle of a delivery, and changes nothing. */
  staysHere(handler: ApiHandler, request: ApiRequest, account: string): (() => void) | undefined {
    const asked = this.decode(handler, request, account);
    if (asked === undefined) return undefined;
    const stays = this.entryOf(asked) === undefined ? this.mayHost(asked) : this.runningHere(asked);
    return stays ? () => this.beginHere(asked) : undefined;
  }

  private runningHere(asked: Asked): HostedReader | undefined {
    const entry = this.entryOf(asked);
    const reader = entry && this.cluster.readers.hosted.get(entry);
    return reader?.isHalted === false ? reader : undefined;
  }

  private mayHost({ stream, creation }: Asked): boolean {
    const { self, assets, peers, readers } = this.cluster;
    const local = assets.of(stream)?.stream;
    if (creation === undefined || local === undefined || peers.table.isLeaving(self)) return false;
    if (!this.becomesReader(stream, creation)) return false;
    const { replica } = local;
    if (local.leads) return replica?.group.isHandingOver !== true;
    return (
      replica?.state === 'sound' &&
      targetPeers(stream.group).includes(self) &&
      readers.directory.channel.isReachable(replica.group.core.leader)
    );
  }

  /** If things have changed while the request waited for its turn, it is sent to all servers. */
  private beginHere(asked: Asked): void {
    const { creation: creator } = this.cluster.readers;
    const { stream, creation } = asked;
    this.start(asked, (call) => {
      const reader = this.runningHere(asked);
      if (reader !== undefined) return this.carryOut(asked, call, reader);
      const role = this.roleIn(stream);
      if (creation === undefined || role === 'waits') throw new LeftToSuccessor();
      return role === 'leads'
        ? creator.asLeader(call, stream, creation)
        : creator.asFollower(call, stream, creation);
    });
  }

  // ---- a new reader ----

  private async passToLeader(asked: Asked, creation: ConsumerCreateRequest): Promise<void> {
    const { self, assets, readers } = this.cluster;
    const { stream } = asked;
    const create = (call: ApiCall): Handled => readers.creation.asLeader(call, stream, creation);
    const first = this.roleIn(stream);
    if (first === 'leads') this.start(asked, create);
    if (first !== 'waits') return;
    const wasLeader = assets.of(stream)?.replica?.group.core.leader === self;
    const isOffline = assets.offlineReasonOf(stream) !== undefined;
    const isOver = (): boolean => this.roleIn(stream) !== 'waits';
    if (!(await this.wait(asked, isOver, isOffline ? suspicionMs : raftTimes.electionMax))) return;
    const role = this.roleIn(stream);
    if (role === 'leads' || (role === 'waits' && this.standsIn(stream))) this.start(asked, create);
    else if (role === 'waits') this.refuseCreation(asked);
    // Its successor has left the request to this server.
    else if (wasLeader) this.fail(asked, new LeftToSuccessor());
  }

  private roleIn(stream: StreamAssignment): 'leads' | 'waits' | 'none' {
    const { cluster } = this;
    if (!cluster.meta.applied.current(stream)?.group.peers.includes(cluster.self)) return 'none';
    const disposition = dispositionFor(cluster, {
      account: accountOf(stream),
      stream: stream.stream,
    });
    if (disposition === 'handle') return 'leads';
    const leader = cluster.assets.of(stream)?.replica?.group.core.leader ?? '';
    const isLed = disposition === 'none' && cluster.readers.directory.channel.isReachable(leader);
    return isLed ? 'none' : 'waits';
  }

  /** A stream that allows stale reads can be read without a leader, on the first of its servers that is there. */
  private standsIn(stream: StreamAssignment): boolean {
    const { self, readers, assets } = this.cluster;
    const first = stream.group.peers.find((peer) => readers.directory.channel.isReachable(peer));
    return first === self && allowsStaleReads(stream.config) && assets.of(stream) !== undefined;
  }

  private refuseCreation(asked: Asked): void {
    const { stream } = asked;
    const reason = this.cluster.assets.offlineReasonOf(stream);
    if (reason !== undefined) this.fail(asked, apiError('JSStreamOfflineReason', reason));
    else if (!allowsStaleReads(stream.config)) this.fail(asked, apiError('JSClusterNotAvail'));
  }

  // ---- an existing reader ----

  private async passToHost(asked: Asked): Promise<void> {
    const { self, meta, host, readers } = this.cluster;
    const isSettled = (): boolean => {
      const entry = this.entryOf(asked);
      if (entry === undefined) return true;
      const reader = readers.hosted.get(entry);
      if (reader !== undefined) return !reader.isHalted || entry.position.phase === 'held';
      return (
        entry.position.phase !== 'closed' &&
        !readers.directory.channel.isGone(entry.host, entry.run)
      );
    };
    if (!isSettled()) {
      if (!meta.leads && !asked.stream.group.peers.includes(self)) return;
      const waitMs = this.isAway(asked.stream) ? suspicionMs : takeoverMs;
      if (!(await this.wait(asked, isSettled, waitMs))) return;
      await host.lookUpAccount(accountOf(asked.stream));
      if (!isSettled()) return this.respondForUnhosted(asked);
    }
    const entry = this.entryOf(asked);
    const reader = entry && readers.hosted.get(entry);
    if (reader !== undefined) this.start(asked, (call) => this.carryOut(asked, call, reader));
    else if (entry !== undefined && asked.handler.reads && asked.stream.group.peers.includes(self))
      await this.standBy(asked, entry);
  }

  /**
   * A client whose server has crashed can reconnect and ask before this server has noticed the crash. JavaScript's client asks again only
   * after half a minute. If the host has responded after all, a second response does no harm.
   */
  private async standBy(asked: Asked, { host, run }: ReaderEntry): Promise<void> {
    const { delays, readers } = this.cluster;
    const endWait = this.standingBy.add(asked.request);
    if (endWait === undefined) return;
    const isRunning = await delays.wait(standByMs);
    endWait();
    if (isRunning && readers.directory.channel.isGone(host, run)) await this.passToHost(asked);
  }

  private respondForUnhosted(asked: Asked): void {
    const { meta, readers } = this.cluster;
    const entry = this.entryOf(asked);
    if (entry === undefined || readers.hosted.has(entry)) return;
    if (asked.handler !== consumerDelete) this.fail(asked, apiError('JSConsumerOffline'));
    else if (meta.leads) {
      readers.directory.announceRemoval(entry, anyEpoch);
      this.start(asked, () => ({ success: true }));
    }
  }

  private async carryOut(
    { handler, stream, creation }: Asked,
    call: ApiCall,
    reader: HostedReader,
  ): Promise<ApiResponse | undefined> {
    const { questions } = this.cluster.readers;
    const { config } = reader.consumer;
    if (handler === consumerDelete) {
      const deleteConsumer = async (): Promise<ApiResponse> => {
        await reader.delete();
        await questions.whenKnown(stream, reader);
        return { success: true };
      };
      return handler.handle(call, { ...localCatalog, deleteConsumer });
    }
    const response = await (creation === undefined
      ? handler.handle(call, localCatalog)
      : update(call, stream, reader, creation));
    if (reader.consumer.config !== config) reader.announceConfig();
    return response;
  }
}

async function update(
  call: ApiCall,
  stream: StreamAssignment,
  { consumer }: HostedReader,
  request: ConsumerCreateRequest,
): Promise<ApiResponse> {
  const { config } = request;
  // Without a name, it is the request that has created the reader.
  if ((config.durable_name ?? config.name) !== undefined) {
    keepUnchangeable(consumer.config, config);
    setConsumerLevel(config);
    if (config.ack_policy === 'none' && !isReaderConfig(config, stream.config)) {
      const reason =
        'an ephemeral consumer without acknowledgements can not get a durable name, replicas or priority groups: delete it and create it again';
      throw apiError('JSConsumerCreate', reason);
    }
    await addConsumer(call.stream(stream.stream), request);
  }
  return { ...reportedInfo(consumer) };
}
