/** A session while it is connected: the packets after CONNACK, and what the end of the connection means for it. */

import { closeReasons } from '../../connection/close-reason.ts';
import { isAlone } from '../../options/baseline-options.ts';
import { within } from '../../platform/waits.ts';
import type { Channel } from '../channel.ts';
import { Publisher } from '../inbound/publisher.ts';
import type { MqttAccount } from '../mqtt-account.ts';
import { isStrict } from '../mqtt-host.ts';
import { Declines } from '../outbound/declines.ts';
import { Handovers } from '../outbound/handovers.ts';
import { Receiver } from '../outbound/receiver.ts';
import { Replay } from '../outbound/replay.ts';
import { giveBackShared, takeBegunShared } from '../outbound/shared-messages.ts';
import { packetName, packetTypes, protocolError, reasons } from '../wire/codes.ts';
import type { Connect, Will } from '../wire/connect.ts';
import type { Cursor } from '../wire/cursor.ts';
import { encodePacket } from '../wire/encode.ts';
import { decodeOutcome } from '../wire/outcome.ts';
import type { FilterRequest } from '../wire/subscribe.ts';
import { never, type SessionRecord } from './record.ts';
import type { Tenant } from './sessions.ts';
import { SubscribePackets, type SubscribeTarget } from './subscribe-packets.ts';
import { Subscriptions } from './subscriptions.ts';
import { permittedWill } from './will.ts';

/** A will waits so long for the record, which tells whether its client is back on another server. */
const willCheckMs = 1000;

export class Session implements SubscribeTarget {
  readonly publisher: Publisher;
  readonly receiver: Receiver;
  readonly subscriptions: Subscriptions;
  private readonly channel: Channel;
  private readonly account: MqttAccount;
  private readonly tenant: Tenant;
  private readonly record: SessionRecord;
  private readonly replay: Replay;
  private readonly subscribePackets: SubscribePackets;
  private hasBegun = false;
  private will: Will | undefined;
  /** As the client said it last; the record has what is stored. */
  private expirySeconds: number;

  /** `resumed` is what `Sessions.open` resolved with. */
  constructor(
    channel: Channel,
    account: MqttAccount,
    tenant: Tenant & { connect: Connect },
    resumed: number,
  ) {
    const { js, parked, sessions, retained, holds, router } = account;
    const { record, connect } = tenant;
    const inFlightMessages = parked.take(record.hash, resumed);
    const { shares } = sessions.store;
    const declines = new Declines(channel, js, shares, record.owner === tenant.user);
    const lasts = record.expirySeconds > 0;
    const handovers = new Handovers(js, shares, record.hash, lasts);
    this.channel = channel;
    this.account = account;
    this.tenant = tenant;
    this.record = record;
    this.expirySeconds = record.expirySeconds;
    this.publisher = new Publisher(channel, account, record.id);
    this.publisher.unreleased.mayHaveMore = resumed > 0;
    this.receiver = new Receiver(
      { channel, js, inFlightMessages, declines, holds, handovers, lasts },
      record.hash,
      router,
    );
    this.subscriptions = new Subscriptions(channel, sessions, record, this.receiver);
    this.replay = new Replay(this.receiver, retained, account.brokerTopics);
    this.subscribePackets = new SubscribePackets(channel, this, connect.isBridge);
  }

  /** Of a stored session, before CONNACK. */
  async resume(): Promise<void> {
    const { inFlightMessages } = this.receiver.window.parts;
    await this.subscriptions.resume();
    await takeBegunShared(inFlightMessages, this.account.sessions.store.shares, this.record);
  }

  /** CONNACK is out. */
  begin(will: Will | undefined): void {
    const { record, receiver } = this;
    const { brokerTopics } = this.account;
    this.will = will;
    this.hasBegun = true;
    if ([...record.filters.values()].some(({ noLocal }) => noLocal))
      this.publisher.markAs(record.hash);
    this.subscriptions.listenToAll();
    receiver.repeatKept();
    brokerTopics.onConnected();
    brokerTopics.watch(receiver, receiver.subscriptions.all());
  }

  /** The connection has ended. */
  stopDeliveries(): void {
    this.receiver.subscriptions.closeAll();
    if (this.hasBegun) this.account.brokerTopics.onEnded(this.receiver, this.channel.connection);
  }

