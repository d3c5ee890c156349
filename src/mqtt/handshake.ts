/** From CONNECT to CONNACK: who the client is, and which session it gets. It ends that session with the connection. */

import { previewUserClaims } from '../auth/jwt/token.ts';
import { parseObject, textOf } from '../base/foreign-json.ts';
import { goQuote } from '../base/go-quote.ts';
import { nameHash } from '../base/name-hash.ts';
import { withoutJwts } from '../base/without-jwts.ts';
import { printable } from '../client/quote-subject.ts';
import { closeReasons } from '../connection/close-reason.ts';
import type { Connection } from '../connection/connection.ts';
import { isAlone } from '../options/baseline-options.ts';
import { sleep } from '../platform/waits.ts';
import { sendFitting } from './channel.ts';
import { sendConnack } from './farewell.ts';
import { openMax } from './inbound/inbound-responses.ts';
import { topicAliasMax } from './inbound/publisher.ts';
import type { MqttAccount } from './mqtt-account.ts';
import type { MqttClient } from './mqtt-client.ts';
import { isStrict } from './mqtt-host.ts';
import { type LiveWill, never, SessionRecord } from './session/record.ts';
import { Session } from './session/session.ts';
import { jailMs, type Tenant } from './session/sessions.ts';
import { bareWill, storableWill, willMessage } from './session/will.ts';
import type { JsError } from './stored/js-error.ts';
import { packetTypes, protocolError, Refusal, reasons, unfit } from './wire/codes.ts';
import { type Connect, describeConnect } from './wire/connect.ts';
import type { Cursor } from './wire/cursor.ts';
import { encodeByte } from './wire/encode.ts';
import { decodeOutcome } from './wire/outcome.ts';
import type { Properties } from './wire/properties.ts';

/** Enhanced authentication: the server sends a nonce, the client `{"nkey" or "jwt", "sig"}` as in NATS's CONNECT. */
const nkeyMethod = 'NATS-NKEY';

const wholeSeconds = (ns: bigint, max: number): number =>
  ns > 0n ? Math.min(Math.ceil(Number(ns) / 1e9), max) : 0;

export class Handshake implements Tenant {
  readonly connection: Connection;
  readonly connect: Connect;
  record: SessionRecord;
  evicted = false;
  isLeaving = false;
  private readonly client: MqttClient;
  /** Once the id is claimed there. */
  private account: MqttAccount | undefined;
  private session: Session | undefined;

  constructor(client: MqttClient, connect: Connect) {
    const { sessionExpiryNs } = client.host.options.mqtt;
    this.client = client;
    this.connection = client.connection;
    this.connect = connect;
    this.record = new SessionRecord(connect.clientId || client.service.nuid.next());
    if (client.v5) this.record.expirySeconds = connect.properties.sessionExpiry ?? 0;
    else if (!connect.cleanStart)
      this.record.expirySeconds = wholeSeconds(sessionExpiryNs, never) || never;
  }

  get hasInbox(): boolean {
    return this.connect.properties.requestResponseInformation === 1;
  }

  get hasWill(): boolean {
    return this.connect.will !== undefined;
  }

  storableWill(): Omit<LiveWill, 'lease'> | undefined {
    const { will } = this.connect;
    return will && storableWill(this.client, will);
  }

  evict(why: JsError): void {
    const { id, hash } = this.record;
    this.evicted = true;
    this.client.fail(why);
    this.account?.sessions.sweeper.lookAfter(jailMs, id, hash);
  }

  get user(): string {
    const name = this.connection.user?.name ?? '';
    return name && nameHash(name);
  }

  get rights(): string {
    const source = this.connection.permissions?.source;
    return source ? nameHash(JSON.stringify([source.publish, source.subscribe])) : '';
  }

  /** Throws a Refusal. */
  begin(): void {
    const { client, connection, connect } = this;
    const { id } = this.record;
    if (connect.will !== undefined) bareWill(client, connect.will);
    if (connection.trace)
      connection.traceIn('CONNECT', printable(withoutJwts(describeConnect(connect, id))));
    connection.label += ` - ${goQuote(id.slice(0, 512))}`;
    const { user, password } = connect;
    Object.assign(connection.options, {
      user,
      pass: password,
      auth_token: password,
      jwt: isUserJwt(password) ? password : '',
    });

    const method = connect.properties.authenticationMethod;
    if (method === undefined) this.logIn();
    else if (method === nkeyMethod) this.challenge();
    else
      throw new Refusal(
        reasons.badAuthenticationMethod,
        `the only authentication method is ${nkeyMethod}`,
      );
  }

  processAuth(cursor: Cursor): void {
    const { reason, properties } = decodeOutcome(packetTypes.auth, cursor);
    if (
      reason !== reasons.continueAuthentication ||
      properties.authenticationMethod !== nkeyMethod
    ) {
      throw protocolError(`AUTH must continue the method ${nkeyMethod}`);
    }
    const { nkey, jwt, sig } = parseObject(properties.authenticationData ?? '') ?? {};
    Object.assign(this.connection.options, {
      nkey: textOf(nkey),
      jwt: isUserJwt(textOf(jwt)) ? jwt : '',
      sig: textOf(sig),
    });
    this.logIn();
  }

