/**
 * JetStream as MQTT uses it in one account: by messages, like any client. So it may run on this server, in the
 * cluster, on a nats-server or in another domain. Reply subjects are nats-server's, `$MQTT.JSA.<server>.<kind>.…`.
 * Promises reject with a JsError.
 *
 * The first character of their last token says who may answer. Where the streams are in this server's own JetStream it is
 * `marks.members`, which does not survive the way through a leaf node that is no member (subject/internal-subjects.ts).
 */

import type { Account } from '../../account/account.ts';
import { errorText } from '../../base/error-text.ts';
import { FewAtATime } from '../../base/few-at-a-time.ts';
import { bytesOf, countOf, type Json, objectOf, textOf } from '../../base/foreign-json.ts';
import { goJson, utf8FromLatin1 } from '../../base/go-json.ts';
import { goQuote } from '../../base/go-quote.ts';
import { Nuid } from '../../base/nuid.ts';
import type { Connection } from '../../connection/connection.ts';
import { connectionKinds } from '../../connection/kinds.ts';
import { InternalClient } from '../../deliver/internal-client.ts';
import { blockWith } from '../../deliver/sender-headers.ts';
import { isAlone } from '../../options/baseline-options.ts';
import { retry } from '../../platform/retry.ts';
import { sleep, within } from '../../platform/waits.ts';
import { workTurns } from '../../platform/work-turns.ts';
import { marks } from '../../subject/internal-subjects.ts';
import type { Subscription } from '../../subject/subscription.ts';
import { wireSubject } from '../../subject/tokens.ts';
import type { InboundMsg } from '../../wire/inbound-msg.ts';
import { headerOf, linesOf } from '../message/headers.ts';
import { msgWriter, nothing } from '../message/msg-writer.ts';
import { percentEncoded } from '../message/property-lines.ts';
import { apiTimeoutMs, type MqttHost } from '../mqtt-host.ts';
import { Span } from '../wire/span.ts';
import { AckSender } from './ack-sender.ts';
import { errorCodes, JsError, tolerate } from './js-error.ts';
import { sessionSubject, streams } from './names.ts';
import { isOfOtherDomain } from './other-domains.ts';
import { decodeReply, Replies, type Waiter } from './replies.ts';

/** Only servers may respond for JetStream. */
export const isClient = (from: Connection | null): boolean => from?.kind === connectionKinds.client;

const kinds = {
  'STREAM.CREATE': 'SC',
  'STREAM.UPDATE': 'SU',
  'STREAM.INFO': 'SL',
  'STREAM.DELETE': 'SD',
  'STREAM.NAMES': 'SN',
  'STREAM.PURGE': 'MD',
  'STREAM.MSG.GET': 'ML',
  'STREAM.MSG.DELETE': 'MD',
  'CONSUMER.CREATE': 'CC',
  'CONSUMER.DURABLE.CREATE': 'CC',
  'CONSUMER.INFO': 'CL',
  'CONSUMER.LIST': 'CL',
  'CONSUMER.NAMES': 'CL',
  'CONSUMER.DELETE': 'CD',
} as const;

export interface Loaded {
  readonly subject: string;
  readonly sequence: number;
  readonly lines: string;
  readonly payload: Buffer;
}

/** JetStream drops all waiting requests when they are too many. */
const removalsMax = 512;
/** Replaces the mark in the reply subjects for responses of other servers. */
const serverMark = 'r';
const token = new Span();
const askAgainMs = 100;
const repeatMs = 2000;
/** The requests that find or create the streams, and that are safe to repeat. */
const repeatable = ['STREAM.INFO', 'STREAM.CREATE', 'STREAM.NAMES', 'CONSUMER.CREATE'];
const unheard = new JsError('JetStream is not available: the stream is missing or has no leader');

export class JsClient {
  readonly host: MqttHost;
  readonly account: Account;
  readonly nuid: Nuid;
  readonly acks: AckSender;
  /** The domain that requests name; empty for none. */
  readonly askedDomain: string;
  /** The domain that responds. */
  readonly domain: string;
  /** The domain that the streams have reported; undefined until they have. */
  streamDomain: string | undefined = undefined;
  /** Something suggests that a stream is missing. */
  doubtsStreams = true;
  closed = false;
  private readonly client: InternalClient;
  private readonly replies: Replies;
  /** The replies to `ask`. They are kept apart, because any leaf node that has devices may send them. */
  private readonly serverReplies: Replies;
  /** Distinguishes responses to this run of the server from those to an earlier one. */
  private readonly life: string;
  private readonly mark: string;
  private readonly mayMeetDomains: boolean;
  private readonly storeReply: Span;
  private readonly removing = new FewAtATime(removalsMax);

