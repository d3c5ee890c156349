/** A session while it is connected: the packets after CONNACK, and what the end of the connection means for it. */

import { utf8FromLatin1 } from '../../base/go-json.ts';
import { printable } from '../../client/quote-subject.ts';
import { closeReasons } from '../../connection/close-reason.ts';
import { type Channel, explanationOf, sendFitting } from '../channel.ts';
import { Publisher } from '../inbound/publisher.ts';
import type { MqttAccount } from '../mqtt-account.ts';
import { isStrict } from '../mqtt-host.ts';
import { Receiver } from '../outbound/receiver.ts';
import { Replay } from '../outbound/replay.ts';
import { packetName, packetTypes, protocolError, reasons, unfit } from '../wire/codes.ts';
import type { Connect, Will } from '../wire/connect.ts';
import type { Cursor } from '../wire/cursor.ts';
import { encodeByte, encodePacket, encodeUint16 } from '../wire/encode.ts';
import { decodeOutcome } from '../wire/outcome.ts';
import { decodeSubscribe, decodeUnsubscribe, type FilterRequest } from '../wire/subscribe.ts';
import { parseFilter } from './filter.ts';
import { never, type SessionRecord } from './record.ts';
import { Subscriptions } from './subscriptions.ts';
import { permittedWill } from './will.ts';

export class Session {
  readonly publisher: Publisher;
  readonly receiver: Receiver;
  readonly subscriptions: Subscriptions;
  private readonly channel: Channel;
  private readonly account: MqttAccount;
  private readonly record: SessionRecord;
  private readonly replay: Replay;
  private readonly isBridge: boolean;
  private will: Will | undefined;
  /** As the client said it last; the record has what is stored. */
  private expirySeconds: number;

  /** `resumed` is what `Sessions.open` resolved with. */
  constructor(
    channel: Channel,
    account: MqttAccount,
    record: SessionRecord,
    connect: Connect,
    resumed: number,
  ) {
    const { js, parked, sessions, retained } = account;
    const inFlightMessages = parked.take(record.hash, resumed);
    this.channel = channel;
    this.account = account;
    this.record = record;
    this.isBridge = connect.isBridge;
    this.expirySeconds = record.expirySeconds;
    this.publisher = new Publisher(channel, account, record.id);
    this.publisher.held.mayHaveMore = resumed > 0;
    this.receiver = new Receiver(
      {
        channel,
        js,
        inFlightMessages,
        lasts: record.expirySeconds > 0,
      },
      record.hash,
      account.router,
    );
    this.subscriptions = new Subscriptions(channel, sessions, record, this.receiver);
    this.replay = new Replay(this.receiver, retained);
  }

  /** CONNACK is out. */
  begin(will: Will | undefined): void {
    const { record } = this;
    this.will = will;
    if ([...record.filters.values()].some(({ noLocal }) => noLocal))
      this.publisher.markAs(record.hash);
    this.subscriptions.listenToAll();
    this.receiver.repeatRetained();
  }

  /** Throws a Refusal. */
  processPacket(first: number, cursor: Cursor): void {
    const { channel } = this;
    const type = first >> 4;
    if (type === packetTypes.publish) this.publisher.processPublish(first & 0xf, cursor);
    else if (type >= packetTypes.puback && type <= packetTypes.pubcomp)
      this.processAck(type, cursor);
    else if (type === packetTypes.pingreq) this.processPing();
    else if (type === packetTypes.subscribe)
      channel.waitFor(
        this.subscribe(cursor.packetId(), decodeSubscribe(cursor, channel.v5, this.isBridge)),
      );
    else if (type === packetTypes.unsubscribe)
      channel.waitFor(this.unsubscribe(cursor.packetId(), decodeUnsubscribe(cursor, channel.v5)));
    else if (type === packetTypes.disconnect) this.processDisconnect(cursor);
    else
      throw protocolError(
        type === packetTypes.connect
          ? 'received a second CONNECT packet'
          : `unexpected ${packetName(type)}`,
      );
  }

  /** In the session's queue, after the connection has ended. `evicted`: another server has the session. */
  async end(evicted: boolean): Promise<void> {
    const { account, record, publisher, receiver } = this;
    receiver.giveBackShared();

    await publisher.responses.settled();
    if (evicted) return;
    const isUnchanged =
      record.expirySeconds === never && this.expirySeconds === never && record.will === undefined;
    record.expirySeconds = this.expirySeconds;
    if (!isUnchanged) await account.sessions.leave(record, !publisher.held.isEmpty);
    if (record.expirySeconds > 0)
      account.parked.park(record.hash, record.sequence, receiver.window.parts.inFlightMessages);
  }

