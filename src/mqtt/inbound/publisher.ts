/**
 * Hot: PUBLISH from one client. Budget: no allocation for QoS 0 without properties. Guarded by the bench rows of MQTT.
 * An acknowledgement leaves when the message is stored.
 */

import { goQuote } from '../../base/go-quote.ts';
import { nameHash } from '../../base/name-hash.ts';
import { quoteSubject } from '../../client/quote-subject.ts';
import { buildMsg } from '../../deliver/build-msg.ts';
import { tracePayload } from '../../deliver/trace.ts';
import { sleep } from '../../platform/waits.ts';
import { workTurns } from '../../platform/work-turns.ts';
import { type Channel, describePublish } from '../channel.ts';
import { headerOf, line, plainHeaderSize } from '../message/headers.ts';
import { Message } from '../message/message.ts';
import { expiryLine, linesOfProperties } from '../message/property-lines.ts';
import type { MqttAccount } from '../mqtt-account.ts';
import { isStrict, subjectBytesMax } from '../mqtt-host.ts';
import {
  malformed,
  packetTypes,
  protocolError,
  Refusal,
  reasons,
  reasonText,
} from '../wire/codes.ts';
import type { Cursor } from '../wire/cursor.ts';
import { decodeProperties, noProperties, type Properties } from '../wire/properties.ts';
import { Span } from '../wire/span.ts';
import { topicToSubject } from '../wire/topic.ts';
import {
  isTooLarge,
  isTooLong,
  mapSubject,
  mayPublish,
  nameSender,
  setProperties,
  withdrawReply,
} from './admission.ts';
import { noAckLine, respondersOf } from './device-rights.ts';
import { InboundResponses, type PendingAck } from './inbound-responses.ts';
import { OversizedMessages } from './oversized-messages.ts';
import { type Audience, isRetained, type Router, showsRetain } from './router.ts';
import { UnreleasedMessages, unreleasedLines } from './unreleased-messages.ts';

export const topicAliasMax = 64;
const subscribeWait = { msMax: 200, everyMs: 1000 };
/** A retained message costs several times as much as another one. After so many, the client's packets wait for a turn. */
export const retainedPerPiece = 128;

/** By QoS. */
const responseTypes = [0, packetTypes.puback, packetTypes.pubrec];
/** The packet that is being processed. */
const current = new Message();
const currentTopic = new Span();

interface Dropped {
  readonly topic: string;
  readonly size: number;
  readonly qos: number;
  readonly packetId: number;
}

export class Publisher {
  readonly responses: InboundResponses;
  readonly unreleased: UnreleasedMessages;
  readonly oversized: OversizedMessages;
  /** The message that is being delivered has the retain flag. */
  retains = false;
  private readonly channel: Channel;
  private readonly account: MqttAccount;
  private readonly clientId: string;
  private readonly subjectBytesMax: number;
  private aliases: Map<number, Span> | undefined;
  private imported: { router: Router; subject: string }[] | undefined;
  /** Marks stored copies as this client's. */
  private ownLine = '';
  /** Set while a message waits for a subscriber. Those that are released meanwhile wait too, to keep their order. */
  private subscribed: Promise<void> | undefined;
  private retainedCount = 0;
  private waitedMs = Number.NEGATIVE_INFINITY;

  constructor(channel: Channel, account: MqttAccount, clientId: string) {
    this.channel = channel;
    this.account = account;
    this.clientId = clientId;
    this.subjectBytesMax = subjectBytesMax(channel.host.options);
    this.responses = new InboundResponses(channel);
    this.oversized = new OversizedMessages(channel, account.oversized, clientId);
    this.unreleased = new UnreleasedMessages(channel, account, clientId, this);
  }

  /** A subscription of its session has No Local. */
  markAs(hash: string): void {
    this.ownLine = line('Nmqtt-Client', hash);
  }

  onImported(router: Router, subject: string): void {
    (this.imported ??= []).push({ router, subject });
  }