  /** Throws a Refusal. */
  processPacket(first: number, cursor: Cursor): void {
    const type = first >> 4;
    if (type === packetTypes.publish) this.publisher.processPublish(first & 0xf, cursor);
    else if (type >= packetTypes.puback && type <= packetTypes.pubcomp)
      this.processAck(type, cursor);
    else if (type === packetTypes.pingreq) this.processPing();
    else if (type === packetTypes.subscribe) this.subscribePackets.processSubscribe(cursor);
    else if (type === packetTypes.unsubscribe) this.subscribePackets.processUnsubscribe(cursor);
    else if (type === packetTypes.disconnect) this.processDisconnect(cursor);
    else
      throw protocolError(
        type === packetTypes.connect
          ? 'received a second CONNECT packet'
          : `unexpected ${packetName(type)}`,
      );
  }

  /** In the session's queue, after the connection has ended. */
  async end(): Promise<void> {
    const { account, record, publisher, receiver } = this;
    const isUnchanged =
      record.expirySeconds === never &&
      this.expirySeconds === never &&
      record.will === undefined &&
      !record.isUnsaved;
    record.expirySeconds = this.expirySeconds;
    await giveBackShared(receiver.window);
    await publisher.responses.settled();
    if (this.tenant.evicted) return;
    if (!isUnchanged) await account.sessions.leave(record, !publisher.unreleased.isEmpty);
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
    const dueMs = Math.floor(channel.host.expiryClock.nowMs()) + delayMs;
    const message = permittedWill(channel, will, dueMs);
    const { user } = connection.options;
    if (message === undefined || (await this.hasMoved())) return;
    if (delayMs > 0) this.record.will = { message, user, dueMs };
    else await this.account.router.publishWill(connection, message, user);
  }

  /** Its client is connected to another server, and may have said that it is back: a will would be too late. */
  private async hasMoved(): Promise<boolean> {
    const { record, tenant } = this;
    const { host } = this.channel;
    if (tenant.evicted || isAlone(host.options) || host.shuttingDown) return tenant.evicted;
    const peeking = this.account.sessions.store.peek(record.hash).catch(() => undefined);
    const stored = await within(host.timers, willCheckMs, peeking);
    return (
      stored !== undefined && stored.sequence > record.sequence && stored.origin !== host.serverHash
    );
  }

  private processAck(type: number, cursor: Cursor): void {
    const { connection } = this.channel;
    const packetId = cursor.packetId();
    const reason = cursor.isAtEnd ? reasons.success : decodeOutcome(type, cursor).reason;
    if (connection.trace) connection.traceIn(packetName(type), `pi=${packetId}`);
    if (type !== packetTypes.pubrel) this.receiver.window.checkAck(type, packetId);
    if (type === packetTypes.puback) this.receiver.processPubAck(packetId);
    else if (type === packetTypes.pubrec) this.receiver.releases.processPubRec(packetId, reason);
    else if (type === packetTypes.pubrel) this.publisher.unreleased.processPubRel(packetId);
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
      throw protocolError('DISCONNECT cannot set a session expiry if it was 0 in CONNECT');
    this.expirySeconds = sessionExpiry;
    if (reason === reasons.success) this.will = undefined;
    connection.close(closeReasons.clientClosed);
  }

  async subscribe(
    requests: FilterRequest[],
    acknowledge: (codes: number[]) => void,
  ): Promise<void> {
    const { account, receiver } = this;
    const { hash } = this.record;
    if (requests.some(({ options }) => options.noLocal)) this.publisher.markAs(hash);
    const subscribing = account.sessions.store.inOrder(hash, () =>
      this.subscriptions.subscribe(requests),
    );
    receiver.subscribing = subscribing;
    const { codes, subscriptions } = await subscribing;
    receiver.subscribing = undefined;
    const replayed = [...subscriptions.keys()].filter((one) => subscriptions.get(one));
    if (replayed.length > 0) await account.retained.catchUp();
    if (this.channel.connection.closed) return;
    acknowledge(codes);
    account.brokerTopics.watch(receiver, subscriptions.keys());
    for (const [subscription, replays] of subscriptions)
      if (!replays) receiver.window.open(subscription);
    await this.replay.send(replayed);
  }

  unsubscribe(texts: string[]): Promise<number[]> {
    return this.account.sessions.store.inOrder(this.record.hash, () =>
      this.subscriptions.unsubscribe(texts),
    );
  }
}
