/**
 * Requests and replies between accounts. A request that matches a service import is published again in the exporting
 * account: under the exporter's subject, with a new reply subject, and with the header `Nats-Request-Info` about the
 * requester. A header of that name from the requester is removed. A reply to the new subject goes back to the
 * requester's account, under the requester's reply subject. Imports may be chained. Behaviour of nats-server's
 * processServiceImport.
 */

import type { Account } from '../account/account.ts';
import { ServiceImport } from '../account/imports.ts';
import { ServiceResponse, ServiceResponses } from '../account/service-responses.ts';
import { jetstreamExport } from '../account/system-services.ts';
import { utf8FromLatin1 } from '../base/go-json.ts';
import type { ClientInfo } from '../connection/client-info.ts';
import { clientInfoOf, decodeClientInfo, encodeClientInfo } from '../connection/client-info.ts';
import { type Connection, connectionKinds } from '../connection/connection.ts';
import type { Random } from '../platform/clock.ts';
import { marks } from '../subject/internal-subjects.ts';
import {
  isRenamedToClosed,
  isReservedDestination,
  mayBeOfServer,
} from '../subject/reserved-destination.ts';
import type { Subscription } from '../subject/subscription.ts';
import type { InboundMsg } from '../wire/inbound-msg.ts';
import { borrowMsg, returnMsg } from './build-msg.ts';
import type { Deliverer, ServiceBorder } from './deliver.ts';
import { type SampledHeader, sampleRequest } from './latency-sampling.ts';
import { localResponders } from './local-responders.ts';
import { headerValue, withHeader } from './message-header.ts';
import { type MessageTrace, traceDestHeader, traceDisabled } from './message-trace.ts';
import type { ServiceLatencies } from './service-latency.ts';
import { hopsOf, TracedHops } from './traced-hops.ts';

export const requestInfoHeader = 'Nats-Request-Info';

const forAssets = /^\$JS\.API\.(?:CONSUMER\.MSG\.NEXT|DIRECT\.GET)\./;
const forNewConsumer = /CONSUMER\.(?:DURABLE\.)?CREATE\./;

export interface ServiceImportsHost {
  readonly random: Random;
  readonly systemAccount: Account;
  readonly serverName: string;
  readonly clusterName: string;
  readonly otherClusters?: readonly string[] | undefined;
  /** Marks reply subjects whose latency this server measures. */
  readonly serverHash: string;
}

/** The parts of a message that change at a border. */
interface Parcel {
  readonly subject: string;
  readonly reply: string;
  readonly header: Buffer | undefined;
  readonly payload: Buffer;
  /** Of a consumer's delivery: the subject that its receiver sees. */
  readonly shown?: string | undefined;
}

export class ServiceImports implements ServiceBorder {
  private readonly deliverer: Deliverer;
  private readonly latencies: ServiceLatencies;
  private readonly host: ServiceImportsHost;
  /** The imports that the message went through to get here. */
  private readonly chain: (ServiceImport | ServiceResponse)[] = [];
  /** The reply subject with which the request came to the first of them. */
  private firstReply = '';

  constructor(deliverer: Deliverer, latencies: ServiceLatencies, host: ServiceImportsHost) {
    this.deliverer = deliverer;
    this.latencies = latencies;
    this.host = host;
  }

  process(from: Connection | null, account: Account, sub: Subscription, msg: InboundMsg): boolean {
    const { service } = sub;
    if (service instanceof ServiceImport) return this.request(from, account, service, msg);
    // Whoever replies is never told that nobody waits, as in nats-server.
    if (!(service instanceof ServiceResponses) || account.expired) return true;
    const response = service.find(msg.destination());
    if (response !== undefined) this.reply(from, account, response, msg);
    return true;
  }

  /** The same export again: the message would go in circles. */
  private turnsBack(next: ServiceImport | ServiceResponse): boolean {
    return this.chain.some((before) => before.export === next.export);
  }

  // ---- requests ----

  private request(
    from: Connection | null,
    importer: Account,
    service: ServiceImport,
    msg: InboundMsg,
  ): boolean {
    if (this.turnsBack(service) || this.staysInAccount(service, msg)) return false;
    // Not its subject: a consumer's delivery shows the one that was stored, which the export need not cover.
    const imported = msg.destination();
    const subject = this.mapped(service.account, service.exporterSubject(imported));
    if (isRenamedToClosed(imported, subject) || this.asksOnBehalf(from, msg, subject)) return false;
    const { latency } = service.export ?? {};
    const header = msg.header();
    const sampled = sampleRequest(latency, header, this.host.random);
    let response: ServiceResponse | undefined;
    const asked = msg.reply();
    if (this.chain.length === 0) this.firstReply = asked;
    let reply = asked;
    if (needsWayBack(reply)) {
      response = this.awaitReply(from, importer, service, { reply, subject }, sampled);
      reply = response.from;
    } else if (reply === '' && sampled !== undefined) {
      this.latencies.reportBadRequest(service, from, sampled.header);
    }
    from?.dialect?.onImported(service.account, subject);
    const known = this.withRequester(from, importer, service, { header, reply: asked, subject });
    const parcel = { subject, reply, header: known, payload: msg.payload() };
    const { trace } = this.deliverer;
    const delivered =
      trace === null
        ? this.isTakenHere(from, service, parcel) ||
          this.cross(from, service, service.account, parcel)
        : this.crossTraced(from, importer, service, parcel, { trace, published: msg.subject() });
    if (trace?.only && response !== undefined) response.owner.remove(response);
    if (!delivered && response !== undefined) response.owner.giveUp(response, 'noDelivery');
    return delivered;
  }