  /** In the session's queue, before `end`. */
  async leaveWill(): Promise<void> {
    const { channel, will } = this;
    const { connection, v5 } = channel;
    const isTakenOver = connection.closeReason === closeReasons.duplicateClientId;
    if (will === undefined || (isTakenOver && !v5 && !isStrict(channel.host.options, v5))) return;
    const delayMs = Math.min(will.properties.willDelay ?? 0, this.expirySeconds) * 1000;
    const dueMs = Math.floor(channel.host.clock.nowMs()) + delayMs;
    const message = permittedWill(channel, will, dueMs);
    const { user } = connection.options;
    if (message === undefined) return;
    if (delayMs > 0) this.record.will = { message, user, dueMs };
    else await this.account.router.publishWill(connection, message, user);
  }

  private processAck(type: number, cursor: Cursor): void {
    const { connection } = this.channel;
    const packetId = cursor.packetId();
    const reason = cursor.isAtEnd ? reasons.success : decodeOutcome(type, cursor).reason;
    if (connection.trace) connection.traceIn(packetName(type), `pi=${packetId}`);
    if (type !== packetTypes.pubrel) this.receiver.window.checkAck(type, packetId);
    if (type === packetTypes.puback) this.receiver.processPubAck(packetId);
    else if (type === packetTypes.pubrec) this.receiver.releases.processPubRec(packetId, reason);
    else if (type === packetTypes.pubrel) this.publisher.held.processPubRel(packetId);
    else this.receiver.releases.processPubComp(packetId);
  }

  private processPing(): void {
    const { connection } = this.channel;
    if (connection.trace) {
      connection.traceIn('PINGREQ', '');
      connection.traceOut('PINGRESP', '');
    }
    connection.send(encodePacket(packetTypes.pingresp, ''));
  }

  private processDisconnect(cursor: Cursor): void {
    const { connection } = this.channel;
    const { reason, properties } = decodeOutcome(packetTypes.disconnect, cursor);
    const { sessionExpiry = this.expirySeconds } = properties;
    if (connection.trace) connection.traceIn('DISCONNECT', '');
    if (sessionExpiry > 0 && this.expirySeconds === 0)
      throw protocolError('the session expiry was 0 in CONNECT');
    this.expirySeconds = sessionExpiry;
    if (reason === reasons.success) this.will = undefined;
    connection.close(closeReasons.clientClosed);
  }

  private async subscribe(packetId: number, requests: FilterRequest[]): Promise<void> {
    const { connection, v5 } = this.channel;
    const { hash } = this.record;
    if (connection.trace)
      this.traceFilters(
        'SUBSCRIBE',
        packetId,
        requests.map(({ text, options }) => [text, ` QoS=${options.qos}`]),
      );
    if (requests.some(({ options }) => options.noLocal)) this.publisher.markAs(hash);
    const subscribing = this.account.sessions.store.inOrder(hash, () =>
      this.subscriptions.subscribe(requests),
    );
    this.receiver.subscribing = subscribing;
    const { codes, subscriptions } = await subscribing;
    this.receiver.subscribing = undefined;
    if (connection.closed) return;
    this.sendCodes(
      packetTypes.suback,
      packetId,
      v5 ? codes : codes.map((code) => Math.min(code, reasons.unspecified)),
    );
    for (const [subscription, replays] of subscriptions)
      if (!replays) this.receiver.window.open(subscription);
    await this.replay.send(
      [...subscriptions.keys()].filter((subscription) => subscriptions.get(subscription)),
    );
  }

  private async unsubscribe(packetId: number, texts: string[]): Promise<void> {
    const { connection, v5 } = this.channel;
    if (connection.trace)
      this.traceFilters(
        'UNSUBSCRIBE',
        packetId,
        texts.map((text) => [text, '']),
      );
    const codes = await this.account.sessions.store.inOrder(this.record.hash, () =>
      this.subscriptions.unsubscribe(texts),
    );
    this.sendCodes(packetTypes.unsuback, packetId, v5 ? codes : []);
  }

  private sendCodes(type: number, packetId: number, codes: number[]): void {
    const { channel } = this;
    const { connection } = channel;
    if (connection.trace) connection.traceOut(packetName(type), `pi=${packetId}`);
    const failure = codes.find((code) => code >= reasons.unspecified);
    const bodyOf = (properties: string): string =>
      encodeUint16(packetId) + properties + codes.map(encodeByte).join('');
    if (!sendFitting(channel, type, explanationOf(channel, failure), bodyOf))
      throw unfit(packetName(type));
  }

  private traceFilters(
    operation: string,
    packetId: number,
    filters: [text: string, more: string][],
  ): void {
    const list = filters
      .map(([text, more]) => `${text} (${parseFilter(text, this.channel)?.subject ?? ''})${more}`)
      .join(', ');
    this.channel.connection.traceIn(
      operation,
      `[${printable(utf8FromLatin1(list))}] pi=${packetId}`,
    );
  }
}
