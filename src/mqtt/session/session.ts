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
import { errorCodes, tolerate } from '../stored/js-error.ts';
import { sessionSubject } from '../stored/names.ts';
import { packetName, packetTypes, protocolError, reasons } from '../wire/codes.ts';
import type { Connect, Will } from '../wire/connect.ts';
import type { Cursor } from '../wire/cursor.ts';
import { encodePacket } from '../wire/encode.ts';
import { decodeOutcome } from '../wire/outcome.ts';
import type { FilterRequest } from '../wire/subscribe.ts';
import { type LiveWill, never, type SessionRecord } from './record.ts';
import type { Tenant } from './sessions.ts';
import { SubscribePackets, type SubscribeTarget } from './subscribe-packets.ts';
import { Subscriptions } from './subscriptions.ts';
import { permittedWill } from './will.ts';

/** A will waits so long for the record, which tells whether its client is back on another server. */
const willCheckMs = 1000;
/** After DISCONNECT, the connection stays open at most so long while its will leaves the record. */
const withdrawalMs = 2000;

const textOfWill = (will: LiveWill | undefined): string | undefined =>
  will && `${will.message.subject.text()} ${will.message.reply} ${will.message.lines}`;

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
    const { js, parked, sessions, retained, sharedInProgress } = account;
    const { record, connect } = tenant;
    const inFlightMessages = parked.take(record.hash, resumed);
    const { shares } = sessions.store;
    const declines = new Declines(channel, js, shares);
    const lasts = record.expirySeconds > 0;
    const handovers = new Handovers(js, shares, record.hash, lasts);
    this.channel = channel;
    this.account = account;
    this.tenant = tenant;
    this.record = record;
    this.expirySeconds = record.expirySeconds;
    this.publisher = new Publisher(channel, account, record.id);
    this.publisher.unreleased.mayHaveMore = resumed > 0;
    if (record.sequence === 0)
      this.publisher.unreleased.whenRecorded = () => sessions.whenRecorded(tenant);
    this.receiver = new Receiver(
      { channel, js, inFlightMessages, declines, sharedInProgress, handovers, lasts },
      record.hash,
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
    this.publisher.oversized.close();
    if (this.hasBegun) this.account.brokerTopics.onEnded(this.receiver, this.channel.connection);
  }

  /** The permissions of its client may have changed. */
  setPermissions(): void {
    const { account, record, tenant } = this;
    const { sessions } = account;
    this.subscriptions.setPermissions();
    if (this.will === undefined) return;
    const storeAgain = async (): Promise<void> => {
      if (this.will === undefined || tenant.connection.closed) return;
      const will = await sessions.store.wills.keep(tenant);
      if (tenant.connection.closed || textOfWill(will) === textOfWill(record.liveWill)) return;
      record.liveWill = will;
      await sessions.saveWhenPossible(record);
    };
    sessions.store
      .inOrder(record.hash, storeAgain)
      .catch((error: unknown) => this.channel.fail(error));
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
    const { channel, will, record } = this;
    const { connection, v5 } = channel;
    const { router } = this.account;
    const isStored = this.takeWillOut();
    const isTakenOver = connection.closeReason === closeReasons.duplicateClientId;
    if (will === undefined || (isTakenOver && !v5 && !isStrict(channel.host.options, v5))) return;
    const delayMs = Math.min(will.properties.willDelay ?? 0, this.expirySeconds) * 1000;
    const dueMs = Math.floor(channel.host.expiryClock.nowMs()) + delayMs;
    const message = permittedWill(channel, will, dueMs, (denied) =>
      this.publisher.countDenied(denied),
    );
    const { user } = connection.options;
    if (message === undefined) return;
    const releasing = this.publisher.unreleased.whenReleased();
    if (releasing !== undefined) await within(channel.host.timers, willCheckMs, releasing);
    const hasMoved = await this.hasMoved(isStored);
    if (hasMoved) return;
    if (delayMs === 0 && (hasMoved === false || !isStored)) {
      if ((await router.publishWill(connection, message, user)) || !isStored) return;
    } else if (delayMs === 0 && !this.reachesSessions()) router.deliver(connection, message, true);
    record.will = { message, user, dueMs };
  }

  /** False: the record had none. */
  private takeWillOut(): boolean {
    const { record } = this;
    if (record.liveWill === undefined) return false;
    record.liveWill = undefined;
    record.isUnsaved = true;
    return true;
  }

  /**
   * Its client is connected to another server and may have said that it is back, or another server has published its will.
   * Undefined: JetStream does not say. The will has to wait then, for a stalled route would deliver it at any later time.
   */
  private async hasMoved(isWillStored: boolean): Promise<boolean | undefined> {
    const { record, tenant } = this;
    const { host } = this.channel;
    const { store } = this.account.sessions;
    const mayBeTakenOver = isWillStored && !store.wills.lease.isFresh;
    if (tenant.evicted || isAlone(host.options) || (host.shuttingDown && !mayBeTakenOver))
      return tenant.evicted;
    const peeking = store.peek(record.hash).then(
      (stored) =>
        stored === undefined
          ? mayBeTakenOver
          : stored.sequence > record.sequence && stored.origin !== host.serverHash,
      (error: unknown) => tolerate(errorCodes.streamNotFound)(error) ?? false,
    );
    return await within(
      host.timers,
      willCheckMs,
      peeking.catch(() => undefined),
    );
  }

  /** False on a leaf node that has lost its hub, for example. Its own subscribers need not wait for a will. */
  private reachesSessions(): boolean {
    const { host, account, domain } = this.account.js;
    return host.deliverer.reaches(
      account.sublist.matchString(sessionSubject(domain, this.record.hash)),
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
    if (this.will === undefined && this.record.liveWill !== undefined) this.withdrawWill();
    else connection.close(closeReasons.clientClosed);
  }

  /** A client that has seen its connection close can rely on it that no crash brings its will out. */
  private withdrawWill(): void {
    const { channel, record, tenant } = this;
    const { store, sweeper } = this.account.sessions;
    tenant.isLeaving = true;
    this.receiver.subscriptions.closeAll();
    const saving = store
      .inOrder(record.hash, async () => {
        if (this.takeWillOut() && !tenant.evicted) await store.save(record);
      })
      .catch(() => sweeper.saveLater(record));
    const saved = within(channel.host.timers, withdrawalMs, saving);
    channel.waitFor(saved.then(() => channel.connection.close(closeReasons.clientClosed)));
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
    const { subscribers } = account.router;
    const { connection } = this.channel;
    subscribers.set(connection, (sid) => (receiver.awaitsConsumer(sid) ? subscribing : undefined));
    const { codes, subscriptions } = await subscribing.finally(() =>
      subscribers.delete(connection),
    );
    const replayed = [...subscriptions.keys()].filter((one) => subscriptions.get(one));
    if (replayed.length > 0) await account.retained.catchUp();
    if (connection.closed) return;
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
