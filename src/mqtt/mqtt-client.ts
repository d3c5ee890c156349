/**
 * Hot: one connection that speaks MQTT: the stream's handler, the framer's target, and what the server sees of it.
 * Budget: no allocation per packet. Guarded by the bench rows of MQTT.
 *
 * Packets are processed in their order. While one waits for a password hash or for JetStream, those behind it stay in
 * the framer, and the socket is paused when they are many. Whatever goes wrong ends in `fail`.
 */

import { errorText } from '../base/error-text.ts';
import type { AnyClient } from '../client/any-client.ts';
import type { ClientContext } from '../client/client.ts';
import { InputCount } from '../client/input-count.ts';
import { Login } from '../client/login.ts';
import { type CloseReason, closeReasons } from '../connection/close-reason.ts';
import type { Connection } from '../connection/connection.ts';
import type { Dialect } from '../connection/dialect.ts';
import type { StreamHandler } from '../platform/network.ts';
import type { Subscription } from '../subject/subscription.ts';
import type { InboundMsg } from '../wire/inbound-msg.ts';
import type { Channel } from './channel.ts';
import {
  type Farewell,
  farewellOfClose,
  farewellOfError,
  refuse,
  sendDisconnect,
} from './farewell.ts';
import { Handshake } from './handshake.ts';
import { afterDelivery, connectTimeoutMs, type MqttHost } from './mqtt-host.ts';
import type { MqttService } from './mqtt-service.ts';
import { packetBytesMax } from './outbound/publish-writer.ts';
import type { Session } from './session/session.ts';
import { Silence } from './silence.ts';
import { JsError } from './stored/js-error.ts';
import {
  firstByteOf,
  malformed,
  packetName,
  packetTypes,
  protocolError,
  Refusal,
  reasons,
  tooLarge,
} from './wire/codes.ts';
import { decodeConnect, decodeProtocol } from './wire/connect.ts';
import type { Cursor } from './wire/cursor.ts';
import { Framer, type PacketTarget } from './wire/framer.ts';
import { noProperties, type Properties } from './wire/properties.ts';

/** Room for the fixed header, the longest topic and a packet identifier beside `max_payload`. */
const publishOverhead = 65_544;

export class MqttClient implements AnyClient, Channel, Dialect, PacketTarget, StreamHandler {
  readonly service: MqttService;
  readonly host: MqttHost;
  readonly connection: Connection;
  readonly overWebSocket: boolean;
  readonly login: Login;
  readonly silence: Silence;
  v5 = false;
  limits: Readonly<Properties> = noProperties;
  awaitingAuth = true;
  suspended = false;
  traceIn = false;
  /** The server has no room for it: its CONNECT is read only to answer in its version. */
  isSurplus = false;
  private readonly context: ClientContext;
  private readonly framer = new Framer(this);
  private readonly input: InputCount;
  private handshake: Handshake | undefined = undefined;
  /** From CONNACK on. */
  session: Session | undefined = undefined;
  private waits = 0;
  /** What the client is told at the close, where `closeReason` says too little. */
  private farewell: Farewell | undefined = undefined;

  constructor(
    service: MqttService,
    connection: Connection,
    context: ClientContext,
    overWebSocket: boolean,
  ) {
    this.service = service;
    this.host = service.host;
    this.connection = connection;
    this.context = context;
    this.overWebSocket = overWebSocket;
    this.login = new Login(this, context);
    this.silence = new Silence(connection);
    this.input = new InputCount(connection);
    connection.dialect = this;
    connection.stream.handler = this;
  }

  get closed(): boolean {
    return this.connection.doomed;
  }

  get bufferedBytes(): number {
    return this.framer.bufferedBytes;
  }

  get clientId(): string {
    return this.handshake?.record.id ?? '';
  }

  get retains(): boolean {
    return this.session?.publisher.retains === true;
  }

  get takesPackets(): boolean {
    return !this.suspended && !this.closed;
  }

  /** After the login. */
  get packetBytesMax(): number {
    const { maxPayload } = this.connection;
    return maxPayload < 0 ? packetBytesMax : Math.min(maxPayload + publishOverhead, packetBytesMax);
  }

