/**
 * Tracing one message: what came in, what it was mapped to, which borders it crossed, whom it
 * reached and why not. A publisher asks for it with the header `Nats-Trace-Dest` (and with
 * `Nats-Trace-Only` for no delivery at all), or its account does for messages with a sampled
 * `traceparent`. The events go to the destination in one document. nats-server's msgtrace.go.
 */
import type { Account } from '../account/account.ts';
import { utf8FromLatin1 } from '../base/go-json.ts';
import { timeText } from '../base/go-time.ts';
import { omitEmpty } from '../base/omit-empty.ts';
import { type Connection, connectionKinds } from '../connection/connection.ts';
import type { Subscription } from '../subject/subscription.ts';
import type { InboundMsg } from '../wire/inbound-msg.ts';
import { buildMsg } from './build-msg.ts';
import { withHeader } from './message-header.ts';
import type { TracedHops } from './traced-hops.ts';

export const traceDestHeader = 'Nats-Trace-Dest';
/** By which way a message came here: `1.2` is the second server that the first one sent it to. */
export const traceHopHeader = 'Nats-Trace-Hop';
/** No valid subject: whoever gets the message next does not trace it. */
export const traceDisabled = 'trace disabled';
/** Events of one message; what goes beyond is counted in no event. */
const eventsMax = 65_536;

export const notDelivered = {
  noEcho: 'Not delivered because of no echo',
  subscriptionDenied: 'Not delivered because subscription denies this subject',
  clientClosed: 'Not delivered because client is closed',
  publishDenied: 'Not delivered because publish denied for this subject',
  notTraced: 'Not delivered because remote does not support message tracing',
  tooLong: 'Not delivered because the subjects exceed the maximum control line between servers',
  notStalled: 'Not delivered because fast producer not stalled and consumer is slow',
} as const;

/** Of an event about a message that was delivered all the same. */
const untracedThere =
  'Message delivered but remote does not support message tracing so no trace event generated from there';

/** The members of nats-server's MsgTraceEvent, without the server. */
export interface TraceDocument {
  readonly request: { header: Map<string, string[]>; msgsize: number };
  readonly hops: number | undefined;
  readonly events: readonly object[];
}

/** Publishes what was traced; wired by the composition root. `encoding` is Accept-Encoding's value. */
export interface TracePublisher {
  publishTrace(account: Account, dest: string, document: TraceDocument, encoding: string): void;
}

/** What a stream did with the message; the stream fills it in. `subject` and `error` as text. */
export interface JetStreamEvent {
  readonly stream: string;
  subject?: string;
  nointerest?: true;
  error?: string;
}

interface TraceOrigin {
  readonly connection: Connection;
  readonly account: Account;
  readonly dest: string;
  /** Names in their letter case. */
  readonly header: Map<string, string[]>;
  readonly msg: InboundMsg;
  readonly only: boolean;
  /** Empty where the trace begins. */
  readonly hop: string;
}

/** A traced message on its way to another server. */
export interface PassedOn {
  readonly msg: InboundMsg;
  /** `error`: why it did not go. */
  end(error: string): void;
}

function nameOf({ link, options }: Connection): string | undefined {
  return link?.remoteName || options.name || undefined;
}

export class MessageTrace {
  /** Where the events go; another one behind a border that lets traces through. */
  dest: string;
  /** Nothing is delivered. */
  readonly only: boolean;
  private readonly origin: TraceOrigin;
  private readonly account: Account;
  private readonly ingress: { error?: string; [member: string]: unknown };
  private readonly msgSize: number;
  private readonly events: object[];
  private readonly nowText: () => string;
  /** Other servers that it went to. */
  private hops = 0;
  /** Traces that come back over the border of an account; null: none do. */
  beyond: TracedHops | null = null;