  constructor(host: MqttHost, account: Account) {
    const { jsAccDefaultDomain, mqtt, jetstream } = host.options;
    const hasDefault = Object.hasOwn(jsAccDefaultDomain, account.name);
    this.host = host;
    this.account = account;
    this.nuid = new Nuid(host.random);
    this.askedDomain = (hasDefault && jsAccDefaultDomain[account.name]) || mqtt.jsDomain;
    this.domain = this.askedDomain || (hasDefault ? '' : jetstream.domain);
    this.client = new InternalClient(host.deliverer, account);
    this.replies = new Replies(host);
    this.serverReplies = new Replies(host);
    this.acks = new AckSender(host.deliverer, account);
    this.life = `${this.nuid.next().slice(0, 6)}_`;
    const isMapped = account.mappings?.has('$JS.API.STREAM.INFO.x') === true;
    const isHere =
      jetstream.enabled && this.domain === jetstream.domain && !hasDefault && !isMapped;
    this.mark = isHere ? marks.members : marks.lost;
    this.storeReply = Span.of(this.replyPrefix('MS'));
    this.mayMeetDomains = !isAlone(host.options);
    this.listen(`$MQTT.JSA.${host.serverHash}.>`, (msg) => this.processReply(msg));
  }

  /** `streamDomain` as headers have it. */
  get domainInIds(): string {
    return percentEncoded(wireSubject(this.streamDomain ?? ''));
  }

  /** Hot. The last token of its subject is a mark, `life`, and the number of the request. */
  private processReply(msg: InboundMsg): void {
    const { buffer, subjectEnd } = msg;
    let start = subjectEnd;
    while (buffer[start - 1] !== 0x2e) start--;
    if (start === subjectEnd || !token.set(msg, start + 1, subjectEnd).startsWith(this.life))
      return;
    const mark = String.fromCharCode(buffer[start]!);
    if (mark === serverMark) this.serverReplies.process(msg);
    else if (this.mayMeetDomains && isOfOtherDomain(this, msg)) return;
    else if (mark === this.mark) this.replies.process(msg);
  }

  /** `take` gets what servers send there, in the middle of its delivery: it must not publish. */
  listen(subject: string, take: (msg: InboundMsg) => void, queue = ''): Subscription {
    const sink = (from: Connection | null, msg: InboundMsg): boolean => {
      if (!isClient(from)) take(msg);
      return true;
    };
    return this.client.subscribeSink(subject, sink, queue);
  }

  unlisten(sub: Subscription): void {
    this.client.unsubscribe(sub);
  }

  close(): void {
    this.closed = true;
    this.client.close();
    this.replies.close();
    this.serverReplies.close();
  }

  /** Publishes without waiting for an answer. */
  tell(subject: string, payload = nothing): void {
    this.send(
      msgWriter
        .begin(subject.length + payload.length)
        .text(subject)
        .endSubject()
        .end(nothing, payload),
    );
  }

  /** Hot: publishes to a stream, on `prefix` and `subject`. The waiter may be called before this returns. */
  store(prefix: Span, subject: Span, header: Span, payload: Span, waiter: Waiter): void {
    const number = this.replies.expect(waiter);
    const size =
      prefix.length + subject.length + this.storeReply.length + header.length + payload.length;
    msgWriter
      .begin(size)
      .span(prefix)
      .span(subject)
      .endSubject()
      .span(this.storeReply)
      .number(number);
    if (this.send(msgWriter.end(header, payload))) return;
    this.doubtsStreams = true;
    this.replies.take(number)?.onFailure(unheard);
  }

  /** Publishes to a stream at once, and so in the order of the calls. Resolves with the sequence. */
  async put(subject: string, lines: string, payload: Span, kind = 'MS'): Promise<number> {
    const header = lines === '' ? nothing : headerOf(lines);
    const sequence = countOf((await this.request(kind, subject, header, payload)).seq);
    if (sequence === 0) throw new JsError('invalid pub ack response');
    return sequence;
  }

  /** Resolves when the acknowledgement is stored. */
  async acknowledge(subject: string, payload = nothing): Promise<void> {
    await this.patiently(() => this.request('MA', subject, nothing, payload));
  }

  /** Asks another server. Rejects at once if nobody listens. */
  ask(subject: string, body: object): Promise<Json> {
    return this.request('RC', subject, nothing, Span.of(Buffer.from(goJson(body))));
  }

  /** `names`: the stream, or stream and consumer. */
  api(verb: keyof typeof kinds, names: string, body?: object): Promise<Json> {
    const tokens = ['$JS', this.askedDomain, 'API', verb, names];
    const asked = wireSubject(tokens.filter((token) => token !== '').join('.'));
    const subject = this.account.mappings?.match(asked, this.host.clusterName) ?? asked;
    const payload = body === undefined ? nothing : Span.of(Buffer.from(goJson(body)));
    const ask = (): Promise<Json> =>
      this.patiently(() => this.request(kinds[verb], subject, nothing, payload));
    const mayBeDropped = this.doubtsStreams && this.host.options.cluster.port !== 0;
    return mayBeDropped && repeatable.includes(verb) ? this.repeatedly(ask) : ask();
  }

  /** A cluster drops requests while it elects a leader, as for a stream that is being made. The first outcome counts. */
  private async repeatedly(ask: () => Promise<Json>): Promise<Json> {
    for (let asked = ask(); ; asked = Promise.race([asked, ask()])) {
      const reply = await within(this.host.timers, repeatMs, asked);
      if (reply !== undefined) return reply;
    }
  }

