/**
 * Accepts clients: gives each its id, its INFO, its limits, decides between TLS and plain, and
 * starts its protocol. Follows nats-server's createClientEx, in its order.
 */

import type { AnyClient } from '../../client/any-client.ts';
import { Client, type ClientContext, clientInfo } from '../../client/client.ts';
import { connectionType, needsLogin } from '../../connection/auth-request.ts';
import { closeReasons } from '../../connection/close-reason.ts';
import { Connection, connectionKinds } from '../../connection/connection.ts';
import type { ConnectionHost } from '../../connection/connection-host.ts';
import type { RateCounter } from '../../connection/rate-counter.ts';
import type { Accepted } from '../../connection/server-network.ts';
import { encodeInfo } from '../../wire/info.ts';
import { protocolErrors } from '../../wire/protocol-errors.ts';
import { Negotiations } from './negotiation.ts';
import { Unauthenticated } from './unauthenticated.ts';

export interface ClientListenerHost extends ConnectionHost {
  readonly clients: Map<number, Connection>;
  readonly clientOf: Map<Connection, AnyClient>;
  readonly lameDuck: boolean;
  /** TLS handshakes per second, when they are limited. */
  readonly tlsRate: RateCounter | undefined;
  nextConnectionId(): number;
}

export class ClientListener {
  private readonly host: ClientListenerHost;
  private readonly context: ClientContext;
  /** Connections that are not secured yet, or not known whom they come from. */
  readonly negotiations: Negotiations;
  readonly unauthenticated = new Unauthenticated();

  constructor(host: ClientListenerHost, context: ClientContext) {
    this.host = host;
    this.context = context;
    this.negotiations = new Negotiations(host, {
      sendInfo: (connection, secured) => this.sendInfo(connection, secured),
      start: (connection) => this.start(connection),
    });
  }

  /** `prepare` sees the connection before its INFO is sent. */
  accept(
    accepted: Accepted,
    transport: Connection['transport'] = 'nats',
    prepare?: (connection: Connection) => void,
  ): Connection | undefined {
    const { host } = this;
    if (host.shuttingDown || host.lameDuck) {
      accepted.stream.destroy();
      return undefined;
    }
    const connection = this.createConnection(accepted, transport, prepare);
    const { options } = host;
    // A WebSocket was secured before its upgrade, by the listener's own rules.
    const tls = transport === 'websocket' ? undefined : options.tls;
    const tlsFirst = tls?.handshakeFirst === true;
    if (!tlsFirst) this.sendInfo(connection);
    if (!this.admit(connection)) {
      connection.fail(protocolErrors.maxConnections.text, closeReasons.maxConnectionsExceeded);
      return undefined;
    }
    if (tls === undefined && !options.proxyProtocol) this.start(connection);
    else this.negotiations.begin(connection, accepted, tls, tlsFirst);
    return connection;
  }

  newConnection(
    accepted: Pick<Accepted, 'stream'>,
    transport: Connection['transport'],
  ): Connection {
    const { host } = this;
    host.counters.totalConnections++;
    const connection = new Connection(
      host,
      accepted.stream,
      host.nextConnectionId(),
      connectionKinds.client,
      (closed) => {
        this.unauthenticated.delete(host.clientOf.get(closed));
        host.clientOf.get(closed)?.dropSubscriptions();
        host.clientOf.delete(closed);
      },
    );
    connection.transport = transport;
    return connection;
  }

  register(client: AnyClient): void {
    const { connection } = client;
    this.host.clientOf.set(connection, client);
    if (client.awaitingAuth) this.unauthenticated.add(client);
    connection.logDebug('Client connection created');
  }

  /** Makes it one of the server's connections. False: there are too many. */
  admit(connection: Connection): boolean {
    const { host } = this;
    const { maxConn } = host.options;
    if (maxConn < 0 || (maxConn > 0 && host.clients.size >= maxConn)) {
      const { text } = protocolErrors.maxConnections;
      if (host.mayLog(text)) connection.logError(text);
      return false;
    }
    host.clients.set(connection.id, connection);
    connection.account.add(connection);
    return true;
  }

  private createConnection(
    accepted: Accepted,
    transport: Connection['transport'],
    prepare: ((connection: Connection) => void) | undefined,
  ): Connection {
    const { host } = this;
    const connection = this.newConnection(accepted, transport);
    if (this.context.authenticator.nonceNeeded) {
      connection.nonce = host.random.bytes(nonceBytes).toString('base64url');
    }
    prepare?.(connection);
    connection.applyLimits();
    const client = new Client(connection, this.context);
    client.awaitingAuth = needsLogin(connection, this.context.authenticator);
    this.register(client);
    return connection;
  }

  /** `secured`: the first INFO comes behind a handshake. */
  private sendInfo(connection: Connection, secured = false): void {
    const info = clientInfo(connection);
    // It would be the proxy's.
    const hidden = this.host.options.proxyProtocol && connection.transport !== 'websocket';
    if (hidden && !secured) info.client_ip = undefined;
    // Only the first INFO hides that there are users when guests are let in.
    const { authenticator } = this.context;
    info.auth_required = authenticator.advertisedFor(connectionType(connection)) || undefined;
    if (secured) info.tls_required = true;
    if (connection.transport === 'in-process' && info.tls_required) {
      info.tls_required = undefined;
      info.tls_available = true;
    }
    connection.sendUtf8(encodeInfo(info));
    connection.outbound.flush();
  }

  /** The connection may be read now. */
  private start(connection: Connection): void {
    if (connection.closed) return;
    if (needsLogin(connection, this.context.authenticator)) {
      // The certificate of a TCP client is known only now.
      this.host.clientOf.get(connection)!.awaitingAuth = true;
      connection.startAuthTimer();
    }
    connection.pings.start();
    connection.stream.allowHalfOpen?.();
    connection.stream.resume();
  }
}

/** Of the challenge in INFO, before they become 15 characters. */
const nonceBytes = 11;