  /** Throws a Refusal. */
  processPublish(flags: number, cursor: Cursor): void {
    const { connection, v5 } = this.channel;
    const { rest } = cursor;
    const qos = (flags >> 1) & 3;
    if (flags > 3) this.checkFlags(flags, qos);
    currentTopic.set(rest, cursor.skip(cursor.uint16('topic'), 'topic'), rest.start);
    const packetId = qos === 0 ? 0 : cursor.packetId();
    const properties = v5 ? decodeProperties(cursor, 'publish') : noProperties;
    const topic = properties === noProperties ? currentTopic : this.aliased(properties);
    if (topic.length === 0) throw protocolError('topic cannot be empty');
    current.payload.set(rest, rest.start, rest.end);
    current.qos = qos;
    current.retain = (flags & 1) === 1;
    current.reply = '';
    current.lines = '';
    const reason = this.complete(current, topic, properties);
    if (connection.trace) this.trace(topic, flags, packetId);
    if (reason === 0) this.accept(current, packetId);
    else if (v5 && qos > 0) this.respondAtOnce(qos, packetId, reason);
    else throw new Refusal(reason, reasonText(reason));
  }

  /** The beginning of a PUBLISH of MQTT 3 that is far too large to be kept. Returns what refuses it. Throws a Refusal. */
  beginDrop(flags: number, head: Cursor, length: number): () => void {
    const { rest } = head;
    const qos = (flags >> 1) & 3;
    const start = rest.start;
    if (flags > 3) this.checkFlags(flags, qos);
    currentTopic.set(rest, head.skip(head.uint16('topic'), 'topic'), rest.start);
    const packetId = qos === 0 ? 0 : head.packetId();
    const topic = currentTopic.text();
    const size = length - (rest.start - start);
    return () => this.drop({ topic, size, qos, packetId });
  }

  private drop({ topic, size, qos, packetId }: Dropped): void {
    if (this.channel.v5) this.respondAtOnce(qos, packetId, reasons.notAccepted);
    this.oversized.refuse(topic, size, qos);
  }

  /** For a message that is dropped although its client is not told. */
  countDenied({ subject }: Message): void {
    const who = `client ${goQuote(this.clientId)} to ${quoteSubject(subject.text().slice(0, 200))}`;
    this.account.denied.add(1, who, this.channel.host.clock.nowMs());
  }

  /** For subscriptions that need no stored copy. */
  deliver(message: Message, audience: Audience): void {
    this.imported = undefined;
    this.retains = message.retain;
    this.account.router.deliver(
      this.channel.connection,
      message,
      showsRetain(this.channel),
      audience,
    );
    this.retains = false;
  }

  retain(message: Message, response: PendingAck): void {
    const { user } = this.channel.connection.options;
    if (isRetained(message)) this.account.router.retain(message, user, response);
  }

  /** For sessions. `lines` are headers that only their copy has. */
  store(message: Message, response: PendingAck, lines = ''): void {
    const { router } = this.account;
    if (message.qos === 0) return;
    const subscribing = router.subscribingTo(message);
    if (subscribing !== undefined && this.mayWait()) this.awaitSubscriber(subscribing);
    if (this.subscribed !== undefined)
      this.storeBehind(this.subscribed, message.copy(), lines, response);
    else router.store(message, lines + this.ownLine, response);
  }

  /** A busy publisher is not slowed down by subscribers that come and go. */
  private mayWait(): boolean {
    const nowMs = this.channel.host.clock.monotonicMs();
    if (nowMs - this.waitedMs < subscribeWait.everyMs) return false;
    this.waitedMs = nowMs;
    return true;
  }

  /** Programs subscribe on one connection and publish on another without waiting for SUBACK, and expect the message. */
  private awaitSubscriber(subscribing: Promise<unknown>): void {
    const onEnd = (): void => void (this.subscribed = undefined);
    const limit = sleep(this.channel.host.timers, subscribeWait.msMax);
    this.subscribed ??= Promise.race([subscribing, limit]).then(onEnd, onEnd);
  }

  private storeBehind(
    subscribed: Promise<void>,
    message: Message,
    lines: string,
    response: PendingAck,
  ): void {
    const { router } = this.account;
    const stored = subscribed.then(() => router.store(message, lines + this.ownLine, response));
    response.waitFor(stored);
    this.channel.waitFor(stored);
  }

  /** Call it after `deliver`, for the sessions of the accounts whose services have got the message. */
  storeImported(message: Message, response: PendingAck, id = ''): void {
    if (this.imported === undefined || message.qos === 0) return;
    for (const { router, subject } of this.imported) {
      const copy = message.copy(subject);
      // It would be a subject of the other account.
      copy.reply = '';
      router.store(
        copy,
        id &&
          line('Nats-Msg-Id', `${id}-${nameHash(`${this.account.js.account.name} ${subject}`)}`),
        response,
      );
    }
  }

