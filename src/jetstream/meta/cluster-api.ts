/**
 * API requests in a cluster. Accounts import `$JS.API.>` from the system account, where every server listens; the
 * header `Nats-Request-Info` says who asks. A request goes on to its handler only on the server that is to answer
 * (disposition.ts). One that does no harm when two servers take it waits for an election that is under way. A request for a
 * reader that runs on its client's own server stays there.
 */

import { utf8FromLatin1 } from '../../base/go-json.ts';
import type { Connection } from '../../connection/connection.ts';
import { type ImportedRequest, localResponders } from '../../deliver/local-responders.ts';
import { requesterIn } from '../../deliver/service-imports.ts';
import { ApiCall } from '../api/api-call.ts';
import type { ApiHandler } from '../api/api-handler.ts';
import { apiHandlers } from '../api/api-table.ts';
import { consumerCreate, decodeCreateRequest } from '../api/consumer-create.ts';
import { consumerInfoApi } from '../api/consumer-info.ts';
import { ApiDispatch } from '../api/dispatch.ts';
import { localCatalog } from '../api/local-catalog.ts';
import { msgDelete } from '../api/msg-delete.ts';
import { msgGet } from '../api/msg-get.ts';
import { streamInfoApi } from '../api/stream-info.ts';
import { streamPurge } from '../api/stream-purge.ts';
import { SystemApi } from '../api/system-api.ts';
import { ApiError } from '../errors/api-error.ts';
import { apiError } from '../errors/error-table.ts';
import { LeftToSuccessor } from '../errors/leadership-lost.ts';
import { type ApiRequest, apiPrefix } from '../local/api-listener.ts';
import { recoveryHandler, recoveryRequestOf } from '../recovery/late-recovery.ts';
import { metaCatalog } from './assign/meta-catalog.ts';
import type { ClusterContext } from './cluster-context.ts';
import { type Addressee, type Disposition, dispositionFor, suspicionMs } from './disposition.ts';
import type { FullDisks } from './full-disks.ts';
import { accountOf } from './group/assignment.ts';
import { ReaderRequests } from './readers/reader-requests.ts';
import type { Readers } from './readers/readers.ts';
import { recoveryViewOf } from './recovery-view.ts';
import { WaitingRequests } from './waiting-requests.ts';

type ClusterView = Pick<
  ClusterContext,
  | 'js'
  | 'host'
  | 'self'
  | 'meta'
  | 'assets'
  | 'peers'
  | 'infos'
  | 'creations'
  | 'losses'
  | 'changes'
  | 'delays'
  | 'responses'
  | 'isStopped'
> & { readonly readers: Readers };

interface AddressedRequest {
  readonly handler: ApiHandler;
  /** Still with the system account as its account. */
  readonly request: ApiRequest;
  readonly to: Addressee;
}

/** Of a consumer that gets no assignment. */
const directCreate: ApiHandler = {
  ...consumerCreate,
  handle: (call) => consumerCreate.handle(call, localCatalog),
};
const infos: readonly ApiHandler[] = [streamInfoApi, consumerInfoApi];
const repeatable: readonly ApiHandler[] = [...infos, msgGet, directCreate];
const consumerPrefix = `${apiPrefix}CONSUMER.`;
const electionMs = 2000;

export class ClusterApi {
  readonly dispatch: ApiDispatch;
  private readonly cluster: ClusterView;
  private readonly fullDisks: FullDisks;
  private readonly system: SystemApi;
  private readonly readers: ReaderRequests;
  /** They wait for a leader, an account, or the time to refuse them. */
  private readonly waiting = new WaitingRequests();

  /** `peerApis` take the place of those with which a single server refuses. */
  constructor(cluster: ClusterView, peerApis: readonly ApiHandler[], fullDisks: FullDisks) {
    this.fullDisks = fullDisks;
    this.cluster = cluster;
    this.dispatch = new ApiDispatch(cluster.js, metaCatalog(cluster), [
      ...peerApis,
      ...apiHandlers,
    ]);
    this.system = new SystemApi(cluster.js, this.dispatch);
    this.readers = new ReaderRequests(cluster, this.dispatch, this.waiting);
    localResponders.set(cluster.js.host.deliverer, (request, from) => this.takes(request, from));
  }