  /** Tries again while nobody listens, as during an election, for `js_api_timeout`. */
  patiently<T>(attempt: () => Promise<T>): Promise<T> {
    const { host } = this;
    return retry(attempt, (error, failures) => {
      const isOver = failures * askAgainMs >= apiTimeoutMs(host.options) || host.shuttingDown;
      return error === unheard && !isOver && sleep(host.timers, askAgainMs);
    });
  }

  loadLast(stream: string, subject: string): Promise<Loaded | undefined> {
    return this.load(stream, { last_by_subj: utf8FromLatin1(subject) });
  }

  /**
   * Whether the stream has another record of a session than this one. An acknowledgement that says so is only a hint: a
   * leaf node, or a client of a nats-server, can send one. True if the stream does not answer.
   */
  isSuperseded({ hash, sequence }: { hash: string; sequence: number }): Promise<boolean> {
    return this.loadLast(streams.sessions, sessionSubject(this.domain, hash)).then(
      (stored) => (stored === undefined ? sequence > 0 : stored.sequence > sequence),
      () => true,
    );
  }

  /** Loads the first message from `sequence` on. It yields to other work first, because it is called in loops. */
  async loadNext(stream: string, filter: string, sequence = 1): Promise<Loaded | undefined> {
    await workTurns(this.host.scheduler).next();
    const next = await this.load(stream, { seq: sequence, next_by_subj: utf8FromLatin1(filter) });
    return next !== undefined && next.sequence >= sequence ? next : undefined;
  }

  async *loadAll(stream: string, filter: string): AsyncGenerator<Loaded> {
    for (let next = await this.loadNext(stream, filter); next !== undefined;) {
      yield next;
      next = await this.loadNext(stream, filter, next.sequence + 1);
    }
  }

  async load(stream: string, request: object): Promise<Loaded | undefined> {
    const reply = await this.api('STREAM.MSG.GET', stream, request).catch(
      tolerate(errorCodes.noMessage),
    );
    if (reply === undefined) return undefined;
    const { subject, seq, hdrs, data } = objectOf(reply.message);
    const header = bytesOf(hdrs).toString('latin1');
    const lines = linesOf(this.host.deliverer.doubtsStoredSenders ? blockWith(header, '') : header);
    return {
      subject: wireSubject(textOf(subject)),
      sequence: countOf(seq),
      lines,
      payload: bytesOf(data),
    };
  }

  /** Removes a message, which may be gone already. */
  async remove(stream: string, sequence: number): Promise<void> {
    try {
      await this.removing.run(() =>
        this.api('STREAM.MSG.DELETE', stream, { seq: sequence, no_erase: true }),
      );
    } catch (error) {
      if (!/no message found|sequence \d+ not found/.test(errorText(error))) throw error;
    }
  }

  /** Returns the `state` field of the stream's info. */
  async stateOf(stream: string): Promise<Json> {
    return objectOf((await this.api('STREAM.INFO', stream)).state);
  }

  async purge(stream: string, filter: string): Promise<void> {
    await this.api('STREAM.PURGE', stream, { filter: utf8FromLatin1(filter) });
  }

  /** For `catch`, where no client can be told. */
  complain(what: string): (error: unknown) => void {
    return (error) => {
      this.warn(`unable to ${what}: ${errorText(error)}`);
    };
  }

  warn(what: string): void {
    const text = `MQTT of account ${goQuote(this.account.name)}: ${what}`;
    if (!this.closed && this.host.mayLog(text)) this.host.logger.warn(text);
  }

  private replyPrefix(kind: string): string {
    const mark = kind === 'RC' ? serverMark : this.mark;
    return `$MQTT.JSA.${this.host.serverHash}.${kind}.${mark}${this.life}`;
  }

  private request(kind: string, subject: string, header: Span, payload: Span): Promise<Json> {
    if (this.closed) return Promise.reject(new JsError('the server is shutting down'));
    return new Promise((resolve, reject) => {
      const onFailure = (error: JsError): void => {
        const isMissing = error.code === 0 || error.code === errorCodes.streamNotFound;
        if (isMissing && kind !== 'RC') this.doubtsStreams = true;
        reject(error);
      };
      const onReply = (body: Span): void => {
        const reply = decodeReply(body);
        if (reply instanceof JsError) onFailure(reply);
        else resolve(reply);
      };
      const replies = kind === 'RC' ? this.serverReplies : this.replies;
      const number = replies.expect({ onReply, onFailure });
      const reply = this.replyPrefix(kind) + number;
      msgWriter.begin(subject.length + reply.length + header.length + payload.length);
      const msg = msgWriter.text(subject).endSubject().text(reply).end(header, payload);
      if (!this.send(msg)) replies.take(number)?.onFailure(unheard);
    });
  }

  private send(msg: InboundMsg): boolean {
    return this.host.deliverer.deliverUncached(null, this.account, msg) > 0;
  }
}