  private checkFlags(flags: number, qos: number): void {
    const { v5, host } = this.channel;
    if (qos === 3) throw malformed('QoS=3 is invalid in MQTT');
    if (qos === 0 && flags >= 8 && (v5 || isStrict(host.options, v5)))
      throw malformed('a message with QoS 0 cannot have the DUP flag');
    if (qos === 2 && host.options.mqtt.rejectQoS2Publish) {
      throw new Refusal(reasons.unsupportedQos, 'QoS=2 is disabled for PUBLISH messages');
    }
  }

  private aliased({ topicAlias: alias, subscriptionId }: Readonly<Properties>): Span {
    if (subscriptionId !== undefined)
      throw protocolError('a client cannot publish with a subscription identifier');
    if (alias === undefined) return currentTopic;
    if (alias === 0 || alias > topicAliasMax) {
      throw new Refusal(
        reasons.badTopicAlias,
        `topic alias ${alias} is not between 1 and ${topicAliasMax}`,
      );
    }
    this.aliases ??= new Map();
    if (currentTopic.length > 0) this.aliases.set(alias, Span.of(currentTopic.bytes()));
    return this.aliases.get(alias) ?? currentTopic;
  }

  /** Returns a reason code. */
  private complete(message: Message, topic: Span, properties: Readonly<Properties>): number {
    topicToSubject(topic, message.subject);
    let reason = 0;
    if (properties !== noProperties) {
      reason = setProperties(message, properties);
      const nowMs = this.channel.host.expiryClock.nowMs();
      message.lines = linesOfProperties(properties) + expiryLine(properties.messageExpiry, nowMs);
    }
    return isTooLong(message, this.subjectBytesMax) ? reasons.badTopic : reason;
  }

  private accept(message: Message, packetId: number): void {
    const { connection } = this.channel;
    const { qos, reply } = message;
    if (reply !== '' && respondersOf(connection.permissions, reply) === 'devices') {
      withdrawReply(message);
    }
    const published = qos === 2 ? message.subject.text() : '';
    const senderBytes = nameSender(this.channel.host.deliverer.sender, connection, message);
    const isKept = mapSubject(connection, message);
    const lines = qos === 2 ? unreleasedLines(message, published) : '';
    const size = this.count(message);
    // It has more header lines while it waits for PUBREL.
    const storedSize = lines === '' ? size : headerOf(lines).length + message.payload.length;
    if (isTooLarge(connection, storedSize - senderBytes))
      this.drop({ topic: message.subject.text(), size: storedSize, qos, packetId });
    else if (!isKept) this.respondAtOnce(qos, packetId, reasons.success);
    else if (!mayPublish(connection, message)) {
      if (qos === 0 || !this.channel.v5) this.countDenied(message);
      this.respondAtOnce(qos, packetId, reasons.notAuthorized);
    } else if (qos === 2) this.unreleased.keep(message, lines, packetId);
    else if (qos === 0 && !isRetained(message)) {
      this.account.router.deliver(connection, message, false);
      this.imported = undefined;
    } else {
      const response = this.responses.add(responseTypes[qos]!, packetId, size);
      if (message.retain && ++this.retainedCount % retainedPerPiece === 0) this.awaitTurn();
      this.retain(message, response);
      this.deliver(message, 'all');
      this.store(message, response);
      this.storeImported(message, response);
      response.settle();
    }
  }

  private awaitTurn(): void {
    const { connection, host } = this.channel;
    this.channel.waitFor(workTurns(host.scheduler).nextOf(connection.account.name));
  }

  /** Returns the size of the message in NATS. */
  private count({ payload, lines, reply }: Message): number {
    const { connection } = this.channel;
    const noAck = noAckLine(connection.permissions, reply);
    const size = plainHeaderSize + lines.length + noAck.length + payload.length;
    connection.inMsgs++;
    connection.inBytes += size;
    return size;
  }

  private respondAtOnce(qos: number, packetId: number, reason: number): void {
    if (qos === 0) return;
    const response = this.responses.add(responseTypes[qos]!, packetId, 0);
    response.reason = reason;
    response.settle();
  }

  private trace(topic: Span, flags: number, packetId: number): void {
    const { connection } = this.channel;
    const { payload } = current;
    connection.traceIn('PUBLISH', describePublish(topic.bytes(), flags, payload.length, packetId));
    tracePayload(connection, buildMsg('', '', payload.bytes(), undefined), '<<-');
  }
}