  /** See LocalResponder. */
  private takes({ subject, reply, header, payload }: ImportedRequest, from: Connection): boolean {
    const { js, isStopped } = this.cluster;
    if (isStopped || js.closing || !subject.startsWith(consumerPrefix)) return false;
    const handler = this.dispatch.find(subject.slice(apiPrefix.length));
    if (handler === undefined || !this.readers.mayStayHere(handler, payload)) return false;
    const client = requesterIn(header);
    if (client === undefined) return false;
    const request = {
      account: js.host.systemAccount,
      subject,
      reply,
      header: header && Buffer.from(header),
      payload: Buffer.from(payload),
      from,
      client,
    };
    const account = accountOf({ client });
    const begin = this.readers.staysHere(handler, request, account);
    if (begin === undefined) return false;
    js.host.deliverer.afterwards(() => this.dispatch.pace.admit(account, request, begin));
    return true;
  }

  process(heard: ApiRequest): void {
    const { js, isStopped } = this.cluster;
    if (isStopped || heard.account !== js.host.systemAccount) return;
    const client = requesterIn(heard.header);
    if (client === undefined) {
      this.processOfSystem(heard);
      return;
    }
    const handler = this.dispatch.find(heard.subject.slice(apiPrefix.length));
    if (handler === undefined) return;
    const account = accountOf({ client });
    this.fullDisks.onRequest(account, heard.subject);
    this.dispatch.pace.admit(account, heard, () => {
      const request = { ...heard, client };
      if (this.cluster.isStopped || this.readers.takes(handler, request, account)) return;
      this.begin(this.address(handler, request, account));
    });
  }

  private begin(asked: AddressedRequest): void {
    const { js } = this.cluster;
    const disposition = dispositionFor(this.cluster, asked.to);
    if (asked.to.stream === undefined && this.isTakingOver) {
      void this.beginAfterTakeover(asked);
      return;
    }
    if (
      disposition === 'none' ||
      (disposition === 'unsettled' && !repeatable.includes(asked.handler))
    )
      return;
    const isSure =
      disposition === 'handle' || (typeof disposition === 'object' && !disposition.isSuspected);
    if (isSure && js.account(asked.to.account) !== undefined && !this.namesNewLeader(asked))
      this.carryOut(asked, disposition);
    else void this.processLater(asked, isSure);
  }

  /** Other servers already name this one as the meta leader, but it can respond only after its first commit. */
  private get isTakingOver(): boolean {
    const { meta, self } = this.cluster;
    return meta.group.core.leader === self && !meta.leads;
  }

  private async beginAfterTakeover(asked: AddressedRequest): Promise<void> {
    const { cluster } = this;
    const endWait = this.waiting.add(asked.request);
    if (endWait === undefined) return;
    await cluster.changes.until(() => !this.isTakingOver, electionMs);
    endWait();
    if (!cluster.isStopped && cluster.meta.leads) this.begin(asked);
  }

  /** Such an info must not overtake the leader's subscriptions, because clients take it as the end of a failover. */
  private namesNewLeader({ handler, to }: AddressedRequest): boolean {
    if (!infos.includes(handler)) return false;
    const { meta, assets } = this.cluster;
    const assignment = meta.applied.find(to.account, to.stream ?? '', to.consumer);
    return assignment !== undefined && assets.of(assignment)?.hasJustTakenOver === true;
  }

  /** What the system account asks for itself is refused by the server that its client is connected to. */
  private processOfSystem(request: ApiRequest): void {
    if (request.from?.link || request.subject.startsWith(`${apiPrefix}ACCOUNT.`)) return;
    this.system.process(request);
  }