  /** The connection has ended. */
  end(): void {
    const { account } = this;
    if (account === undefined) return;
    const { sessions, js } = account;
    const { id, hash } = this.record;
    this.session?.stopDeliveries();
    sessions.release(this);
    // A step of its own: when all clients go at once, their wills come before the slower rest.
    sessions.store
      .inOrder(hash, async () => this.session?.leaveWill())
      .catch(js.complain('publish a will'));
    sessions.store
      .inOrder(hash, async () => {
        if (this.session !== undefined) await this.session.end();
        else if (account.wasReady) sessions.sweeper.lookAfter(jailMs, id, hash);
      })
      .catch((error: unknown) => {
        js.complain('end a session')(error);
        sessions.sweeper.lookAfter(jailMs, id, hash);
      });
  }

  private challenge(): void {
    const { connection } = this;
    connection.nonce = connection.host.random.bytes(16).toString('base64url');
    const properties = { authenticationMethod: nkeyMethod, authenticationData: connection.nonce };
    const head = encodeByte(reasons.continueAuthentication);
    if (!sendFitting(this.client, packetTypes.auth, properties, (rest) => head + rest))
      throw unfit('AUTH');
  }

  private logIn(): void {
    const { client } = this;
    client.silence.stop();
    client.login.logIn(() => this.enterWithinLimits());
  }

  /** A will cannot wait when its connection ends, so it is paid for before CONNACK. */
  private enterWithinLimits(): void {
    const { client } = this;
    const { throttle } = this.connection;
    const { will } = this.connect;
    if (
      will === undefined ||
      throttle === null ||
      throttle.admit(will.topic.length + will.payload.length)
    ) {
      client.waitFor(this.enter());
      return;
    }
    const resume = client.suspend();
    throttle.wait(() => {
      this.enterWithinLimits();
      resume();
    });
  }

  private async enter(): Promise<void> {
    const { client, connection, connect } = this;
    if (connect.will !== undefined)
      willMessage(client, connect.will, client.host.expiryClock.nowMs());
    const account = client.service.accountOf(connection.account);
    const { hash } = this.record;
    if (!client.v5 && !isStrict(client.host.options, false) && account.sessions.isJailed(hash)) {
      const holder = account.sessions.tenants.get(hash);
      await sleep(client.host.timers, jailMs);
      if (account.sessions.tenants.get(hash) === holder || connection.closed)
        return connection.close(closeReasons.duplicateClientId);
    }
    const { user, rights } = this;
    Object.assign(this.record, { owner: user, rights });
    const mayReplace =
      rights === '' || (await account.withStreams(() => account.sessions.admit(this)));
    if (!isAlone(client.host.options))
      await account.withStreams(() => account.recall.fetch(this.record, mayReplace));
    if (connection.closed) return;
    account.sessions.claim(this);
    this.account = account;
    await account.sessions.store.inOrder(hash, () => this.open(account));
  }

  private async open(account: MqttAccount): Promise<void> {
    const { client, connection, connect } = this;
    if (connection.closed) return;
    const resumed = await account.withStreams(() =>
      account.sessions.open(this, connect.cleanStart),
    );
    const session = new Session(client, account, this, resumed);
    this.session = session;
    if (resumed > 0) await account.withStreams(() => session.resume());
    if (client.closed) return;
    const properties = this.offers();
    // MQTT 3.1 has no Session Present.
    const isPresent = resumed > 0 && connect.level > 3;
    if (!sendConnack(client, reasons.success, isPresent, properties)) throw unfit('CONNACK');
    client.begin(session, properties.serverKeepAlive ?? connect.keepAliveSeconds);
    session.begin(connect.will);
    client.host.onConnected(connection);
  }

  private offers(): Properties {
    const { client, record } = this;
    if (!client.v5) return {};
    const { clientId, keepAliveSeconds, properties } = this.connect;
    const { maxKeepAliveNs, rejectQoS2Publish } = client.host.options.mqtt;
    const longest = wholeSeconds(maxKeepAliveNs, 0xffff);
    return {
      assignedClientId: clientId === '' ? record.id : undefined,
      receiveMaximum: openMax,
      maximumPacketSize: client.packetBytesMax,
      topicAliasMaximum: topicAliasMax,
      serverKeepAlive:
        longest > 0 && (keepAliveSeconds === 0 || keepAliveSeconds > longest) ? longest : undefined,
      maximumQos: rejectQoS2Publish ? 1 : undefined,
      responseInformation: this.hasInbox ? `_INBOX/${record.hash}` : undefined,
      authenticationMethod: properties.authenticationMethod,
    };
  }
}

function isUserJwt(text: string): boolean {
  try {
    return text.startsWith('ey') && previewUserClaims(text) !== undefined;
  } catch {
    return false;
  }
}