  constructor(origin: TraceOrigin) {
    const { connection, account, dest, only, msg } = origin;
    this.origin = origin;
    this.dest = dest;
    this.only = only;
    this.account = account;
    this.nowText = () => timeText(connection.host.clock.nowMs());
    this.ingress = {
      ...this.base('in'),
      kind: connection.kind,
      cid: connection.id,
      name: nameOf(connection),
      acc: account.name,
      subj: utf8FromLatin1(msg.subject()),
    };
    this.events = [this.ingress];
    this.msgSize = msg.size;
  }

  private base(type: string): { type: string; ts: string } {
    return { type, ts: this.nowText() };
  }

  private add(event: object): void {
    if (this.events.length < eventsMax) this.events.push(event);
  }

  refuse(error: string): void {
    this.ingress.error = error;
  }

  addMapping(subject: string): void {
    this.add({ ...this.base('sm'), to: utf8FromLatin1(subject) });
  }

  /** The message leaves its account as a stream, for somebody in `to`. */
  addStreamExport(to: Account, subject: string): void {
    this.add({ ...this.base('se'), acc: to.name, to: utf8FromLatin1(subject) });
  }

  addServiceImport(account: Account, from: string, to: string): void {
    this.add({
      ...this.base('si'),
      acc: account.name,
      from: utf8FromLatin1(from),
      to: utf8FromLatin1(to),
    });
  }

  /** A stream took it, or not. */
  addJetStream(stream: string): JetStreamEvent {
    const event = { ...this.base('js'), stream };
    this.add(event);
    return event;
  }

  /** It reached `to`, or not: then `error` says why. `hop`: of another server. */
  addEgress(to: Connection, sub: Subscription, error = '', hop = ''): void {
    const { account, kind } = to;
    const inAccount = kind === connectionKinds.client || kind === connectionKinds.leaf;
    const isClient = kind === connectionKinds.client;
    this.add({
      ...this.base('eg'),
      kind: to.kind,
      cid: to.id,
      name: nameOf(to),
      hop: hop || undefined,
      acc: inAccount && account !== this.account ? account.name : undefined,
      sub: isClient ? utf8FromLatin1(sub.subject) : undefined,
      queue: isClient && sub.queue !== '' ? utf8FromLatin1(sub.queue) : undefined,
      error: error || undefined,
    });
  }

  /**
   * The message as it goes to another server, which is to go on with the trace. Null: it must not go there. The
   * event is written by `sent`, when it went.
   */
  passOn(to: Connection, sub: Subscription, msg: InboundMsg): PassedOn | null {
    const hop = this.nextHop();
    const traces = to.link?.traces === true;
    if (this.only && !traces) {
      this.addEgress(to, sub, notDelivered.notTraced, hop);
      return null;
    }
    const header = withHeader(msg.header(), traceHopHeader, hop);
    const apart = msg.toEnd > msg.toStart;
    const [subject, reply, payload] = [msg.subject(), msg.wholeReply(), msg.payload()];
    return {
      msg: buildMsg(subject, reply, payload, header, apart ? msg.destination() : ''),
      end: (error) => this.addEgress(to, sub, error || (traces ? '' : untracedThere), hop),
    };
  }

  private nextHop(): string {
    this.hops++;
    const { hop, connection } = this.origin;
    if (connection.link === null && this.dest.startsWith('_R_.')) this.beyond?.expectOne();
    return hop === '' ? `${this.hops}` : `${hop}.${this.hops}`;
  }

  send(publisher: TracePublisher): void {
    const { header, dest } = this.origin;
    const shown = new Map(
      [...header].map(([key, values]) => [utf8FromLatin1(key), values.map(utf8FromLatin1)]),
    );
    const document = {
      request: { header: shown, msgsize: this.msgSize },
      hops: omitEmpty(this.hops),
      events: this.events,
    };
    const encoding = header.get('Accept-Encoding')?.[0] ?? '';
    publisher.publishTrace(this.account, dest, document, encoding);
  }
}