  private address(handler: ApiHandler, request: ApiRequest, account: string): AddressedRequest {
    const recovery = recoveryRequestOf(request);
    if (recovery !== undefined) {
      const to = { account, server: recovery.server };
      return { handler: recoveryHandler(recovery, recoveryViewOf(this.cluster)), request, to };
    }
    const direct = handler === consumerCreate ? this.streamOfDirect(request, account) : undefined;
    if (direct !== undefined)
      return { handler: directCreate, request, to: { account, stream: direct } };
    const { responder = 'meta' } = handler;
    if (responder === 'meta') return { handler, request, to: { account } };
    const [stream, consumer] = utf8FromLatin1(request.subject)
      .split('.')
      .slice(responder === 'stream' ? -1 : -2);
    return { handler, request, to: { account, stream, consumer } };
  }

  /** A consumer of a mirror or source that keeps nothing has no assignment: the leader of its stream makes it. */
  private streamOfDirect(request: ApiRequest, account: string): string | undefined {
    const { js, meta } = this.cluster;
    // Every server hears every request: most need not read it. A key may be written with escapes.
    if (!/direct|\\u/i.test(request.payload.latin1Slice())) return undefined;
    try {
      const { config, stream } = decodeCreateRequest(new ApiCall(js, undefined, request));
      const retention = meta.proposed.stream(account, stream)?.config.retention;
      const becomesDurable = config.sourcing && config.name !== undefined && retention !== 'limits';
      return config.direct && !becomesDurable ? stream : undefined;
    } catch (error) {
      if (error instanceof ApiError) return undefined;
      throw error;
    }
  }

  private async processLater(asked: AddressedRequest, isSure: boolean): Promise<void> {
    const { cluster } = this;
    const { client } = asked.request;
    const endWait = this.waiting.add(asked.request);
    if (endWait === undefined) return;
    const disposition = (): Disposition => dispositionFor(cluster, asked.to);
    const first = disposition();
    const isRepeatable = repeatable.includes(asked.handler);
    if (!isSure) {
      const isOver = (): boolean =>
        isRepeatable && (disposition() === 'handle' || disposition() === 'none');
      await cluster.changes.until(isOver, first === 'unsettled' ? electionMs : suspicionMs);
    }
    if (client && this.namesNewLeader(asked)) await cluster.responses.whenAnnounced({ client });
    await cluster.host.lookUpAccount(asked.to.account);
    endWait();
    // A change that another leader may have made is not made again.
    if (!cluster.isStopped) this.carryOut(asked, isSure || isRepeatable ? disposition() : first);
  }

  private carryOut(
    { handler, request: heard, to }: AddressedRequest,
    disposition: Disposition,
  ): void {
    const { js, meta } = this.cluster;
    if (disposition === 'none' || disposition === 'unsettled') return;
    if (to.stream === undefined && !handler.reads && this.dispatch.dropsBehind(meta.inFlight))
      return;
    // One that this server does not know has as little JetStream as the system account.
    const request = { ...heard, account: js.host.account(to.account) ?? heard.account };
    if (typeof disposition === 'object') this.dispatch.refuse(handler, request, disposition.error);
    else if (disposition === 'leaderless' && handler !== streamInfoApi) {
      this.dispatch.refuse(handler, request, apiError('JSClusterNotAvail'));
    } else this.dispatch.start(this.ordered(handler, to), request);
  }

  /** A log puts changes into order. They must not hold up their account while they wait for a quorum. */
  private ordered(handler: ApiHandler, to: Addressee): ApiHandler {
    if (handler.reads === true) return handler;
    const { account, stream } = to;
    const local = this.cluster.js.account(account)?.streams.get(stream ?? '');
    if (local === undefined || local.replica !== undefined) return { ...handler, reads: true };
    const isRemoval = handler === msgDelete || handler === streamPurge;
    return {
      ...handler,
      alongside: (tokens, body) =>
        (isRemoval ? handler.alongside?.(tokens, body) : undefined) ?? stream,
      handle: (call, catalog) => {
        // The change before it may have given the stream more replicas.
        const now = dispositionFor(this.cluster, to);
        if (now === 'unsettled' || now === 'none') throw new LeftToSuccessor();
        return handler.handle(call, catalog);
      },
    };
  }
}