  /** The connection may be read now. CONNECT has its time limit also where nobody needs to log in. */
  start(): void {
    const { connection } = this;
    const limitMs = this.isSurplus ? surplusMs : connectTimeoutMs(this.host.options);
    this.silence.watch(limitMs, () =>
      connection.close(
        this.isSurplus ? closeReasons.maxConnectionsExceeded : closeReasons.authenticationTimeout,
      ),
    );
    connection.stream.allowHalfOpen?.();
    connection.stream.resume();
  }

  /** CONNACK is out. */
  begin(session: Session, keepAliveSeconds: number): void {
    this.session = session;
    if (keepAliveSeconds === 0) return;
    this.silence.watch(keepAliveSeconds * 1500, () => {
      if (this.suspended) return;
      this.farewell = { reason: reasons.keepAliveTimeout };
      this.connection.close(closeReasons.readError);
    });
  }

  // ---- reading ----

  onBytes(count: number): void {
    if (this.closed) return;
    if (this.session !== undefined) this.silence.onHeard();
    this.parse(count);
    this.host.flushQueue.noteInput();
    if (this.suspended) this.login.pauseIfMuchWaits();
    if (this.awaitingAuth) this.service.onStrangerBytes(count);
  }

  parseKept(): void {
    this.silence.onHeard();
    this.parse(0);
  }

  private parse(count: number): void {
    const { deliverer, clock } = this.host;
    deliverer.nowMs = clock.nowMs();
    try {
      if (count === 0) this.framer.resume();
      else this.framer.parse(this.context.readArea, count);
    } catch (error) {
      if (isExpected(error)) this.fail(error);
      else this.connection.abort(error);
    }
    this.input.count(deliverer.nowMs);
  }

  validatePacket(first: number, size: number, length: number): boolean {
    const isPublish = first >> 4 === packetTypes.publish;
    if (this.session === undefined) this.validateEarly(first, size);
    else if (size > publishOverhead && size > this.packetBytesMax) {
      // Only MQTT 5 has told the client of the limit.
      if (isPublish && !this.v5) return false;
      throw tooLarge(size, this.packetBytesMax);
    }
    if (!isPublish) checkFixedHeader(first, length, this.handshake?.connect.level ?? 0);
    return true;
  }

  /** Publishes and subscribes count for rate limits. */
  admitsPacket(first: number, length: number): boolean {
    const { throttle } = this.connection;
    if (throttle === null) return true;
    const isPublish = first >> 4 === packetTypes.publish;
    if (!isPublish && first >> 4 !== packetTypes.subscribe) return true;
    if (throttle.admit(isPublish ? length : 0)) return true;
    throttle.wait(this.suspend());
    return false;
  }

  beginDrop(first: number, head: Cursor, length: number): () => void {
    return this.session!.publisher.beginDrop(first & 0xf, head, length);
  }

  private validateEarly(first: number, size: number): void {
    const expected = this.handshake === undefined ? packetTypes.connect : packetTypes.auth;
    const { maxPayload } = this.connection;
    if (first === 0x47)
      throw protocolError(
        'MQTT clients over websocket must connect to the Websocket port, not the MQTT port',
      );
    if (first >> 4 !== expected) {
      throw protocolError(
        `the first packet should be a ${packetName(expected)} (${expected << 4}), got ${first & 0xf0}`,
      );
    }
    if (maxPayload >= 0 && size > maxPayload) throw tooLarge(size, maxPayload);
  }

  processPacket(first: number, cursor: Cursor): void {
    if (this.session !== undefined) this.session.processPacket(first, cursor);
    else if (this.handshake !== undefined) this.handshake.processAuth(cursor);
    else this.processConnect(cursor);
  }

  private processConnect(cursor: Cursor): void {
    const protocol = decodeProtocol(cursor);
    this.v5 = protocol.level >= 5;
    if (this.isSurplus) {
      this.connection.close(closeReasons.maxConnectionsExceeded);
      return;
    }
    this.handshake = new Handshake(this, decodeConnect(cursor, protocol));
    this.limits = this.handshake.connect.properties;
    this.handshake.begin();
  }

