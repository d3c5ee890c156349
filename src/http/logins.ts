/**
 * Requests with the same credentials, address and client certificate share one client connection. So a password is hashed once, and
 * the requests count as one connection for the limits of the user, its account and the server. Reloads, expiry and revocation close
 * that connection like any other, and the next request logs in again. A connection without requests also gives way to a new one of
 * its user, such as that of a renewed token, if a limit does not allow both.
 */
import type { ClientContext } from '../client/client.ts';
import { closeReasons } from '../connection/close-reason.ts';
import type { Timer } from '../platform/clock.ts';
import { protocolErrors } from '../wire/protocol-errors.ts';
import { type Credentials, decodeCredentials } from './credentials.ts';
import { HttpClient } from './http-client.ts';
import { HttpError } from './http-error.ts';
import type { HttpHost, Peer } from './http-host.ts';
import { LoginStream } from './login-stream.ts';

/** A connection without requests is closed after this time. */
export const loginIdleMs = 30_000;

export interface SharedLogin {
  readonly client: HttpClient;
  readonly stream: LoginStream;
  readonly credentials: Credentials;
  requests: number;
  lastUsedMs: number;
  timer: Timer | undefined;
}

export class Logins {
  private readonly host: HttpHost;
  private readonly context: ClientContext;
  private readonly byKey = new Map<string, SharedLogin>();
  private isDraining = false;

  constructor(host: HttpHost, context: ClientContext) {
    this.host = host;
    this.context = context;
  }

  get size(): number {
    return this.byKey.size;
  }

  /** The login may still be undecided, or refused. The caller must `release` it. */
  acquire(peer: Peer, authorization: string): SharedLogin {
    if (this.isDraining) throw new HttpError(503, 'the server is shutting down');
    if (authorization.length > this.host.options.maxConnectLine)
      throw new HttpError(431, 'the credentials exceed max_connect_line');
    const credentials = decodeCredentials(authorization, this.context.authenticator.operatorMode);
    const certificate = peer.tls?.peerCertificates[0]?.certSha256 ?? '';
    // One header can be spelt in many ways, and each would get a rate limit of its own.
    const key = `${peer.remoteAddress} ${certificate} ${JSON.stringify(credentials)}`;
    const login = this.byKey.get(key) ?? this.logIn(key, peer, credentials);
    login.requests++;
    this.host.clientLimits?.setIdle(login.client.connection, false);
    return login;
  }

  /** Whether anybody could have logged in like this: the credentials were empty, or the server has not looked at them. */
  isAnonymous({ client: { connection }, credentials }: SharedLogin): boolean {
    if (!this.context.authenticator.required) return true;
    if (Object.values(credentials).every((value) => value === '')) return true;
    const { jwt } = connection.options;
    const isSentinel = jwt !== '' && jwt === this.host.options.defaultSentinel;
    return isSentinel && connection.user?.isDelegated !== true;
  }

  release(login: SharedLogin): void {
    const { client } = login;
    login.lastUsedMs = this.host.clock.monotonicMs();
    if (--login.requests > 0 || client.closed) return;
    this.host.clientLimits?.setIdle(client.connection, true);
    // No password is hashed for callers that have left.
    if (client.awaitingAuth || this.isDraining) close(login);
    else login.timer ??= client.connection.after(loginIdleMs, () => this.checkIdle(login));
  }

  private checkIdle(login: SharedLogin): void {
    login.timer = undefined;
    if (login.requests > 0) return;
    const leftMs = login.lastUsedMs + loginIdleMs - this.host.clock.monotonicMs();
    if (leftMs <= 0) close(login);
    else login.timer = login.client.connection.after(leftMs, () => this.checkIdle(login));
  }

  private logIn(key: string, peer: Peer, credentials: Credentials): SharedLogin {
    const { clientListener } = this.host;
    const login = this.create(key, peer, credentials);
    const { client } = login;
    clientListener.register(client);
    if (clientListener.admit(client.connection)) client.logIn(credentials);
    else {
      client.endError = new HttpError(503, protocolErrors.maxConnections.text);
      client.connection.close(closeReasons.maxConnectionsExceeded);
    }
    // Only now, so that wrong credentials cannot push out the logins of others.
    void client.connection.watch(client.loggedIn.then(() => this.trim()));
    return login;
  }

  private create(key: string, peer: Peer, credentials: Credentials): SharedLogin {
    const stream = new LoginStream(peer);
    const connection = this.host.clientListener.newConnection({ stream }, 'http');
    connection.label = connection.label.replace(' cid:', ' hid:');
    connection.tls = peer.tls;
    const client = new HttpClient(connection, this.context, () => {
      this.byKey.delete(key);
      login.timer?.clear();
    });
    const login: SharedLogin = {
      client,
      stream,
      credentials,
      requests: 0,
      lastUsedMs: 0,
      timer: undefined,
    };
    this.byKey.set(key, login);
    return login;
  }

  /** There are never more busy logins than HTTP connections. This bounds the idle ones by the same number. */
  private trim(): void {
    for (const login of this.byKey.values()) {
      if (this.size <= this.host.options.httpApi.maxConnections) return;
      if (login.requests === 0) close(login);
    }
  }

  /** Closes every connection as soon as it has no request. */
  drain(): void {
    this.isDraining = true;
    for (const login of this.byKey.values()) if (login.requests === 0) close(login);
  }
}

function close({ client }: SharedLogin): void {
  client.connection.close(closeReasons.clientClosed);
}