  /**
   * A response, or what the server delivers, goes to a subject that a user has chosen. If that is another name for one of
   * JetStream, it must not become a request with rights that the user lacks.
   */
  private asksOnBehalf(from: Connection | null, msg: InboundMsg, to: string): boolean {
    if (!to.startsWith('$JS.') || !isReservedDestination(to)) return false;
    const subject = msg.destination();
    if (isReservedDestination(subject) && subject.startsWith('$JS.')) return false;
    if (this.deliverer.returning) return true;
    // Allowed only as a response.
    if (from?.kind === connectionKinds.client)
      return from.permissions?.canPublish(subject) === false && from.responses !== undefined;
    const isOfServer =
      from === null || from.kind === connectionKinds.leaf || from.kind === connectionKinds.system;
    return isOfServer && (msg.reply() === '' || msg.reply().startsWith('$JS.'));
  }

  private isTakenHere(
    from: Connection | null,
    { account }: ServiceImport,
    parcel: Parcel,
  ): boolean {
    if (account !== this.host.systemAccount || from?.kind !== connectionKinds.client) return false;
    return localResponders.get(this.deliverer)?.(parcel, from) === true;
  }

  /** Pull requests and direct gets are heard by consumers and streams themselves, or by nobody. */
  private staysInAccount({ account, to }: ServiceImport, msg: InboundMsg): boolean {
    return (
      account === this.host.systemAccount &&
      to === jetstreamExport.subject &&
      forAssets.test(msg.subject())
    );
  }

  /** Traces beyond the border only where the export allows it. */
  private crossTraced(
    from: Connection | null,
    importer: Account,
    service: ServiceImport,
    parcel: Parcel,
    { trace, published }: { trace: MessageTrace; published: string },
  ): boolean {
    trace.addServiceImport(service.account, published, parcel.subject);
    if (!(service.export?.allowTrace ?? false)) {
      return !trace.only && this.crossUntraced(from, service, service.account, parcel);
    }
    // What is traced beyond comes back as replies do: at once, or from other servers.
    const { dest } = trace;
    const hops = (trace.beyond ??= new TracedHops());
    const { expected } = hops;
    const way = service.account.responses.expect(importer, dest, service, '');
    trace.dest = way.from;
    const header = withHeader(parcel.header, traceDestHeader, way.from);
    const delivered = this.cross(from, service, service.account, { ...parcel, header });
    trace.dest = dest;
    if (hops.expected === expected) way.owner.remove(way);
    else {
      way.trace = hops;
      hops.addWay(way);
    }
    return delivered;
  }

  private awaitReply(
    from: Connection | null,
    importer: Account,
    service: ServiceImport,
    { reply, subject }: Pick<Parcel, 'reply' | 'subject'>,
    sampled: { header: SampledHeader | undefined } | undefined,
  ): ServiceResponse {
    const { latency, responseType } = service.export ?? {};
    const tracked = sampled !== undefined && latency !== undefined;
    const { responses } = service.account;
    const hash = tracked ? this.host.serverHash : '';
    const isOfUser = forNewConsumer.test(subject) && !mayBeOfServer(this.firstReply);
    const response = responses.expect(importer, reply, service, hash, isOfUser ? marks.users : '');
    if (tracked && responseType === 'singleton') {
      const { subject } = latency;
      response.tracking = { subject, header: sampled.header, requester: from };
    }
    return response;
  }

  private mapped(account: Account, subject: string): string {
    return account.mappings?.match(subject, this.host.clusterName) ?? subject;
  }