  waitFor(work: Promise<unknown>): void {
    work.then(this.suspend()).catch((error: unknown) => this.fail(error));
  }

  /** Keeps further packets in the framer until the returned function is called. */
  suspend(): () => void {
    this.waits++;
    this.suspended = true;
    return () => {
      if (--this.waits === 0) this.login.goOn();
    };
  }

  // ---- what the server asks ----

  deliver(from: Connection | null, sub: Subscription, msg: InboundMsg): boolean {
    try {
      return this.session!.receiver.deliver(from, sub, msg);
    } catch (error) {
      // It is no matter of the publisher, nor of the other receivers.
      this.connection.abortLater(error);
      return false;
    }
  }

  onImported(account: object, subject: string): void {
    const router = this.service.routerIn(account);
    if (router !== undefined) this.session?.publisher.onImported(router, subject);
  }

  onDrain(): void {
    this.connection.outbound.onDrain();
    this.session?.receiver.window.advance();
  }

  dropForbidden(): void {
    this.session?.setPermissions();
  }

  // ---- the end ----

  /** What came before the end of the stream is still processed: a DISCONNECT may be among it. */
  onClose(error: Error | undefined): void {
    if (this.handshake?.isLeaving) return;
    if (!this.login.leavesLater()) this.connection.onStreamClosed(error);
  }

  protocolViolation(text: string): void {
    this.fail(protocolError(text));
  }

  fail(error: unknown): void {
    const { connection } = this;
    if (!isExpected(error)) connection.abortLater(error);
    if (this.closed) return;
    const isJetStream = error instanceof JsError;
    this.farewell = farewellOfError(error, this.v5);
    connection.logError(
      `${isJetStream && this.session === undefined ? 'unable to connect: ' : ''}${errorText(error)}`,
    );
    const why =
      this.farewell.reason === reasons.packetTooLarge
        ? closeReasons.maxPayloadExceeded
        : closeReasons.protocolViolation;
    connection.doomed = true;
    afterDelivery(() => connection.close(why));
  }

  onClosing(why: CloseReason): void {
    const farewell = this.farewell ?? this.farewellOf(why);
    if (farewell === undefined) return;
    if (this.session === undefined) refuse(this, farewell);
    else if (this.v5) sendDisconnect(this, farewell);
    this.connection.outbound.flush();
  }

  private farewellOf(why: CloseReason): Farewell | undefined {
    if (why === closeReasons.serverShutdown && this.host.lameDuck) {
      const serverReference = this.overWebSocket ? undefined : this.service.others.pick();
      return { reason: reasons.useAnotherServer, serverReference };
    }
    const isWrong =
      why === closeReasons.authenticationViolation && this.connection.options.pass !== '';
    return isWrong && this.v5 && this.session === undefined
      ? { reason: reasons.badCredentials }
      : farewellOfClose(why);
  }

  dropSubscriptions(): void {
    this.silence.stop();
    this.handshake?.end();
  }
}

/** Every other error is a fault of the program. */
const isExpected = (error: unknown): boolean =>
  error instanceof Refusal || error instanceof JsError;

/** How long a client that is one too many may take to say which version it speaks. */
const surplusMs = 250;

function checkFixedHeader(first: number, length: number, level: number): void {
  const type = first >> 4;
  const v5 = level === 5;
  // MQTT 3.1 sets DUP in any packet that it repeats.
  if (type === 0 || (level === 3 ? first & ~8 : first) !== firstByteOf(type))
    throw malformed(`invalid fixed header flags ${first & 0xf} for ${packetName(type)}`);
  const isEmpty = type === packetTypes.pingreq || (!v5 && type === packetTypes.disconnect);
  const isShort = !v5 && type >= packetTypes.puback && type <= packetTypes.pubcomp;
  if ((isEmpty && length !== 0) || (isShort && length !== 2))
    throw malformed(`invalid remaining length ${length} for ${packetName(type)}`);
}