  /** The header with who asks; what a client claims of itself there is not believed. */
  private withRequester(
    from: Connection | null,
    importer: Account,
    service: ServiceImport,
    { header, reply, subject }: Pick<Parcel, 'header' | 'reply' | 'subject'>,
  ): Buffer | undefined {
    const before = this.chain.at(-1);
    const share = before?.share ?? service.share;
    const toSystem = service.account === this.host.systemAccount;
    // A leaf node may pass on what it likes: only the connection itself is believed.
    const leafNode = from !== null && from.kind === connectionKinds.leaf;
    const known = before === undefined || leafNode ? undefined : requesterIn(header);
    let info: ClientInfo | undefined;
    if (known !== undefined) {
      info = known;
      info.svc = importer.name;
      if (!share && (service.share || toSystem)) this.addServer(info);
    } else if (from !== null && from.kind !== connectionKinds.system) {
      info = clientInfoOf(from, share);
      if (leafNode && before !== undefined) {
        info.svc = importer.name;
        info.reply = requesterIn(header)?.reply;
      }
      // A consumer of nats-server watches whether somebody still listens there.
      const isPull = subject.startsWith('$JS.API.CONSUMER.MSG.NEXT.');
      // The stream reads a message's place in a fast batch from the reply subject, which is replaced here.
      if (reply.endsWith('.$FI') || (isPull && reply !== '')) info.reply = utf8FromLatin1(reply);
      if (!share && (toSystem || (leafNode && service.share))) this.addServer(info, from);
    } else if (from === null && importer !== this.host.systemAccount) {
      info = { acc: importer.name };
      // A meta leader of nats-server places streams in the cluster that is named here.
      if (share || toSystem) this.addServer(info);
    }
    if (info === undefined) return header;
    return withHeader(header, requestInfoHeader, encodeClientInfo(info));
  }

  private addServer(info: ClientInfo, from: Connection | null = null): void {
    const { serverName, clusterName, otherClusters = [] } = this.host;
    info.server = from?.kind === connectionKinds.leaf ? from.link!.remoteName : serverName;
    info.cluster = clusterName === '' ? undefined : clusterName;
    if (otherClusters.length > 0) info.alts = [...otherClusters];
  }

  // ---- replies ----

  private reply(
    from: Connection | null,
    exporter: Account,
    response: ServiceResponse,
    msg: InboundMsg,
  ): void {
    if (this.turnsBack(response)) return;
    let reply = msg.reply();
    if (this.chain.length === 0) this.firstReply = reply;
    if (needsWayBack(reply)) {
      reply = response.account.responses.expect(exporter, reply, response, '').from;
    }
    let awaitsHalf = false;
    if (response.tracking !== undefined && !response.delivered) {
      response.delivered = true;
      if (!this.latencies.reportReply(exporter, response, from)) awaitsHalf = true;
    }
    const subject = this.mapped(response.account, response.to);
    const shown = msg.toEnd > msg.toStart ? msg.subject() : undefined;
    const parcel = { subject, reply, header: msg.header(), payload: msg.payload(), shown };
    const { trace } = this.deliverer;
    const delivered =
      trace === null
        ? this.cross(from, response, response.account, parcel)
        : this.replyTraced(from, response, parcel, { trace, published: msg.subject() });
    if (response.trace !== null) {
      this.noteTrace(response, msg);
      return;
    }
    const singleton = (response.export?.responseType ?? 'singleton') === 'singleton';
    if (awaitsHalf) return;
    if (!delivered || singleton || (msg.size === 0 && shown === undefined)) {
      response.owner.giveUp(response, 'noDelivery');
    } else response.owner.renew(response);
  }

  /** The last border knows what has come. */
  private noteTrace({ trace, to }: ServiceResponse, msg: InboundMsg): void {
    const told = to.startsWith('_R_.') ? undefined : hopsOf(msg.payload());
    if (told !== undefined) (trace as TracedHops).receive(told.hop, told.hops);
  }

  /** The trace of a reply ends at the border. */
  private replyTraced(
    from: Connection | null,
    response: ServiceResponse,
    parcel: Parcel,
    { trace, published }: { trace: MessageTrace; published: string },
  ): boolean {
    trace.addServiceImport(response.account, published, parcel.subject);
    return !trace.only && this.crossUntraced(from, response, response.account, parcel);
  }

  // ---- both ----

  private crossUntraced(
    from: Connection | null,
    way: ServiceImport | ServiceResponse,
    to: Account,
    parcel: Parcel,
  ): boolean {
    const { deliverer } = this;
    const { trace } = deliverer;
    deliverer.trace = null;
    const header = withHeader(parcel.header, traceDestHeader, traceDisabled);
    const delivered = this.cross(from, way, to, { ...parcel, header });
    deliverer.trace = trace;
    return delivered;
  }

  private cross(
    from: Connection | null,
    way: ServiceImport | ServiceResponse,
    to: Account,
    { subject, reply, header, payload, shown }: Parcel,
  ): boolean {
    const { deliverer, chain } = this;
    const { throughService, returning } = deliverer;
    chain.push(way);
    deliverer.throughService = true;
    deliverer.returning = way instanceof ServiceResponse;
    const msg = borrowMsg(shown ?? subject, reply, payload, header, shown && subject);
    const count = deliverer.deliverUncached(from, to, msg);
    returnMsg(msg);
    deliverer.throughService = throughService;
    deliverer.returning = returning;
    chain.pop();
    return count > 0;
  }
}

/** Acknowledgements of JetStream find their way by themselves. */
function needsWayBack(reply: string): boolean {
  return reply !== '' && !reply.startsWith('$JS.ACK.');
}

/** Who asks, as the last border has written it into the header. */
export function requesterIn(header: Buffer | undefined): ClientInfo | undefined {
  return decodeClientInfo(header && headerValue(header, requestInfoHeader));
}
